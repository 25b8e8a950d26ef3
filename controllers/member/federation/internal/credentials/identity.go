package credentials

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// keyPair is a certificate, its key and the CAs to trust, in PEM.
type keyPair struct{ ca, cert, key []byte }

// Identity is the operator's certificate. The zero value means that there is none yet.
type Identity struct {
	id identity.ID
	keyPair
}

// Apply adds the certificate, its key and its root CAs to s, if it was issued for the trust domain, federation and cluster in s.
func (i Identity) Apply(s *engine.Settings) {
	if i.id == idOf(s, identity.RoleOperator) {
		settings.Trust(s, s.TrustDomain, i.ca)
		s.CertPEM, s.KeyPEM = i.cert, i.key
	}
}

// Issuance requests the certificates of operator and gateways from cert-manager, and reads the operator's.
type Issuance struct {
	client    client.Client
	reader    client.Reader
	namespace string
	lastValid Identity
}

// NewIssuance returns an Issuance for the operator's namespace. reader must not cache.
func NewIssuance(c client.Client, reader client.Reader, namespace string) *Issuance {
	return &Issuance{client: c, reader: reader, namespace: namespace}
}

// Observe returns the last valid identity. The finding is empty unless the Secret cannot be used now.
func (is *Issuance) Observe(ctx context.Context, f *api.MeshFederation, s *engine.Settings) (Identity, finding.Finding, error) {
	current, fault, err := is.operatorSecret(ctx, idOf(s, identity.RoleOperator), ownBundle(f))
	if err == nil && fault.Reason == "" {
		is.lastValid = current
	}
	return is.lastValid, fault, err
}

// Reconcile requests both certificates, and returns the last valid identity and the condition IdentityReady.
func (is *Issuance) Reconcile(ctx context.Context, f *api.MeshFederation, s *engine.Settings) (Identity, finding.Finding, error) {
	if err := is.shareOwnBundle(ctx, f); err != nil {
		return Identity{}, finding.Finding{}, err
	}
	ready, err := is.issuer(ctx, f)
	if err == nil && ready.OK {
		ready, err = is.certificates(ctx, f, s)
	}
	if err != nil {
		return Identity{}, finding.Finding{}, err
	}
	id, fault, err := is.Observe(ctx, f, s)
	// A failing issuer explains a missing certificate, but not a damaged one.
	if ready.OK || fault.Reason == api.ReasonIdentityInvalid {
		ready = cmp.Or(fault, ready)
	}
	return id, ready, err
}

// operatorSecret reads what cert-manager issued for the operator; fault says why it
// cannot be used. ownBundle stands in for a missing ca.crt.
func (is *Issuance) operatorSecret(ctx context.Context, want identity.ID, ownBundle []byte) (out Identity, fault finding.Finding, err error) {
	var secret corev1.Secret
	err = is.reader.Get(ctx, types.NamespacedName{Namespace: is.namespace, Name: api.CertificateOperator}, &secret)
	if client.IgnoreNotFound(err) != nil {
		return out, finding.Finding{}, err
	}
	name := fmt.Sprintf("Secret %s/%s", is.namespace, api.CertificateOperator)
	if len(secret.Data["tls.crt"]) == 0 { // also if the Secret is missing
		return out, finding.False(api.ReasonCertificateNotReady, name+" holds no certificate: waiting for cert-manager to fill it"), nil
	}
	out = Identity{id: want, ca: secret.Data["ca.crt"], cert: secret.Data["tls.crt"], key: secret.Data["tls.key"]}
	if len(bytes.TrimSpace(out.ca)) == 0 {
		out.ca = ownBundle
	}
	probe := identity.NewSource()
	if err := probe.SetKeyPair(out.cert, out.key); err != nil {
		return out, finding.False(api.ReasonIdentityInvalid, fmt.Sprintf("%s: %v", name, err)), nil
	}
	if has := own(probe); want != has {
		return out, finding.False(api.ReasonCertificateNotReady, fmt.Sprintf(
			"%s still holds a certificate for %s: waiting for one for %s", name, has, want)), nil
	}
	if err := identity.CheckBinding(want.Cluster, rotation.Certificates(out.cert)); err != nil {
		return out, finding.False(api.ReasonIdentityInvalid, fmt.Sprintf(
			"%s: %v: give the issuer this cluster's own CA, and delete this Secret and %s, so that cert-manager issues them again", name, err, api.CertificateGateway)), nil
	}
	if err := probe.SetBundle(want.TrustDomain, out.ca); err != nil {
		return out, finding.False(api.ReasonIdentityInvalid, fmt.Sprintf(
			"%s: ca.crt: %v: the issuer must publish its root there; if it gives no ca.crt, put the root into spec.trustBundles, with the trustDomain %s", name, err, want.TrustDomain)), nil
	}
	return out, finding.Finding{}, nil
}

func own(s *identity.Source) identity.ID {
	id, _, _ := s.Own()
	return id
}

func idOf(s *engine.Settings, role identity.Role) identity.ID {
	return identity.ID{TrustDomain: s.TrustDomain, Federation: s.Federation, Cluster: s.Cluster, Role: role}
}

// ownBundle returns the root CAs in spec.trustBundles for this cluster's trust domain. They are used if the issuer provides no ca.crt.
func ownBundle(f *api.MeshFederation) (pem []byte) {
	for _, b := range f.Spec.TrustBundles {
		if b.TrustDomain == f.Spec.TrustDomain {
			pem = append(pem, strings.TrimSpace(b.PEM)+"\n"...)
		}
	}
	return pem
}

// shareOwnBundle writes this cluster's root CAs from the spec to a ConfigMap that the gateways mount. The operator cannot
// send them with the routes, because a gateway needs them to authenticate the operator.
func (is *Issuance) shareOwnBundle(ctx context.Context, f *api.MeshFederation) error {
	pem := string(ownBundle(f))
	if pem == "" {
		return nil
	}
	want := &corev1.ConfigMap{
		Namespace: is.namespace, Name: api.ConfigMapTrust, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy},
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(f, api.GroupVersion.WithKind("MeshFederation"))},
		Data:            map[string]string{"ca.crt": pem},
	}
	var have corev1.ConfigMap
	switch err := is.reader.Get(ctx, client.ObjectKeyFromObject(want), &have); {
	case apierrors.IsNotFound(err):
		return is.client.Create(ctx, want)
	case err != nil || have.Data["ca.crt"] == pem:
		return err
	}
	have.Data = want.Data
	return is.client.Update(ctx, &have)
}
