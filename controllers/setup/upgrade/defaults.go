package upgrade

import (
	"context"
	"fmt"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// adminRoutes finds an installation whose JSON routes will leave the pods' addresses.
func adminRoutes(from Installed, values Values) Changes {
	if !from.openRoutes || !values.Admin.LoopbackOnly {
		return nil
	}
	return Changes{{
		Object: "chart value admin.loopbackOnly",
		Effect: "it is now true by default: other pods and pods/proxy get only health and metrics from operators and gateways. causewayctl needs the right to pods/portforward.",
		Remedy: "to keep the JSON routes open to every pod, give --set admin.loopbackOnly=false. With kustomize, patch CAUSEWAY_ADMIN_LOOPBACK_ONLY to \"false\".",
	}}
}

// issuerKind finds a MeshFederation of the chart whose ClusterIssuer will become an Issuer of the same name.
func issuerKind(ctx context.Context, kube client.Reader, values Values) (Changes, error) {
	next := values.IssuerRef
	if !values.MeshFederation.Create || next.Name == "" || next.Kind != certmanager.IssuerKind {
		return nil, nil
	}
	var federations api.MeshFederationList
	if err := kube.List(ctx, &federations); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("listing MeshFederations: %w", err)
	}
	for i := range federations.Items {
		if now := federations.Items[i].Spec.IssuerRef; now.Name == next.Name && now.Kind == certmanager.ClusterIssuerKind {
			return Changes{{
				Object: "chart value issuerRef.kind",
				Effect: "it is now Issuer by default, so the ClusterIssuer " + now.Name + " would no longer renew this cluster's certificates.",
				Remedy: "give --set issuerRef.kind=ClusterIssuer",
			}}, nil
		}
	}
	return nil, nil
}
