package export

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestBothExportsReportAResidencyThatClosesOne(t *testing.T) {
	name := federation.ServiceName{Namespace: "shop", Name: "db"}
	exports := []federation.Export{
		{Cluster: "us", Service: name, Order: 1},
		{Cluster: "eu", Service: name, Order: 2, Residency: federation.Residency{DeniedRegions: []federation.Region{"us-east"}}},
		{Cluster: "ch", Service: name, Order: 3},
	}
	view := &reconcile.View{
		Exports:   map[federation.ServiceName][]federation.Export{name: exports},
		Locations: map[federation.ClusterName]federation.Location{"us": {Region: "us-east"}, "eu": {Region: "eu-west"}, "ch": {Region: "ch-north"}},
	}
	for i, says := range []string{`the export in cluster "eu" forbids this cluster`, `forbids cluster "us"`, "no other export conflicts"} {
		var list []metav1.Condition
		conflicts(&list, view, exports[i], 1)
		if got := list[0]; !strings.Contains(got.Message, says) || (got.Reason == api.ReasonResidencyConflict) != (i < 2) {
			t.Errorf("%s has %+v", exports[i].Cluster, got)
		}
	}
}

func TestADeniedPlaceWithoutAMemberIsRefused(t *testing.T) {
	server, err := controllertest.Start(controllertest.Causeway, controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	kube := server.Client
	policy := func(r api.Residency) *api.RoutingPolicy {
		p := &api.RoutingPolicy{Namespace: "default", GenerateName: "db-"}
		p.Spec.TargetSelector, p.Spec.Residency = &api.TargetSelector{}, &r
		return p
	}
	regions := func(names ...api.RegionName) *api.RoutingPolicy { return policy(api.Residency{DeniedRegions: names}) }
	export := func(key, value string) *mcs.ServiceExport {
		return &mcs.ServiceExport{Namespace: "default", GenerateName: "db-", Annotations: map[string]string{key: value}}
	}
	apply := func(o client.Object) error {
		return kube.Create(t.Context(), o.DeepCopyObject().(client.Object), client.DryRunAll)
	}
	old := regions("mars")
	controllertest.Create(t, kube, old)
	controllertest.CreateWithStatus(t, kube, &api.MeshFederation{
		Name: "prod",
		Spec: api.MeshFederationSpec{
			Federation: "prod", Cluster: api.ClusterIdentity{Name: "a", Region: "us-east"}, TrustDomain: "mesh.example.org",
			IssuerRef: api.IssuerReference{Name: "ca"}, Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
		},
		Status: api.MeshFederationStatus{Members: []api.MemberStatus{
			{Name: "a", Self: true, Region: "us-east", Jurisdiction: "US", Verdict: "Reachable"}, {Name: "b", Region: "eu-west", Verdict: "Reachable"},
			{Name: "c", Region: "us-west", Verdict: "Reachable"},
		}},
	})
	controllertest.Apply(t, kube, "../../../config/rbac/places.yaml")
	controllertest.Await(t, "the policy", func() bool { return apply(regions("mars")) != nil })

	for i, c := range []struct {
		object client.Object
		says   string
	}{
		{regions("us-east", "us-wset"), `region "us-wset", so the rule would deny nothing: did you mean "us-west"?`},
		{regions("eu-wset"), `did you mean "eu-west"?`},
		{regions("mars"), "correct the name"},
		{policy(api.Residency{DeniedJurisdictions: []api.JurisdictionName{"us"}}), `did you mean "US"?`},
		{export(api.AnnotationDeniedRegions, "us-west, us-eats"), `did you mean "us-east"?`},
		{export(api.AnnotationDeniedJurisdictions, "USA"), `did you mean "US"?`},
		{regions("us-west"), ""},
		{policy(api.Residency{AllowedRegions: []api.RegionName{"mars"}}), ""},
		{export(api.AnnotationDeniedRegions, "us-west, us-east"), ""},
		{&mcs.ServiceExport{Namespace: "default", Name: "plain"}, ""},
	} {
		if err := apply(c.object); (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("case %d: %v, want %q", i, err, c.says)
		}
		c.object.SetAnnotations(map[string]string{api.AnnotationSkipValidation: "true", api.AnnotationDeniedRegions: "mars"})
		if err := apply(c.object); err != nil {
			t.Errorf("case %d with the override: %v", i, err)
		}
	}

	typo := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"authority": {"locations": [{"cluster": "a", "region": "us-east"}]},
		"defaults": {"residency": {"deniedRegions": ["us-wset"]}}}}`))
	if err := kube.Patch(t.Context(), &api.MeshFederation{Name: "prod"}, typo); !strings.Contains(fmt.Sprint(err), `did you mean "us-west"?`) {
		t.Errorf("in the federation's defaults: %v", err)
	}

	t.Log("A name that the policy already has blocks no edit.")
	for added, refused := range map[api.RegionName]bool{"us-west": false, "venus": true} {
		old.Spec.Residency.DeniedRegions = []api.RegionName{"mars", added}
		if err := kube.Update(t.Context(), old, client.DryRunAll); (err != nil) != refused {
			t.Errorf("adding %s: %v", added, err)
		}
	}
}
