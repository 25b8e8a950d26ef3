package policy

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// unacceptedEngine is an Engine that tells the other members of mistakes in policies, as federation/engine's does.
type unacceptedEngine interface {
	SetUnaccepted(federation.UnacceptedPolicy)
	ForgetUnaccepted()
}

var _ unacceptedEngine = (*engine.Engine)(nil)

// tellUnaccepted goes by the cached status, each change of which causes a Reconcile.
func (c *Controller) tellUnaccepted(ctx context.Context, key types.NamespacedName) {
	e, tells := c.engine.(unacceptedEngine)
	var policy api.RoutingPolicy
	if tells && client.IgnoreNotFound(c.client.Get(ctx, key, &policy)) == nil {
		out := federation.UnacceptedPolicy{Namespace: key.Namespace, Name: key.Name, Message: mistakeIn(&policy)}
		for _, ref := range policy.Spec.TargetRefs {
			out.Targets = append(out.Targets, ref.Name)
		}
		e.SetUnaccepted(out)
	}
}

// mistakeIn is the message of a policy that is not accepted for what its spec says, or for the cluster that it is in.
// The messages of other reasons stay in this cluster, because they may name its pods.
func mistakeIn(policy *api.RoutingPolicy) string {
	mistakes := []string{api.ReasonUnknownRegion, api.ReasonUnknownCluster, api.ReasonInvalid, api.ReasonForbidden}
	c := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionAccepted)
	if c == nil || c.Status != metav1.ConditionFalse || !slices.Contains(mistakes, c.Reason) || meta.IsStatusConditionTrue(policy.Status.Conditions, api.ConditionReady) {
		return ""
	}
	return c.Message
}
