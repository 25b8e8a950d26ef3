//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// digAcrossRegions puts a name server in two regions behind one Service with 53/UDP and 53/TCP, and pauses the nearer region.
func digAcrossRegions(t *testing.T) {
	c := newCase(t, "dig")
	server := exportNameServers(c)
	dig, err := lab.StartDig(within(t, 90*time.Second), consumer, unique("dig"), server, bin)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dig.Stop(context.WithoutCancel(t.Context())) }()
	awaitDig(t, dig, server, lost)

	paused := time.Now() // before the pause has begun, so the figure errs on the long side
	if err := kind.Pause(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kind.Unpause(context.WithoutCancel(t.Context()), lost) }()
	awaitDig(t, dig, server, backup)
	results, err := dig.Results(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := kind.Unpause(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	took := answeredAgain(results, backup).Sub(paused)
	figure(t, "dig_failover_ms", float64(took.Milliseconds()), "ms")
	if took <= 0 || took > 2*time.Second {
		t.Errorf("%s answered %s after the pause of %s, want within 2 s", backup, took, lost)
	}

	// The next chapters need the region back. Without the other pod nobody waits for a failback.
	c.kubectl(backup, "delete", "pod", "dns", "--wait=false")
	awaitDig(t, dig, server, lost)
}

// exportNameServers returns the ClusterSet IP in the consumer's cluster.
func exportNameServers(c testCase) (server string) {
	ctx := within(c.t, 90*time.Second)
	inEveryCluster(c.t, func(cluster string) error {
		if cluster == consumer {
			return nil
		}
		return lab.StartNameServer(ctx, cluster, c.namespace)
	})
	for _, cluster := range []string{lost, backup} {
		c.export(cluster, "dns", "selector: {app: dns}, ports: [{name: udp, port: 53, protocol: UDP, targetPort: 5353}, {name: tcp, port: 53, targetPort: 5353}]")
	}
	c.apply(consumer, fmt.Sprintf(`apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: dns}
spec: {targetRefs: [{name: dns}], regions: [%s, %s]}`, lost, backup))
	c.kubectl(backup, "wait", "serviceexport/dns", "--for=condition=Ready", "--timeout=60s")
	return c.await(consumer, "an address", func(lines []string) bool {
		_, err := netip.ParseAddr(lines[0])
		return err == nil
	}, "lookup", c.imported("dns"))[0]
}

// awaitDig waits until a cluster answers over both protocols.
func awaitDig(t *testing.T, dig *kind.Load, server, cluster string) {
	t.Helper()
	ctx := within(t, 90*time.Second)
	if err := dig.AwaitServedBy(ctx, cluster, 10); err != nil {
		t.Fatal(err)
	}
	err := kind.Await(ctx, "an answer over TCP from "+cluster, func(ctx context.Context) error {
		answer, err := dig.DigOverTCP(ctx, server)
		if err == nil && answer != cluster+"/dns" {
			return fmt.Errorf("answered by %q", answer)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// answeredAgain is when the client got the first answer of the last unbroken run of answers by a cluster.
func answeredAgain(results []load.Result, cluster string) (at time.Time) {
	for _, r := range results {
		switch {
		case !strings.HasPrefix(r.Served, cluster+"/"):
			at = time.Time{}
		case at.IsZero():
			at = r.Scheduled.Add(r.Latency)
		}
	}
	return at
}
