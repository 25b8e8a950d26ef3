package policystore

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// AdmitFunc gets the validly signed admissions, the oldest first, and the trust domains of the
// registered clusters. It returns the admissions that count, by cluster, and whether
// Deps.VerifyChain now judges otherwise; Deps.TrustChanged must then fire too.
type AdmitFunc func([]federation.Admission, map[federation.ClusterName]federation.TrustDomain) (map[federation.ClusterName]federation.Admission, bool)

// admit tells Deps.Admit what the replica holds, and reports whether that changed who is trusted.
func (m *mirror) admit() (changed bool) {
	if m.onAdmit == nil {
		return false
	}
	domains := make(map[federation.ClusterName]federation.TrustDomain, len(m.replica.members.values))
	for _, member := range m.replica.members.values {
		domains[member.Name] = member.TrustDomain
	}
	all := slices.SortedFunc(maps.Values(m.replica.admissions), func(a, b federation.Admission) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(m.keys.Admission(a), m.keys.Admission(b)))
	})
	all = slices.DeleteFunc(all, func(a federation.Admission) bool { return m.replica.removed.has(a.Cluster) })
	m.replica.retired = m.charter.Retired
	if m.onCharter != nil {
		charter := m.charter
		charter.Anchors = slices.DeleteFunc(slices.Clone(charter.Anchors), func(a federation.Anchor) bool { return m.replica.removed.has(a.Cluster) })
		m.onCharter(charter)
	}
	m.replica.inForce, changed = m.onAdmit(all, domains)
	for key, a := range m.replica.admissions {
		if m.replica.outranked(a) {
			m.replica.remove(key)
		}
	}
	if changed {
		m.replica.verifier.Forget()
	}
	return changed
}

// maxAdmitPasses bounds a chain of admitted clusters that have admitted others, or have made them authors.
const maxAdmitPasses = 64

// admitAll settles who is trusted before the values of a full read are judged: a State, also one
// that is restored without the store, must not lack the admitted clusters for a moment. Each pass
// may make the author of further admissions trusted. What is refused here is counted afterwards.
func (m *mirror) admitAll(items []item) {
	members, admissions := m.ofKind(items, schema.Members), m.ofKind(items, schema.Admissions)
	if len(admissions) == 0 {
		members = nil // they matter only against an admission of the same name
	}
	endorsements := slices.DeleteFunc(m.ofKind(items, schema.Exports), func(i item) bool {
		at, _ := m.keys.Parse(i.key)
		return at.Kind != schema.Endorsements
	})
	for range maxAdmitPasses {
		for _, o := range m.replica.openAll(endorsements) { // before the charters that they name are opened
			_ = m.replica.put(o)
		}
		for _, o := range m.replica.openAll(slices.Concat(members, admissions)) {
			_ = m.replica.put(o)
		}
		if m.admit() {
			m.replica.distrust()
		} else if !m.settle() {
			return
		}
	}
}

func (m *mirror) ofKind(items []item, kind schema.Kind) (out []item) {
	for _, i := range items {
		if m.keys.KindOf(i.key) == kind {
			out = append(out, i)
		}
	}
	return out
}
