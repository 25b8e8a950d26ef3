package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/storage"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// ownName is empty in a cluster without a MeshFederation, which has no saved exports either.
func ownName(ctx context.Context, kube client.Reader) (federation.ClusterName, error) {
	var federations api.MeshFederationList
	if err := kube.List(ctx, &federations); err != nil && !meta.IsNoMatchError(err) {
		return "", fmt.Errorf("listing MeshFederations: %w", err)
	}
	if len(federations.Items) == 0 {
		return "", nil
	}
	return federation.ClusterName(federations.Items[0].Spec.Cluster.Name), nil
}

// standbyExports finds the exports that will serve nothing, because their pods keep data and an older export's may too.
func standbyExports(ctx context.Context, kube client.Reader, self federation.ClusterName, saved *policystore.SavedCopy) (out Changes, err error) {
	var exports mcs.ServiceExportList
	if err := kube.List(ctx, &exports); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("looking for exports whose pods keep data: %w", err)
	}
	for i := range exports.Items {
		export := &exports.Items[i]
		service := federation.ServiceName{Namespace: export.Namespace, Name: export.Name}
		original, mayWait := federation.Standby(self, federation.StorageClaims, saved.Exports[service])
		if !mayWait || slices.ContainsFunc(saved.Policies, func(p federation.Policy) bool { return p.Places(service) }) {
			continue
		}
		_, endpoints, err := podsOf(ctx, kube, export)
		if err != nil {
			return nil, err
		}
		if found, err := storage.Find(ctx, kube, endpoints, storage.Finding{}); err != nil {
			return nil, err
		} else if found.Storage != federation.StorageClaims {
			continue
		}
		change := Change{
			Object: "ServiceExport " + service.String(),
			Effect: fmt.Sprintf("it will serve nothing, because its pods keep data in a volume claim, %s has an older export, and no RoutingPolicy says which copy serves.", original),
			Remedy: "if one copy takes the writes, give the service a policy with `active: {cluster: NAME}`. If any copy may serve, apply this manifest in an author, " +
				"or add its order to the service's own policy.",
		}
		spec := api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: service.Name}}}
		var today federation.PolicyVersion
		if decides := formerDecider(rulingOf(saved, service)); decides != nil {
			today.Rules, spec.RoutingRules = decides.Rules, rule.Spec(decides.Rules)
		}
		if today.Scope, today.Targets = federation.ScopeName, []federation.ServiceName{service}; !today.Places(service) {
			for _, e := range saved.Exports[service] {
				spec.Clusters = append(spec.Clusters, api.ClusterName(e.Cluster))
			}
			change.Remedy += fmt.Sprintf(" It sends all calls to %s first. With `callers`, each cluster can prefer its own copy, as it does today.", spec.Clusters[0])
		}
		if change.Manifest, err = manifest(api.GroupVersion.WithKind("RoutingPolicy"), &metav1.ObjectMeta{Namespace: service.Namespace, Name: service.Name + "-copies"}, spec); err != nil {
			return nil, err
		}
		out = append(out, change)
	}
	return out, nil
}

// rulingOf says which of the saved policies hold for a service.
func rulingOf(saved *policystore.SavedCopy, service federation.ServiceName) routing.Ruling {
	policies := make([]*federation.Policy, len(saved.Policies))
	for i := range policies {
		policies[i] = &saved.Policies[i]
	}
	slices.SortStableFunc(policies, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	return routing.Rule(policies, service, saved.Exports[service])
}

// unnumberedPromotions finds the policies whose active cluster has no number.
func unnumberedPromotions(ctx context.Context, kube client.Reader, self federation.ClusterName, saved *policystore.SavedCopy) (out Changes, err error) {
	var policies api.RoutingPolicyList
	if err := kube.List(ctx, &policies); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("looking for policies without spec.active.promotion: %w", err)
	}
	for i := range policies.Items {
		p := &policies.Items[i]
		// The status and the published value tell even if the new CRD has filled the default in.
		id := federation.PolicyID{Origin: self, Namespace: p.Namespace, Name: p.Name}
		unnumbered := p.Status.Active != nil && p.Status.Active.Promotion == 0 ||
			slices.ContainsFunc(saved.Policies, func(o federation.Policy) bool { return o.ID == id && o.Active.Unnumbered })
		if p.Spec.Active == nil || p.Spec.Active.Promotion > 0 && !unnumbered {
			continue
		}
		change := Change{
			Object: "RoutingPolicy " + client.ObjectKeyFromObject(p).String(),
			Effect: "its active cluster will count as promotion 1. Another cluster then opens only under a higher number, and the fence outlives the policy.",
			Remedy: "apply this manifest, and put `promotion: 1` into yours. Scripts that change spec.active.cluster must raise the number too.",
		}
		p.Spec.Active.Promotion = 1
		for _, target := range p.Spec.TargetRefs {
			binds := rulingOf(saved, federation.ServiceName{Namespace: p.Namespace, Name: target.Name}).Active
			if binds == nil || binds.Active.Cluster == federation.ClusterName(p.Spec.Active.Cluster) {
				continue
			}
			change.Effect = fmt.Sprintf("it names %s as the active cluster, but %s of the policy %s is in force. With a number, this stale copy could open %[1]s again.",
				p.Spec.Active.Cluster, binds.Active.Cluster, binds.ID)
			change.Remedy = "apply this manifest and correct yours, or delete the policy, before you upgrade. Do not accept this change."
			p.Spec.Active.Cluster, p.Spec.Active.Paused = api.ClusterName(binds.Active.Cluster), binds.Active.Paused
			p.Spec.Active.Promotion = int32(binds.Active.Promotion) //nolint:gosec // at most MaxPromotion
		}
		if change.Manifest, err = manifest(api.GroupVersion.WithKind("RoutingPolicy"), p, p.Spec); err != nil {
			return nil, err
		}
		out = append(out, change)
	}
	return out, nil
}
