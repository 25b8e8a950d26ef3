package engine

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// trustKeeper tells which keys and certificates this cluster uses, and takes what a rotation or a join needs to be announced.
type trustKeeper struct {
	*shared
	store *storeClient
}

// RotatedBundle stands in for the bundle of one admission, whose cluster has replaced a key since.
type RotatedBundle struct {
	// Token is the admission's.
	Token  string
	Bundle string
}

// Trust is what rotations need to know beyond the View. Nobody may change it.
type Trust struct {
	// Version is Settings.TrustVersion of the settings in force.
	Version string
	// Bundles are those in force, the admitted clusters' included.
	Bundles map[federation.TrustDomain][]byte
	// Presence has the clusters that reach the policy store.
	Presence map[federation.ClusterName]federation.Presence
	// Unverified is policystore.State.UnverifiedTrust.
	Unverified map[federation.ClusterName]string
}

// Trust returns the zero value outside a federation.
func (k *trustKeeper) Trust() Trust {
	r := k.role.Load()
	if r.settings == nil {
		return Trust{}
	}
	t := Trust{Version: r.settings.TrustVersion, Bundles: k.admissions.extend(r.spec).Bundles}
	if state := k.store.snapshot().state; state != nil {
		t.Presence, t.Unverified = state.Presence, state.UnverifiedTrust
	}
	return t
}

// trustStatement is federation.Member.Trust as it was set in one leader term.
type trustStatement struct {
	epoch uint64
	text  string
}

// SetTrustStatement sets federation.Member.Trust of this cluster's registration. Until a leader has
// called it, its predecessor's stays.
func (k *trustKeeper) SetTrustStatement(text string) {
	next := trustStatement{k.role.Load().epoch, text}
	if old := k.statement.Swap(&next); old == nil || *old != next {
		k.touch()
	}
}

func (s *shared) statementOr(registered string, r *role) string {
	if own := s.statement.Load(); own != nil && own.epoch == r.epoch {
		return own.text
	}
	return registered
}

// KeyPair returns the operator's certificate in use. Nobody may change it.
func (k *trustKeeper) KeyPair() (*tls.Certificate, error) { return k.deps.Identity.Certificate() }

// RenewRetiring is policystore.Store.RenewRetiring.
func (k *trustKeeper) RenewRetiring(ctx context.Context) ([]string, error) {
	store, err := k.store.writer()
	if err != nil {
		return nil, err
	}
	return store.RenewRetiring(ctx)
}

// certificateMetrics shows the age of the certificates in use.
type certificateMetrics struct {
	certificates func() explain.Certificates
	expiry, used *prometheus.Desc
}

func newCertificateMetrics(certificates func() explain.Certificates) certificateMetrics {
	labels := []string{"role", "name"}
	return certificateMetrics{
		certificates: certificates,
		expiry:       prometheus.NewDesc("causeway_engine_certificate_expiry_timestamp_seconds", "When a certificate that this cluster depends on expires, in Unix time.", labels, nil),
		used:         prometheus.NewDesc("causeway_engine_certificate_lifetime_used_ratio", "Share of a certificate's lifetime that has passed.", labels, nil),
	}
}

// Describe is part of prometheus.Collector.
func (m certificateMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.expiry
	ch <- m.used
}

// Collect is part of prometheus.Collector.
func (m certificateMetrics) Collect(ch chan<- prometheus.Metric) {
	seen := map[[2]string]bool{} // two intermediates may have one name
	for _, c := range rotation.Inventory(m.certificates()) {
		labels := [2]string{string(c.Role), c.Name}
		if seen[labels] {
			continue
		}
		seen[labels] = true
		for desc, value := range map[*prometheus.Desc]float64{m.expiry: float64(c.NotAfter.Unix()), m.used: c.Used(time.Now())} {
			if metric, err := prometheus.NewConstMetric(desc, prometheus.GaugeValue, value, labels[:]...); err == nil { // a name need not be UTF-8
				ch <- metric
			}
		}
	}
}

// rotate takes Settings.Rotated. The configure that follows puts them in force.
func (s *admissionSet) rotate(bundles map[federation.ClusterName]RotatedBundle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotated = bundles
}

// withRotated gives the admissions their clusters' current bundles. The caller holds mu.
func (s *admissionSet) withRotated(admitted reconcile.Admitted) reconcile.Admitted {
	for cluster, b := range s.rotated {
		if a, ok := admitted[cluster]; ok && a.Token == b.Token {
			a.Bundle = b.Bundle
			admitted[cluster] = a
		}
	}
	return admitted
}

// Certificates returns those of the settings in force. They may be older than what the Secrets hold:
// an unusable Secret leaves the last good one in use.
func (k *trustKeeper) Certificates() explain.Certificates {
	s := k.role.Load().settings
	if s == nil {
		return explain.Certificates{}
	}
	out := explain.Certificates{
		Identity: explain.CertificatesIn(s.CertPEM), Roots: map[string][][]byte{},
		StoreClient: explain.CertificatesIn(s.StoreCert), StoreRoots: explain.CertificatesIn(s.StoreCA),
		StoreMember: explain.CertificatesIn(s.StoreMemberCert),
	}
	for domain, bundle := range k.Trust().Bundles {
		out.Roots[string(domain)] = explain.CertificatesIn(bundle)
	}
	if state := k.store.snapshot().state; state != nil {
		out.Untrusted = map[string]string{}
		for cluster, why := range state.UntrustedMembers {
			out.Untrusted[string(cluster)] = why
		}
	}
	return out
}
