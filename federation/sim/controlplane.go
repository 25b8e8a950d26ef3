package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// apiServerTold is how soon every cluster that can hear it knows that an API server is lost, or back.
const apiServerTold = 3 * time.Second

// loseAPIServer takes its API server from a cluster's leader. A successor has one: it took the Lease.
func (w *World) loseAPIServer(cluster int) (undo func()) {
	if !w.lives(cluster) || w.withoutAPIServer(cluster) {
		return func() {}
	}
	o := w.clusters[cluster].seat.operator
	o.setAPIServerLost(true)
	return func() { o.setAPIServerLost(false) }
}

// loseWrites takes the Lease from a cluster's leader. Its endpoints go on changing.
func (w *World) loseWrites(cluster int) (undo func()) {
	if !w.lives(cluster) || w.withoutAPIServer(cluster) {
		return func() {}
	}
	o := w.clusters[cluster].seat.operator
	o.setLeaseLost(true)
	return func() { o.setLeaseLost(false) }
}

// withoutAPIServer is true for a leader that has lost its API server, or only its writes.
func (w *World) withoutAPIServer(cluster int) bool {
	return w.lives(cluster) && w.clusters[cluster].seat.operator.apiServerLost()
}

// drain drains a cluster. A timed drain is never deleted, as if its author had gone.
func (w *World) drain(f Fault) (undo func()) {
	d := federation.Drain{ID: federation.PolicyID{Origin: clusterName(w.plan.lastingAuthor()), Name: fmt.Sprint(w.store.truth.Revision)}, Cluster: clusterName(f.A)}
	if f.Kind == Drained {
		return w.store.drain(d)
	}
	d.For = f.For
	w.store.drain(d)
	return func() {}
}

// drained says whether a drain held on a cluster in a round, by what the reader had from the store.
func (w *World) drained(t thought, cluster federation.ClusterName) bool {
	return slices.ContainsFunc(t.stored.Drains, func(d federation.Drain) bool {
		return d.Cluster == cluster && !w.succession.ended(d.ID, t.stored) && (d.For == 0 || t.at-t.stored.DrainsSeen[d.ID].Sub(w.start) < d.For)
	})
}

// drainKey is a drained cluster, as one leader sees it for one port.
type drainKey struct {
	reader  reign
	port    federation.ServicePort
	cluster federation.ClusterName
}

// drainProgress is how long connections have had somewhere better to go.
type drainProgress struct {
	since time.Duration
	// interrupted says that at some time they had not, so that they may wait for the dwell time.
	interrupted bool
}

// checkDrains looks at every round: one in which a drained cluster was the last resort starts its ramp anew,
// however soon the next one follows.
func (w *World) checkDrains(s *seat, rounds []thought) {
	if w.plan.sampleDrains {
		rounds = []thought{s.last()}
	}
	for _, t := range rounds {
		for _, d := range t.result.Decisions {
			for _, c := range d.Candidates {
				w.checkDrain(s, t, d, c)
			}
		}
	}
}

// checkDrain: connections leave a drained cluster within the ramp if another can take them, and the drain
// counts for exactly as long as it lasts.
func (w *World) checkDrain(s *seat, t thought, d routing.Decision, c routing.Candidate) {
	key := drainKey{reign{clusterName(s.cluster), s.epoch}, d.Port, c.Cluster}
	if !w.drained(t, c.Cluster) {
		delete(w.watch.drains, key)
		if c.Drain != (federation.PolicyID{}) {
			w.fail("drain ends", "c%d keeps %s from %s for drain %s, which is over", s.cluster, d.Port, c.Cluster, c.Drain)
		}
		return
	}
	better := slices.ContainsFunc(d.Candidates, func(other routing.Candidate) bool {
		return other.In && other.Cluster != c.Cluster && !slices.Contains(other.Trace[:], routing.LastResort)
	})
	p, known := w.watch.drains[key]
	if !known {
		p = drainProgress{since: t.at, interrupted: t.at-s.born < leaderSettles} // a new leader adopts shares
	}
	if p.interrupted = p.interrupted || !better; !better || p.interrupted && d.Waiting {
		p.since = t.at
	}
	w.watch.drains[key] = p
	if c.Drain == (federation.PolicyID{}) || better && c.Want > 0 || c.Share > 0 && t.at-p.since > d.Spill.Ramp+time.Second {
		w.fail("drained", "c%d sends %d thousandths of %s to %s and wants %d; it is drained, and others have been ready for %s (waiting: %t)",
			s.cluster, c.Share, d.Port, c.Cluster, c.Want, t.at-p.since, d.Waiting)
	}
}

