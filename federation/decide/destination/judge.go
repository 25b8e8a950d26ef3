package destination

import (
	"cmp"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// origin is how a finding was made.
type origin uint8

const (
	byDrill origin = iota
	byLook
	byCallers
	byRouting
)

type finding struct {
	federation.Finding
	origin origin
	source string
	// old is true if the finding is Outdated.
	old bool
}

// Evidence is all findings of a federation.
type Evidence struct {
	members map[federation.ClusterName]federation.Member
	// byPort holds each port's findings by their makers' clocks, newest first. That only picks which of equal ones is quoted.
	byPort map[federation.ServicePort][]finding
}

// Gather collects the findings of drills and members.
func Gather(members map[federation.ClusterName]federation.Member, presence map[federation.ClusterName]federation.Presence, runs map[string]federation.DrillRun) Evidence {
	e := Evidence{members: members, byPort: map[federation.ServicePort][]finding{}}
	add := func(f finding) { e.byPort[f.Service] = append(e.byPort[f.Service], f) }
	for name := range runs {
		for _, f := range runs[name].Findings {
			add(finding{f, byDrill, "the drill " + name, Outdated(f, PodsOf(presence[f.Cluster].Moves, f.Service))})
		}
	}
	for name := range presence {
		for _, f := range presence[name].Moves.Checks {
			f.Cluster = name
			add(finding{Finding: f, origin: byLook, source: "its own gateways"})
		}
		for _, f := range presence[name].Moves.Calls {
			add(finding{Finding: f, origin: byCallers, source: "callers in " + string(name)})
		}
	}
	for _, all := range e.byPort {
		slices.SortFunc(all, func(a, b finding) int {
			return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.origin, a.origin), cmp.Compare(a.source, b.source), cmp.Compare(b.Evidence, a.Evidence))
		})
	}
	return e
}

// Supersedes reports whether newer tested at least what older did, and so can replace it.
func Supersedes(newer, older federation.Finding) bool {
	sameKind := newer.Evidence == older.Evidence || older.Evidence == federation.EvidenceConnections
	if older.Failure == "" {
		return sameKind
	}
	missesWrites, missesFault := older.Writes && !newer.Writes, older.UnderFault && !newer.UnderFault
	return sameKind && !missesWrites && !missesFault
}

// clearedBy reports whether newer began after the failure f, and replaces it. Callers' present calls replace a failure only by
// passing. One drill cannot clear another's check results, because it runs only its own checks. A check before a move (byLook)
// can, because it runs those of every drill.
func (f finding) clearedBy(newer finding) bool {
	switch {
	case !newer.follows(f), f.origin == byLook && newer.origin == byLook: // one look has a finding for each failed check
		return false
	case newer.origin == byCallers && newer.Failure != "":
		return false
	}
	otherChecks := f.origin == byDrill && newer.origin == byDrill && f.Evidence == federation.EvidenceChecks
	return !otherChecks && Supersedes(newer.Finding, f.Finding)
}

// Judge weighs the findings on one cluster. present are the clusters that a move would take the calls from.
func (e Evidence) Judge(port federation.ServicePort, cluster federation.ClusterName, present ...federation.ClusterName) federation.Judgement {
	out := federation.Judgement{Service: port, Cluster: cluster, State: federation.DestinationUnknown, Cause: "no check or drill has a result for it"}
	own := slices.DeleteFunc(slices.Clone(e.byPort[port]), func(f finding) bool { return f.Cluster != cluster })
	heaviest := 0
	for _, f := range own {
		if weight, state, cause := e.weigh(f, present); weight > heaviest && !slices.ContainsFunc(own, f.clearedBy) {
			heaviest, out.State, out.Cause = weight, state, cause
			out.Evidence, out.Source, out.At, out.Live = f.Evidence, f.source, f.At, f.origin == byCallers
		}
	}
	return out
}

// weigh says what one finding alone would mean. Of several, the one with the highest weight decides.
func (e Evidence) weigh(f finding, present []federation.ClusterName) (weight int, state federation.DestinationState, cause string) {
	failsToo := func(c federation.ClusterName) bool { return e.failsToo(c, f) }
	passed := func(o finding) bool { return o.origin == byLook && !failsToo(o.Cluster) }
	switch {
	case f.old:
		return 2, federation.DestinationUnknown, strings.TrimSuffix("the evidence is old, because all its pods have been replaced: "+f.Failure, ": ")
	case f.Failure == "" && f.Evidence == federation.EvidenceConnections:
		return 1, federation.DestinationUnknown, "its pods accept connections, and no check tells whether they answer well"
	case f.Failure == "":
		return 3, federation.DestinationProved, ""
	case f.origin == byLook && !slices.ContainsFunc(e.byPort[f.Service], passed):
		return 4, federation.DestinationUnknown, f.Failure + ", but the present cluster has not passed either"
	case f.Evidence != federation.EvidenceCalls && slices.ContainsFunc(present, failsToo):
		return 4, federation.DestinationUnknown, f.Failure + ", but the present cluster fails that too"
	case f.origin != byCallers:
		return 5, federation.DestinationFailed, f.Failure
	}
	return 6, federation.DestinationFailed, f.Failure
}

// failsToo says whether the latest look at a cluster has failed the check that f is about. A failed dial or empty request stands
// for every check, and so does a stored finding that names none.
func (e Evidence) failsToo(cluster federation.ClusterName, f finding) bool {
	return slices.ContainsFunc(e.byPort[f.Service], func(o finding) bool {
		same := o.Check == f.Check || o.Check == "" || f.Check == "" || o.Evidence == federation.EvidenceConnections
		return o.origin == byLook && o.Cluster == cluster && o.Failure != "" && same
	})
}

// Disputed says whether any finding on a port is a failure, cleared or not.
func (e Evidence) Disputed(port federation.ServicePort) bool {
	return slices.ContainsFunc(e.byPort[port], func(f finding) bool { return f.Failure != "" && !f.old })
}
