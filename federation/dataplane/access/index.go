package access

import (
	"math/bits"

	"github.com/causeway-mesh/causeway/federation"
)

// ruleSet is a bitmap of rule numbers. Words beyond its end are zero.
type ruleSet []uint64

func (s ruleSet) with(rule int) ruleSet {
	for len(s) <= rule/64 {
		s = append(s, 0)
	}
	s[rule/64] |= 1 << (rule % 64)
	return s
}

func (s ruleSet) word(i int) uint64 {
	if i < len(s) {
		return s[i]
	}
	return 0
}

// field indexes rules by one of their lists.
type field[K comparable] struct {
	naming map[K]ruleSet
	open   ruleSet // the rules in which the list is empty
}

func (f *field[K]) add(rule int, values []K) {
	if len(values) == 0 {
		f.open = f.open.with(rule)
		return
	}
	if f.naming == nil {
		f.naming = map[K]ruleSet{}
	}
	var unknown K
	for _, v := range values {
		if v != unknown {
			f.naming[v] = f.naming[v].with(rule)
		}
	}
}

// index holds the rules of all policies of one mode. The rules that match a call are the
// intersection of one set for each field.
type index struct {
	clusters field[federation.ClusterName]
	regions  field[federation.Region]
	callers  field[Caller]
	policyOf []string // by rule number
	policies string   // all names, for Decision.Policy
}

// add returns x, or a new index if x is nil, with the rules of a policy.
func (x *index) add(p Policy) *index {
	if x == nil {
		x = &index{policies: p.Name}
	} else {
		x.policies += "," + p.Name
	}
	for _, r := range p.Allow {
		if r.Equal(Rule{}) {
			continue
		}
		n := len(x.policyOf)
		x.policyOf = append(x.policyOf, p.Name)
		x.clusters.add(n, r.Clusters)
		x.regions.add(n, r.Regions)
		x.callers.add(n, r.Callers)
	}
	return x
}

func (x *index) namesCallers() bool { return x != nil && len(x.callers.naming) > 0 }

// match returns RuleMatched and the rule's policy, or why no rule matches and all policies.
func (x *index) match(from Source) (Reason, string) {
	cluster, region := x.clusters.naming[from.Cluster], x.regions.naming[from.Region]
	var account, namespace ruleSet
	if from.Caller.Known() {
		account, namespace = x.callers.naming[from.Caller], x.callers.naming[Caller{Namespace: from.Caller.Namespace}]
	}
	admitted := false
	for i := range (len(x.policyOf) + 63) / 64 {
		rules := (cluster.word(i) | x.clusters.open.word(i)) & (region.word(i) | x.regions.open.word(i))
		admitted = admitted || rules != 0
		if rules &= account.word(i) | namespace.word(i) | x.callers.open.word(i); rules != 0 {
			return RuleMatched, x.policyOf[i*64+bits.TrailingZeros64(rules)]
		}
	}
	switch {
	case !admitted:
		return ClusterNotAllowed, x.policies
	case !from.Caller.Known():
		return CallerUnknown, x.policies
	}
	return CallerNotAllowed, x.policies
}
