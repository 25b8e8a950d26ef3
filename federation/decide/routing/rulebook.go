package routing

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// rulebook finds the policies that may speak of a service without a look at all the others.
// It is immutable; nil has none.
type rulebook struct {
	policies []*federation.Policy
	index    *index
	// restricts counts the policies that ask for a residency, bounds those that bound the
	// distance, ejects those that change when pods are ejected, and follows those with a list near.
	restricts, bounds, ejects, follows int
}

// index has policies by what they speak of, as places in a rulebook's list: it outlives a
// change of their rules.
type index struct {
	named map[federation.ServiceName][]int
	wide  map[string][]int // by namespace: those for all of it
	// labelled has each policy that selects by labels under its rarest one. anyLabel has them all, by namespace.
	labelled map[label][]int
	anyLabel map[string][]int
	all      []int // of the whole federation
}

// label is one of an export or a selector in a namespace.
type label struct{ namespace, key, value string }

// rarest returns the label of a selector that has the lowest count.
func rarest(p *federation.Policy, count func(label) int) (out label) {
	for key, value := range p.Labels {
		if l := (label{p.ID.Namespace, key, value}); out == (label{}) || cmp.Or(count(l)-count(out), cmp.Compare(l.key, out.key)) < 0 {
			out = l
		}
	}
	return out
}

func byLabels(p *federation.Policy) bool {
	return p.Scope == federation.ScopeLabels && len(p.Labels) > 0
}

// of is the rulebook of policies, which are sorted by Order: b itself if it is theirs.
func (b *rulebook) of(policies []*federation.Policy) *rulebook {
	out := &rulebook{policies: policies}
	if b == nil {
		out.index = indexed(policies)
		out.count(policies, 1)
		return out
	}
	if sameList(b.policies, policies) {
		return b
	}
	first, last := federation.Common(b.policies, policies)
	old, fresh := b.policies[first:len(b.policies)-last], policies[first:len(policies)-last]
	out.index, out.restricts, out.bounds, out.ejects, out.follows = b.index, b.restricts, b.bounds, b.ejects, b.follows
	out.count(old, -1)
	out.count(fresh, 1)
	if !slices.EqualFunc(old, fresh, sameServices) {
		out.index = indexed(policies)
	}
	return out
}

func (b *rulebook) count(policies []*federation.Policy, n int) {
	for _, p := range policies {
		if p.Residency.Asks() {
			b.restricts += n
		}
		if !podPolicy(&p.Rules).Equal(table.PodPolicy{}) {
			b.ejects += n
		}
		if len(p.Near) > 0 {
			b.follows += n
		}
		if p.MaxAddedLatency > 0 {
			b.bounds += n
		}
	}
}

// sameServices says whether two policies have the same places in an index.
func sameServices(a, b *federation.Policy) bool {
	return a == b || a.Scope == b.Scope && a.ID.Namespace == b.ID.Namespace && slices.Equal(a.Targets, b.Targets) && maps.Equal(a.Labels, b.Labels)
}

func indexed(policies []*federation.Policy) *index {
	x := &index{named: make(map[federation.ServiceName][]int, len(policies)), wide: map[string][]int{}, labelled: map[label][]int{}, anyLabel: map[string][]int{}}
	uses := map[label]int{}
	for _, p := range policies {
		for key, value := range p.Labels {
			uses[label{p.ID.Namespace, key, value}]++
		}
	}
	for i, p := range policies {
		switch {
		case byLabels(p):
			l := rarest(p, func(l label) int { return uses[l] })
			x.labelled[l], x.anyLabel[l.namespace] = append(x.labelled[l], i), append(x.anyLabel[l.namespace], i)
		case p.Scope == federation.ScopeName:
			for _, svc := range p.Targets {
				if had := x.named[svc]; len(had) == 0 || had[len(had)-1] != i { // it may be named twice
					x.named[svc] = append(had, i)
				}
			}
		case p.Scope == federation.ScopeFederation:
			x.all = append(x.all, i)
		default:
			x.wide[p.ID.Namespace] = append(x.wide[p.ID.Namespace], i)
		}
	}
	return x
}

// speaking returns the places of the policies that may speak of a service, in order. The caller must not change them.
func (x *index) speaking(svc federation.ServiceName, exports []federation.Export) []int {
	wider := slices.Concat(x.wide[svc.Namespace], x.all)
	add := func(labels map[string]string) {
		for key, value := range labels {
			wider = append(wider, x.labelled[label{svc.Namespace, key, value}]...)
		}
	}
	for i := 0; i < len(exports) && len(x.anyLabel[svc.Namespace]) > 0; i++ {
		if add(exports[i].Labels); len(exports[i].Labels) >= federation.MaxExportLabels { // it may have any label that was cut off
			wider = append(wider, x.anyLabel[svc.Namespace]...)
		}
	}
	if len(wider) == 0 {
		return x.named[svc]
	}
	wider = append(wider, x.named[svc]...)
	slices.Sort(wider)
	return slices.Compact(wider)
}

// rule is Rule for the policies of the book.
func (b *rulebook) rule(svc federation.ServiceName, exports []federation.Export) Ruling {
	if b == nil {
		return Rule(nil, svc, exports)
	}
	var room [8]*federation.Policy
	speak := room[:0]
	for _, i := range b.index.speaking(svc, exports) {
		speak = append(speak, b.policies[i])
	}
	return Rule(speak, svc, exports)
}

// changes are the policies that only one of two lists has, both by Order.
func changes(a, b []*federation.Policy) (out []*federation.Policy) {
	first, last := federation.Common(a, b)
	a, b = a[first:len(a)-last], b[first:len(b)-last]
	for len(a) > 0 && len(b) > 0 {
		switch {
		case a[0] == b[0]:
			a, b = a[1:], b[1:]
		case a[0].Order <= b[0].Order:
			out, a = append(out, a[0]), a[1:]
		default:
			out, b = append(out, b[0]), b[1:]
		}
	}
	return append(append(out, a...), b...)
}
