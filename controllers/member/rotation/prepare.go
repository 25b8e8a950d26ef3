package rotation

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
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

// checkUnused refuses a chain that members would refuse, now or once the old keys are retired.
func (r *round) checkUnused(next []*x509.Certificate) error {
	if err := identity.CheckBinding(r.view.Self, next); err != nil {
		return refuse("%v: give this cluster's own CA", err)
	}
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

// admittedRoots are the roots that the other members hold of this cluster, as PEM. A founder has no admission:
// they hold the root that it had when the first of them joined.
func (r *round) admittedRoots() string {
	recorded := r.status.value.AdmittedRoots
	if root := r.rootInUse(); root != nil && r.connected() && (recorded == "" || len(r.audience.Peers) == 0) {
		recorded = string(rotation.Encode(root))
	}
	return cmp.Or(r.updates.value.Own.Latest().Roots, r.view.Admissions[r.view.Self].Bundle, recorded)
}

// publishRenewedRoot tells the other members that this cluster's root has been renewed with its key, as cert-manager does.
// Their copy would expire otherwise.
func (r *round) publishRenewedRoot() error {
	root, admitted := r.rootInUse(), []byte(r.admittedRoots())
	if root == nil || !r.rotation.Phase.Ended() {
		return nil
	}
	same := rotation.Renewals(rotation.Encode(root), admitted)
	if len(same) == 0 || slices.ContainsFunc(same, func(c *x509.Certificate) bool { return !c.NotAfter.Before(root.NotAfter) }) {
		return nil
	}
	// The old certificate stays until it ends, for members whose clocks are behind.
	roots := slices.DeleteFunc(rotation.Certificates(admitted), func(c *x509.Certificate) bool { return r.now().After(c.NotAfter) })
	keys := r.updates.value.Own.Latest()
	if keys.Roots = string(rotation.Encode(append(roots, root)...)); len(keys.Roots) > rotation.MaxRootsBytes {
		keys.Roots = string(rotation.Encode(root))
	}
	_, err := r.publish(keys)
	return err
}

const (
	// managedBy is the annotation by which cert-manager marks the Secret of a Certificate.
	managedBy = certmanager.CertificateNameKey
	// reissueEvery is how often a certificate is asked for while it comes from the old CA.
	// reissueEveryManual holds while the user has yet to switch the issuer.
	reissueEvery, reissueEveryManual = 5 * time.Second, 15 * time.Second
)

// parseCA reads a CA's key and chain, which must end with its root and be valid now.
func parseCA(certPEM, keyPEM []byte, now time.Time) ([]*x509.Certificate, error) {
	chain, err := rotation.ParseRoots(certPEM)
	if err != nil {
		return nil, err
	}
	if _, err := tls.X509KeyPair(certPEM, keyPEM); err != nil {
		return nil, fmt.Errorf("want the key of the first certificate: %w", err)
	}
	root := chain[len(chain)-1]
	if !rotation.SelfSigned(root) || len(chain) >= identity.MaxChainCerts {
		return nil, fmt.Errorf("want the CA's certificate first and its root last, at most %d in all", identity.MaxChainCerts-1)
	}
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	options.Roots.AddCert(root)
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return nil, fmt.Errorf("the CA is not valid under its root: %w", err)
	}
	return chain, nil
}

// parseRoot reads a bundle with one root that is valid now.
func parseRoot(text []byte, now time.Time) ([]*x509.Certificate, error) {
	roots, err := rotation.ParseRoots(text)
	switch {
	case err != nil:
		return nil, err
	case len(roots) != 1 || !rotation.SelfSigned(roots[0]):
		return nil, errors.New("want only the new root, which is self-signed")
	case now.After(roots[0].NotAfter) || now.Before(roots[0].NotBefore):
		return nil, fmt.Errorf("the root is valid only from %s to %s", roots[0].NotBefore.Format(time.RFC3339), roots[0].NotAfter.Format(time.RFC3339))
	}
	return roots, nil
}

// nextCA reads SecretNextCA.
func (r *round) nextCA(ctx context.Context) (*corev1.Secret, []*x509.Certificate, error) {
	s, err := r.secret(ctx, SecretNextCA)
	if err != nil {
		return nil, nil, err
	}
	chain, err := parseCA(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey], r.now())
	if err == nil && identity.KeyOf(chain[0]) != r.rotation.NextCA {
		err = errors.New("it holds another CA than the one of this rotation")
	}
	if err != nil {
		return nil, nil, refuse("secret %s/%s: %w", r.namespace, SecretNextCA, err)
	}
	return s, chain, nil
}

