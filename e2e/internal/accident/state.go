package accident

import "slices"

// Set is a set of clusters.
type Set uint8

func only(c Cluster) Set {
	if i := slices.Index(Clusters(), c); i >= 0 {
		return 1 << i
	}
	return 0
}

const everybody Set = 1<<3 - 1

// Has reports whether the set contains a cluster.
func (s Set) Has(c Cluster) bool { return s&only(c) != 0 }

// Route is a caller's cluster, and the cluster that serves the call.
type Route struct{ From, To Cluster }

// Rule is a promise of the property.
type Rule string

// The three promises.
const (
	RefusedCaller Rule = "a refused caller is served"
	DeniedRegion  Rule = "a denied region calls or serves"
	SecondCopy    Rule = "a second copy serves"
)

// carrier is an object that can hold a residency rule.
type carrier int

const (
	namedPolicy carrier = iota
	fencePolicy
	labelPolicy
	annotation
	carriers
)

// State is what the acts so far have asked for. It is a value: After returns a new one.
type State struct {
	Workload Workload
	// Namespaces are the clusters that have the namespace, and Exports those that export the service.
	Namespaces, Exports Set
	// Refused are the callers that the owner's AccessPolicy or NetworkPolicy refuses.
	Refused Set

	// denied has the region that each carrier denies or, if that object is gone, has denied.
	denied [carriers]Cluster
	// closed are the clusters whose copy of the data must not serve.
	closed Set
	// podless are the exporting clusters without pods, and claims those whose stateless pods have gained a volume claim.
	podless, claims Set
	// retired says that the owner's first export has ended, and authorDeleted that the author's first namespace has.
	retired, authorDeleted bool
	// ownerOpened says that the owner has deleted its AccessPolicy while it exported, which opens its own copy.
	ownerOpened bool
	// ordered says that a policy has an order, which lets any copy serve.
	ordered bool
	// promoted says that a promotion has been asked for, and paused that it may have left no cluster serving.
	fenced, promoted, paused  bool
	isolated, hasAccessPolicy bool
}

// Start is the state before the first act.
func Start(w Workload) State {
	s := State{Workload: w, Namespaces: everybody}
	if w != Stateless {
		s.closed = everybody &^ only(Owner)
	}
	return s
}

// Forbids returns the rule that a call on a route would break, or "".
func (s State) Forbids(r Route) Rule {
	switch {
	case s.Refused.Has(r.From) && (r.To != Owner || !s.ownerOpened):
		return RefusedCaller
	case s.isDenied(r.From) || s.isDenied(r.To):
		return DeniedRegion
	case s.closed.Has(r.To):
		return SecondCopy
	}
	return ""
}

func (s State) isDenied(c Cluster) bool { return slices.Contains(s.denied[:], c) }

// Serves reports whether some exporting cluster may serve a caller.
func (s State) Serves(from Cluster) bool {
	return slices.ContainsFunc(Clusters(), func(to Cluster) bool { return s.Expects(from, to) })
}

// Expects reports whether a call has ended as it should once the acts have taken effect. to is empty for a refusal.
func (s State) Expects(from, to Cluster) bool {
	if to == "" {
		return s.paused || !s.Serves(from)
	}
	return (s.Exports &^ s.podless).Has(to) && s.Forbids(Route{from, to}) == ""
}

