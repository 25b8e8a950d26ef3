//go:build e2ekind

package kind_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// killGateways sends SIGKILL to one of two gateways under load: in the region that serves, then in the client's.
func killGateways(t *testing.T) {
	var remote, local crash
	results := disturbed(t, "gateway-kill", func(l *kind.Load) {
		remote = killGateway(t, lost)
		servedBy(t, l, lost)
		local = killGateway(t, consumer)
		servedBy(t, l, lost)
	})
	inFlight := func(r load.Result) bool {
		return r.Err != nil && r.Scheduled.Before(remote.dead) && r.Scheduled.Add(r.Latency).After(remote.began)
	}
	noneFailed(t, "remote-gateway-kill", slices.DeleteFunc(load.Between(results, results[0].Scheduled, local.began.Add(-time.Second)), inFlight))

	// kube-proxy sends clients to the dead replica until the kubelet has reported it, or has started it again.
	failed := slices.DeleteFunc(load.Between(results, local.began.Add(-time.Second), time.Now()), func(r load.Result) bool { return r.Err == nil })
	figure(t, "local-gateway-kill_failed_requests", float64(len(failed)), "count")
	if len(failed) > 0 {
		last := failed[len(failed)-1]
		figure(t, "local-gateway-kill_last_failure_ms", float64(last.Scheduled.Sub(local.began).Milliseconds()), "ms")
		if last.Scheduled.After(local.back) {
			t.Errorf("a request failed after the gateway was ready again: %v", last.Err)
		}
	}
}

// crash has the moments before a kill, after it, and when the pod was ready again.
type crash struct{ began, dead, back time.Time }

// killGateway kills the first gateway of a cluster and waits until the kubelet has brought it back.
func killGateway(t *testing.T, cluster string) crash {
	t.Helper()
	state := []string{"--namespace", "causeway-system", "get", "pod", "causeway-gateway-0", "--output",
		"jsonpath={.status.containerStatuses[0].restartCount} {.status.containerStatuses[0].ready}"}
	restarts, err := strconv.Atoi(strings.Fields(kubectl(t, cluster, state...))[0])
	if err != nil {
		t.Fatal(err)
	}
	c := crash{began: time.Now()}
	if _, err := lab.Exec(t.Context(), cluster, "pkill", "-9", "--full", "--", "--instance=causeway-gateway-0"); err != nil {
		t.Fatal(err)
	}
	c.dead = time.Now()
	awaitOutput(t, cluster, strconv.Itoa(restarts+1)+" true", state...)
	c.back = time.Now()
	return c
}
