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
	// reset are the settings that the policy has to reset, and remove those that a narrower residency policy has to drop.
	reset, remove []string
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
	policies := republished(saved.Policies, objects)
	overlaps := routing.NewOverlaps(policies, saved.Exports)
	for _, p := range policies {
		var found inheritance
		others, exports := overlaps.Of(p)
		for service, ruling := range routing.Rulings(p, others, exports) {
			if formerDecider(ruling) == p {
				found.add(service, p, ruling)
			}
		}
		if len(found.gains) == 0 {
			continue
		}
		change, err := found.change(p, objects[p.ID])
		if err != nil {
			return nil, err
		}
		out = append(out, change)
	}
	return out, nil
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

// formerDecider is the one policy that release 0.9.0 follows, or nil. It passes over a residency with nothing but defaults or a way to move.
func formerDecider(ruling routing.Ruling) *federation.Policy {
	for _, p := range ruling.Policies {
		bare := federation.Rules{Residency: p.Residency}
		if p.Degraded.Moves() {
			bare.Degraded = p.Degraded
		}
		if !p.Residency.Asks() || !p.SameRules(bare) {
			return p
		}
	}
	return nil
}

func (n *inheritance) add(service federation.ServiceName, decider *federation.Policy, ruling routing.Ruling) {
	before, after := routing.Ruling{Policies: []*federation.Policy{decider}, Active: ruling.Active}.Rules(), ruling.Rules()
	if before.Degraded != federation.DegradedReport && after.Degraded.Moves() { // release 0.9.0 inherits these too
		before.Degraded = after.Degraded
	}
	if slices.Equal(after.Near, []federation.ServiceName{service}) { // a service is not its own dependency
		after.Near = before.Near
	}
	var gains []string
	for s := range federation.Settings() {
		if before.Only(s).SameRules(after.Only(s)) {
			continue
		}
		from := ruling.From(s)
		gains = append(gains, fmt.Sprintf("%s (%s) from %s", s, cmp.Or(strings.Join(after.Only(s).Words(), "; "), "the default"), from.ID))
		if slices.Index(ruling.Policies, from) < slices.Index(ruling.Policies, decider) {
			n.remove = append(n.remove, fmt.Sprintf("%s from %s", s, from.ID))
		} else {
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
		steps = append(steps, fmt.Sprintf("in cluster %s, give it the annotation %s=%s, and upgrade that cluster first", p.ID.Origin, api.AnnotationReset, value))
	default:
		metav1.SetMetaDataAnnotation(&object.ObjectMeta, api.AnnotationReset, value)
		c.Manifest, err = manifest(api.GroupVersion.WithKind("RoutingPolicy"), object, object.Spec)
		steps = append(steps, "apply this manifest, and put its annotation into yours")
	}
	if len(n.remove) > 0 {
		steps = append(steps, "remove "+strings.Join(distinct(n.remove), ", "))
	}
	c.Remedy = "to keep today's settings, " + strings.Join(steps, "; and ") + "."
	return c, err
}