// informedFor is for how long a reader has been able to hear from a cluster's leader directly, or
// through the store.
func (w *World) informedFor(reader, c int, now time.Duration) time.Duration {
	byGossip := now - w.clean.gossip[reader][c] - verdictSettles
	if !w.clean.punctual(verdictSettles, now) {
		byGossip = 0
	}
	// What gossip said last is preferred to the registration until its connection has timed out.
	byStore := min(w.store.connectedFor(reader, now), w.store.connectedFor(c, now), now-w.clean.apiChanged[c]) - verdictSettles
	return max(byGossip, byStore)
}

// checkControlPlane: behind a path that is up, the verdict says how the peer's control plane is.
func (w *World) checkControlPlane(s *seat, c int, v federation.Verdict, now time.Duration) {
	if w.clean.carried(s.cluster, c, now) <= verdictSettles || v.Reason == liveness.ReasonFlapping || now-s.born < verdictSettles {
		return
	}
	lost, saysLost := w.withoutAPIServer(c), v.Reason == liveness.ReasonAPIServerLost
	onStore := min(w.store.connectedFor(s.cluster, now), w.store.connectedFor(c, now))
	switch {
	case w.lives(c) && lost != saysLost && min(w.informedFor(s.cluster, c, now), now-w.clean.apiChanged[c]) > apiServerTold:
		w.fail("API server told", "c%d calls c%d %s (%s), whose API server has been lost (%t) for %s", s.cluster, c, v.Kind, v.Reason, lost, now-w.clean.apiChanged[c])
	case onStore > time.Second && !saysLost && v.Kind != federation.Reachable:
		w.fail("lease counts", "c%d calls c%d %s (%s), which has held its lease for %s", s.cluster, c, v.Kind, v.Reason, onStore)
	case v.Reason == liveness.ReasonGossipCut && now-w.clean.leased[s.cluster][c] > time.Second:
		w.fail("lease ends", "c%d trusts a lease of c%d that it cannot have seen for %s", s.cluster, c, now-w.clean.leased[s.cluster][c])
	}
}

// killAuthor has an author drain its heir and vanish. When it returns, it has probably been dismissed.
func (w *World) killAuthor(f Fault) (undo func()) {
	d := federation.Drain{ID: federation.PolicyID{Origin: clusterName(f.A), Name: "left"}, Cluster: clusterName(f.B)}
	w.succession = &succession{
		dead: f.A, heir: f.B, drain: d.ID, deleteDrain: w.store.drain(d), due: w.now() + heirPauses,
		requests: []federation.Amendment{
			{Revoke: []federation.Revocation{{Origin: d.ID.Origin, Name: d.ID.Name}}},
			{RemoveAuthors: []federation.ClusterName{d.ID.Origin}},
		},
	}
	return w.lose(f.A)
}

// checkPolicies: whoever signs them, a reader follows the plan's policies in their order, and routes by them.
func (w *World) checkPolicies(s *seat, t thought) {
	same := func(a, b *federation.Policy) bool {
		return a.ID == b.ID && a.Order == b.Order && a.Same(b.PolicyVersion)
	}
	if !slices.EqualFunc(t.policies, w.plan.Policies, same) {
		w.fail("policies hold", "c%d follows %v under charter %d, not %v", s.cluster, idsOf(t.policies), t.stored.Charter.Sequence, idsOf(w.plan.Policies))
	}
	for _, p := range w.plan.Policies {
		port := federation.ServicePort{Service: p.Targets[0], Port: servicePort(0).Port}
		if d := t.result.Decisions[port]; d.Policy != p.ID {
			w.fail("policies hold", "c%d routes %s by %q, not by %s", s.cluster, port, d.Policy, p.ID)
		}
	}
}

func idsOf(policies []*federation.Policy) (ids []federation.PolicyID) {
	for _, p := range policies {
		ids = append(ids, p.ID)
	}
	return ids
}

// checkSucceeded: in the end a reader follows the dead author's policies by the heir's signature.
func (w *World) checkSucceeded(reader *cluster, t thought) {
	if w.succession == nil {
		return
	}
	for _, p := range t.policies {
		if p.Signer() != clusterName(w.succession.heir) {
			w.fail("succession", "c%d follows %s as signed by %s, not by c%d", reader.index, p.ID, p.Signer(), w.succession.heir)
		}
	}
}
