package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// heirPauses is how long a person takes before each of the two commands in the surviving author.
const heirPauses = 4 * time.Second

// drawDeath has c0, whose policies all follow, die while the other faults go on. It draws from a source of its
// own and makes the world no longer, so the rest of the plan does not depend on it.
func (p *Plan) drawDeath() {
	latest := p.faultsEnd() - p.FaultMost
	if !p.AuthorDies || latest < p.Warm {
		return
	}
	rng := rand.New(rand.NewPCG(p.Seed, 1)) //nolint:gosec // a simulation
	f := Fault{At: between(rng, p.Warm, latest), For: p.FaultMost, Kind: AuthorDies, A: 0, B: p.Gone}
	for f.B < 0 || f.B == p.Gone {
		f.B = 1 + rng.IntN(p.Clusters-1)
	}
	p.Faults = append(p.Faults, f)
	sortByStart(p.Faults)
}

// spec is a cluster's settings. Only a world in which an author dies has a list of authors.
func (p *Plan) spec(cluster int) *reconcile.Spec {
	s := &reconcile.Spec{Federation: fedName, Cluster: clusterName(cluster), Region: regionOf(cluster), Locations: map[federation.ClusterName]federation.Location{}}
	for c := range p.Clusters {
		s.Locations[clusterName(c)] = federation.Location{Region: regionOf(c)}
	}
	if heir := p.lastingAuthor(); heir != 0 {
		s.Authors, s.Initial.Authors = []federation.ClusterName{clusterName(0), clusterName(heir)}, true
	}
	return s
}

// lastingAuthor is a cluster that is an author from the start to the end.
func (p *Plan) lastingAuthor() int {
	if i := slices.IndexFunc(p.Faults, func(f Fault) bool { return f.Kind == AuthorDies }); i >= 0 {
		return p.Faults[i].B
	}
	return 0
}

// succession is what follows the death of an author. The heir decides with the production functions, and writes
// in the order of federation/engine.
type succession struct {
	dead, heir int
	// drain is the one that the dead author has left, and deleteDrain takes it out of the store.
	drain       federation.PolicyID
	deleteDrain func()
	// requests are the changes that the heir has yet to publish. The first is made at due.
	requests []federation.Amendment
	due      time.Duration
	// revoked is the store's revision that has ended the drain; 0 before.
	revoked uint64
}

// update lets the two authors write. The heir takes one turn, so that readers see every state in between.
func (s *succession) update(w *World, now time.Duration) {
	if s == nil {
		return
	}
	if st, current := w.store.current(w, s.dead); current {
		if _, revoked := st.Charter.Revokes(s.drain, 0); revoked && s.deleteDrain != nil {
			s.deleteDrain()
			s.deleteDrain = nil
		}
	}
	st, current := w.store.current(w, s.heir)
	if !current {
		return
	}
	spec := w.plan.spec(s.heir).Under(st.Charter)
	if len(s.requests) > 0 && now >= s.due {
		s.amend(w, spec, st, now)
		return
	}
	w.store.deleteInherited(spec.Needless(st))
	w.store.putCharter(spec.Upkeep(st, nil))
}

func (s *succession) amend(w *World, spec *reconcile.Spec, st *policystore.State, now time.Duration) {
	request := s.requests[0]
	next, err := spec.Amend(st, request)
	if err != nil {
		w.fail("succession", "c%d is refused: %v", s.heir, err)
		return
	}
	for _, c := range request.RemoveAuthors {
		if w.store.inherit(spec.Cluster, spec.Estate(st, nil, c).Policies) {
			return
		}
	}
	w.store.putCharter(next)
	if len(request.Revoke) > 0 {
		s.revoked = w.store.truth.Revision
	}
	s.requests, s.due = s.requests[1:], now+heirPauses
}

// ended says whether a copy of the store is from after a drain's revocation.
func (s *succession) ended(drain federation.PolicyID, st *policystore.State) bool {
	return s != nil && drain == s.drain && s.revoked != 0 && st.Revision >= s.revoked
}
