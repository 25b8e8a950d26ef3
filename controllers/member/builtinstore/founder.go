package builtinstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// applied is what this process has written to a store, so that a round writes only what has changed.
type applied struct {
	storeID  uint64
	rewound  bool // as round.rewound was then
	users    map[federation.ClusterName]admin.Cluster
	expelled map[federation.ClusterName]bool
}

// found is the round of the founder, and of the author that is on duty without it.
func (r *round) found(ctx context.Context) (time.Duration, error) {
	if err := r.openAsRoot(ctx); err != nil {
		return whileChanging, err
	}
	e, err := r.enrolments(ctx)
	if err = errors.Join(err, r.fill(ctx)); err != nil {
		return whileChanging, err
	}
	expelling := r.expelRemoved(ctx, e) // first, so that nothing below gives a removed cluster its user again
	if r.behind(e) {
		r.learn()
		return whileChanging, errors.Join(expelling, r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data()))
	}
	waiting := r.grow(ctx, e)
	r.revokeOldKeys(e)
	errs := []error{expelling, r.publishRevoked(ctx, e), r.keepFounder(ctx, e), r.answerRequests(ctx, e)}
	for _, cluster := range e.clusters() {
		if err := r.serve(ctx, e, cluster); err != nil {
			errs = append(errs, err)
			break // each of the others would wait for its own timeout
		}
	}
	if waiting == nil && errors.Join(errs...) == nil {
		waiting = r.acceptRestored(ctx)
	}
	r.learn()
	if waiting != nil {
		r.status.Waiting = waiting.Error()
	}
	err = errors.Join(append(errs, r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data()))...)
	if own, _ := r.status.Member(r.self); err != nil || waiting != nil || own.Region == "" || r.cfg.record.Recovery.Own && r.cfg.record.Recovery.Stage != Done {
		return whileChanging, err
	}
	return whileLocal, nil
}

// behind reports whether other authors may have changed the charter since this cluster last read it. Rights and
// members must not follow an old one. A store that has lost its data is filled all the same.
func (r *round) behind(e *enrolments) bool {
	return len(r.authors()) > 1 && r.view.Charter.Sequence > 0 && !r.view.Store.Connected && !r.rewound && len(e.published.Credentials) > 1
}

// openAsRoot connects, and sees to it that this cluster has its user and authentication is on.
func (r *round) openAsRoot(ctx context.Context) error {
	if err := r.connect(ctx, SecretRoot); err != nil {
		return err
	}
	// A volume that was rolled back keeps the store's ID, and lacks the users that were added since.
	known := r.applied.storeID == r.members.StoreID && (r.applied.rewound || !r.rewound)
	if !known {
		r.applied = applied{users: map[federation.ClusterName]admin.Cluster{}, expelled: map[federation.ClusterName]bool{}}
	}
	r.applied.rewound = r.rewound
	if err := r.ensureUser(ctx, nil, r.self); err != nil || known {
		return err
	}
	// In a new store, enrolled clusters may have registered already. Their users follow in this round.
	if err := r.admin.Init(ctx, admin.Init{Federations: []string{r.federation}, LockOut: true}); err != nil {
		return err
	}
	r.applied.storeID = r.members.StoreID
	return nil
}

// ensureUser gives a cluster its rights. It may coordinate rollouts and drills if it runs a member: so there
// is a coordinator for as long as there is a quorum. e may be nil.
func (r *round) ensureUser(ctx context.Context, e *enrolments, cluster federation.ClusterName) error {
	want := admin.Cluster{Federation: r.federation, Name: cluster, Author: len(r.authors()) == 0 || r.namedAuthor(e, cluster), Coordinator: r.hosts(cluster)}
	if r.applied.users[cluster] == want {
		return nil
	}
	if err := r.admin.AddCluster(ctx, want); err != nil {
		return err
	}
	r.applied.users[cluster] = want
	return nil
}

// hosts reports whether a cluster runs a member, or is meant to.
func (r *round) hosts(cluster federation.ClusterName) bool {
	_, runs := r.members.Named(string(cluster))
	return runs || slices.Contains(r.wanted(), cluster)
}

// serve gives an enrolled cluster its user, and publishes its certificates, renewed if they are due.
func (r *round) serve(ctx context.Context, e *enrolments, cluster federation.ClusterName) error {
	if err := r.ensureUser(ctx, e, cluster); err != nil {
		return err
	}
	if err := r.rekey(e, cluster); err != nil {
		return err
	}
	want, err := e.credentials(cluster, r.hosts(cluster), r.namedAuthor(e, cluster))
	if err != nil {
		return err
	}
	want.CA = string(r.pair.ca)
	if err := r.saveEnrolments(ctx, e); err != nil {
		return err
	}
	if _, announced := r.named().Named(string(cluster)); announced {
		want.InitialCluster = r.named().InitialCluster()
	}
	return r.admin.SwapCredentials(ctx, r.federation, e.published, cluster, want)
}

