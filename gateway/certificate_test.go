package gateway

import (
	"math"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestCertificateMetricsShowTheCertificateInUse(t *testing.T) {
	reg, source := prometheus.NewRegistry(), identity.NewSource()
	registerCertificateMetrics(reg, source)
	scrape := func() (expiry, used float64) {
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		return families[0].GetMetric()[0].GetGauge().GetValue(), families[1].GetMetric()[0].GetGauge().GetValue()
	}
	if expiry, used := scrape(); !math.IsNaN(expiry) || !math.IsNaN(used) {
		t.Errorf("without a certificate: expiry %v, used %v", expiry, used)
	}
	id := identity.ID{TrustDomain: "mesh.example.org", Federation: "prod", Cluster: "us-east", Role: identity.RoleGateway}
	if err := source.SetKeyPair(identitytest.NewCA(t, id.TrustDomain).Issue(id)); err != nil {
		t.Fatal(err)
	}
	_, notAfter, _ := source.Own()
	if expiry, used := scrape(); expiry != float64(notAfter.Unix()) || !(used >= 0 && used < 1) {
		t.Errorf("expiry %v, used %v; the certificate expires at %d", expiry, used, notAfter.Unix())
	}
}
