package rotation

import (
	"bytes"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func TestARootThatWasRenewedWithItsKeyIsPublishedOnce(t *testing.T) {
	rig, ca, now := newRig(t, "the-users-own"), must(pki.NewAuthority("root")), time.Now()
	old := string(identitytest.Renew(t, ca.CertPEM, ca.KeyPEM, now.Add(-time.Hour), now.Add(time.Minute)))
	for admitted, published := range map[string]int{old: 1, string(ca.CertPEM): 0, string(must(pki.NewAuthority("root")).CertPEM): 0} {
		r := must(rig.begin(t.Context()))
		r.status.value.AdmittedRoots, r.audience.Peers = admitted, []rotation.Peer{{Name: "eu-west"}}
		r.trust.Bundles = map[federation.TrustDomain][]byte{r.audience.Domain: ca.CertPEM}
		if err := r.publishRenewedRoot(); err != nil || len(r.updates.value.Own) != published {
			t.Fatalf("%d updates, want %d: %v", len(r.updates.value.Own), published, err)
		}
		first := r.updates.value.Own.Latest()
		if published > 0 && first.Roots != old+string(ca.CertPEM) {
			t.Errorf("the update has %d roots, want the old and the new certificate", strings.Count(first.Roots, "BEGIN"))
		}
		if err := r.publishRenewedRoot(); err != nil || r.updates.value.Own.Latest().Sequence != first.Sequence {
			t.Errorf("it is published again: %v", err)
		}
	}
}

func TestARenewalCountsOnlyWhileTheSettingsListItsRoot(t *testing.T) {
	const domain = "eu.example.org"
	ca, now := must(pki.NewAuthority("root")), time.Now()
	saved := updates{Followed: map[federation.ClusterName]rotation.Followed{"eu-west": {Domain: domain, Origin: rotation.Static, Renewed: string(ca.CertPEM)}}}
	for listed, want := range map[string]int{
		string(identitytest.Renew(t, ca.CertPEM, ca.KeyPEM, now.Add(-time.Hour), now)): 1, string(ca.CertPEM): 1, string(must(pki.NewAuthority("root")).CertPEM): 0,
	} {
		s := engine.Settings{Bundles: map[federation.TrustDomain][]byte{domain: []byte(listed)}}
		if saved.apply(&api.MeshFederation{}, &s); bytes.Count(s.Bundles[domain], ca.CertPEM) != want {
			t.Errorf("the renewed root is trusted %d times, want %d", bytes.Count(s.Bundles[domain], ca.CertPEM), want)
		}
	}
}
