package egress

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// destination is where an egress port leads: a service port or, if Pod is set, one pod's.
type destination table.PodPort

func (d destination) isPod() bool { return d.Pod.Name != "" }

func (d destination) isUDP() bool { return d.Port.Protocol == federation.UDP }

func (d destination) route(t *table.Table) (r table.Route, ok bool) {
	if d.isPod() {
		r, ok = t.PodRoutes[table.PodPort(d)]
	} else {
		r, ok = t.Routes[d.Port]
	}
	return r, ok
}

func (d destination) compare(o destination) int {
	return cmp.Or(d.Pod.Compare(o.Pod), d.Port.Compare(o.Port)) // services before pods
}

func (d destination) String() string {
	if d.isPod() {
		return fmt.Sprintf("pod %s of %s", d.Pod, d.Port)
	}
	return d.Port.String()
}

// listens says whether a route's port is open. Without a target it is closed, so that clients are
// refused as kube-proxy refuses them. Where a residency is the cause they are accepted, counted and reset.
func listens(r table.Route) bool {
	return r.EgressPort != 0 && (len(r.Tiers) > 0 || len(r.Forbidden) > 0)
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
			if other.compare(to) < 0 {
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
func (e *Egress) apply(ctx context.Context, open map[netip.AddrPort]listener) {
	tbl := e.deps.Table()
	if e.unchanged(tbl) {
		return
	}
	e.targets.Keep(func(k resilience.Key) bool { return has(tbl.Routes[k.Port], k.Cluster) })
	e.targets.SetRoutes(tbl.Routes)
	e.targets.KeepPods(tbl.PodRoutes)
	want, displaced := wanted(tbl)
	failed := map[destination]string{}
	for _, to := range displaced {
		r, _ := to.route(tbl)
		failed[to] = fmt.Sprintf("egress port %d is already given to %s", r.EgressPort, want[r.EgressPort])
	}
	for at, l := range open {
		if want[at.Port()] != l.to {
			_ = l.Close()
			delete(open, at)
		}
	}
	e.udp.apply(ctx, want, failed)
	for n, to := range want {
		if to.isUDP() {
			continue
		}
		for _, ip := range [...]netip.Addr{e.cfg.Local, e.cfg.SecondLocal} {
			at := netip.AddrPortFrom(ip, n)
			if _, ok := open[at]; ok || !ip.IsValid() {
				continue
			}
			l, err := e.listen(at)
			if err != nil {
				failed[to] = err.Error()
				continue
			}
			open[at] = listener{l, to}
			e.work.Go(func() { e.accept(ctx, listener{l, to}) })
		}
	}
	e.setFailed(byServicePort(failed))
	e.mu.Lock()
	defer e.mu.Unlock()
	e.synced, e.open = tbl, e.open[:0]
	for _, l := range open {
		e.open = append(e.open, l.TCPListener)
	}
}

// unchanged says whether all ports are already as a table wants them, and notes the table if so.
func (e *Egress) unchanged(t *table.Table) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	was := e.synced
	if was == nil || len(e.failed) > 0 || !federation.SameMap(was.Routes, t.Routes) || !federation.SameMap(was.PodRoutes, t.PodRoutes) {
		return false
	}
	e.synced = t
	return true
}

func (e *Egress) listen(at netip.AddrPort) (*socket.Listener, error) {
	l, err := e.deps.Listen(at)
	if err != nil {
		return nil, err
	}
	return socket.Listen(l)
}

// byServicePort keeps one reason for each service port: of several pods, that of the first.
func byServicePort(failed map[destination]string) map[federation.ServicePort]string {
	out := map[federation.ServicePort]string{}
	for _, to := range slices.SortedFunc(maps.Keys(failed), destination.compare) {
		if _, ok := out[to.Port]; ok {
			continue
		}
		out[to.Port] = failed[to]
		if to.isPod() {
			out[to.Port] = fmt.Sprintf("pod %s: %s", to.Pod, failed[to])
		}
	}
	return out
}

func (e *Egress) setFailed(failed map[federation.ServicePort]string) {
	e.mu.Lock()
	was := e.failed
	changed := !maps.Equal(failed, was)
	if e.failed = failed; changed {
		e.failing = e.now()
	}
	e.mu.Unlock()
	if !changed {
		return
	}
	for sp, why := range failed {
		if was[sp] != why {
			e.deps.Log.Warn("egress port cannot be opened, trying again", "service", sp.String(), "error", why)
		}
	}
	if e.deps.OnPorts != nil {
		e.deps.OnPorts()
	}
}

// A port that fails is tried every retrySoon for retrySoonFor. During a handover the predecessor
// may have opened it after it had passed its sockets on, and closes it within that time.
const retrySoon, retrySoonFor = 100 * time.Millisecond, 15 * time.Second

// nextRetry fires when the ports that have failed are to be tried again; nil if there are none.
func (e *Egress) nextRetry() <-chan time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case len(e.failed) == 0:
		return nil
	case e.now()-e.failing < retrySoonFor:
		return time.After(min(retrySoon, e.cfg.RetryPorts))
	default:
		return time.After(e.cfg.RetryPorts)
	}
}
