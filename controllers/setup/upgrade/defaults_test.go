package upgrade_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation/version"
)

func TestNewDefaultsAreListedWhereTheyChangeAnInstallation(t *testing.T) {
	from := installed(t, "dev", "mine", version.Latest().Schema)
	f := &api.MeshFederation{Name: "defaults", Spec: api.MeshFederationSpec{
		Federation: "prod", Cluster: api.ClusterIdentity{Name: "a", Region: "us-east"}, TrustDomain: "mesh.example.org",
		IssuerRef: api.IssuerReference{Name: "ca", Kind: "ClusterIssuer"}, Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
	}}
	controllertest.Create(t, kube, f)
	defer controllertest.Delete(t, kube, f)
	for text, want := range map[string][]string{
		`{"admin": {"loopbackOnly": true}}`:                                                          {"chart value admin.loopbackOnly"},
		`{"admin": {"loopbackOnly": false}}`:                                                         nil,
		`{"meshFederation": {"create": true}, "issuerRef": {"name": "ca", "kind": "Issuer"}}`:        {"chart value issuerRef.kind"},
		`{"meshFederation": {"create": true}, "issuerRef": {"name": "ca", "kind": "ClusterIssuer"}}`: nil,
		`{"meshFederation": {"create": true}, "issuerRef": {"name": "other", "kind": "Issuer"}}`:     nil,
	} {
		var values upgrade.Values
		if err := json.Unmarshal([]byte(text), &values); err != nil {
			t.Fatal(err)
		}
		changes, err := upgrade.Find(t.Context(), kube, from, values)
		var got []string
		for _, c := range changes {
			if strings.HasPrefix(c.Object, "chart value") { // other tests leave objects of their own
				got = append(got, c.Object)
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}
