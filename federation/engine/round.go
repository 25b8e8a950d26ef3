package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/liveness"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// knowledge is what the parts say at the beginning of a round.
type knowledge struct {
	records map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord
	// read says how old they are.
	read    map[federation.ClusterName]routing.Reading
	members map[federation.ClusterName]gossip.MemberState
	// spoken is how long ago each other cluster's leader last spoke.
	spoken map[federation.ClusterName]time.Duration
	// apiServers says whether their API servers answer them, as far as they have told us so.
	apiServers map[federation.ClusterName]bool
	// hints are what other clusters say of their ways to those that do not answer us, and
	// those of their ways to us; legs are all that others say of their ways.
	hints []federation.Leg
	legs  func() []federation.Leg
	// estimate is what network coordinates say of a round trip.
	estimate func(from, to federation.ClusterName) (time.Duration, bool)
	// presence has the clusters that hold their lease in the policy store.
	presence map[federation.ClusterName]federation.Presence
	// paths are what our gateways say of their ways to each peer.
	paths map[federation.ClusterName][]routing.PathReport
	// own is what this cluster says of its own service ports.
	own map[federation.ServicePort]federation.Health
	// untold are those of them that are too many to be told.
	untold []federation.ServicePort
}

// round judges, computes and publishes once.
func (e *Engine) round() {
	e.mu.Lock()
	defer e.mu.Unlock()
	began := time.Now()
	now := e.now()
	know := knowledge{own: e.health(now), paths: e.pathsByPeer(now), presence: e.leases(), estimate: noEstimate, legs: noLegs}
	if g := e.seated(); g != nil {
		g.SetPeers(e.peerAddresses())
		if e.loaded(now) {
			g.Publish(e.flaps.damp(know.own, e.sole, now))
		}
		know.untold = g.Untold()
		g.PublishLegs(e.ownLegs(know.paths))
		g.SetAPIServer(!e.apiServerLost)
		know.members, know.legs = g.Members(), g.Legs
		know.hints = g.LegsAbout(silent(know.paths))
		know.spoken, know.apiServers, know.estimate = g.Spoken(), g.APIServers(), g.Estimate
	}
	e.drainClock.recall(e.state.Drains, e.state.DrainsSeen, now)
	e.drains = e.drainClock.hold(e.state.Drains, e.settings, now)
	news := e.listen(know.own, now)
	know.records, know.read = e.book.records, e.book.read
	e.verdicts = liveness.Judge(e.evidence(know), e.verdicts, now)
	decisions := e.compute(know, news, now)
	e.rehearse(now)
	if e.store != nil && e.settings != nil {
		e.store.store.SetPresence(e.presence(now))
	}
	moved := e.failovers.look(decisions, e.router.Changes())
	next := e.snapshot(know, decisions, now)
	old := e.view.Swap(next)
	e.metrics.round(next, time.Since(began))
	e.metrics.moved(moved)
	if advised := e.advised.look(decisions, e.router.Changes()); advised || !sameMaterial(old, next) {
		e.notify()
	}
}

// seated is the cluster's seat; nil without one. That of a federation that was left is none,
// though it may not have been stopped yet.
func (e *Engine) seated() *gossip.Gossip {
	if e.seat == nil || e.settings == nil {
		return nil
	}
	return e.seat.gossip
}

// compute makes the table and publishes it if it is a new one.
func (e *Engine) compute(know knowledge, news routing.News, now time.Duration) map[federation.ServicePort]routing.Decision {
	if e.settings == nil || !e.informed {
		e.decided, e.router = decided{}, routing.Router{}
		return nil
	}
	verdicts := make(map[federation.ClusterName]federation.Verdict, len(e.verdicts))
	for name, h := range e.verdicts {
		verdicts[name] = h.Verdict(now)
	}
	in := routing.Inputs{
		Self: e.settings.Cluster, Federation: e.settings.Federation,
		Members: e.state.Members, Exports: e.state.Exports, Policies: e.holdings.Followed,
		Health: know.records, Read: know.read, Verdicts: verdicts, Egress: e.egress, PodEgress: e.podEgress, Served: e.offer().ports,
		Drains: inForceDrains(e.drains), Locations: e.settings.attested(e.state.Members), PolicyAge: e.policyAge(now),
		Operators: []routing.Operator{{Name: e.cfg.Replica, GossipAddress: e.cfg.GossipAddress, Leader: true}},
		Bundles:   e.settings.Bundles,
	}
	e.decided = decided{in: in, at: now, published: e.settings.admitted(e.state.Policies), rollouts: e.state.Rollouts}
	news.All, e.anew = news.All || e.anew, false
	if e.epoch != 0 && e.table.Version.Epoch != e.epoch { // nothing that we have decided is in force yet
		e.router.Adopt(e.unsettled(), now)
	}
	e.router.Update(in, news, now)
	if now-e.refreshedAt >= refreshEvery {
		e.refreshedAt = now
		e.router.Refresh(refreshed)
	}
	if e.epoch != 0 && e.egress != nil && e.loaded(now) {
		e.publish(e.router.Table())
		e.tableRevision = e.state.ContentRevision
	}
	return e.router.Decisions()
}