// issuerSecret returns the Secret of the cluster's issuer, if that is a CA Issuer in Causeway's namespace.
func (r *round) issuerSecret(ctx context.Context) (*corev1.Secret, error) {
	ref := r.owner.Spec.IssuerRef
	var issuer certmanager.Issuer
	if ref.Kind == certmanager.IssuerKind && (ref.Group == "" || ref.Group == certmanager.SchemeGroupVersion.Group) {
		if err := r.reader.Get(ctx, client.ObjectKey{Namespace: r.namespace, Name: ref.Name}, &issuer); err != nil {
			return nil, fmt.Errorf("reading Issuer %s/%s: %w", r.namespace, ref.Name, err)
		}
	}
	if issuer.Spec.CA == nil {
		return nil, refuse("issuer %s is no CA Issuer in namespace %s, so only you can give it a new CA: leave out --ca, and give a new root with --bundle; "+
			"see docs/reference/trust.md#your-own-issuer", ref.Name, r.namespace)
	}
	return r.secret(ctx, issuer.Spec.CA.SecretName)
}

// installCA replaces the CA in an issuer's Secret with the next one. The old key is gone afterwards.
func (r *round) installCA(ctx context.Context, secret *corev1.Secret) (obstacles, error) {
	if have := rotation.Certificates(secret.Data[corev1.TLSCertKey]); len(have) > 0 && identity.KeyOf(have[0]) == r.rotation.NextCA {
		return nil, nil
	}
	next, chain, err := r.nextCA(ctx)
	if err != nil {
		return nil, err
	}
	secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey] = next.Data[corev1.TLSCertKey], next.Data[corev1.TLSPrivateKeyKey]
	secret.Data[cmmeta.TLSCAKey] = rotation.Encode(chain[len(chain)-1])
	return obstacles{rotation.Wait("giving the issuer its new CA")}, put(ctx, r.writer, secret)
}

// replace has cert-manager issue the Certificates again whose Secrets, of the same names, depend on an old
// key. It returns the keys of the others.
func (r *round) replace(ctx context.Context, names ...string) (issued map[string]identity.KeyID, found obstacles, err error) {
	manual, every := r.rotation.NextCA == "" && (r.rotation.Kind == rotation.Root || r.rotation.Kind == rotation.Intermediate), reissueEvery
	if manual {
		every = reissueEveryManual
	}
	issued, due := map[string]identity.KeyID{}, r.now().Sub(r.rotation.Reissued) >= every
	for _, name := range names {
		s, err := r.secret(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		chain := rotation.Certificates(s.Data[corev1.TLSCertKey])
		if !r.old(chain, append(r.roots(), rotation.Certificates(s.Data[cmmeta.TLSCAKey])...)) {
			if root := rotation.Certificates([]byte(r.rotation.Roots)); r.rotation.Kind == rotation.Root && !identity.Signs(root[0], chain) {
				return nil, nil, refuse("certificate %s is under neither the old root nor the new one: correct the issuer, then run `cmctl renew --namespace %s %[1]s`", name, r.namespace)
			}
			issued[name] = identity.KeyOf(chain[0])
			continue
		}
		if due {
			if err := r.reissue(ctx, name); err != nil {
				return nil, nil, err
			}
			r.rotation.Reissued = r.now().UTC()
		}
		found = append(found, rotation.Wait("cert-manager has not issued Certificate %s again", name))
	}
	if manual && len(found) > 0 {
		found = obstacles{rotation.Wait("your turn: give issuer %s its new CA now, or point spec.issuerRef to an issuer that has it", r.owner.Spec.IssuerRef.Name)}
	}
	return issued, found, nil
}

// reissue does what `cmctl renew` does.
func (r *round) reissue(ctx context.Context, name string) error {
	var c certmanager.Certificate
	if err := r.reader.Get(ctx, client.ObjectKey{Namespace: r.namespace, Name: name}, &c); err != nil {
		return fmt.Errorf("reading Certificate %s/%s: %w", r.namespace, name, err)
	}
	issuing := func(one certmanager.CertificateCondition) bool {
		return one.Type == certmanager.CertificateConditionIssuing
	}
	if i := slices.IndexFunc(c.Status.Conditions, issuing); i >= 0 && c.Status.Conditions[i].Status == cmmeta.ConditionTrue {
		return nil
	}
	c.Status.Conditions = append(slices.DeleteFunc(c.Status.Conditions, issuing), certmanager.CertificateCondition{
		Type: certmanager.CertificateConditionIssuing, Status: cmmeta.ConditionTrue, Reason: "ManuallyTriggered", Message: "Causeway rotates the " + string(r.rotation.Kind),
		LastTransitionTime: &metav1.Time{Time: r.now()}, ObservedGeneration: c.Generation,
	})
	if err := r.deps.Client.Status().Update(ctx, &c); err != nil {
		return fmt.Errorf("asking for Certificate %s/%s again: %w", r.namespace, name, err)
	}
	return nil
}