// keepFounder publishes the founder's CA, by which the others revoke it one day, and guards its member.
func (r *round) keepFounder(ctx context.Context, e *enrolments) error {
	if r.cfg.Role != Founder {
		return nil
	}
	own := admin.Credentials{Authority: string(rotation.Encode(e.caCert))}
	return errors.Join(r.admin.SwapCredentials(ctx, r.federation, e.published, r.self, own), r.guardOwnMember(ctx))
}

// guardOwnMember makes the founder's member join the others once there are any. On an empty volume it
// would else found a second store.
func (r *round) guardOwnMember(ctx context.Context) error {
	all := r.named()
	_, announced := all.Named(string(r.self))
	if !announced || !slices.ContainsFunc(all.Peers, func(p admin.Peer) bool { return !p.Learner && p.Name != string(r.self) }) {
		return nil
	}
	return r.writeMember(ctx, all.InitialCluster())
}

// named is the membership with a name for every member. One that has not started yet is known by its URLs.
func (r *round) named() admin.Membership {
	all := admin.Membership{StoreID: r.members.StoreID, Peers: slices.Clone(r.members.Peers)}
	for i, p := range all.Peers {
		owner := "_unknown" // no cluster can have this name
		for _, cluster := range r.wanted() {
			if slices.ContainsFunc(r.gateways(cluster), func(u string) bool { return slices.Contains(p.URLs, u) }) {
				owner = string(cluster)
			}
		}
		all.Peers[i].Name = cmp.Or(p.Name, owner)
	}
	return all
}

// administers reports whether this cluster has a CA for the store.
func (r *round) administers() bool {
	return !r.view.SelfRemoved() && (r.cfg.Role == Founder || r.status.Admin)
}

// namedAuthor reports whether a list of authors names a cluster. Only those get a CA: without a list, every member would.
func (r *round) namedAuthor(e *enrolments, cluster federation.ClusterName) bool {
	// Until the charter is read, the settings lack the authors that it has added.
	return slices.Contains(r.authors(), cluster) || r.view.Charter.Sequence == 0 && e != nil && e.Data[string(cluster)+caSuffix] != ""
}

// authors is empty where every member is one.
func (r *round) authors() (out []federation.ClusterName) {
	if r.view.Self != "" || r.owner.Spec.Authority == nil {
		return r.view.Authors
	}
	for _, c := range r.owner.Spec.Authority.Authors { // the engine has no settings yet
		out = append(out, federation.ClusterName(c))
	}
	return out
}

// keepCA makes this cluster's CA and its certificate for the user root follow what was issued to it. Both are
// for the key in own, which its enrolment has certified.
func (r *round) keepCA(ctx context.Context, own keyPair, issued admin.Credentials) error {
	if issued.Authority == "" {
		if !r.status.Admin {
			return nil
		}
		r.status.Admin = false
		for _, name := range []string{SecretRoot, SecretCA} {
			if err := r.client.Delete(ctx, &corev1.Secret{ObjectMeta: r.meta(name, nil)}); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("deleting Secret %s/%s: %w", r.namespace, name, err)
			}
		}
		return nil
	}
	chain := []byte(issued.Authority)
	if have, err := r.keyPair(ctx, SecretRoot); err == nil && r.status.Admin && bytes.Equal(have.ca, own.ca) && bytes.HasSuffix(have.cert, chain) {
		if cert, err := pki.ParseCertificate(have.cert); err == nil && r.now().Sub(cert.NotBefore) < renewAfter {
			return nil
		}
	}
	ca, err := pki.Load(chain, own.key)
	if err != nil {
		return fmt.Errorf("the CA that was issued to this cluster: %w", err)
	}
	ca.Validity = validity
	root, err := ca.Certify(rotation.Certificates(chain)[0].PublicKey, pki.Subject{CommonName: admin.RootUser}, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return err
	}
	err = errors.Join(r.ensureKeyPair(ctx, SecretCA, r.owner, keyPair{own.ca, chain, own.key}), r.ensureKeyPair(ctx, SecretRoot, r.owner, keyPair{own.ca, append(root, chain...), own.key}))
	r.status.Admin = err == nil
	return err
}

