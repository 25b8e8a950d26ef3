package console

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestPropertyAMapStaysReadable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		services, namespaces := rapid.IntRange(1, 1000).Draw(t, "services"), rapid.IntRange(1, 50).Draw(t, "namespaces")
		name := rapid.Map(rapid.IntRange(0, services-1), func(i int) string { return fmt.Sprintf("team-%d/api-%d", i%namespaces, i) })
		pairs := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) explain.Pair {
			return explain.Pair{Caller: rapid.OneOf(name, name, rapid.Just("")).Draw(t, "caller"), Service: name.Draw(t, "service"), PerSecond: rapid.Float64Range(0, 1000).Draw(t, "rate")}
		}), min(services, 300), 400).Draw(t, "pairs")
		centre := pairs[0].Service
		for _, view := range []mapView{{}, {namespace: namespaceOf(centre)}, {around: centre}, {around: "no such <b>"}} {
			m := drawMap(pairs, nil, view)
			if len(m.Nodes) > maxMapNodes || len(m.Edges) > maxMapEdges {
				t.Fatalf("%+v: %d nodes and %d edges", view, len(m.Nodes), len(m.Edges))
			}
			for _, e := range m.Edges {
				for _, end := range []string{e.From, e.To} {
					if !slices.ContainsFunc(m.Nodes, func(n mapNode) bool { return n.ID == end }) {
						t.Fatalf("%+v: %s has no node", view, end)
					}
				}
			}
		}
	})
}

func TestAMapShowsWhatMattersFirst(t *testing.T) {
	pairs := []explain.Pair{{Caller: "shop/quiet", Service: "bank/ledger", PerSecond: 0.1, Failing: 1}}
	for i := range 200 {
		pairs = append(pairs, explain.Pair{Caller: fmt.Sprint("shop/api-", i), Service: fmt.Sprint("shop/api-", i+1), PerSecond: 100})
	}
	causes := map[string]explain.Diagnosis{"bank/ledger": {Cause: explain.CausePodsFail, Failing: 1}}
	all := drawMap(pairs, causes, mapView{})
	if want := []mapNode{{"bank", 1, explain.CausePodsFail, true, label{toneBad, "pods fail"}}, {ID: "shop", Services: 202}}; !slices.Equal(all.Nodes, want) || len(all.Edges) != 1 {
		t.Errorf("all: %+v", all)
	}
	shop := drawMap(pairs, causes, mapView{namespace: "shop"})
	if !slices.ContainsFunc(shop.Edges, func(e mapEdge) bool { return e.To == "bank" && e.Failing == 1 }) || shop.Omitted+len(shop.Edges) != len(pairs) {
		t.Errorf("the namespace: %+v", shop)
	}
	around := drawMap(pairs, causes, mapView{around: "shop/api-100"})
	for _, id := range []string{"shop/api-90", "shop/api-100", "shop/api-110"} {
		if !slices.ContainsFunc(around.Nodes, func(n mapNode) bool { return n.ID == id }) {
			t.Errorf("%s is not around: %+v", id, around.Nodes)
		}
	}
}
