package balance

import (
	"iter"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Candidates are Order's, one after the other. The first costs no allocation where nothing
// speaks against it; the others are only looked for once it has failed.
func Candidates(in Input) iter.Seq[Candidate] {
	return func(yield func(Candidate) bool) { in.each(yield) }
}

func (in Input) each(yield func(Candidate) bool) {
	in.turn = draw{made: true, number: in.Random(whole)}
	first, ok := in.best()
	if ok && !yield(first) {
		return
	}
	for _, c := range Order(in) {
		if ok && c.Cluster == first.Cluster && c.Gateway == first.Gateway && c.Via == "" {
			continue
		}
		if !yield(c) {
			return
		}
	}
}

// draw is whose turn it is, once that is known, and whether he takes it.
type draw struct {
	made   bool
	number uint64
	target *table.Target
	takes  bool
}

// best is the gateway that Order begins with; false where that takes a look at the others.
func (in *Input) best() (c Candidate, ok bool) {
	t := in.pick()
	if t == nil || t.LastResort {
		return Candidate{}, false
	}
	in.turn.takes = in.ask(t.Cluster, degraded.Own)
	in.turn.target = t
	switch {
	case !in.turn.takes:
		return Candidate{}, false
	case t.Cluster == in.Self:
		return Candidate{Cluster: in.Self, Local: true}, true
	}
	gateways := in.Peers[t.Cluster].Gateways
	if len(gateways) == 0 {
		return Candidate{}, false
	}
	start := int(in.Random(uint64(len(gateways)))) //nolint:gosec // less than MaxGatewaysPerCluster
	var least Path
	for i := range gateways {
		g := gateways[(start+i)%len(gateways)]
		p := in.path(t.Cluster, g)
		if p.State != table.PathDown && !in.avoids(p) && (!ok || p.better(least)) {
			c, least, ok = Candidate{Cluster: t.Cluster, Gateway: g}, p, true
		}
	}
	return c, ok && (!least.Degraded || !in.leavesDegraded())
}

// takesTurn says whether a target is tried in its turn. Who has been asked is not asked again:
// the answer may be left to chance.
func (in *Input) takesTurn(t table.Target, turn degraded.Turn) bool {
	if asked := in.turn.target; asked != nil && asked.Cluster == t.Cluster {
		return in.turn.takes
	}
	return in.ask(t.Cluster, turn)
}

// ask is the answer of Takes. It does not apply to a route with affinity, whose order must be the
// same at every gateway, nor to a pod's route, which has no other target. On a port with a session cookie it does: each user's
// first request goes by its address.
func (in *Input) ask(c federation.ClusterName, turn degraded.Turn) bool {
	switch {
	case in.sticky() && (in.Route.HTTP.Session.Cookie == "" || !in.Route.HasSessions()), in.Route.Pod != "":
		return true
	}
	return in.Takes == nil || in.Takes(in.Route.Port, c, turn, in.Call)
}

// better says whether a new connection is better off on p than on o.
func (p Path) better(o Path) bool {
	if a, b := health(p), health(o); a != b {
		return a < b
	}
	return p.InFlight < o.InFlight
}
