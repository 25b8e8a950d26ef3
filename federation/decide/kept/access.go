package kept

import (
	"bytes"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// isolationPolicy is the name of the policy that a cluster shares while a NetworkPolicy closes its export. It allows
// nobody. No AccessPolicy can have that name.
const isolationPolicy = "NetworkPolicy"

// IsIsolation says whether policies stand for an export that a NetworkPolicy closes.
func IsIsolation(policies []access.Policy) bool {
	return len(policies) == 1 && policies[0].Name == isolationPolicy
}

// accessRule is one version of one cluster's policies.
type accessRule struct {
	owner federation.ClusterName
	// policies are empty if they are too large or unread.
	policies []access.Policy
	version  uint64
	// stated says that it is the owner's own word, and not a copy. kept says that the owner has no such objects.
	stated, kept bool
}

func (r *accessRule) digest() uint64 { return digestOf(access.Encoded(r.policies)) }

func (r *accessRule) words() string {
	switch {
	case IsIsolation(r.policies):
		return "nobody may call, from a NetworkPolicy"
	case len(r.policies) == 0:
		return "nobody may call, from AccessPolicies that are too large to share"
	}
	var names []string
	for _, p := range r.policies {
		names = append(names, p.Name)
	}
	return "only the callers that AccessPolicy " + federation.Abridge(names, ", ", 5) + " allowed"
}

// accessRules returns the policies of all clusters. An owner's own word is final, unless a copy is newer.
// Without it, every copy counts, so that no cluster can widen what another has kept.
func (s *Service) accessRules() (out []accessRule) {
	add := func(r accessRule) {
		at := slices.IndexFunc(out, func(o accessRule) bool { return o.owner == r.owner && access.SamePolicies(o.policies, r.policies) })
		if at >= 0 {
			out[at].version = max(out[at].version, r.version)
		} else if !r.kept || !s.revokes(federation.KeptAccessOf(r.owner, s.Name), r.digest) {
			out = append(out, r)
		}
	}
	for i := range s.Shared {
		if word := &s.Shared[i]; word.Owns() {
			add(accessRule{owner: word.Cluster, policies: word.Policies, version: word.Version, stated: true, kept: word.Lifting || word.Retired})
		}
	}
	for i := range s.Shared {
		for _, copied := range s.Shared[i].Kept {
			for _, owner := range copied.Owners {
				if word := s.SharedBy(owner); silent(word) || copied.Versions[owner] > word.Version {
					add(accessRule{owner: owner, policies: copied.Policies, version: copied.Versions[owner], kept: true})
				}
			}
		}
	}
	for i := range s.Exports {
		e := &s.Exports[i]
		if e.Audience.SharesRules() && silent(s.SharedBy(e.Cluster)) && !slices.ContainsFunc(out, func(r accessRule) bool { return r.owner == e.Cluster }) {
			add(accessRule{owner: e.Cluster, stated: true})
		}
	}
	return out
}

func silent(word *access.Shared) bool { return !word.Owns() && !word.Lifted }

// Inherited returns the policies that apply to an exporter without enforced policies of its own. They include those
// that it has deleted, until it has begun to lift them.
func (s *Service) Inherited(self federation.ClusterName) []access.Inherited {
	word := s.SharedBy(self)
	return group(s.accessRules(), func(r *accessRule) bool { return r.owner != self || !r.stated || word.Owns() && !word.Lifting })
}

// Newer returns the versions of a cluster's policies that it has forgotten. They apply to it beside those that it has.
func (s *Service) Newer(self federation.ClusterName) []access.Inherited {
	if word := s.SharedBy(self); !word.Owns() {
		return nil
	}
	return group(s.accessRules(), func(r *accessRule) bool { return r.owner == self && !r.stated && !IsIsolation(r.policies) })
}

// group merges the equal policies among the chosen rules. An isolation counts only where no policy names the callers.
func group(rules []accessRule, chosen func(*accessRule) bool) (out []access.Inherited) {
	rules = slices.DeleteFunc(rules, func(r accessRule) bool { return !chosen(&r) })
	if slices.ContainsFunc(rules, func(r accessRule) bool { return !IsIsolation(r.policies) }) {
		rules = slices.DeleteFunc(rules, func(r accessRule) bool { return IsIsolation(r.policies) })
	}
	for _, r := range rules {
		i := slices.IndexFunc(out, func(o access.Inherited) bool { return access.SamePolicies(o.Policies, r.policies) })
		if i < 0 {
			i, out = len(out), append(out, access.Inherited{Policies: r.policies})
		}
		one := &out[i]
		at, _ := slices.BinarySearch(one.Owners, r.owner)
		if one.Owners = slices.Insert(one.Owners, at, r.owner); r.version == 0 {
			continue
		}
		if one.Versions == nil {
			one.Versions = map[federation.ClusterName]uint64{}
		}
		one.Versions[r.owner] = r.version
	}
	if len(access.Encoded(out)) > access.MaxSharedBytes {
		return []access.Inherited{{Owners: access.Owners(out)}}
	}
	slices.SortStableFunc(out, func(a, b access.Inherited) int {
		if order := slices.Compare(a.Owners, b.Owners); order != 0 {
			return order
		}
		return bytes.Compare(access.Encoded(a.Policies), access.Encoded(b.Policies))
	})
	return out
}

// isolates says whether a cluster's word has to be its isolation. Policies that it has deleted go first: they may go with
// the namespace, and must then stay for the other exporters.
func (s *Service) isolates(l *Local, was *access.Shared) bool {
	if l.Isolation == IsolationUnknown {
		return l.Export != "" && IsIsolation(was.Policies) && !was.Lifting && !was.Retired
	}
	return l.Isolation == Isolated && (IsIsolation(was.Policies) || !was.Owns() && s.mayIsolate(l))
}

// mayIsolate says whether a cluster's isolation may begin to close the other exports. A new standby must not close the
// export that serves, and a terminating namespace loses its NetworkPolicies in any order.
func (s *Service) mayIsolate(l *Local) bool {
	own := s.export(l.Cluster)
	return !l.NamespaceGone && !slices.ContainsFunc(s.Exports, func(e federation.Export) bool { return own == nil || e.Order < own.Order })
}

// withoutEdited returns the policies of a cluster's word, but those that still exist and no longer restrict the service.
func withoutEdited(l *Local, was *access.Shared) []access.Policy {
	if was.Retired || l.Export != "" && was.Export != "" && l.Export != was.Export { // the names may be those of new objects
		return was.Policies
	}
	return slices.DeleteFunc(slices.Clone(was.Policies), func(p access.Policy) bool { return slices.Contains(l.OtherAccess, p.Name) })
}

// beginsIsolation says whether a cluster is about to state an isolation.
func (s *Service) beginsIsolation(l *Local) bool {
	was := s.SharedBy(l.Cluster)
	return !l.AccessUnread && len(l.Access) == 0 && !was.Owns() && s.isolates(l, was)
}

func hasPolicy(policies []access.Policy, name string) bool {
	return slices.ContainsFunc(policies, func(p access.Policy) bool { return p.Name == name })
}

// deletedAccess names the policies in a cluster's word that it no longer has.
func (s *Service) deletedAccess(l *Local) (names []string) {
	was := s.SharedBy(l.Cluster)
	if l.AccessUnread || was.Retired || len(l.Access) == 0 && s.isolates(l, was) {
		return nil
	}
	if was.TooLarge && len(l.Access) == 0 {
		return []string{"*"}
	}
	for _, p := range withoutEdited(l, was) {
		if !hasPolicy(l.Access, p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}

// nextAccess sets the fields of next that are about access.
func (s *Service) nextAccess(l *Local, was, next *access.Shared) {
	announced := slices.ContainsFunc(s.Exports, func(e federation.Export) bool { return e.Cluster == l.Cluster && e.Audience.SharesRules() })
	switch {
	case l.AccessUnread:
		next.Export, next.Kept, next.Lifted = was.Export, was.Kept, was.Lifted
		repeat(was, next)
		return
	case len(l.Access) > 0 && (l.Published || was.Owns() || was.Lifted):
		s.state(l, was, next, ownPolicies(l, was))
		return
	case len(l.Access) > 0:
		return
	case s.isolates(l, was):
		s.state(l, was, next, []access.Policy{{Name: isolationPolicy}})
	case was.Owns():
		s.afterDeletion(l, was, next)
	case was.Lifted:
		// Any exporter may be about to write a copy.
		copied := slices.ContainsFunc(s.Shared, func(o access.Shared) bool { return slices.Contains(access.Owners(o.Kept), l.Cluster) })
		next.Lifted, next.Version = len(s.Exports) > 0 || copied, was.Version
	case announced && l.Export != "" && !l.AccessKindGone:
		next.Lifted = true
	}
	if s.copying(l, len(was.Kept) > 0) {
		next.Kept = group(s.accessRules(), func(r *accessRule) bool { return r.owner != l.Cluster || !r.stated })
		if len(access.Encoded(next.Policies))+len(access.Encoded(next.Kept)) > access.MaxSharedBytes {
			next.Kept = []access.Inherited{{Owners: access.Owners(next.Kept)}}
		}
	}
}

// ownPolicies returns the policies that a cluster shares. A terminating namespace loses them one by one, which takes no access away.
func ownPolicies(l *Local, was *access.Shared) []access.Policy {
	if !l.NamespaceGone || IsIsolation(was.Policies) {
		return l.Access
	}
	return merged(l.Access, withoutEdited(l, was))
}

// merged returns the policies of two lists by name. If both have a name, the first list counts.
func merged(first, second []access.Policy) []access.Policy {
	all := slices.Concat(first, second)
	slices.SortStableFunc(all, func(a, b access.Policy) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b access.Policy) bool { return a.Name == b.Name })
}

// repeat copies a cluster's policies and their state.
func repeat(was, next *access.Shared) {
	next.Policies, next.TooLarge, next.Version, next.Lifting, next.Retired = was.Policies, was.TooLarge, was.Version, was.Lifting, was.Retired
}

// state makes policies the cluster's word.
func (s *Service) state(l *Local, was, next *access.Shared, policies []access.Policy) {
	if next.TooLarge = len(access.Encoded(policies)) > access.MaxSharedBytes; !next.TooLarge {
		next.Policies = policies
	}
	switch {
	case was.Owns() && was.TooLarge == next.TooLarge && access.SamePolicies(was.Policies, next.Policies):
		next.Version = was.Version
	case silent(was) && s.Members[l.Cluster].Restored != "": // the policies may be those of the backup
	default:
		next.Version = s.lastVersion(l.Cluster) + 1
	}
}

// lastVersion is the highest version of a cluster's policies that anybody has.
func (s *Service) lastVersion(owner federation.ClusterName) uint64 {
	last := s.SharedBy(owner).Version
	for i := range s.Shared {
		for _, copied := range s.Shared[i].Kept {
			last = max(last, copied.Versions[owner])
		}
	}
	return last
}

// afterDeletion decides about a word whose objects have gone.
func (s *Service) afterDeletion(l *Local, was, next *access.Shared) {
	if !s.exported(l) {
		return
	}
	word := accessRule{policies: was.Policies}
	revoked := (was.Lifting || was.Retired) && s.revokes(federation.KeptAccessOf(l.Cluster, s.Name), word.digest)
	accident := was.Retired || l.Export == "" || !exportStays(l, was) || l.AccessKindGone && !IsIsolation(was.Policies)
	left := withoutEdited(l, was)
	edited := len(left) == 0 && !was.TooLarge
	switch ends := revoked || edited || accident && l.briefIsolation || !accident && l.Waited >= l.Delay; {
	case ends && l.Isolation == Isolated && s.mayIsolate(l):
		s.state(l, was, next, []access.Policy{{Name: isolationPolicy}})
	case revoked: // a newer copy is another kept rule, and stays
		next.Lifted, next.Version = true, was.Version
	case ends:
		next.Lifted, next.Version = true, s.lastVersion(l.Cluster)+1
	default:
		repeat(was, next)
		if accident && !was.Retired && !was.TooLarge && !IsIsolation(left) { // a prune deletes policies one by one
			if all := merged(left, l.recent); len(access.Encoded(all)) <= access.MaxSharedBytes {
				left = all
			}
		}
		if !access.SamePolicies(left, was.Policies) {
			next.Policies, next.Version = left, s.lastVersion(l.Cluster)+1
		}
		next.Retired, next.Lifting = accident, !accident && (was.Lifting || l.Waited >= MinDelay)
	}
}
