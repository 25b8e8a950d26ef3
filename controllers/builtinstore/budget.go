package builtinstore

import (
	"context"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// +kubebuilder:rbac:groups=policy,namespace=causeway-system,resources=poddisruptionbudgets,verbs=get;create;delete

// guardEviction keeps a PodDisruptionBudget on this cluster's member while its eviction would close a fenced service. At
// other times an eviction only delays changes, and must not hold up the upgrade of a node. A budget that the values
// turn off goes even while the store does not answer.
func (r *round) guardEviction(ctx context.Context) error {
	if r.cfg.Role == "" || !r.view.StoreSynced && !r.cfg.evictable {
		return nil
	}
	voters := r.status.VoterNames()
	needed := !r.cfg.evictable && r.neededForQuorum(voters) && slices.Contains(voters, r.self) && slices.ContainsFunc(r.view.Policies, func(p *reconcile.HeldPolicy) bool { return p.Active.IsSet() })
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: r.meta(Name+"-quorum", r.owner), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(1)), UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow),
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app.kubernetes.io/name": Name}},
	}}
	switch err := r.get(ctx, budget.Name, budget); {
	case needed && apierrors.IsNotFound(err):
		return r.client.Create(ctx, budget)
	case !needed && err == nil:
		return r.client.Delete(ctx, budget)
	default:
		return client.IgnoreNotFound(err)
	}
}

// neededForQuorum says whether the other voters are no majority, without those that failed their latest probe.
func (r *round) neededForQuorum(voters []federation.ClusterName) bool {
	probed, others := ptr.Deref(r.probed.Load(), nil), 0
	for _, name := range voters {
		if up, known := probed[name]; name != r.self && (up || !known) {
			others++
		}
	}
	return others <= len(voters)/2
}
