package membership

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// The keys of api.SecretMembership.
const keyStoreKey, keyStoreKeyToken, keyMembership = "store.key", "store.key.token", "membership.json"

// admission is the inviter's answer to a redeemed token or declared secret, as api.SecretMembership stores it.
type admission struct {
	Token   string                 `json:"token"`
	Inviter federation.ClusterName `json:"inviter"`
	// Welcome is without its Store, which controllers/member/builtinstore keeps.
	Welcome join.Welcome `json:"welcome"`
}

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets,verbs=get;create;update

// loadAdmission returns api.SecretMembership, and remembers the admission in it. A Secret that is missing, or is left
// over from an earlier MeshFederation, comes back without data.
func (d *Driver) loadAdmission(ctx context.Context, f *api.MeshFederation) (*corev1.Secret, error) {
	secret := &corev1.Secret{Namespace: d.Namespace, Name: api.SecretMembership}
	if err := d.Reader.Get(ctx, client.ObjectKeyFromObject(secret), secret); client.IgnoreNotFound(err) != nil {
		return nil, err
	}
	// One without an owner is from a backup of this cluster.
	if owner := metav1.GetControllerOf(secret); secret.Data == nil || owner != nil && owner.UID != f.UID {
		secret.Data = map[string][]byte{}
	}
	var m admission
	if json.Unmarshal(secret.Data[keyMembership], &m) == nil {
		d.admission = &m
	}
	return secret, nil
}

func (d *Driver) writeSecret(ctx context.Context, f *api.MeshFederation, secret *corev1.Secret) (err error) {
	secret.Labels = map[string]string{api.LabelManagedBy: api.ManagedBy}
	secret.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(f, api.GroupVersion.WithKind("MeshFederation"))}
	if secret.ResourceVersion == "" {
		err = d.Client.Create(ctx, secret)
	} else {
		err = d.Client.Update(ctx, secret)
	}
	if err != nil {
		return fmt.Errorf("writing Secret %s/%s: %w", d.Namespace, secret.Name, err)
	}
	return nil
}

// storeRequest returns the certificate request for the built-in store. The key is saved before it is
// used, so that an interrupted join asks for the same one. Another token gets another key: the store revokes
// that of a withdrawn admission.
func (d *Driver) storeRequest(ctx context.Context, f *api.MeshFederation, secret *corev1.Secret, token string) ([]byte, error) {
	if secret.Data[keyStoreKey] == nil || string(secret.Data[keyStoreKeyToken]) != token {
		key, err := pki.NewKey()
		if err != nil {
			return nil, err
		}
		secret.Data[keyStoreKey], secret.Data[keyStoreKeyToken] = key, []byte(token)
		if err := d.writeSecret(ctx, f, secret); err != nil {
			return nil, err
		}
	}
	return pki.NewRequest(secret.Data[keyStoreKey], f.Spec.Cluster.Name)
}

// saveAdmission saves the inviter's answer. The admission is written last: until it is there, the token
// is redeemed again.
func (d *Driver) saveAdmission(ctx context.Context, f *api.MeshFederation, secret *corev1.Secret, m admission) (err error) {
	if store := m.Welcome.Store; store != nil {
		e := builtinstore.Enrolment{Certificate: []byte(store.Certificate), CA: []byte(store.CA), Endpoints: store.Endpoints, ServerName: store.ServerName}
		if err := builtinstore.Keep(ctx, d.Client, d.Namespace, f, secret.Data[keyStoreKey], e); err != nil {
			return err
		}
	}
	m.Welcome.Store = nil
	delete(secret.Data, keyStoreKey)
	delete(secret.Data, keyStoreKeyToken)
	if secret.Data[keyMembership], err = json.Marshal(m); err != nil {
		return err
	}
	if err := d.writeSecret(ctx, f, secret); err != nil {
		return err
	}
	d.admission = &m
	return nil
}

// apply adds the inviter's answer to the settings. The spec wins: its authors as a whole, its
// bundles by trust domain, and its locations by cluster.
func (m *admission) apply(s *engine.Settings) {
	if len(s.Authors) == 0 {
		s.Authors, s.Initial.Authors = m.Welcome.Authors, true
	}
	s.Initial.Charter, s.Initial.Domains = m.Welcome.Charter, map[federation.TrustDomain]bool{}
	for td, pem := range m.Welcome.Bundles {
		if s.Bundles[td] == nil && td != s.TrustDomain {
			settings.Trust(s, td, []byte(pem))
			s.Initial.Domains[td] = true
		}
	}
	for _, l := range m.Welcome.Locations {
		locate(s, l.Cluster, federation.Location{Region: l.Region, Jurisdiction: l.Jurisdiction})
	}
}

// locateInviter takes a founder's location from its registration, once, if its answer had none. A stored admission
// may have none if the founder had no authority.authors.
func (d *Driver) locateInviter(ctx context.Context, f *api.MeshFederation) error {
	m := d.admission
	if m == nil || len(m.Welcome.Authors)+len(m.Welcome.Locations) > 0 {
		return nil
	}
	byFounder := len(m.Welcome.Bundles) == 1 && m.Welcome.Bundles[federation.ClusterTrustDomain(f.Spec.Federation, m.Inviter)] != ""
	if !byFounder {
		return nil
	}
	for inviter := range d.View().Registered() {
		if inviter.Name != m.Inviter {
			continue
		}
		secret, err := d.loadAdmission(ctx, f)
		if err != nil {
			return err
		}
		located := *m
		located.Welcome.Locations = []join.Location{{Cluster: inviter.Name, Region: inviter.Region, Jurisdiction: inviter.Jurisdiction}}
		return d.saveAdmission(ctx, f, secret, located)
	}
	return nil
}

// locate gives a cluster a location that the charter can change, unless it has one.
func locate(s *engine.Settings, c federation.ClusterName, at federation.Location) {
	if s.Locations == nil {
		s.Locations = map[federation.ClusterName]federation.Location{}
	}
	if _, has := s.Locations[c]; !has {
		if s.Initial.Locations == nil {
			s.Initial.Locations = map[federation.ClusterName]bool{}
		}
		s.Locations[c], s.Initial.Locations[c] = at, true
	}
}
