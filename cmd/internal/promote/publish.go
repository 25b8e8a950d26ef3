package promote

import (
	"context"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// publish publishes the promotion under the next number. v is the version in force. The highest number binds in
// whichever author it is, so this cluster's own copy of the policy will do.
func (p *promotion) publish(ctx context.Context, now explain.Authority, v explain.AuthoredValue) error {
	live := slices.DeleteFunc(policyadopt.Fences(now, p.Service), func(o explain.AuthoredValue) bool { return o.KeptFence })
	policy, err := p.ownCopy(ctx, now, live)
	if err != nil {
		return err
	}
	last := v.LastPromotion
	if policy != nil {
		p.key, last = client.ObjectKeyFromObject(policy), max(last, uint32(max(policy.Spec.Active.Promotion, 0)))
	}
	if last >= federation.MaxPromotion {
		return fmt.Errorf("promotion %d is the highest that there can be: delete the policy, run `causewayctl unfence %s`, and begin again with 1", last, p.Service)
	}
	p.number = int32(last) + 1
	done := v.Active == p.To && v.Paused == p.Pause && !v.Replaced && v.Promotion == v.LastPromotion
	switch {
	case done && now.Owns(v) && !v.KeptFence: // an interrupted run is repeated
		p.number = numberOf(v)
	case policy != nil:
		err = p.insist(ctx, policy, v)
	case len(live) > 0:
		p.key.Name = live[0].Name
		err = p.takeOver(ctx, now, live[0])
	default:
		return fmt.Errorf("the fence of %s has outlived its RoutingPolicy, and names %s: to promote, apply the policy again with `%s`", p.Service, v.Active, p.manifest())
	}
	if err == nil && p.Adopt && policy != nil && !now.Owns(v) && v.Title() == p.key.String() {
		err = policyadopt.Adopt(ctx, p.Author, policyadopt.Target{Title: v.Title(), Origin: v.Origin, Promotion: true})
	}
	if err == nil {
		p.Say("promotion %d is published, and older manifests are refused: put `%s` into yours", p.number, p.manifest())
	}
	return err
}

func numberOf(v explain.AuthoredValue) int32 { return int32(v.Promotion) } //nolint:gosec // at most federation.MaxPromotion

// manifest is the promotion as spec.active has it.
func (p *promotion) manifest() string {
	if p.Pause {
		return fmt.Sprintf("active: {cluster: %s, promotion: %d, paused: true}", p.To, p.number)
	}
	return fmt.Sprintf("active: {cluster: %s, promotion: %d}", p.To, p.number)
}

// ownCopy returns this cluster's RoutingPolicy that sets spec.active for the service, also one that is refused; nil
// if there is none. Of several, it is the first among live.
func (p *promotion) ownCopy(ctx context.Context, now explain.Authority, live []explain.AuthoredValue) (*api.RoutingPolicy, error) {
	var list api.RoutingPolicyList
	if err := p.Kube.List(ctx, &list, client.InNamespace(p.Service.Namespace)); err != nil {
		return nil, fmt.Errorf("listing the RoutingPolicies of namespace %s: %w", p.Service.Namespace, err)
	}
	copies := slices.DeleteFunc(list.Items, func(o api.RoutingPolicy) bool {
		return o.Spec.Active == nil || !o.DeletionTimestamp.IsZero() ||
			!slices.ContainsFunc(o.Spec.TargetRefs, func(ref api.LocalPolicyTargetReference) bool { return ref.Name == p.Service.Name })
	})
	for _, v := range live {
		if at := slices.IndexFunc(copies, func(o api.RoutingPolicy) bool { return o.Name == v.Name }); at >= 0 && now.Owns(v) {
			return &copies[at], nil
		}
	}
	if len(copies) == 0 {
		return nil, nil
	}
	return &copies[0], refuseSuperseded(&copies[0])
}

// insist writes the promotion into the policy until the operator has published or refused it. A sync may put the
// old manifest back before the operator has seen ours.
func (p *promotion) insist(ctx context.Context, policy *api.RoutingPolicy, v explain.AuthoredValue) error {
	before := *policy.Spec.Active
	if int64(before.Promotion) > int64(v.LastPromotion) {
		if refusal(policy) == "" && string(before.Cluster) != p.To {
			return errJustAsked(before.Cluster, p.key)
		}
		// Writing a refused promotion back would try it again.
		before.Cluster, before.Paused, before.Promotion = api.ClusterName(v.Active), v.Paused, numberOf(v)
	}
	ours := func(a *api.ActiveCluster) bool {
		return a.Promotion == p.number && string(a.Cluster) == p.To && a.Paused == p.Pause
	}
	var why string
	err := p.poll(ctx, func(policy *api.RoutingPolicy) (bool, error) {
		switch {
		case p.inForce(policy):
			return true, nil
		case policy.Spec.Active != nil && ours(policy.Spec.Active):
			why = refusal(policy)
			return why != "" || policy.Status.PublishedGeneration == policy.Generation, nil
		}
		return false, p.change(ctx, func(policy *api.RoutingPolicy) error {
			halfReverted := policy.Spec.Active.Promotion == p.number && policy.Annotations[api.AnnotationPromoted] == p.mark()
			if policy.Spec.Active.Promotion >= p.number && !ours(policy.Spec.Active) && !halfReverted {
				return fmt.Errorf("RoutingPolicy %s %w", p.key, errChanged)
			}
			p.ask(policy)
			return nil
		})
	})
	return p.outcome(err, why, func() error {
		err := p.change(ctx, func(policy *api.RoutingPolicy) error {
			if ours(policy.Spec.Active) {
				*policy.Spec.Active = before
				delete(policy.Annotations, api.AnnotationPromoted)
				if policy.Annotations[api.AnnotationAllowUnbound] != "true" { // the next promotion gets the same number
					delete(policy.Annotations, api.AnnotationAllowUnbound)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		// The operator forgets the refusal when it sees the old spec. Until then it would refuse a repetition unchecked.
		return p.poll(ctx, func(policy *api.RoutingPolicy) (bool, error) {
			refused := policy.Status.RefusedPromotion
			return refused == nil || refused.Promotion != p.number || acceptance(policy) != nil, nil
		})
	})
}

func errJustAsked(cluster api.ClusterName, policy client.ObjectKey) error {
	return fmt.Errorf("a promotion to %s has just been asked for: wait for its result in `kubectl describe routingpolicy -n %s %s`", cluster, policy.Namespace, policy.Name)
}
