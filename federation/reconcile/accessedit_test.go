package reconcile

import (
	"fmt"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// manyServices serves n services of one namespace. One policy with 2,000 callers selects them all, and one more only the first.
// edit changes one of the two, and does a round.
func manyServices(n int) (edit func(wide bool) Output) {
	r, st := ready(), stored()
	st.Exports, r.in.Local.TCP = map[federation.ServiceName][]federation.Export{}, map[federation.ServiceName]map[uint16]PortEndpoints{}
	for i := range n {
		e := stored().Exports[checkout][0]
		e.Service.Name = fmt.Sprint("s", i)
		st.Exports[e.Service], r.in.Local.TCP[e.Service] = []federation.Export{e}, map[uint16]PortEndpoints{80: {Total: 1}}
	}
	r.store(st)
	edits := map[bool]int{}
	edit = func(wide bool) Output {
		edits[wide]++
		all := AccessPolicy{Name: "all", Allow: make([]access.Rule, 64)}
		for i := range 2000 {
			all.Allow[i%64].Callers = append(all.Allow[i%64].Callers, access.Caller{Namespace: fmt.Sprint("n", i+edits[true])})
		}
		one := AccessPolicy{Name: "one", Services: []string{"s0"}, Allow: []access.Rule{{Callers: []access.Caller{{Namespace: fmt.Sprint("m", edits[false])}}}}}
		r.in.Local.Access = &AccessPolicies{Epoch: r.in.Epoch, ByNamespace: map[string][]AccessPolicy{checkout.Namespace: {all, one}}}
		return r.step()
	}
	edit(true)
	return edit
}

func TestAnAccessPolicysEditConcernsOnlyTheServicesThatItSelects(t *testing.T) {
	edit, first := manyServices(50), federation.ServiceName{Namespace: checkout.Namespace, Name: "s0"}
	before, after := edit(true), edit(false)
	if services, all := after.View.ChangedServices(before.View); all || !slices.Equal(services, []federation.ServiceName{first}) {
		t.Errorf("the controllers look at %v; all: %t", services, all)
	}
	if SameMaterial(before.View, after.View) || after.Table.Access[first].Equal(before.Table.Access[first]) {
		t.Error("the edit has no effect")
	}
	compiled := map[*access.Rules]bool{}
	for _, rules := range edit(true).Table.Access {
		compiled[rules] = true
	}
	if len(compiled) > 3 {
		t.Errorf("two different sets of rules were compiled %d times", len(compiled))
	}
}

func BenchmarkAccessPolicyEdit(b *testing.B) {
	for name, wide := range map[string]bool{"one of 1000 services": false, "all of 1000 services": true} {
		b.Run(name, func(b *testing.B) {
			edit := manyServices(1000)
			for b.Loop() {
				edit(wide)
			}
		})
	}
}
