//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// mutualTLS follows docs/reference/access.md, and then loses the region that serves.
func mutualTLS(t *testing.T) {
	ctx := within(t, 5*time.Minute)
	const policy = `{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {name: payments}, spec: {targetRefs: [{name: payments}], regions: [us-east, us-west]}}`
	if _, err := lab.Apply(ctx, lost, policy, "--namespace", "shop", "apply", "-f", "-"); err != nil {
		t.Fatal(err)
	}
	section(t, "Issue certificates")
	section(t, "Trust every cluster")
	section(t, "Export the port as TCP")
	if err := errors.Join(lab.StartPayments(ctx, lost), lab.StartPayments(ctx, backup)); err != nil {
		t.Fatal(err)
	}
	story.Contains(t, printedBy(t, "Call it with a certificate"), "/payments")

	call := func(ctx context.Context, more ...string) (string, error) {
		return lab.Kubectl(ctx, consumer, append([]string{"--namespace", "shop", "exec", "till", "--", "curl", "--silent", "--show-error", "--fail",
			"--max-time", "10", "--cacert", "/tls/ca.crt", "https://payments.shop.svc.clusterset.local"}, more...)...)
	}
	answeredBy := func(ctx context.Context, cluster string) error {
		text, err := call(ctx, "--cert", "/tls/tls.crt", "--key", "/tls/tls.key")
		if err == nil && !strings.HasPrefix(text, cluster+"/payments") {
			err = errors.New("answered by " + text)
		}
		return err
	}
	if err := kind.Await(ctx, "an answer from "+lost, func(ctx context.Context) error { return answeredBy(ctx, lost) }); err != nil {
		t.Fatal(err)
	}
	if text, err := call(ctx); err == nil {
		t.Errorf("a call without a certificate was answered: %s", text)
	}
	if err := kind.Pause(ctx, lost); err != nil {
		t.Fatal(err)
	}
	first := answeredBy(ctx, backup)
	if err := errors.Join(first, kind.Unpause(context.WithoutCancel(ctx), lost)); err != nil {
		t.Fatalf("the first call while %s is lost: %v", lost, err)
	}
	allReachable(t)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Kubectl(ctx, cluster, "--namespace", "shop", "delete", "--ignore-not-found", "--now", "pod/till", "pod/payments",
			"serviceexport/payments", "service/payments", "routingpolicy/payments")
		return err
	})
}