// refreshed is how many decisions are made anew every refreshEvery although nothing has changed,
// so that the ages and loads in them are true: all of a small federation's, and all in turn of a
// large one's.
const (
	refreshed    = 512
	refreshEvery = 2 * time.Second
)

// listen takes in what clusters have said of their service ports since the last round.
func (e *Engine) listen(own map[federation.ServicePort]federation.Health, now time.Duration) routing.News {
	var told map[federation.ClusterName]gossip.News
	if g := e.seated(); g != nil {
		told = g.News()
	}
	var self federation.ClusterName
	if e.settings != nil {
		self = e.settings.Cluster
	}
	return e.book.turn(told, self, own, e.state.Exports, now)
}

// loaded says whether the local facts are complete: the store was read, and the
// endpoints of everything we export have been looked up. A new leader that spoke
// earlier would tell peers and gateways that nothing is ready. It waits at most
// LoadTimeout for a service whose endpoints never come.
func (e *Engine) loaded(now time.Duration) bool {
	if !e.informed || e.settings == nil {
		return false
	}
	if now-e.since > e.cfg.LoadTimeout {
		return true
	}
	return e.offer().complete
}

func (e *Engine) publish(t routing.Table) {
	t.Version = e.table.Version
	if t.Version.Epoch == e.epoch && t.Same(&e.table) {
		return
	}
	e.sequence++
	t.Version = routing.TableVersion{Epoch: e.epoch, Feeder: e.cfg.Replica, Sequence: e.sequence}
	e.table = t
	e.deps.Publish(t)
}

// peerAddresses are the gateways of all other members, seeds first.
func (e *Engine) peerAddresses() map[federation.ClusterName][]string {
	out := e.settings.seedPeers()
	for name, m := range e.state.Members {
		if name == e.settings.Cluster || len(m.Gateways) == 0 {
			continue
		}
		addrs := make([]string, 0, len(m.Gateways))
		for _, g := range m.Gateways {
			addrs = append(addrs, g.Address)
		}
		out[name] = addrs // what the member registered is newer than a seed
	}
	return out
}

func (e *Engine) snapshot(know knowledge, decisions map[federation.ServicePort]routing.Decision, now time.Duration) *View {
	v := &View{
		Configured: e.settings != nil, Leading: e.epoch != 0, StoreSynced: e.synced || e.left, Epoch: e.epoch, Revision: e.state.ContentRevision,
		Store: e.storeStatus(), Gossip: e.gossipStatus(know), NameConflict: e.conflict(),
		Registration: e.register.failure,
		Exports:      e.state.Exports, Policies: e.holdings.Held, Drains: e.drains, Gateways: e.gatewayViews(now),
		Decisions: decisions, Table: e.table.Version, APIServerLost: e.apiServerLost,
		RecordAges: know.recordAges(), Own: know.own, Untold: know.untold, Burns: e.burns(now),
		Drills: e.state.Drills, DrillRuns: e.state.DrillRuns,
	}
	if e.settings == nil {
		return v
	}
	v.Self, v.NoAuthor, v.Locations = e.settings.Cluster, !e.settings.mayAuthor(e.settings.Cluster), e.settings.Locations
	v.RefusedBy = e.refusedBy()
	v.FlatPodNetwork, v.ForbiddenPods = e.settings.FlatPodNetwork, e.router.ForbiddenPods()
	for _, m := range e.state.Members {
		mv := MemberView{Member: m, Self: m.Name == v.Self, Verdict: e.verdicts[m.Name].Verdict(now)}
		if mv.Self {
			mv.Verdict = federation.Verdict{Kind: federation.Reachable, Cause: "this cluster"}
		}
		v.Members = append(v.Members, mv)
	}
	e.matrix.refresh(now, len(e.state.Members), func() []federation.Leg {
		return allLegs(v.Self, e.state.Members, e.ownLegs(know.paths), know.legs(), know.estimate)
	})
	v.Legs, v.LegsAge = e.matrix.legs, now-e.matrix.made
	slices.SortFunc(v.Members, func(a, b MemberView) int { return cmp.Compare(a.Name, b.Name) })
	return v
}
