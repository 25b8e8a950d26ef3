package engine

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestASeedWithOnlyAddressesLeavesItsAdmissionInForce(t *testing.T) {
	own := federation.ClusterTrustDomain("prod", "us-east")
	s := Settings{
		Federation: "prod", Cluster: "us-east", TrustDomain: own,
		Bundles: map[federation.TrustDomain][]byte{own: []byte("root")}, Seeds: []Seed{{Cluster: "eu-west", Addresses: []string{"192.0.2.1:15443"}}},
	}
	spec := reconcile.Spec{Federation: s.Federation, Bundles: s.Bundles, Domains: s.domains()}
	admission := federation.Admission{Author: s.Cluster, AuthorDomain: own, Cluster: "eu-west", TrustDomain: federation.ClusterTrustDomain("prod", "eu-west")}
	if got := spec.Believe([]federation.Admission{admission}, nil); got["eu-west"] != admission {
		t.Errorf("the admissions in force are %v, with the domains %v", got, spec.Domains)
	}
}
