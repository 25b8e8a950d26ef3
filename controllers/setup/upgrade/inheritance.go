package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// inheritance is what changes for the services that have followed one policy alone.
type inheritance struct {
	// gains has a phrase for each service.
	gains []string
	// reset are the settings that the policy has to reset, and edits the other changes that keep today's settings.
	reset, edits []string
}

// inheritedSettings finds the services that will take a setting from another policy than the one that they follow today.
func inheritedSettings(ctx context.Context, kube client.Reader, self federation.ClusterName, saved *policystore.SavedCopy) (out Changes, err error) {
	var list api.RoutingPolicyList
	if err := kube.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("looking for services that will inherit settings: %w", err)
	}
	objects := map[federation.PolicyID]*api.RoutingPolicy{}
	for i := range list.Items {
		objects[federation.PolicyID{Origin: self, Namespace: list.Items[i].Namespace, Name: list.Items[i].Name}] = &list.Items[i]
	}
	newest := republished(saved.Policies, objects)
	earlier := stillInForce(newest, saved.Rollouts)
	now, before := inheritances(newest, saved.Exports), inheritances(earlier, saved.Exports)
	for i, p := range newest {
		found := cmp.Or(now[i], before[i])
		if found == nil {
			continue
		}
		change, err := found.change(p, objects[p.ID])
		if err != nil {
			return nil, err
		}
		if before[i] != nil && earlier[i] != p { // no reset reaches an earlier version
			change.Manifest, change.Remedy = "", fmt.Sprintf("generation %d is still in force: finish the rollout, or put those rules back into the spec. Then run this check again.", earlier[i].Generation)
		}
		out = append(out, change)
	}
	return out, nil
}

// inheritances has for each policy what changes for the services that follow it today, or nil.
func inheritances(policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export) []*inheritance {
	out, overlaps := make([]*inheritance, len(policies)), routing.NewOverlaps(policies, exports)
	for i, p := range policies {
		var found inheritance
		others, reached := overlaps.Of(p)
		for service, ruling := range routing.Rulings(p, others, reached) {
			if formerDecider(ruling) == p {
				found.add(service, p, ruling)
			}
		}
		if len(found.gains) > 0 {
			out[i] = &found
		}
	}
	return out
}

// stillInForce replaces each policy by the earlier version that an undo, a rollback or an unfinished rollout keeps in force.
func stillInForce(policies []*federation.Policy, rollouts map[federation.PolicyID]federation.Rollout) []*federation.Policy {
	out := slices.Clone(policies)
	for i, p := range policies {
		generation := p.Undo
		if r := rollouts[p.ID]; generation == 0 && p.Rollout != nil && r.To == p.Generation && r.Phase != federation.RolloutCompleted {
			generation = r.From
		}
		if at := slices.IndexFunc(p.History, func(v federation.PolicyVersion) bool { return v.Generation == generation }); at >= 0 && generation != 0 {
			out[i] = new(*p)
			out[i].PolicyVersion = p.History[at]
		}
	}
	return out
}

// republished returns the saved policies by Order. This cluster's own have the resets that its upgraded operator will publish.
func republished(saved []federation.Policy, objects map[federation.PolicyID]*api.RoutingPolicy) (out []*federation.Policy) {
	for _, p := range saved {
		if object := objects[p.ID]; object != nil {
			if want, invalid := policy.Wanted(p.ID.Origin, object); invalid == nil {
				want.KeepImplicit(&p.Rules)
				p.Reset = want.Reset
			}
		}
		out = append(out, &p)
	}
	slices.SortStableFunc(out, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	return out
}

// formerDecider is the one policy that release 0.9.0 follows, or nil.
func formerDecider(ruling routing.Ruling) *federation.Policy {
	if i := slices.IndexFunc(ruling.Policies, func(p *federation.Policy) bool { return !wasOnlyResidency(p) }); i >= 0 {
		return ruling.Policies[i]
	}
	return nil
}

// wasOnlyResidency says whether a policy has a residency, and otherwise only defaults or a way to move degraded calls.
func wasOnlyResidency(p *federation.Policy) bool {
	bare := federation.Rules{Residency: p.Residency}
	if p.Degraded.Moves() {
		bare.Degraded = p.Degraded
	}
	return p.Residency.Asks() && p.SameRules(bare)
}

// formerDegraded is the one setting that release 0.9.0 inherits: Move or MoveOnFailure, unless the decider says Report.
func formerDegraded(decider *federation.Policy, ruling routing.Ruling) federation.DegradedAction {
	for _, p := range ruling.Policies {
		if decider.Degraded != federation.DegradedReport && p.Degraded.Moves() && (p == decider || p.Scope > decider.Scope || wasOnlyResidency(p)) {
			return p.Degraded
		}
	}
	return decider.Degraded
}

func (n *inheritance) add(service federation.ServiceName, decider *federation.Policy, ruling routing.Ruling) {
	before, after := routing.Ruling{Policies: []*federation.Policy{decider}, Active: ruling.Active}.Rules(), ruling.Rules()
	before.Degraded = formerDegraded(decider, ruling)
	if slices.Equal(after.Near, []federation.ServiceName{service}) { // a service is not its own dependency
		after.Near = before.Near
	}
	var gains []string
	for s := range federation.Settings() {
		if before.Only(s).SameRules(after.Only(s)) {
			continue
		}
		from := cmp.Or(ruling.From(s), decider)
		gains = append(gains, fmt.Sprintf("%s (%s) from %s", s, after.Describe(s), from.ID))
		switch {
		case slices.Index(ruling.Policies, from) < slices.Index(ruling.Policies, decider):
			n.edits = append(n.edits, fmt.Sprintf("remove %s from %s", s, from.ID))
		case s == federation.SettingDegraded && before.Degraded == federation.DegradedMove:
			n.edits = append(n.edits, "give it `degraded: Move`")
		default:
			n.reset = append(n.reset, string(s))
		}
	}
	if len(gains) > 0 {
		n.gains = append(n.gains, fmt.Sprintf("%s will take %s", service, strings.Join(gains, ", and ")))
	}
}

// change tells of p's services. object is p's in this cluster, or nil.
func (n *inheritance) change(p *federation.Policy, object *api.RoutingPolicy) (c Change, err error) {
	c = Change{Object: fmt.Sprintf("RoutingPolicy %s/%s", p.ID.Namespace, p.ID.Name), Effect: "its services will inherit the settings that it leaves out.\n" + strings.Join(n.gains, ".\n") + "."}
	distinct := func(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }
	for _, s := range p.Reset {
		n.reset = append(n.reset, string(s))
	}
	var steps []string
	switch value := strings.Join(distinct(n.reset), ","); {
	case value == "":
	case object == nil:
		steps = append(steps, fmt.Sprintf("in cluster %s, give it the annotation %s=%s, and upgrade that cluster first; if you cannot, accept the change, which then lasts until you do", p.ID.Origin, api.AnnotationReset, value))
	default:
		metav1.SetMetaDataAnnotation(&object.ObjectMeta, api.AnnotationReset, value)
		c.Manifest, err = manifest(api.GroupVersion.WithKind("RoutingPolicy"), object, object.Spec)
		steps = append(steps, "apply this manifest, and put its annotation into yours")
	}
	steps = append(steps, distinct(n.edits)...)
	c.Remedy = "to keep today's settings, " + strings.Join(steps, "; and ") + "."
	return c, err
}
