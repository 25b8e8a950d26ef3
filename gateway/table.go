package gateway

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// feeder remembers whom we obey and since when it has been silent.
type feeder struct {
	silence time.Duration

	mu   sync.Mutex
	held table.Version
	// heard is the time.Duration at which the held feeder last spoke. Every request reads it, without the lock.
	heard atomic.Int64
}

// take says whether a table of version v replaces the held one, and remembers it
// if so. now is a monotonic clock.
func (f *feeder) take(v table.Version, now time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	newer := false
	switch {
	case v.Epoch != f.held.Epoch:
		newer = v.Epoch > f.held.Epoch
	case v.Feeder == f.held.Feeder:
		newer = v.Sequence > f.held.Sequence
		if !newer {
			f.since(now) // the feeder repeats itself: it lives
		}
	default:
		newer = f.silent(now) > f.silence
	}
	if newer {
		f.held = v
		f.since(now)
	}
	return newer
}

// since says when somebody last spoke.
func (f *feeder) since(heard time.Duration) { f.heard.Store(int64(heard)) }

// silent is how long ago the feeder last spoke.
func (f *feeder) silent(now time.Duration) time.Duration { return now - time.Duration(f.heard.Load()) }

// apply is called by the feed with a complete table.
func (g *Gateway) apply(t table.Table) {
	if t.Self != g.cfg.Cluster || t.Federation != g.cfg.Federation {
		g.recorder.Table("foreign")
		g.deps.Log.Warn("table is not for this gateway", "cluster", string(t.Self), "federation", t.Federation)
		return
	}
	g.applying.Lock() // or an older table could be stored after a newer one
	defer g.applying.Unlock()
	if !g.obeyed.take(t.Version, g.now()) {
		if t.Version == g.Table().Version {
			g.recorder.Table("repeated")
			g.keep(t)
		} else {
			g.recorder.Table("old")
		}
		return
	}
	g.kept.Store(nil)
	was := g.Table()
	g.enforce(t)
	g.recorder.Table("applied")
	if federation.SameMap(was.Peers, t.Peers) && sameBundles(was, &t) { // no certificate needs verifying again
		g.forbid()
		g.withdraw()
	} else {
		g.review()
	}
	g.feed.Poke() // the report acknowledges the version
	g.keep(t)
}

// enforce makes t the table in force.
func (g *Gateway) enforce(t table.Table) {
	g.fence(&t)
	g.callers.Want(t.NeedsCallers())
	if was := g.Table(); was.Version.Epoch == 0 || !sameBundles(was, &t) {
		if err := g.deps.Identity.SetBundles(t.Bundles); err != nil {
			g.deps.Log.Warn("the route table's trust bundles cannot be applied, keeping the previous ones", "error", err)
		}
	}
	was := g.table.Swap(&t)
	g.revoke(was)
	g.first.Do(func() { close(g.tabled) })
	g.heat() // new paths know at once what they are wanted for
	g.syncPaths(&t)
	g.heat()
	if !federation.SameMap(was.Peers, t.Peers) { // relays may have come or gone
		g.pathsChanged()
	}
	g.pods.SetZone(t.Replicas[g.cfg.Instance].Zone)
	g.egress.SetDrained(t.Replicas[g.cfg.Instance].Drained)
	g.egress.Sync()
	g.pods.Check(t.Served, g.feed.Poke)
}

func sameBundles(a, b *table.Table) bool { return maps.EqualFunc(a.Bundles, b.Bundles, bytes.Equal) }

func (g *Gateway) keep(t table.Table) {
	if g.deps.Last != nil {
		g.deps.Last.Save(t)
	}
}

// restore puts the table in force that an earlier process has kept. No feeder is obeyed
// for it: whatever an operator says replaces it.
func (g *Gateway) restore() {
	if g.deps.Last == nil {
		return
	}
	g.applying.Lock()
	defer g.applying.Unlock()
	t, at, err := g.deps.Last.Load()
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		g.recorder.Table("unusable")
		g.deps.Log.Warn("the saved route table is not used, waiting for one from an operator", "error", err)
		return
	}
	g.kept.Store(&at)
	g.obeyed.since(g.now() - time.Since(at))
	g.enforce(t)
	g.recorder.Table("restored")
	g.deps.Log.Info("serving with the saved route table until an operator sends one", "kept", at, "routes", len(t.Routes), "served", len(t.Served))
}

