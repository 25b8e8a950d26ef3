package engine

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// forgetAfter is how long a gateway that went away is remembered: until the longest lease has ended for certain.
const forgetAfter = federation.MaxActiveLease + 2*time.Second

// outboundSuffix makes the address of a gateway that only dials out, as the chart writes it.
const outboundSuffix = ".outbound-only.invalid.:15443"

// OnReport takes a gateway's evidence; the route feed calls it. A gateway that holds a table of
// a newer epoch follows none of ours.
func (e *Engine) OnReport(r table.GatewayReport) {
	if e.gateways.heard(r, e.now()) || e.View().Recovering() || len(e.View().Fences) > 0 { // a recovery and a closing end with a report
		e.touch()
	}
	e.checkEpoch(r.Applied.Epoch)
}

// OnGone is called by the route feed when a gateway's stream has ended.
func (e *Engine) OnGone(instance string) {
	e.gateways.gone(instance, e.now())
	e.touch()
}

// gatewayRegistry holds the last report of each of this cluster's gateways.
type gatewayRegistry struct {
	mu  sync.Mutex
	all reconcile.Gateways
	// heartbeat is when the last one of any gateway came, and hearing since when they have come without a gap.
	heartbeat, hearing time.Duration
}

// heard records a report, and says whether it may lead to another decision.
func (g *gatewayRegistry) heard(r table.GatewayReport, now time.Duration) (changed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.all[r.Instance]
	silent := heldOut(old, now) && old.Report.Local == r.Local // a new pod starts anew
	g.all[r.Instance] = reconcile.Gateway{Report: r, Connected: true, Heard: now, Gone: old.Gone, Silent: silent, SilentSince: old.SilentSince, Flaps: old.Flaps}
	g.all.FollowStart(r.Instance, old)
	return !old.Connected || old.Silent != silent || old.Starting != g.all[r.Instance].Starting || !sameReport(old.Report, r)
}

func (g *gatewayRegistry) gone(instance string, now time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if one, known := g.all[instance]; known {
		one.Connected, one.Gone = false, now
		g.all[instance] = one
	}
}

func (g *gatewayRegistry) snapshot(now time.Duration) reconcile.Gateways {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.all, func(_ string, one reconcile.Gateway) bool { return !one.Connected && now-one.Gone > forgetAfter })
	return maps.Clone(g.all)
}

// sameReport compares what leads to a decision; ages, round trips and uses wait for the
// next tick.
func sameReport(a, b table.GatewayReport) bool {
	state := func(p, q table.PathReport) bool {
		return p.Address == q.Address && p.State == q.State && p.Refused == q.Refused && p.Hung == q.Hung &&
			p.Unheard == q.Unheard && p.Draining == q.Draining && p.Degraded.IsZero() == q.Degraded.IsZero()
	}
	return a.Advertise == b.Advertise && a.Local == b.Local && a.Draining == b.Draining && a.Level == b.Level &&
		slices.EqualFunc(a.Paths, b.Paths, state) && maps.Equal(a.FailedPorts, b.FailedPorts) &&
		maps.Equal(a.TrustErrors, b.TrustErrors) && maps.Equal(a.Checks, b.Checks) && len(a.Degraded) == len(b.Degraded) && len(a.Relayed) == len(b.Relayed) &&
		slices.Equal(a.Looks, b.Looks)
}

// level is the lowest protocol level among this operator and its connected gateways.
func (g *gatewayRegistry) level() federation.Level {
	g.mu.Lock()
	defer g.mu.Unlock()
	lowest := federation.CurrentLevel
	for _, one := range g.all {
		if one.Connected {
			lowest = min(lowest, one.Report.Level)
		}
	}
	return lowest
}

// advertised is the list of gateway addresses to register. A replica that is
// registered but not connected stays for the grace: its successor at the same
// name may be on its way, and a new leader hears its gateways one by one.
func (g *gatewayRegistry) advertised(r *role, registered []federation.GatewayAddress, grace, now time.Duration) []federation.GatewayAddress {
	all, byName := g.snapshot(now), map[string]federation.GatewayAddress{}
	static, outbound := len(r.settings.GatewayAddresses) > 0, r.settings.outboundOnly()
	if static && !outbound {
		registered = nil
	}
	for _, a := range registered {
		if now-max(r.leaderSince, all[a.Instance].Gone) <= grace && (!outbound || a.OutboundOnly()) {
			byName[a.Instance] = a
		}
	}
	for name, one := range all {
		address := r.spec.GatewayAddress(one.Report)
		if outbound { // a replica that scaling has added needs no more than a name
			address = name + outboundSuffix
		}
		if address != "" && one.Connected && !one.Report.Draining && (!static || outbound) {
			byName[name] = r.spec.Describe(federation.GatewayAddress{Instance: name, Address: address}, one.Report)
		}
	}
	for _, a := range r.settings.GatewayAddresses {
		a.Zone = r.spec.Replicas[a.Instance].Zone
		byName[a.Instance] = a
	}
	if len(byName) == 0 {
		return registered // never the last one
	}
	out := slices.SortedFunc(maps.Values(byName), func(a, b federation.GatewayAddress) int {
		return cmp.Compare(a.Instance, b.Instance)
	})
	return out[:min(len(out), federation.MaxGatewaysPerCluster)]
}

// addresses are where the connected gateways take connections from peers.
func (g *gatewayRegistry) addresses(spec *reconcile.Spec, now time.Duration) []string {
	all := g.snapshot(now)
	var out []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		one := all[name]
		for _, address := range []string{one.Report.Advertise, spec.GatewayAddress(one.Report)} {
			if one.Connected && address != "" && !slices.Contains(out, address) {
				out = append(out, address)
			}
		}
	}
	return out
}

// OnHeartbeat takes a gateway's heartbeat; the route feed calls it.
func (e *Engine) OnHeartbeat(instance string) {
	if e.gateways.beat(instance, e.now()) {
		e.touch()
	}
}
