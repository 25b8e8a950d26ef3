//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// successor is the federation's name for the cluster that is built in the founder's place.
const successor = lost + "-2"

// founderObjects are what the founder publishes. Only us-west has pods of accounts, and only the US may call them.
const founderObjects = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: checkout, namespace: shop}
spec: {targetRefs: [{name: checkout}], regions: [us-west, eu-west], spill: {dwell: 1s, ramp: 1s}}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: us-only, namespace: shop}
spec: {targetRefs: [{name: accounts}], residency: {allowedJurisdictions: [US]}}
`

const accountsURL = "http://accounts.shop.svc.clusterset.local"

// founderStory has the loads that run while the founder is lost.
type founderStory struct {
	// calls go to checkout from each of the two other clusters. forbidden goes to accounts from the EU.
	calls     map[string]*kind.Load
	forbidden *kind.Load
	began     time.Time
}

// play follows docs/guide/production.md: the founder's cluster is deleted, and the others carry on
// without it. It begins by removing whatever the other stories have left.
func (s *founderStory) play(t *testing.T) {
	var err error
	if guide, err = openGuide("install.md", "founder.log"); err == nil {
		err = guide.Add("docs/guide/production.md")
	}
	if err != nil {
		t.Fatal(err)
	}
	guide.Root = t.TempDir()
	s.calls = map[string]*kind.Load{}
	playStory(t,
		chapter{"TheLastReleaseFoundsAFederation", s.found},
		chapter{"ItUpgradesInPlace", s.upgrade},
		chapter{"OneCommandSpreadsStoreAndAuthors", s.spread},
		chapter{"TheFoundersClusterIsDeleted", s.lose},
		chapter{"ASurvivorChangesItsPolicyAndEndsItsDrain", s.takeOver},
		chapter{"ASurvivorRemovesIt", s.remove},
		chapter{"ANewClusterJoinsAndVotes", s.regrow},
		chapter{"NoCallHasFailedAndResidencyHasHeld", s.judge},
		chapter{"AnAuthorLeavesAndItsPolicyStays", s.retire},
		chapter{"TheNewestAuthorAmendsAlone", s.amend},
	)
}

// emptied leaves a cluster with cert-manager, a volume and the shop's Service.
func emptied(ctx context.Context, cluster string) error {
	_, left := lab.Ctl(ctx, cluster, "", "leave", "--force", "--purge") // a kept cluster has an earlier run's installation
	_, labelled := lab.Kubectl(ctx, cluster, "label", "nodes", "--all", "--overwrite", "topology.kubernetes.io/region="+cluster)
	_, applied := lab.Kubectl(ctx, cluster, "apply", "-f", filepath.Join(root, "config", "samples", "shop.yaml"))
	return errors.Join(left, labelled, applied, lab.SupplyVolume(ctx, cluster), lab.SetFirewall(ctx, cluster, false))
}

func (s *founderStory) found(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		if err := emptied(ctx, cluster); err != nil || cluster == lost {
			return err
		}
		return lab.StartCheckout(ctx, cluster)
	})
	const released = " --expose NodePort --image-tag previous"
	ctl(t, lost, "init --federation demo --jurisdiction US"+released)
	for cluster, jurisdiction := range map[string]string{backup: "US", consumer: "EU"} {
		ctlExits(t, 0, cluster, ctl(t, lost, "token create --cluster "+cluster, "--jurisdiction", jurisdiction), "join -"+released)
	}
	accounts := service("accounts", "selector: {app: checkout}, ports: [{name: http, port: 80, targetPort: http}]")
	for cluster, objects := range map[string]string{lost: founderObjects, backup: accounts} {
		if _, err := lab.Apply(ctx, cluster, objects, "--namespace", "shop", "apply", "-f", "-"); err != nil {
			t.Fatal(err)
		}
	}
	kubectl(t, lost, "--namespace", "shop", "wait", "routingpolicy/us-only", "--for=condition=Published")
	ctl(t, backup, "export shop/accounts")
	ctl(t, backup, "export shop/checkout")
	ctl(t, consumer, "export shop/checkout")
}

func (s *founderStory) upgrade(t *testing.T) {
	upgraded := func(cluster string) error {
		_, err := lab.Ctl(within(t, 10*time.Minute), cluster, "", "upgrade", "--image-tag", env("IMAGE_TAG"))
		return err
	}
	if err := upgraded(lost); err != nil {
		t.Fatal(err)
	}
	// The members of the previous release still follow the new founder's charter.
	if text := ctl(t, lost, "authors"); strings.Contains(text, "too old") || strings.Contains(text, "Warning") {
		t.Errorf("beside the previous release, the founder says:\n%s", text)
	}
	inEveryCluster(t, upgraded)

	says(t, ctl(t, consumer, "status"), "Authors: "+lost, "store grow")
	refused(t, backup, "token create --cluster spare", "not an author")
	refused(t, lost, "uninstall", "store grow")
	refused(t, lost, "upgrade --set cluster.jurisdiction=EU", "cluster locate")
}

func (s *founderStory) spread(t *testing.T) {
	section(t, "Spread the store and the authors")
	ctx := within(t, 5*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Kubectl(ctx, cluster, "--namespace", "causeway-system", "rollout", "status", "statefulset/causeway-gateway")
		return errors.Join(err, awaitNoWarning(ctx, cluster))
	})
	ctl(t, lost, "drain cluster "+consumer)
}

// awaitNoWarning waits until a cluster's status shows a federation that would survive the loss of any region.
func awaitNoWarning(ctx context.Context, cluster string) error {
	return kind.Await(ctx, "the end of the warning in "+cluster, func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, cluster, "", "status")
		if err == nil && (strings.Contains(text, "Warning") || !strings.Contains(text, "Policy store: Connected")) {
			err = errors.New(text)
		}
		return err
	})
}

func (s *founderStory) lose(t *testing.T) {
	const interval = 100 * time.Millisecond // kind builds a cluster on the same two cores meanwhile
	ctx := within(t, 5*time.Minute)
	var err error
	for _, cluster := range []string{backup, consumer} {
		if s.calls[cluster], err = lab.StartLoad(ctx, cluster, "founder-calls", checkoutURL, interval); err != nil {
			t.Fatal(err)
		}
	}
	if s.forbidden, err = lab.StartLoad(ctx, consumer, "founder-forbidden", accountsURL, interval); err != nil {
		t.Fatal(err)
	}
	s.answeredBy(t, backup)
	s.began = time.Now()
	if err := lab.Destroy(ctx, lost); err != nil {
		t.Fatal(err)
	}
	// The store may have lost its leader, and the founder's lease has to run out.
	if err := kind.Await(ctx, "the survivors to miss the founder", func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, backup, "", "authors")
		if err == nil && strings.Count(text, "away") != 1 {
			err = errors.New(text)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func (s *founderStory) answeredBy(t *testing.T, cluster string) {
	t.Helper()
	for _, l := range s.calls {
		if err := l.AwaitServedBy(within(t, 2*time.Minute), cluster, 20); err != nil {
			t.Fatal(err)
		}
	}
}

func (s *founderStory) takeOver(t *testing.T) {
	says(t, printedBy(t, "Take over from an author that is down"), "shop/us-only", "is now this cluster's", "has ended")
	s.answeredBy(t, consumer) // only with the new order, and without the drain
}

func (s *founderStory) remove(t *testing.T) {
	refused(t, backup, "cluster remove "+consumer+" --yes", "no quorum")
	says(t, printedBy(t, "Remove a cluster that is lost"), "shop/us-only of "+lost+" stays in force", consumer+" has applied the removal", "no member in "+lost)
	says(t, ctl(t, consumer, "store status"), "quorum true")
}

func (s *founderStory) regrow(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	if err := lab.Rebuild(ctx, lost, successor, bin); err != nil {
		t.Fatal(err)
	}
	if err := emptied(ctx, lost); err != nil {
		t.Fatal(err)
	}
	says(t, printedBy(t, "Return to three voters"), "voting members in us-west, eu-west and "+successor+", and all three are authors")
	inEveryCluster(t, func(cluster string) error { return awaitNoWarning(ctx, cluster) })
	says(t, ctl(t, successor, "store status"), "quorum true")
}

func (s *founderStory) judge(t *testing.T) {
	results := func(l *kind.Load) []load.Result {
		all, err := l.Results(within(t, time.Minute))
		if all = load.Between(all, s.began, time.Now()); errors.Join(err, l.Stop(t.Context())) != nil || len(all) == 0 {
			t.Fatalf("%d requests: %v", len(all), err)
		}
		return all
	}
	for cluster, l := range s.calls {
		all := results(l)
		keep(t, "founder-"+cluster, all)
		noneFailed(t, "founder_"+strings.ReplaceAll(cluster, "-", "_"), all)
	}
	if all := results(s.forbidden); load.Failed(all) != len(all) {
		t.Errorf("%d of %d calls from the EU were answered", len(all)-load.Failed(all), len(all))
	}
	// It is the rule that refuses them: the new cluster, which is in the US, gets an answer.
	if err := kind.Await(within(t, 2*time.Minute), "an answer in the US", func(ctx context.Context) error {
		_, err := lab.Curl(ctx, lost, unique("curl"), "--silent", "--show-error", "--fail", "--max-time", "5", accountsURL)
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

// retire takes the heir out too. Its own policy and the inherited one pass on.
func (s *founderStory) retire(t *testing.T) {
	refused(t, backup, "leave", "store remove-member "+backup)
	ctl(t, consumer, "store remove-member "+backup)
	ctx := within(t, 5*time.Minute)
	if err := kind.Await(ctx, "us-west to leave", func(ctx context.Context) error {
		_, err := lab.Ctl(ctx, backup, "", "leave", "--purge") // it takes a moment to learn that its member is gone
		return err
	}); err != nil {
		t.Fatal(err)
	}
	// The heir is an author that reaches the store at that moment, and both reconnect when its members change.
	kept := regexp.MustCompile(`(?m)^shop/(us-only +us-east|checkout +us-west) +(` + consumer + `|` + successor + `) `)
	if err := kind.Await(ctx, "the policies to pass on", func(ctx context.Context) error {
		one, asked := lab.Ctl(ctx, successor, "", "policy", "list")
		other, err := lab.Ctl(ctx, consumer, "", "policy", "list")
		if heirs := kept.FindAllString(one, -1); len(heirs) != 2 || !slices.Equal(heirs, kept.FindAllString(other, -1)) {
			return errors.Join(asked, err, errors.New(one+other))
		}
		return errors.Join(asked, err)
	}); err != nil {
		t.Fatal(err)
	}
	says(t, ctl(t, successor, "authors"), "eu-west", "no member")
}

func (s *founderStory) amend(t *testing.T) {
	says(t, ctl(t, successor, "authors remove "+backup), "the authors are "+consumer+", "+successor)
	refused(t, successor, "authors remove "+successor, "itself")
	says(t, ctl(t, successor, "authors add "+consumer), "the authors are "+consumer+", "+successor) // as it was
	says(t, ctl(t, successor, "store reclaim"), "Freed")

	ctl(t, successor, "cluster locate "+consumer+" --jurisdiction UK")
	refused(t, successor, "policy delete shop/us-only", "--yes")
	ctl(t, successor, "policy delete shop/us-only --yes")
	if err := kind.Await(within(t, time.Minute), "eu-west to follow", func(ctx context.Context) error {
		members, asked := lab.Ctl(ctx, consumer, "", "authors")
		policies, err := lab.Ctl(ctx, consumer, "", "policy", "list")
		if !strings.Contains(members, " UK") || strings.Contains(policies, "us-only") {
			return errors.Join(asked, err, errors.New(members+policies))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	for _, cluster := range []string{consumer, lost} {
		ctl(t, cluster, "leave --force --purge")
	}
}