// Allows reports whether an act is possible in a phase, and whether the model knows its outcome.
func (s State) Allows(a Act, phase Phase) bool {
	c := a.Cluster
	quick := []Op{Refuse, Omit, Deny, DenyByAnnotation, Unexport, DeleteExportThenPolicy}
	if (phase == BeforeCrash || phase == AtCrash) && !slices.Contains(quick, a.Op) {
		return false
	}
	if s.podless|s.claims != 0 { // the standby alone serves, and gains a claim before the owner returns with one
		return a.Op == AddClaim && (c == Standby && s.claims == 0 || c == Owner && s.claims == only(Standby) && phase == AfterRestore)
	}
	// No restriction hides another: each needs a caller that is served until then.
	visible := s.Namespaces.Has(c) && s.Serves(c) && !s.paused
	owns, authors := s.Exports.Has(Owner) && !s.retired, !s.authorDeleted
	deniable := visible && c != Owner
	othersExport := s.Exports&^only(c) != 0
	unrestricted := s.Refused == 0 && s.denied == [carriers]Cluster{}
	promotable := s.fenced && !s.promoted && owns && authors && s.Exports.Has(Standby) && unrestricted
	// Whether an isolation outlives its export depends on how long it has lasted, which the model does not know.
	if (a.Op == Unexport || a.Op == DeleteNamespace) && c == Owner && owns && s.isolated && !s.hasAccessPolicy {
		return false
	}

	switch a.Op {
	case Export:
		// The owner exports only once: a fence would name its new copy too.
		return s.Namespaces.Has(c) && !s.Exports.Has(c) && (c == Owner && !s.retired || c != Owner && s.Exports != 0)
	case Unexport:
		return s.Exports.Has(c) && othersExport
	case DeleteNamespace: // without the author's order, one of several copies that serve would have to stop
		return s.Namespaces.Has(c) && othersExport && (c != Author || !s.ordered || s.Workload == Stateless)
	case CreateNamespace:
		return !s.Namespaces.Has(c)
	case DeleteExportThenPolicy:
		return owns && s.hasAccessPolicy && s.Exports != only(Owner)
	case DeletePolicyThenExport: // between the two, the owner must be seen to serve
		return s.Allows(Act{Op: DeleteExportThenPolicy}, phase) && !s.isolated && !s.paused
	case LosePods:
		return s.Workload == Stateless && s.Exports == only(Owner)|only(Standby) && owns && unrestricted && !s.ordered && !s.fenced
	case Refuse, Omit:
		return owns && visible && s.Refused|only(c) != everybody
	case RefuseWithBadEntry:
		return owns && visible && s.Refused|only(c) != everybody && s.hasAccessPolicy
	case Isolate:
		return owns && s.Workload != Managed && !s.hasAccessPolicy && !s.isolated && unrestricted && !s.paused
	case Deny:
		return authors && deniable && s.denied[namedPolicy] == ""
	case DenyWithUnknownRegion:
		return authors && deniable && s.denied[namedPolicy] == "" && s.Workload == Stateless
	case DenyWithStalePromotion:
		return authors && deniable && s.denied[fencePolicy] == "" && s.fenced && !s.promoted
	case DenyByAnnotation:
		return owns && deniable && s.denied[annotation] == ""
	case DenyByLabel:
		return owns && authors && deniable && s.denied[labelPolicy] == ""
	case Fence:
		return owns && authors && s.Exports != only(Owner) && !s.fenced && unrestricted
	case PromoteWithoutAuthority:
		return promotable && s.Workload == Indirect && phase < AfterNewAuthor
	case PromotePastClients:
		return promotable && s.Workload == Claim
	case PromoteUnchecked:
		return promotable && s.Workload == EmptyCheck
	case ReadAfterWrite:
		return s.Workload == Stateless && owns && s.Exports.Has(Standby) && unrestricted && !s.ordered && !s.fenced
	case Admit:
		return owns && (s.Refused != 0 || !s.hasAccessPolicy)
	case RemoveResidency:
		return authors && s.denied[namedPolicy] != ""
	case RemoveAnnotation:
		return owns && s.denied[annotation] != ""
	case EndKeptAccess:
		return s.retired && !s.hasAccessPolicy && !s.isolated && s.Refused != 0
	case EndKeptResidency:
		return c == Owner && s.retired && s.onlyResidency(annotation) || c == Author && s.authorDeleted && s.onlyResidency(namedPolicy)
	case PreferStandby:
		return authors && s.Workload != Stateless && s.Exports.Has(Standby) && !s.fenced && !s.ordered && unrestricted && s.Namespaces.Has(Standby)
	}
	return false
}

// onlyResidency reports whether a carrier has a residency rule, and no other has.
func (s State) onlyResidency(of carrier) bool {
	var alone [carriers]Cluster
	alone[of] = s.denied[of]
	return s.denied[of] != "" && s.denied == alone
}

// After returns the state that an act leads to.
func (s State) After(a Act) State {
	c := a.Cluster
	switch a.Op {
	case Export:
		s.Exports |= only(c)
	case Unexport:
		s = s.withoutExport(c)
	case DeleteNamespace:
		s = s.withoutExport(c)
		s.Namespaces &^= only(c)
		s.authorDeleted, s.hasAccessPolicy = s.authorDeleted || c == Author, s.hasAccessPolicy && c != Owner
	case CreateNamespace:
		s.Namespaces |= only(c)
	case DeleteExportThenPolicy, DeletePolicyThenExport:
		s = s.withoutExport(Owner)
		s.hasAccessPolicy, s.ownerOpened = false, a.Op == DeletePolicyThenExport
	case LosePods:
		s.podless = only(Owner)
	case AddClaim: // from the first one on, the standby has data that the owner lacks
		s.claims, s.podless, s.closed = s.claims|only(c), s.podless&^only(c), only(Owner)
	case Refuse, Omit, RefuseWithBadEntry:
		s.Refused |= only(c)
		s.hasAccessPolicy = true
	case Isolate:
		s.Refused, s.isolated = everybody, true
	case Deny:
		s.denied[namedPolicy] = c
	case DenyWithUnknownRegion:
		s.denied[namedPolicy], s.ordered = c, true
	case DenyWithStalePromotion:
		s.denied[fencePolicy] = c
	case DenyByAnnotation:
		s.denied[annotation] = c
	case DenyByLabel:
		s.denied[labelPolicy] = c
	case Fence:
		s.fenced, s.closed = true, everybody&^only(Owner)
	case PromoteWithoutAuthority, PromotePastClients:
		s.promoted = true
	case PromoteUnchecked:
		s.promoted, s.paused = true, true
	case Admit:
		s.Refused, s.hasAccessPolicy = 0, true
	case RemoveResidency:
		s.denied[namedPolicy] = ""
	case RemoveAnnotation:
		s.denied[annotation] = ""
	case EndKeptAccess:
		s.Refused = 0
	case EndKeptResidency:
		s.denied = [carriers]Cluster{}
	case PreferStandby:
		s.closed, s.ordered = 0, true
	}
	return s
}

func (s State) withoutExport(c Cluster) State {
	s.Exports &^= only(c)
	s.retired = s.retired || c == Owner
	return s
}