// onDuty reports whether this author, which is not the founder, renews certificates and adds members now. One
// does at a time: the founder while it reaches the store, else the first by name that does and has a CA.
func (r *round) onDuty(d admin.Directory) bool {
	present := false
	for _, m := range r.view.Members {
		c := d.Credentials[m.Name]
		switch {
		case m.Name == r.self:
			present = m.Present
		case m.Present && c.Authority != "" && (c.Certificate == "" || m.Name < r.self && slices.Contains(r.authors(), m.Name)):
			return false
		}
	}
	return present && r.view.Store.Connected
}

// +kubebuilder:rbac:groups=cert-manager.io,namespace=causeway-system,resources=issuers,verbs=create

// provision creates what the chart gives a founder only where its values say that it is one.
func (r *round) provision(ctx context.Context) error {
	if !r.cfg.Declared && !r.cfg.Recovered {
		return nil
	}
	// Without variables the member starts as the first one.
	for _, o := range append(r.founderCertificates(), &corev1.ConfigMap{ObjectMeta: r.meta(ConfigMapMember, nil)}) {
		err := r.get(ctx, o.GetName(), o)
		if apierrors.IsNotFound(err) {
			err = r.client.Create(ctx, o)
		}
		if err != nil {
			return fmt.Errorf("creating %s/%s: %w", r.namespace, o.GetName(), err)
		}
	}
	return nil
}

// founderCertificates equal those of the chart's store/certificates.yaml.
func (r *round) founderCertificates() []client.Object {
	const selfSigned, day = Name + "-selfsigned", 24 * time.Hour
	leaf := func(name, user string) *certmanager.Certificate {
		return &certmanager.Certificate{ObjectMeta: r.adoptable(name), Spec: certmanager.CertificateSpec{
			CommonName: user, SecretName: name, SecretTemplate: &certmanager.CertificateSecretTemplate{Labels: map[string]string{Label: "true"}},
			Duration: &metav1.Duration{Duration: 90 * day}, RenewBefore: &metav1.Duration{Duration: 30 * day},
			PrivateKey: &certmanager.CertificatePrivateKey{Algorithm: certmanager.ECDSAKeyAlgorithm, Size: 256, RotationPolicy: certmanager.RotationPolicyAlways},
			Usages:     []certmanager.KeyUsage{certmanager.UsageDigitalSignature, certmanager.UsageClientAuth},
			IssuerRef:  cmmeta.IssuerReference{Name: SecretCA, Kind: certmanager.IssuerKind, Group: certmanager.SchemeGroupVersion.Group},
		}}
	}
	issuer := func(name string, config certmanager.IssuerConfig) *certmanager.Issuer {
		return &certmanager.Issuer{ObjectMeta: r.adoptable(name), Spec: certmanager.IssuerSpec{IssuerConfig: config}}
	}
	ca := leaf(SecretCA, "Causeway policy store CA")
	ca.OwnerReferences = nil // it outlives an uninstall
	ca.Spec.IsCA, ca.Spec.IssuerRef.Name, ca.Spec.PrivateKey.RotationPolicy = true, selfSigned, certmanager.RotationPolicyNever
	ca.Spec.Duration.Duration, ca.Spec.RenewBefore.Duration = 20*365*day, 365*day
	ca.Spec.Usages = []certmanager.KeyUsage{certmanager.UsageCertSign, certmanager.UsageCRLSign}
	server := leaf(SecretServer, admin.ServerUser)
	server.Spec.Usages = slices.Insert(server.Spec.Usages, 1, certmanager.UsageServerAuth)
	server.Spec.DNSNames = []string{federation.StoreServerName(r.federation), federation.StorePeerServerName(r.federation), Name + "." + r.namespace + ".svc"}
	return []client.Object{
		issuer(selfSigned, certmanager.IssuerConfig{SelfSigned: &certmanager.SelfSignedIssuer{}}), ca,
		issuer(SecretCA, certmanager.IssuerConfig{CA: &certmanager.CAIssuer{SecretName: SecretCA}}),
		server, leaf(SecretRoot, admin.RootUser), leaf(SecretClient, string(r.self)),
	}
}

// adoptable is the metadata of an object that Helm may take back, if the values without declared members return.
func (r *round) adoptable(name string) metav1.ObjectMeta {
	m := r.meta(name, r.owner)
	m.Labels["app.kubernetes.io/part-of"] = "causeway"
	for _, key := range []string{"meta.helm.sh/release-name", "meta.helm.sh/release-namespace"} {
		if value := r.owner.Annotations[key]; value != "" {
			metav1.SetMetaDataAnnotation(&m, key, value)
			m.Labels[api.LabelManagedBy] = "Helm"
		}
	}
	return m
}
