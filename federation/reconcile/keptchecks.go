package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// presences are the members' presences, by name.
type presences = map[federation.ClusterName]federation.Presence

// keptChecks lets the results of preflight checks outlast a change of leader, here or in another member. Only the results
// on a port with a failure are kept. They include passes, because a failure counts only if another cluster has passed.
type keptChecks struct {
	// recalledIn is the leader term in which this cluster's own presence was last read back.
	recalledIn uint64
	// last is what the previous round knew. absent has the results of the members that have no presence now.
	// Both are replaced, never changed.
	last, absent presences
}

// update reads back what the previous leader has left in its presence, and keeps the results of the members whose presence has gone.
func (k *keptChecks) update(r *round, own *looks) {
	if !r.informed() {
		return
	}
	if p, present := r.stored.Presence[r.self]; present && r.Epoch != 0 && k.recalledIn != r.Epoch {
		k.recalledIn = r.Epoch
		own.recall(r, p.Moves.Checks)
	}
	k.absent = nil
	for name := range k.last {
		_, present := r.stored.Presence[name]
		if _, member := r.stored.Members[name]; present || !member || len(k.last[name].Moves.Checks) == 0 {
			continue
		}
		if checks := disputed(k.last[name].Moves.Checks, destination.Gather(r.stored.Members, k.last, r.stored.DrillRuns)); len(checks) > 0 {
			k.absent = withAbsent(k.absent, presences{name: {Moves: federation.MoveReport{Checks: checks}}})
		}
	}
	if k.last = withAbsent(r.stored.Presence, k.absent); len(k.absent) > 0 {
		r.gathered = new(destination.Gather(r.stored.Members, k.last, r.stored.DrillRuns))
	}
}

// withAbsent joins two sets of presences, and changes neither.
func withAbsent(present, absent presences) presences {
	if len(absent) == 0 {
		return present
	}
	out := maps.Clone(absent)
	maps.Copy(out, present)
	return out
}

// disputed returns the failures among some results, and the passes on ports that have a failure anywhere.
func disputed(results []federation.Finding, known destination.Evidence) []federation.Finding {
	return slices.DeleteFunc(slices.Clone(results), func(f federation.Finding) bool { return f.Failure == "" && !known.Disputed(f.Service) })
}

// kept returns the results that the next leader must know.
func (l *looks) kept(r *round) []federation.Finding {
	if len(l.found) == 0 {
		return nil
	}
	all := disputed(l.results(r), r.evidence())
	if len(all) == 0 {
		return nil
	}
	return all[:min(len(all), federation.MaxLookPorts)]
}

// recall takes over an earlier leader's results, unless this one has newer ones. Failed checks are due to be repeated at once.
func (l *looks) recall(r *round, results []federation.Finding) {
	byPort := map[federation.ServicePort][]federation.Finding{}
	for _, f := range results {
		byPort[f.Service] = append(byPort[f.Service], f)
	}
	for port, all := range byPort {
		if l.found == nil {
			l.found = map[federation.ServicePort]ownFindings{}
		}
		if have, known := l.found[port]; !known || have.all[0].At.Before(all[0].At) {
			l.found[port] = ownFindings{all: all, since: r.now - lookKept}
		}
	}
}
