//go:build bench

package gatewaybench

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// TestAccessCost is the workload http1 of TestBenchHTTP through three pairs of gateways: without access rules,
// with 1,000 rules that name callers, and with the caller header as well. Only the last rule matches, and the
// egress knows 10,000 pods.
func TestAccessCost(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	w.endpoint = w.webServer(http1)
	client := access.Caller{Namespace: "bench", ServiceAccount: "account-999"}
	guarded := func(name string, header bool) *pair {
		policy := access.Policy{Name: "bench", CallerHeader: header}
		for i := range 1000 {
			policy.Allow = append(policy.Allow, access.Rule{Clusters: []federation.ClusterName{west},
				Callers: []access.Caller{{Namespace: "bench", ServiceAccount: fmt.Sprint("account-", i)}}})
		}
		e := w.export("web", w.endpoint)
		e.appProtocol, e.rules = "http", access.Compile([]access.Policy{policy}, false)
		p := w.gateways(current, eastOnly, e)
		p.name = name
		w.feedCallers(p, client)
		return p
	}
	off := w.httpGateways(http1)
	off.name = "off"
	pairs := []*pair{off, guarded("rules", false), guarded("header", true)}
	load := httpLoad{"http1", http1, []string{"--h1", "-c", "32"}}
	for _, p := range pairs {
		w.h2load(p, load, 2000) // fills the pools
	}
	cpu := costs{}
	turns(t, pairs, func(p *pair) {
		before := p.cpu()
		w.h2load(p, load, *httpRequests)
		cpu.add(p, float64((p.cpu()-before).Microseconds())/float64(*httpRequests))
	})
	cpu.keep("access_cpu", "us")
	line("access_cpu_off", median(cpu[off.name]), "us")
	for _, p := range pairs[1:] {
		line("access_cpu_"+p.name, median(cpu[p.name]), "us")
		line("access_cpu_ratio_"+p.name, costs{"causeway": cpu[p.name], off.name: cpu[off.name]}.ratio(off.name), "ratio")
	}
}

// feedCallers tells a pair's egress that its clients on loopback are client, until the test ends.
func (w *world) feedCallers(p *pair, client access.Caller) {
	pods := map[netip.Addr]access.Caller{netip.MustParseAddr("127.0.0.1"): client}
	for at := netip.MustParseAddr("10.0.0.0"); len(pods) < 10_000; at = at.Next() {
		pods[at] = access.Caller{Namespace: "other", ServiceAccount: "default"}
	}
	p.callers.Replace(pods, 1)
	w.work.Go(func() {
		for tick := time.Tick(time.Second); ; {
			p.callers.Confirm(time.Now())
			select {
			case <-tick:
			case <-w.t.Context().Done():
				return
			}
		}
	})
}
