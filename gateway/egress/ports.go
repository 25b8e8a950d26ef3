package egress

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

type destination = upstream.Destination

// ports are the open egress ports. Only Run changes them.
type ports struct {
	e   *Egress
	tcp map[netip.AddrPort]listener
	udp *udpPorts

	mu      sync.Mutex
	failed  map[federation.ServicePort]string
	failing time.Duration      // when failed last changed
	open    []*net.TCPListener // after the latest change
	synced  *table.Table       // that it was for
}

// listens says whether a route's port is open. Without a target it is closed, so that clients are
// refused as kube-proxy refuses them. Where a residency is the cause they are accepted, counted and reset.
// A port with rules needs no target of its own.
func listens(r table.Route) bool {
	return r.EgressPort != 0 && (len(r.Tiers) > 0 || len(r.Forbidden) > 0 || len(r.HTTPRules) > 0)
}

// wanted gives each egress port that shall be open its destination, and lists those whose port
// another one has.
func wanted(t *table.Table) (want map[uint16]destination, displaced []destination) {
	want = make(map[uint16]destination, len(t.Routes)+len(t.PodRoutes))
	add := func(to destination, r table.Route) {
		if !listens(r) {
			return
		}
		if other, taken := want[r.EgressPort]; taken {
			if other.Compare(to) < 0 {
				to, other = other, to
			}
			displaced = append(displaced, other)
		}
		want[r.EgressPort] = to
	}
	for port, r := range t.Routes {
		add(destination{Port: port}, r)
	}
	for key, r := range t.PodRoutes {
		add(destination(key), r)
	}
	return want, displaced
}

// apply opens and closes ports; connections that came through a port stay.
func (p *ports) apply(ctx context.Context) {
	e, open := p.e, p.tcp
	tbl := e.deps.Table()
	if p.unchanged(tbl) {
		return
	}
	e.targets.Keep(func(k resilience.Key) bool { return has(tbl.Routes[k.Port], k.Cluster) })
	e.targets.SetRoutes(tbl.Routes)
	e.targets.KeepPods(tbl.PodRoutes)
	e.sessions.Prune()
	want, displaced := wanted(tbl)
	failed := map[destination]string{}
	for _, to := range displaced {
		r, _ := to.Route(tbl)
		failed[to] = fmt.Sprintf("egress port %d is already given to %s", r.EgressPort, want[r.EgressPort])
	}
	for at, l := range open {
		if want[at.Port()] != l.to {
			_ = l.Close()
			delete(open, at)
		}
	}
	p.udp.apply(ctx, want, failed)
	for n, to := range want {
		if to.IsUDP() {
			continue
		}
		for _, ip := range [...]netip.Addr{e.cfg.Local, e.cfg.SecondLocal} {
			at := netip.AddrPortFrom(ip, n)
			if _, ok := open[at]; ok || !ip.IsValid() {
				continue
			}
			l, err := p.listen(at)
			if err != nil {
				failed[to] = err.Error()
				continue
			}
			open[at] = listener{l, to}
			e.work.Go(func() { e.accept(ctx, listener{l, to}) })
		}
	}
	p.setFailed(byServicePort(failed))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.synced, p.open = tbl, p.open[:0]
	for _, l := range open {
		p.open = append(p.open, l.TCPListener)
	}
}

// unchanged says whether all ports are already as a table wants them, and notes the table if so.
func (p *ports) unchanged(t *table.Table) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	was := p.synced
	if was == nil || len(p.failed) > 0 || !federation.SameMap(was.Routes, t.Routes) || !federation.SameMap(was.PodRoutes, t.PodRoutes) {
		return false
	}
	p.synced = t
	return true
}

func (p *ports) listen(at netip.AddrPort) (*socket.Listener, error) {
	l, err := p.e.deps.Listen(at)
	if err != nil {
		return nil, err
	}
	return socket.Listen(l)
}

// byServicePort keeps one reason for each service port: of several pods, that of the first.
func byServicePort(failed map[destination]string) map[federation.ServicePort]string {
	out := map[federation.ServicePort]string{}
	for _, to := range slices.SortedFunc(maps.Keys(failed), destination.Compare) {
		if _, ok := out[to.Port]; ok {
			continue
		}
		out[to.Port] = failed[to]
		if to.IsPod() {
			out[to.Port] = fmt.Sprintf("pod %s: %s", to.Pod, failed[to])
		}
	}
	return out
}

func (p *ports) setFailed(failed map[federation.ServicePort]string) {
	p.mu.Lock()
	was := p.failed
	changed := !maps.Equal(failed, was)
	if p.failed = failed; changed {
		p.failing = p.e.now()
	}
	p.mu.Unlock()
	if !changed {
		return
	}
	for sp, why := range failed {
		if was[sp] != why {
			p.e.deps.Log.Warn("egress port cannot be opened, trying again", "service", sp.String(), "error", why)
		}
	}
	if p.e.deps.OnPorts != nil {
		p.e.deps.OnPorts()
	}
}

// A port that fails is tried every retrySoon for retrySoonFor. During a handover the predecessor
// may have opened it after it had passed its sockets on, and closes it within that time.
const retrySoon, retrySoonFor = 100 * time.Millisecond, 15 * time.Second

// nextRetry fires when the ports that have failed are to be tried again; nil if there are none.
func (p *ports) nextRetry() <-chan time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case len(p.failed) == 0:
		return nil
	case p.e.now()-p.failing < retrySoonFor:
		return time.After(min(retrySoon, p.e.cfg.RetryPorts))
	default:
		return time.After(p.e.cfg.RetryPorts)
	}
}
