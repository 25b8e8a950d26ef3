package rotation

import (
	"context"
	"crypto/x509"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/pki"
	"github.com/causeway-mesh/causeway/federation/rotation"
)

const (
	// chartIssuer is the Issuer that `init` and `join` install.
	chartIssuer = "causeway-root"
	// renewAt is the part of that root's life after which the operator replaces it: before the warnings begin.
	renewAt = 0.75
	// renewAgain is the pause after such a rotation has ended without success.
	renewAgain = 24 * time.Hour
)

// renewRoot starts the rotation of a root that the chart has made, when it is due. cert-manager would
// renew only this cluster's copy.
func (r *round) renewRoot() {
	root := r.rootInUse()
	if root == nil || r.owner.Spec.IssuerRef.Name != chartIssuer || !r.rotation.Phase.Ended() || r.now().Sub(r.rotation.Since) < renewAgain {
		return
	}
	if (rotation.Certificate{NotBefore: root.NotBefore, NotAfter: root.NotAfter}).Used(r.now()) >= renewAt {
		*r.rotation = Rotation{Kind: rotation.Root, Phase: rotation.Requested, Started: r.now().UTC(), Grace: metav1.Duration{Duration: DefaultGrace}}
	}
}

// prepare checks a request, and records the keys to retire. It changes nothing that is in use.
func (r *round) prepare(ctx context.Context) (obstacles, error) {
	chain, root := r.chainInUse(), r.rootInUse()
	switch {
	case len(chain) == 0 || root == nil:
		return nil, refuse("the operator has no certificate: see the condition IdentityReady")
	case r.now().After(root.NotAfter):
		return nil, refuse("the root has expired, and cannot vouch for a successor: see docs/reference/trust.md#when-a-root-has-expired")
	case r.rotation.Kind != rotation.Leaf && len(r.keys().RetiredCAs) >= rotation.MaxKeys,
		r.rotation.Kind == rotation.Root && r.updates.value.Own.Size() > rotation.MaxHistoryBytes:
		return nil, refuse("this cluster has replaced as many CAs as its registration can record: let it leave and join again")
	}
	if err := r.keys().Validate(); err != nil { // later, the rotation could neither go on nor be taken back
		return nil, refuse("this cluster's roots cannot be published: %v", err)
	}
	switch r.rotation.Kind {
	case rotation.Root:
		return nil, r.prepareRoot(ctx, root)
	case rotation.Intermediate:
		return nil, r.prepareIntermediate(ctx, chain, root)
	}
	keys := append(rotation.KeysOf(chain[:1]), r.gateways.keys...)
	issued, err := r.leafKeys(ctx, api.CertificateOperator, api.CertificateGateway)
	r.rotation.OldKeys = slices.Compact(slices.Sorted(slices.Values(append(keys, issued...))))
	return nil, err
}

// leafKeys returns the keys of the certificates in Secrets.
func (r *round) leafKeys(ctx context.Context, secrets ...string) (keys []identity.KeyID, err error) {
	for _, name := range secrets {
		s, err := r.secret(ctx, name)
		if err != nil {
			return nil, err
		}
		if chain := rotation.Certificates(s.Data[corev1.TLSCertKey]); len(chain) > 0 {
			keys = append(keys, identity.KeyOf(chain[0]))
		}
	}
	return keys, nil
}

func (r *round) prepareIntermediate(ctx context.Context, chain []*x509.Certificate, root *x509.Certificate) error {
	if len(chain) < 2 || identity.KeyOf(chain[1]) == identity.KeyOf(root) {
		return refuse("this cluster's certificates come straight from its root, without an intermediate: run `causewayctl trust rotate root`")
	}
	r.rotation.OldKeys = rotation.KeysOf(chain[1:2])
	if r.rotation.NextCA == "" {
		return nil
	}
	next, err := r.suppliedCA(ctx)
	switch {
	case err != nil:
		return err
	case len(next) < 2 || identity.KeyOf(next[len(next)-1]) != identity.KeyOf(root):
		return refuse("the new CA is no intermediate under this cluster's root %q, and every member would refuse it: use `causewayctl trust rotate root` for a new root", root.Subject.CommonName)
	}
	return r.checkUnused(next)
}

func (r *round) prepareRoot(ctx context.Context, root *x509.Certificate) (err error) {
	r.rotation.OldKeys = []identity.KeyID{identity.KeyOf(root)}
	var next []*x509.Certificate
	switch {
	case r.rotation.NextCA != "":
		next, err = r.suppliedCA(ctx)
	case r.rotation.Roots != "":
		if next, err = parseRoot([]byte(r.rotation.Roots), r.now()); err != nil {
			err = refusal{err}
		}
	default:
		next, err = r.generateRoot(ctx)
	}
	if err != nil {
		return err
	}
	r.rotation.Roots = string(rotation.Encode(next[len(next)-1]))
	return r.checkUnused(next)
}

// checkUnused refuses a chain that members would refuse once the old keys are retired.
func (r *round) checkUnused(next []*x509.Certificate) error {
	for _, c := range next {
		if key := identity.KeyOf(c); slices.Contains(r.rotation.OldKeys, key) || slices.Contains(r.keys().RetiredCAs, key) {
			return refuse("the key of %q is in use, or was retired: give a CA with a new key", c.Subject.CommonName)
		}
	}
	return nil
}

// suppliedCA returns the chain of the CA that the user has given, if the issuer can take it.
func (r *round) suppliedCA(ctx context.Context) ([]*x509.Certificate, error) {
	secret, err := r.issuerSecret(ctx)
	if err != nil {
		return nil, err
	}
	if owner := secret.Annotations[managedBy]; owner != "" {
		return nil, refuse("cert-manager keeps Secret %s for Certificate %s, and would overwrite your CA: leave out --ca", secret.Name, owner)
	}
	_, chain, err := r.nextCA(ctx)
	return chain, err
}

// generateRoot makes the successor of a root that only this cluster has.
func (r *round) generateRoot(ctx context.Context) ([]*x509.Certificate, error) {
	secret, err := r.issuerSecret(ctx)
	if err != nil {
		return nil, err
	}
	if r.audience.Domain != federation.ClusterTrustDomain(r.owner.Spec.Federation, r.view.Self) {
		return nil, refuse("trust domain %s can be shared, so its clusters need the same new root: give it with --ca or --bundle", r.audience.Domain)
	}
	return r.generateCA(ctx, secret)
}

// generateCA puts a CA with a new key into SecretNextCA. It has the name and the lifetime of the one in
// secret, so that it fits the Certificate from which cert-manager may have made that.
func (r *round) generateCA(ctx context.Context, secret *corev1.Secret) ([]*x509.Certificate, error) {
	old := rotation.Certificates(secret.Data[corev1.TLSCertKey])
	if len(old) == 0 || !rotation.SelfSigned(old[0]) {
		return nil, refuse("the CA in Secret %s is no root, so the root's key is yours: give the new CA with --ca, or the new root with --bundle", secret.Name)
	}
	ca, err := pki.NewAuthorityFor(old[0].Subject.CommonName, old[0].NotAfter.Sub(old[0].NotBefore))
	if err != nil {
		return nil, err
	}
	if err := r.putSecret(ctx, SecretNextCA, r.owner, map[string][]byte{corev1.TLSCertKey: ca.CertPEM, corev1.TLSPrivateKeyKey: ca.KeyPEM}); err != nil {
		return nil, err
	}
	chain := rotation.Certificates(ca.CertPEM)
	r.rotation.NextCA = identity.KeyOf(chain[0])
	return chain, nil
}
