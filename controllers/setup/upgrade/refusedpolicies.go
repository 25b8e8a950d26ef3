package upgrade

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

const residencyApplies = "its residency rule will apply"

// refusedPolicies finds the RoutingPolicies and defaults that the installed release refuses whole, and of which this version applies a part.
func refusedPolicies(ctx context.Context, c *cluster) (out Changes, err error) {
	var policies api.RoutingPolicyList
	if c.name == "" {
		return nil, nil
	}
	if err := c.kube.List(ctx, &policies); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("listing RoutingPolicies: %w", err)
	}
	var members []federation.Member
	for i := range c.federations {
		for _, m := range c.federations[i].Status.Members {
			members = append(members, federation.Member{Name: federation.ClusterName(m.Name), Region: federation.Region(m.Region)})
		}
		out = append(out, refusedDefaults(c, &c.federations[i])...)
	}
	for i := range policies.Items {
		found, err := refusedPolicy(c, &policies.Items[i], members)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	return out, nil
}

// refusal returns a condition if it refuses an object's newest spec, and otherwise nil.
func refusal(o metav1.Object, conditions []metav1.Condition, kind string) *metav1.Condition {
	c := meta.FindStatusCondition(conditions, kind)
	if c == nil || c.Status != metav1.ConditionFalse || c.ObservedGeneration != o.GetGeneration() || c.Reason == api.ReasonConflict || c.Reason == api.ReasonSuperseded {
		return nil
	}
	return c
}

// publishedVersion is this cluster's version of a policy, or else an author's copy. It is zero if there is neither.
func publishedVersion(c *cluster, id federation.PolicyID) (out federation.Policy) {
	for _, p := range c.saved.Policies {
		if p.ID == id || out.ID.Name == "" && p.ID.Namespace == id.Namespace && p.ID.Name == id.Name {
			out = p
		}
	}
	return out
}

func namesUnknown(c *metav1.Condition) bool {
	return c.Reason == api.ReasonUnknownRegion || c.Reason == api.ReasonUnknownCluster
}

func refusedDefaults(c *cluster, f *api.MeshFederation) Changes {
	refused := refusal(f, f.Status.Conditions, api.ConditionDefaultsAccepted)
	if refused == nil || f.Spec.Defaults == nil {
		return nil
	}
	asked, _ := rule.Of(*f.Spec.Defaults) // the schema admits nothing that it cannot read
	have, effect := publishedVersion(c, federation.DefaultsOf(c.name)), residencyApplies
	if namesUnknown(refused) && !asked.Identical(have.Rules) {
		effect = "its valid settings will apply"
	} else if !asked.Residency.Tighter(have.Residency) {
		return nil
	}
	return Changes{{
		Object: "spec.defaults of the MeshFederation " + f.Name,
		Effect: fmt.Sprintf("it is refused (%s), but %s.", refused.Message, effect),
		Remedy: "correct it, or set it to the defaults that `causewayctl policy list` shows, which may be none.",
	}}
}

func refusedPolicy(c *cluster, o *api.RoutingPolicy, members []federation.Member) (Changes, error) {
	refused := refusal(o, o.Status.Conditions, api.ConditionAccepted)
	if refused == nil || o.Status.PublishedGeneration == o.Generation {
		return nil, nil
	}
	want, _ := policy.Wanted(c.name, o) // the condition has the fault
	have := publishedVersion(c, want.ID)
	own := federation.Policy{}
	if have.ID == want.ID {
		own = have
	}
	effect := residencyApplies
	switch mistaken := refused.Reason == api.ReasonInvalid || refused.Reason == api.ReasonUnknownRegion; {
	case mistaken && want.Active.IsSet() && (!have.Active.IsSet() || want.Active.Paused && !have.Active.Paused && want.Active.Promotion == have.Active.Promotion):
		effect = "its active cluster will apply, with its valid settings"
	case namesUnknown(refused) && !want.Active.IsSet() && wavesExist(want.Rollout, members) && !want.OrderWaits(&own.Rules, slices.Values(members)):
		effect = "it will apply without the unknown names"
	case !rollout.TightensResidency(have.PolicyVersion, want.PolicyVersion):
		return nil, nil
	}
	change := Change{Object: "RoutingPolicy " + o.Namespace + "/" + o.Name, Effect: fmt.Sprintf("it is refused (%s), but %s.", refused.Message, effect)}
	spec := o.Spec
	switch {
	case have.ID.Name != "":
		change.Remedy, spec = "apply this manifest, which has the version in force.", policy.SpecOf(have)
		spec.Rollout = policy.RolloutSpec(have.Rollout)
	case effect == residencyApplies:
		change.Remedy, spec.Residency = "apply this manifest, which lacks the rule.", nil
	default:
		change.Remedy = fmt.Sprintf("no version of it is in force, so delete it: kubectl --namespace %s delete routingpolicy %s", o.Namespace, o.Name)
		return Changes{change}, nil
	}
	var err error
	change.Manifest, err = manifest(api.GroupVersion.WithKind("RoutingPolicy"), o, spec)
	return Changes{change}, err
}

// wavesExist reports whether every name in the waves of a plan, which may be nil, is a member's.
func wavesExist(plan *federation.RolloutPlan, members []federation.Member) bool {
	unknownRegion := func(r federation.Region) bool {
		return !slices.ContainsFunc(members, func(m federation.Member) bool { return m.Region == r })
	}
	unknownCluster := func(c federation.ClusterName) bool {
		return !slices.ContainsFunc(members, func(m federation.Member) bool { return m.Name == c })
	}
	return plan == nil || !slices.ContainsFunc(plan.Waves, func(w federation.Wave) bool {
		return slices.ContainsFunc(w.Regions, unknownRegion) || slices.ContainsFunc(w.Clusters, unknownCluster)
	})
}
