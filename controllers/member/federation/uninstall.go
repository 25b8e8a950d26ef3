package federation

import (
	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/dependents"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/credentials"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// safeToUninstall writes the condition SafeToUninstall. It is no part of Ready.
func safeToUninstall(f *api.MeshFederation, v *reconcile.View, store *credentials.Access) {
	found := uninstallFinding(v, store)
	// An operator that restarts while the store is down must not lift the protection.
	if found.Pending && meta.IsStatusConditionFalse(f.Status.Conditions, api.ConditionSafeToUninstall) {
		was := meta.FindStatusCondition(f.Status.Conditions, api.ConditionSafeToUninstall)
		found = finding.False(was.Reason, was.Message)
	}
	found.Write(f, api.ConditionSafeToUninstall)
}

// uninstallFinding finds dependents in old knowledge too, but claims safety only from current knowledge.
// store is nil while the cluster has no access to one.
func uninstallFinding(v *reconcile.View, store *credentials.Access) finding.Finding {
	if v.NameConflict != "" { // also set in a removed cluster
		return finding.True(api.ReasonNoDependents, "this cluster is not a member of the federation")
	}
	cluster := dependents.Cluster{Name: v.Self, Authors: v.Authors}
	for _, m := range v.Members {
		if !m.Self {
			cluster.Others = append(cluster.Others, m.Name)
		}
	}
	if store != nil {
		cluster.Voters = store.Voters
	}
	switch d, depend := dependents.On(cluster); {
	case depend:
		return finding.False(d.Reason, d.Message)
	case store == nil || !v.StoreSynced || !v.Store.Connected:
		return finding.Pending("the members are not known until the policy store answers")
	case store.BuiltIn && len(store.Voters) == 0 && len(cluster.Others) > 0:
		return finding.Pending("the members of the built-in policy store are not known yet")
	}
	return finding.True(api.ReasonNoDependents, "no other member depends on this cluster")
}
