package policy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/internal/publish"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
)

func activeOf(spec *api.ActiveCluster) federation.Active {
	if spec == nil {
		return federation.Active{}
	}
	out := federation.Active{Cluster: federation.ClusterName(spec.Cluster), Lease: federation.DefaultActiveLease, Paused: spec.Paused}
	out.Promotion = uint32(max(spec.Promotion, 1))
	if spec.Lease != nil {
		out.Lease = spec.Lease.Truncate(time.Millisecond) // as in the store
	}
	return out
}

func activeSpec(a federation.Active) *api.ActiveCluster {
	if !a.IsSet() {
		return nil
	}
	return &api.ActiveCluster{Cluster: api.ClusterName(a.Cluster), Lease: &metav1.Duration{Duration: a.Lease}, Paused: a.Paused, Promotion: number(a)}
}

func number(a federation.Active) int32 { return int32(a.Promotion) } //nolint:gosec // at most federation.MaxPromotion

// refusedPromotion is a copy of the condition that refuses the newest spec's promotion, or nil. It is the only
// record of the refusal, without which the promotion would happen by itself some day.
func refusedPromotion(policy *api.RoutingPolicy) *metav1.Condition {
	c := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionAccepted)
	if c == nil || c.Reason != api.ReasonNotPromoted && c.Reason != api.ReasonStalePromotion || c.ObservedGeneration != policy.Generation {
		return nil
	}
	return c.DeepCopy()
}

// refuseClusters checks the clusters of a version that is not published yet.
func refuseClusters(view *reconcile.View, want *federation.Policy) (reason, fault string) {
	switch refusal := view.Fencing().RefusePolicy(want); {
	case refusal.Promotion:
		return api.ReasonNotPromoted, refusal.Message + api.NotPromotedRemedy
	case refusal.Unknown:
		return api.ReasonUnknownCluster, refusal.Message
	default:
		return api.ReasonClusterNotReady, refusal.Message
	}
}

// halfReverted says that a sync has put the old cluster back beside the number that `causewayctl promote` has written; "" if not.
func halfReverted(policy *api.RoutingPolicy) string {
	number, cluster, _ := strings.Cut(policy.Annotations[api.AnnotationPromoted], "=")
	if a := policy.Spec.Active; a != nil && number == fmt.Sprint(a.Promotion) && cluster != string(a.Cluster) {
		return fmt.Sprintf("`causewayctl promote` has given promotion %d to %.63s, and this spec gives the same number to %s: "+
			"put the cluster and the number that it has printed into the manifest, or give a new promotion a higher number", a.Promotion, cluster, a.Cluster)
	}
	return ""
}

// overlapping returns the newest versions of the policies that may speak of p's services, and the exports of those.
func (c *Controller) overlapping(view *reconcile.View, p *federation.Policy) ([]*federation.Policy, map[federation.ServiceName][]federation.Export) {
	return c.overlaps.Of(view, func(view *reconcile.View) *routing.Overlaps {
		all := make([]*federation.Policy, len(view.Policies))
		for i, held := range view.Policies {
			all[i] = &held.Policy
		}
		return routing.NewOverlaps(all, view.Exports)
	}).Of(p)
}

// rivals are the policies that p competes with, and the exports of its services. Those that it has overtaken count with its
// own active cluster, so that a promotion in one of several copies is no conflict for that copy.
func (c *Controller) rivals(view *reconcile.View, p *federation.Policy) ([]*federation.Policy, map[federation.ServiceName][]federation.Export) {
	policies, exports := c.overlapping(view, p)
	out := slices.DeleteFunc(slices.Clone(policies), func(o *federation.Policy) bool { return o.ID.Namespace != p.ID.Namespace })
	for i, o := range out {
		if o.Active.IsSet() && p.Active.Supersedes(o.Active) && slices.Equal(o.Targets, p.Targets) {
			out[i] = new(*o)
			out[i].Active = p.Active
		}
	}
	return out, exports
}

// dialStandby refuses a promotion that would close a cluster that serves for one that does not answer, or fails its health check.
func (c *Controller) dialStandby(view *reconcile.View, policy *api.RoutingPolicy, want *federation.Policy) (reason, fault string) {
	looker, looks := c.engine.(publish.Looker)
	if !looks || !want.Active.IsSet() || policy.Spec.Active.SkipDial {
		return "", ""
	}
	// A sync may put the old spec back during the look, so its key has no generation.
	look, key := view.Fencing().PromotionLook(want), fmt.Sprintln("promotion", policy.UID, want.Active.Cluster, want.Active.Promotion, c.deafStandbys.Load())
	looking := len(look.Ports) > 0 && !looker.Look(key, func() federation.Look { return look })
	switch d := c.engine.View().Fencing().DecidePromotion(want, looking); d.Action {
	case federation.MoveWait:
		return api.ReasonPending, fmt.Sprintf("the gateways of %s check its pods", want.Active.Cluster)
	case federation.MoveRefuse:
		c.deafStandbys.Add(1)
		return api.ReasonNotPromoted, d.Why + ": check the standby, its targetPort and its health check; if it works only once it is promoted, use --skip-dial or spec.active.skipDial" + api.NotPromotedRemedy
	case federation.MoveProceed, federation.MoveWarn:
	}
	return "", ""
}
