package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

// Rendered stands in for the release of a cluster to which a tool has applied the rendered chart. It has the values by
// which the other members know the cluster, and those of its images, gateways and volume.
func Rendered(ctx context.Context, kube client.Reader, f *api.MeshFederation) (release.Release, error) {
	var gateways, store appsv1.StatefulSet
	var exposed corev1.ServiceList
	if err := errors.Join(
		kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "causeway-gateway"}, &gateways),
		client.IgnoreNotFound(kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: builtinstore.Name}, &store)), // Take refuses such a cluster
		kube.List(ctx, &exposed, client.InNamespace(namespace), client.HasLabels{api.LabelGatewayInstance}),
	); err != nil {
		return release.Release{}, fmt.Errorf("reading the installation: %w", err)
	}
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&f.Spec)
	if err != nil {
		return release.Release{}, fmt.Errorf("reading the MeshFederation: %w", err)
	}
	v := release.Values{"cluster": spec["cluster"], "identity": spec["identity"], "trustDomain": f.Spec.TrustDomain, "podNetwork": string(f.Spec.PodNetwork)}
	v.Set("federation.name", f.Spec.Federation)
	v.Set("meshFederation.name", f.Name)
	v.Set("gateway.transit", f.Spec.Gateway.Transit)
	if ref := f.Spec.IssuerRef; ref.Name == rootSecret && ref.Kind == certmanager.IssuerKind {
		v.Set("issuer.create", true)
	} else {
		v.Set("issuerRef", spec["issuerRef"])
	}
	image, _, _ := strings.Cut(gateways.Spec.Template.Spec.Containers[0].Image, "@")
	if repository, tag, ok := strings.Cut(image, "/causeway-gateway:"); ok {
		v.Set("image.repository", repository)
		v.Set("image.tag", tag)
	}
	if len(exposed.Items) > 0 {
		v.Set("gateway.expose.type", string(exposed.Items[0].Spec.Type))
	}
	for _, claim := range store.Spec.VolumeClaimTemplates {
		if v.Set("store.size", claim.Spec.Resources.Requests.Storage().String()); claim.Spec.StorageClassName != nil {
			v.Set("store.storageClass", *claim.Spec.StorageClassName)
		}
	}
	return release.Release{Version: gateways.Labels["app.kubernetes.io/version"], Values: v}, nil
}
