package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/storage"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// changedExports finds the exports that may begin or cease to wait for a policy, and those with an empty primary check.
func changedExports(ctx context.Context, c *cluster) (out Changes, err error) {
	for i := range c.exports {
		export := &c.exports[i]
		changes, err := changedCopy(ctx, c, export)
		if err != nil {
			return nil, fmt.Errorf("looking for signs of data behind the ServiceExport %s: %w", client.ObjectKeyFromObject(export), err)
		}
		if protocol, stated := export.Annotations[api.AnnotationPrimaryCheck]; stated && protocol == "" {
			changes = append(changes, Change{
				Effect: "its empty primary check will count as one that cannot be read, so no promotion will open this cluster.",
				Remedy: "give the annotation " + api.AnnotationPrimaryCheck + " a protocol, or remove it.",
			})
		}
		for _, change := range changes {
			change.Object = "ServiceExport " + client.ObjectKeyFromObject(export).String()
			out = append(out, change)
		}
	}
	return out, nil
}

// changedCopy has at most one Change, without its Object.
func changedCopy(ctx context.Context, c *cluster, export *mcs.ServiceExport) (Changes, error) {
	service := federation.ServiceName{Namespace: export.Namespace, Name: export.Name}
	all := c.saved.Exports[service]
	at := slices.IndexFunc(all, func(e federation.Export) bool { return e.Cluster == c.name })
	servers := slices.DeleteFunc(slices.Clone(all), func(e federation.Export) bool { return e.IsStandby() || e.Cluster == c.name })
	if at < 0 || len(servers) == 0 || federation.HeadlessService(all) || all[at].Headless ||
		slices.ContainsFunc(c.saved.Policies, func(p federation.Policy) bool { return p.Places(service) }) {
		return nil, nil
	}
	found, err := findStorage(ctx, c.kube, export)
	if err != nil {
		return nil, err
	}
	switch waits := all[at].IsStandby(); {
	case waits && found.Storage == federation.StorageNone && federation.HasData(all[at:at+1]):
		return Changes{{
			Effect: "it waits for a policy, and may begin to serve, because a volume that only an init container writes will no longer count as data.",
			Remedy: fmt.Sprintf("if one copy takes the writes, give the service a RoutingPolicy with `active: {cluster: %s}`.", servers[0].Cluster),
		}}, nil
	case waits, found.Sign == "" && !federation.HasData(servers):
		return nil, nil
	}
	keep, err := manifest(api.GroupVersion.WithKind("RoutingPolicy"), &metav1.ObjectMeta{Namespace: service.Namespace, Name: service.Name + "-copies"}, sameOrder(c, service))
	return Changes{{
		Effect: fmt.Sprintf("only one of the service's exports will serve, because it seems to keep data (%s), and no RoutingPolicy names it. This one may wait.",
			cmp.Or(found.Sign, "another cluster's export shows a sign of that")),
		Remedy: "if one copy takes the writes, give the service a RoutingPolicy with `active: {cluster: NAME}`. If any copy may serve, " +
			"apply this manifest in an author. It keeps the order of today.",
		Manifest: keep,
	}}, err
}

// findStorage looks at an export as the operator will.
func findStorage(ctx context.Context, kube client.Reader, export *mcs.ServiceExport) (storage.Finding, error) {
	behind, _, err := readBackends(ctx, kube, export)
	if err != nil || behind.Service == nil {
		return storage.Finding{}, err
	}
	return storage.Find(ctx, kube, behind, storage.Finding{})
}

// readBackends reads an export's Service and endpoints. source names the Service that has those endpoints. What is missing stays zero.
func readBackends(ctx context.Context, kube client.Reader, export *mcs.ServiceExport) (behind storage.Export, source string, err error) {
	var service corev1.Service
	if err := kube.Get(ctx, client.ObjectKeyFromObject(export), &service); err != nil {
		return behind, "", client.IgnoreNotFound(err)
	}
	behind = storage.Export{Annotations: export.Annotations, Service: &service}
	source, err = boundservice.SourceName(ctx, kube, &service, export.Annotations)
	if err != nil || len(validation.IsDNS1123Label(source)) > 0 { // the annotation may name no Service
		return behind, "", err
	}
	var list discoveryv1.EndpointSliceList
	err = kube.List(ctx, &list, client.InNamespace(export.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: source})
	behind.Slices = slices.DeleteFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return s.Labels[discoveryv1.LabelManagedBy] == api.ManagedBy })
	return behind, source, err
}

// sameOrder is a policy that names a service, and orders its clusters as they are ordered without that policy.
func sameOrder(c *cluster, service federation.ServiceName) api.RoutingPolicySpec {
	policies := make([]*federation.Policy, len(c.saved.Policies))
	for i := range policies {
		policies[i] = &c.saved.Policies[i]
	}
	slices.SortStableFunc(policies, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	exports := c.saved.Exports[service]
	today := federation.PolicyVersion{Scope: federation.ScopeName, Targets: []federation.ServiceName{service}}
	today.Take(federation.SettingOrder, new(routing.Rule(policies, service, exports).Rules()))
	spec := api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: service.Name}}, RoutingRules: rule.Spec(today.Rules)}
	if !today.Places(service) {
		// A cluster prefers itself by default too, and all other callers keep the default order. Every cluster's check prints the same.
		oldest := []api.ClusterName{api.ClusterName(exports[0].Cluster)}
		spec.Callers = []api.CallerOrder{{From: api.CallingClusters{Clusters: oldest}, Clusters: oldest}}
	}
	return spec
}
