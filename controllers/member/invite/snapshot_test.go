package invite

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestAfterARestoreAClusterIsAwaitedUntilItRegisters(t *testing.T) {
	type names = []federation.ClusterName
	var awaited names
	for _, step := range []struct {
		store            reconcile.StoreStatus
		registered, want names
	}{
		{reconcile.StoreStatus{Connected: true}, names{"a", "b"}, nil},
		{reconcile.StoreStatus{Reason: "Rewound"}, names{"a", "b"}, names{"a", "b"}},
		{reconcile.StoreStatus{Reason: "Unreachable"}, names{"a", "b"}, names{"a", "b"}}, // the members of before
		{reconcile.StoreStatus{Connected: true}, names{"a"}, names{"b"}},
		{reconcile.StoreStatus{Connected: true}, names{"a", "b"}, nil},
		{reconcile.StoreStatus{Connected: true}, names{"a"}, nil}, // b has left
	} {
		view := &reconcile.View{StoreSynced: true, Store: step.store, Admissions: map[federation.ClusterName]federation.Admission{"a": {}, "b": {}}}
		for _, c := range step.registered {
			view.Members = append(view.Members, reconcile.MemberView{Member: federation.Member{Name: c}})
		}
		if awaited = (snapshot{view: view}).awaited(awaited); !slices.Equal(awaited, step.want) {
			t.Fatalf("%+v: awaited are %v", step, awaited)
		}
	}
}
