//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// play loses a sole founder, and restores it in the third cluster. It begins by removing whatever
// the other stories have left.
func (s restoreStory) play(t *testing.T) {
	s.file, s.passphrase = filepath.Join(t.TempDir(), "demo.backup"), filepath.Join(t.TempDir(), "passphrase")
	if err := os.WriteFile(s.passphrase, []byte("correct horse battery staple\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kind.Unpause(context.WithoutCancel(t.Context()), lost) }()
	playStory(t,
		chapter{"AFounderServesAMember", s.found},
		chapter{"ARestoreIsRefusedWhileTheOriginalLives", s.backUp},
		chapter{"TheFounderIsLostAndRestoredElsewhere", s.restore},
		chapter{"TheMemberCallsAndPublishesAgain", s.carryOn},
		chapter{"LeaveUndoesAll", s.leave},
	)
}

// restoreStory has the paths of the backup and of its passphrase.
type restoreStory struct{ file, passphrase string }

// residencyRules bind callers and exporters alike. The restored cluster may serve checkout only if it stands
// where the founder did. The consumer may not call accounts, though it has the pods.
const residencyRules = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: founder-and-consumer, namespace: shop}
spec: {targetRefs: [{name: checkout}], residency: {allowedRegions: [` + lost + `, ` + consumer + `]}}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: only-the-founder, namespace: shop}
spec: {targetRefs: [{name: accounts}], residency: {allowedRegions: [` + lost + `]}}
`

func (restoreStory) found(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		return errors.Join(emptied(ctx, cluster), lab.StartCheckout(ctx, cluster))
	})
	options := []string{"--expose", "NodePort", "--image-repository", "causeway", "--image-tag", env("IMAGE_TAG"), "--set", "dns.enabled=false"}
	ctl(t, lost, "init --federation demo", options...)
	ctlReading(consumer, ctl(t, lost, "token create --cluster "+consumer)).With(options...).Run(t, "join -")
	shop(t).export(consumer, "accounts", fmt.Sprintf(tcpSpec, "checkout"))
	awaitNil(t, "an answer without a rule", func() error { return callAccounts(t) })
	shop(t).apply(lost, residencyRules)
	kubectl(t, lost, "--namespace", "shop", "wait", "routingpolicies", "--all", "--for=condition=Published")
	ctl(t, lost, "export shop/checkout")
	checkoutIsAnsweredBy(t, lost)
	accountsIsClosed(t)
}

func (s restoreStory) backUp(t *testing.T) {
	story.Contains(t, ctl(t, lost, "backup", s.file, "--passphrase-file", s.passphrase), "wrote and read back")
	ctlIn(backup).Fails(t, "init --restore "+s.file+" --passphrase-file "+s.passphrase, "still runs", "confirm that with --region "+lost)
}

func (s restoreStory) restore(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	if err := kind.Pause(ctx, lost); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	text, err := lab.Ctl(ctx, backup, "", "init", "--restore", s.file, "--passphrase-file", s.passphrase, "--region", lost)
	if err != nil {
		t.Fatal(err)
	}
	figure(t, "restore_s", time.Since(began).Seconds(), "s")
	story.Contains(t, text, "Cluster "+lost+" of federation demo is restored")
}

func (restoreStory) carryOn(t *testing.T) {
	checkoutIsAnsweredBy(t, backup) // its pods say the name of their kind cluster
	story.Contains(t, ctl(t, consumer, "status"), "Policy store: Connected")
	story.Contains(t, ctl(t, consumer, "explain --verbose shop/checkout"), "founder-and-consumer")
	accountsIsClosed(t)
	name := unique("web")
	if _, err := lab.Apply(t.Context(), consumer, service(name, webSpec)+serviceExport(name), "--namespace", "shop", "apply", "-f", "-"); err != nil {
		t.Fatal(err)
	}
	defer kubectl(t, consumer, "--namespace", "shop", "delete", "serviceexport/"+name, "service/"+name)
	awaitOutput(t, backup, "serviceimport.multicluster.x-k8s.io/"+name, "--namespace", "shop", "get", "serviceimport", name, "-o", "name")
}

func (restoreStory) leave(t *testing.T) {
	ctl(t, consumer, "leave --purge")
	ctl(t, backup, "leave --force --purge")
	ctx := within(t, 5*time.Minute)
	if err := kind.Unpause(ctx, lost); err != nil {
		t.Fatal(err)
	}
	if err := kind.Await(ctx, "the removal of the original", func(ctx context.Context) error {
		_, err := lab.Ctl(ctx, lost, "", "leave", "--force", "--purge")
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func callAccounts(t *testing.T) error {
	t.Helper()
	url := "http://" + clusterSetIP(t, consumer, "accounts")
	_, err := lab.Curl(within(t, time.Minute), consumer, unique("curl"), "--silent", "--show-error", "--fail", "--max-time", "5", url)
	return err
}

func accountsIsClosed(t *testing.T) {
	t.Helper()
	if callAccounts(t) == nil {
		t.Error("the consumer's own pods have answered, against the residency rule")
	}
	story.Contains(t, ctl(t, consumer, "explain --verbose shop/accounts"), "only-the-founder")
}

// checkoutIsAnsweredBy waits until the pods of a kind cluster answer the consumer.
func checkoutIsAnsweredBy(t *testing.T, cluster string) {
	t.Helper()
	err := kind.Await(within(t, 2*time.Minute), "an answer from "+cluster, func(ctx context.Context) error {
		url, err := lab.Derived(ctx, consumer)
		if err != nil {
			return err
		}
		answer, err := lab.Curl(ctx, consumer, unique("curl"), "--silent", "--show-error", "--fail", "--max-time", "5", url)
		if err == nil && !strings.HasPrefix(answer, cluster+"/checkout-") {
			err = fmt.Errorf("answered by %q", answer)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
