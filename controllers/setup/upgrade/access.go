package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// restrictedExports finds the open exports that will close because their pods are isolated, or get another exporter's rules.
func restrictedExports(ctx context.Context, kube client.Client, saved *policystore.SavedCopy) (Changes, error) {
	open, err := openExports(ctx, kube)
	if err != nil || len(open) == 0 {
		return nil, err
	}
	var out Changes
	for i := range open {
		export := &open[i]
		isolating, err := isolatingPolicies(ctx, kube, export)
		if err != nil {
			return nil, fmt.Errorf("looking at the pods of the export %s: %w", client.ObjectKeyFromObject(export), err)
		}
		var owners []string
		for _, theirs := range saved.Exports[federation.ServiceName{Namespace: export.Namespace, Name: export.Name}] {
			if theirs.Audience.Narrows() {
				owners = append(owners, string(theirs.Cluster))
			}
		}
		change := Change{
			Object: "ServiceExport " + client.ObjectKeyFromObject(export).String(),
			Remedy: "to keep it open to every pod of every member, apply this manifest. To admit fewer, narrow its rule first.",
		}
		switch {
		case len(isolating) > 0:
			change.Effect = "it will admit nobody, because the NetworkPolicy " + strings.Join(isolating, ", ") + " isolates its pods and no AccessPolicy names its callers."
		case len(owners) > 0:
			change.Effect = "it will enforce the AccessPolicies of " + strings.Join(owners, ", ") + ", because it has none of its own."
		default:
			continue
		}
		everybody := api.AccessPolicySpec{Services: []string{export.Name}, Allow: []api.AccessRule{{Clusters: []string{string(access.EveryCluster)}}}}
		if change.Manifest, err = manifest(api.GroupVersion.WithKind("AccessPolicy"), &metav1.ObjectMeta{Namespace: export.Namespace, Name: export.Name + "-open"}, everybody); err != nil {
			return nil, err
		}
		out = append(out, change)
	}
	return out, nil
}

// openExports lists the exports that everybody may call today.
func openExports(ctx context.Context, kube client.Reader) ([]mcs.ServiceExport, error) {
	var (
		federations api.MeshFederationList
		policies    api.AccessPolicyList
		exports     mcs.ServiceExportList
	)
	for _, list := range []client.ObjectList{&federations, &policies, &exports} {
		if err := kube.List(ctx, list); err != nil && !meta.IsNoMatchError(err) {
			return nil, fmt.Errorf("looking for exports without access rules: %w", err)
		}
	}
	if slices.ContainsFunc(federations.Items, func(f api.MeshFederation) bool {
		return f.Spec.Access != nil && f.Spec.Access.Default == api.AccessDeny
	}) {
		return nil, nil
	}
	return slices.DeleteFunc(exports.Items, func(e mcs.ServiceExport) bool {
		return slices.ContainsFunc(policies.Items, func(p api.AccessPolicy) bool {
			return p.Namespace == e.Namespace && p.Spec.Mode != api.AccessAudit && (p.Spec.Services == nil || slices.Contains(p.Spec.Services, e.Name))
		})
	}), nil
}

func isolatingPolicies(ctx context.Context, kube client.Reader, export *mcs.ServiceExport) ([]string, error) {
	service, endpoints, err := podsOf(ctx, kube, export)
	if service == nil {
		return nil, err
	}
	found, err := isolation.Find(ctx, kube, kube, service, endpoints)
	return found.Policies, err
}

// podsOf returns the Service that has an export's pods, and its slices. The Service is nil if it is missing.
func podsOf(ctx context.Context, kube client.Reader, export *mcs.ServiceExport) (*corev1.Service, []discoveryv1.EndpointSlice, error) {
	var service corev1.Service
	if err := kube.Get(ctx, client.ObjectKeyFromObject(export), &service); err != nil {
		return nil, nil, client.IgnoreNotFound(err)
	}
	name, err := boundservice.SourceName(ctx, kube, &service, export.Annotations)
	if err == nil && name != service.Name {
		service = corev1.Service{}
		err = kube.Get(ctx, client.ObjectKey{Namespace: export.Namespace, Name: name}, &service)
	}
	if err != nil {
		return nil, nil, client.IgnoreNotFound(err)
	}
	var endpoints discoveryv1.EndpointSliceList
	if err := kube.List(ctx, &endpoints, client.InNamespace(export.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: name}); err != nil {
		return nil, nil, err
	}
	return &service, slices.DeleteFunc(endpoints.Items, func(s discoveryv1.EndpointSlice) bool { return boundservice.Ours(&s) }), nil
}
