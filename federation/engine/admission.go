package engine

import (
	"context"
	"log/slog"
	"maps"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Admit publishes an admission by this cluster. known is the Revision of the View in which the name
// was found free; see policystore.Store.PutAdmission.
func (au *author) Admit(ctx context.Context, a federation.Admission, known uint64) error {
	store, err := au.store.writer()
	if err != nil {
		return err
	}
	return store.PutAdmission(ctx, a, known)
}

// AdmitReplacement is Admit for a name whose earlier cluster has been retired.
func (au *author) AdmitReplacement(ctx context.Context, a federation.Admission, known uint64) error {
	store, err := au.store.writer()
	if err != nil {
		return err
	}
	return store.PutReplacement(ctx, a, known)
}

// WithdrawAdmission deletes an admission by this cluster, unless its cluster is registered.
func (au *author) WithdrawAdmission(ctx context.Context, a federation.Admission) error {
	store, err := au.store.writer()
	if err != nil {
		return err
	}
	return store.DeleteAdmission(ctx, a)
}

// CheckAdmission asks the policy store whether an admission is still there, and its cluster registered.
func (au *author) CheckAdmission(ctx context.Context, a federation.Admission) (stored, registered bool, err error) {
	store, err := au.store.writer()
	if err != nil {
		return false, false, err
	}
	return store.CheckAdmission(ctx, a)
}

// Authority is whom a cluster trusts by its settings and the charter, without admissions. Nobody may change it.
type Authority struct {
	Authors   []federation.ClusterName
	Bundles   map[federation.TrustDomain][]byte
	Locations map[federation.ClusterName]federation.Location
}

// Authority returns that of the settings in force; the zero value without any.
func (au *author) Authority() Authority {
	s := au.admissions.chartered()
	if s == nil {
		return Authority{}
	}
	return Authority{Authors: s.Authors, Bundles: s.Bundles, Locations: s.Locations}
}

// admissionSet combines the settings with the store's charter and admissions, and keeps the identity's trust
// equal to the result. Its lock is taken after Engine.mu, and before the identity's.
type admissionSet struct {
	identity *identity.Source
	log      *slog.Logger

	mu         sync.Mutex
	spec       *reconcile.Spec // nil outside a federation
	charter    federation.Charter
	under      *reconcile.Spec // spec under the charter
	stored     []federation.Admission
	registered map[federation.ClusterName]federation.TrustDomain
	inForce    reconcile.Admitted
	rotated    map[federation.ClusterName]RotatedBundle
	exclusive  map[federation.ClusterName]identity.Exclusive
	// merged is base under the charter, with inForce. A round recognizes an unchanged Spec by its address.
	base, merged *reconcile.Spec
}

// configure takes new settings; nil is none.
func (s *admissionSet) configure(spec *reconcile.Spec) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if spec == nil || s.spec != nil && s.spec.Federation != spec.Federation {
		s.under, s.base, s.charter, s.stored, s.registered = nil, nil, federation.Charter{}, nil, nil
	}
	if s.spec = spec; spec == nil {
		return nil // the bundles of the settings stay in the identity, and so does what restricts them
	}
	if spec.Initial.Charter.Follows(s.charter) {
		s.charter, s.base = spec.Initial.Charter, nil
	}
	s.settle() // first: an exclusive trust domain is never trusted without its restriction
	return s.identity.SetBundles(s.under.Bundles)
}

// learn takes what a federation's store holds; it is a policystore.AdmitFunc.
func (s *admissionSet) learn(federationName string, stored []federation.Admission, registered map[federation.ClusterName]federation.TrustDomain) (reconcile.Admitted, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spec == nil || s.spec.Federation != federationName {
		return nil, false // from a client that is being stopped
	}
	s.stored, s.registered = stored, registered
	trusted := len(s.under.Bundles)
	changed := s.settle()
	if len(s.under.Bundles) != trusted { // the charter has retired a cluster that the token's answer had named
		if err := s.identity.SetBundles(s.under.Bundles); err != nil {
			s.log.Error("a retired cluster's root cannot be taken out of the trust bundles", "error", err)
		}
		changed = true
	}
	return s.inForce, changed
}

func (s *admissionSet) settle() (changed bool) {
	s.under = s.spec.Under(s.charter)
	if inForce := s.withRotated(s.under.Believe(s.stored, s.registered)); !maps.Equal(inForce, s.inForce) {
		s.inForce, s.base = inForce, nil
	}
	exclusive := map[federation.ClusterName]identity.Exclusive{}
	for c, a := range s.inForce {
		exclusive[c] = identity.Exclusive{TrustDomain: a.TrustDomain, Bundle: a.Bundle}
	}
	for c, td := range s.spec.Domains {
		if _, admitted := exclusive[c]; !admitted && td == federation.ClusterTrustDomain(s.spec.Federation, c) {
			exclusive[c] = identity.Exclusive{TrustDomain: td}
		}
	}
	if maps.Equal(exclusive, s.exclusive) {
		return false
	}
	if err := s.identity.SetExclusive(exclusive); err != nil {
		s.log.Error("the bundles of admitted clusters cannot be applied, keeping the previous ones", "error", err)
		return false
	}
	s.exclusive = exclusive
	return true
}

// extend returns spec with the charter and the admissions in force.
func (s *admissionSet) extend(spec *reconcile.Spec) *reconcile.Spec {
	if spec == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base != spec {
		s.base, s.merged = spec, spec.Under(s.charter).With(s.inForce)
	}
	return s.merged
}

// domains are the trust domains that the settings give to clusters: this cluster's, the seeds', and
// each trusted domain that is named after a cluster, unless one of the former shows that it is shared.
func (s Settings) domains() map[federation.ClusterName]federation.TrustDomain {
	out := map[federation.ClusterName]federation.TrustDomain{}
	for _, seed := range s.Seeds {
		out[seed.Cluster], _ = s.seedDomain(seed.Cluster)
	}
	out[s.Cluster] = s.TrustDomain
	stated := map[federation.TrustDomain]bool{}
	for _, td := range out {
		stated[td] = true
	}
	for td := range s.Bundles {
		if c, ok := federation.ClusterOfTrustDomain(s.Federation, td); ok && !stated[td] && out[c] == "" {
			out[c] = td
		}
	}
	return out
}
