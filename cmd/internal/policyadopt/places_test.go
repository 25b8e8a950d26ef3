package policyadopt_test

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestACopySkipsValidationOnlyIfItMust(t *testing.T) {
	server, err := controllertest.Start(controllertest.Causeway) // the other tests have no admission policies
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	denying := func(region api.RegionName) *api.RoutingPolicy {
		p := &api.RoutingPolicy{Namespace: "default", Name: string(region)}
		p.Spec.TargetSelector, p.Spec.Residency = &api.TargetSelector{}, &api.Residency{DeniedRegions: []api.RegionName{region}}
		return p
	}
	controllertest.CreateWithStatus(t, server.Client, &api.MeshFederation{
		Name: "prod",
		Spec: api.MeshFederationSpec{
			Federation: "prod", Cluster: api.ClusterIdentity{Name: "a", Region: "us-east"}, TrustDomain: "mesh.example.org",
			IssuerRef: api.IssuerReference{Name: "ca"}, Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
		},
		Status: api.MeshFederationStatus{Members: []api.MemberStatus{{Name: "a", Self: true, Region: "us-east", Verdict: "Reachable"}}},
	})
	controllertest.Apply(t, server.Client, "../../../config/rbac/places.yaml")
	controllertest.Await(t, "the admission policy", func() bool { return server.Client.Create(t.Context(), denying("mars"), client.DryRunAll) != nil })
	for region, skips := range map[api.RegionName]string{"us-east": "", "mars": "true"} {
		p := denying(region)
		if err := policyadopt.CreateCopy(t.Context(), server.Client, p); err != nil || p.Annotations[api.AnnotationSkipValidation] != skips {
			t.Errorf("denying %s: annotations %v, %v", region, p.Annotations, err)
		}
	}
}
