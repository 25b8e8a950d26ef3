package federation

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/credentials"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestSafetyIsClaimedOnlyFromCurrentKnowledge(t *testing.T) {
	var store *credentials.Access
	f := &api.MeshFederation{}
	want := func(v reconcile.View, status metav1.ConditionStatus, reason string, says ...string) {
		t.Helper()
		safeToUninstall(f, &v, store)
		controllertest.Want(t, f.Status.Conditions, api.ConditionSafeToUninstall, status, reason, says...)
	}
	starting := reconcile.View{Self: "a"}
	synced := reconcile.View{Self: "a", Authors: []mesh.ClusterName{"a", "b"}, StoreSynced: true, Store: reconcile.StoreStatus{Connected: true}, Members: []reconcile.MemberView{
		{Member: mesh.Member{Name: "a"}, Self: true}, {Member: mesh.Member{Name: "b"}},
	}}
	cutOff, removed := synced, synced
	cutOff.Store.Connected, removed.NameConflict = false, "an author has removed this cluster"

	want(starting, metav1.ConditionUnknown, api.ReasonPending, "members are not known")
	store = &credentials.Access{BuiltIn: true}
	want(synced, metav1.ConditionUnknown, api.ReasonPending, "built-in policy store")
	store.Voters = []mesh.ClusterName{"a", "b"}
	want(cutOff, metav1.ConditionFalse, api.ReasonStoreVoter, "on which b depend")
	want(starting, metav1.ConditionFalse, api.ReasonStoreVoter, "on which b depend")
	want(removed, metav1.ConditionTrue, api.ReasonNoDependents)
	store.Voters = []mesh.ClusterName{"b"}
	want(synced, metav1.ConditionTrue, api.ReasonNoDependents)
	want(cutOff, metav1.ConditionUnknown, api.ReasonPending)
	synced.Authors = []mesh.ClusterName{"a"}
	want(synced, metav1.ConditionFalse, api.ReasonOnlyAuthor, "authors add")
}