func keys(t table.Table) []tunnel.Key {
	var out []tunnel.Key
	for name, peer := range t.Peers {
		for i, gw := range peer.Gateways {
			if i == federation.MaxGatewaysPerCluster {
				break
			}
			out = append(out, tunnel.KeyOf(name, gw))
		}
	}
	return out
}

// Table is the one in force; never nil.
func (g *Gateway) Table() *table.Table { return g.table.Load() }

// Ready says whether the gateway can carry traffic: it has a valid identity and a
// table, and is not on its way out; and if not, in words, why.
func (g *Gateway) Ready() (bool, string) {
	_, expires, _ := g.deps.Identity.Own()
	switch {
	case g.draining.Load():
		return false, "draining"
	case !g.deps.Identity.Ready():
		return false, "waiting for the identity files tls.crt, tls.key and ca.crt"
	case !time.Now().Before(expires):
		return false, "the identity has expired at " + expires.UTC().Format(time.RFC3339) + ": is cert-manager renewing it?"
	case g.Table().Version.Epoch == 0:
		return false, "waiting for the first route table from an operator"
	}
	if at := g.kept.Load(); at != nil {
		return true, "ok, with the route table saved at " + at.UTC().Format(time.RFC3339) + ": no operator has sent one yet"
	}
	return true, "ok"
}

// Paths shows every path to a peer gateway.
func (g *Gateway) Paths() []tunnel.View { return g.paths.Views() }

// Report is this gateway's evidence of the moment.
func (g *Gateway) Report() table.GatewayReport {
	tbl := g.Table()
	promised := func(p federation.ServicePort) time.Duration { return tbl.PortRoute(p).Promise }
	r := table.GatewayReport{
		Instance: g.cfg.Instance, Advertise: g.cfg.Advertise, Local: g.cfg.Local.String(), LocalIPs: g.cfg.localIPs(), RoutesPods: true, CarriesUDP: true, EnforcesAccess: true, Fences: true, PodFaults: true, DrillChecks: true, RoutesRequests: true,
		Applied: tbl.Version, FailedPorts: g.egress.FailedPorts(), Draining: g.draining.Load(),
		Uses: g.recorder.Ports().Uses(), Calls: g.recorder.Calls().Calls(promised), Drills: g.drills.Readings(),
		Obstacles: g.drills.Obstacles(), Faults: g.drills.Statuses(), Requests: g.recorder.Requests().Recent(), Degraded: g.egress.Degraded(),
	}
	r.Callers = callingClusters(g.ingress.Callers())
	r.Trust, r.Checks = g.trustReport(tbl), g.pods.Checks()
	views := g.paths.Views()
	r.Paths, r.Relayed = make([]table.PathReport, 0, len(views)), relayedPaths(views)
	for _, v := range views {
		if v.Via != "" {
			continue
		}
		r.Paths = append(r.Paths, table.PathReport{
			Cluster: v.Cluster, Address: v.Address, State: v.State, RTT: v.RTT, Silence: v.Silence,
			Refused: v.Refused, Cause: v.Cause, Jitter: v.Jitter, Loss: v.Loss,
			Hung: v.Hung, Unheard: v.Unheard, Draining: v.Draining, Degraded: v.Degraded,
		})
		if v.Trust != "" {
			if r.TrustErrors == nil {
				r.TrustErrors = map[federation.ClusterName]string{}
			}
			r.TrustErrors[v.Cluster] = v.Trust
		}
	}
	r.Unsettled = tbl.Unsettled()
	return r
}

// alone says whether at least two peers are known and none can be reached: the
// fault is most likely ours.
func (g *Gateway) alone() bool {
	states := g.paths.States()
	for _, state := range states {
		if state == table.PathUp {
			return false
		}
	}
	return len(states) >= 2
}
