package builtinstore

import (
	"bytes"
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const (
	// validity is the lifetime of what an author issues, and renewAfter the age at which it issues
	// anew. The difference is how long the other clusters can do without any author.
	validity, renewAfter = 365 * 24 * time.Hour, 30 * 24 * time.Hour
	// MaxEnrolments bounds the enrolled clusters, whose certificates share one ConfigMap.
	MaxEnrolments = 1000

	// A cluster's keys in ConfigMapEnrolments are its name with these suffixes.
	clientSuffix, memberSuffix, caSuffix, previousSuffix = ".client.crt", ".member.crt", ".ca.crt", ".previous.crt"
)

func suffixes() []string { return []string{clientSuffix, memberSuffix, caSuffix, previousSuffix} }

// enrolments are the certificates that the authors have issued, with this cluster's CA. The store has them for
// all authors. The founder also keeps them in its ConfigMap, from which it fills an empty store.
type enrolments struct {
	corev1.ConfigMap
	saved      map[string]string // the ConfigMap's data as the API server has it
	published  admin.Directory
	federation string
	ca         *pki.Authority
	caCert     *x509.Certificate
	// chain follows each certificate that ca issues. It is empty in the founder, whose CA is the store's.
	chain []byte
	// rootID is the key ID of the store's CA. issuers are those of the CAs whose certificates need no replacement.
	rootID  []byte
	issuers map[string]bool
	now     time.Time
}

func (r *round) enrolments(ctx context.Context) (*enrolments, error) {
	pair, err := r.keyPair(ctx, SecretCA)
	if err != nil {
		return nil, err
	}
	e := &enrolments{federation: r.federation, now: r.now()}
	if e.ca, err = pki.Load(pair.cert, pair.key); err != nil {
		return nil, fmt.Errorf("secret %s/%s: %w", r.namespace, SecretCA, err)
	}
	e.ca.Validity = validity
	if e.caCert, err = pki.ParseCertificate(pair.cert); err != nil {
		return nil, err
	}
	if e.published, err = r.admin.Directory(ctx, r.federation); err != nil {
		return nil, err
	}
	// It has no owner: like the CA and the data, it outlives an uninstall.
	e.ObjectMeta, e.rootID = r.meta(ConfigMapEnrolments, nil), e.caCert.SubjectKeyId
	if r.cfg.Role != Founder {
		e.chain, e.rootID = pair.cert, rootOf(rotation.Certificates(pair.cert))
	} else if err := r.get(ctx, ConfigMapEnrolments, &e.ConfigMap); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading ConfigMap %s/%s: %w", r.namespace, ConfigMapEnrolments, err)
	}
	e.saved, e.Data = e.Data, map[string]string{}
	maps.Copy(e.Data, e.saved)
	e.merge(func(c federation.ClusterName) bool {
		_, removed := r.removed[c]
		return removed || r.cfg.Role == Founder && c == r.self
	})
	e.issuers = map[string]bool{string(e.caCert.SubjectKeyId): true}
	for _, c := range e.published.Credentials {
		if ca, err := pki.ParseCertificate([]byte(c.Authority)); err == nil {
			e.issuers[string(ca.SubjectKeyId)] = true
		}
	}
	return e, nil
}

// rootOf returns the key ID of the CA that a chain, which must not be empty, leads to.
func rootOf(chain []*x509.Certificate) []byte { return chain[len(chain)-1].AuthorityKeyId }

// saveEnrolments writes the founder's copy if it has changed. It fails if another leader has written it since it was read.
func (r *round) saveEnrolments(ctx context.Context, e *enrolments) (err error) {
	switch {
	case r.cfg.Role != Founder || maps.Equal(e.saved, e.Data):
		return nil
	case e.ResourceVersion == "":
		err = r.client.Create(ctx, &e.ConfigMap)
	default:
		err = r.client.Update(ctx, &e.ConfigMap)
	}
	if err != nil {
		return fmt.Errorf("writing ConfigMap %s/%s: %w", r.namespace, ConfigMapEnrolments, err)
	}
	if e.saved = maps.Clone(e.Data); e.Data == nil {
		e.Data = map[string]string{}
	}
	return nil
}

// clusters are the enrolled ones, sorted.
func (e *enrolments) clusters() []federation.ClusterName {
	var out []federation.ClusterName
	for key := range e.Data {
		if name, ok := strings.CutSuffix(key, clientSuffix); ok {
			out = append(out, federation.ClusterName(name))
		}
	}
	slices.Sort(out)
	return out
}

// enrol issues a cluster's client certificate for a key. It can neither serve nor pass for a member.
func (e *enrolments) enrol(cluster federation.ClusterName, key crypto.PublicKey) error {
	entry := string(cluster) + clientSuffix
	if old := e.Data[entry]; old != "" && e.certifies(entry, key) == nil {
		e.Data[string(cluster)+previousSuffix] = old
	}
	return e.issue(entry, key, pki.Subject{CommonName: string(cluster)}, x509.ExtKeyUsageClientAuth)
}

// credentials returns an enrolled cluster's certificates, and first issues those that are missing or due.
func (e *enrolments) credentials(cluster federation.ClusterName, member, author bool) (admin.Credentials, error) {
	clientKey, memberKey, caKey := string(cluster)+clientSuffix, string(cluster)+memberSuffix, string(cluster)+caSuffix
	cert, err := pki.ParseCertificate([]byte(e.Data[clientKey]))
	if err != nil {
		return admin.Credentials{}, fmt.Errorf("%s in ConfigMap %s: %w", clientKey, ConfigMapEnrolments, err)
	}
	err = e.enrol(cluster, cert.PublicKey)
	if !member {
		delete(e.Data, memberKey)
	} else if err == nil {
		names := []string{federation.StoreServerName(e.federation), federation.StorePeerServerName(e.federation)}
		err = e.issue(memberKey, cert.PublicKey, pki.Subject{CommonName: admin.ServerUser, DNSNames: names}, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
	}
	if !author {
		delete(e.Data, caKey)
	} else if err == nil {
		err = e.delegate(cluster, cert.PublicKey)
	}
	return admin.Credentials{
		Certificate: e.Data[clientKey], Previous: e.Data[string(cluster)+previousSuffix], MemberCertificate: e.Data[memberKey], Authority: e.Data[caKey],
	}, err
}

// certifies returns the chain in an entry if it is for key, and else nil.
func (e *enrolments) certifies(entry string, key crypto.PublicKey) []*x509.Certificate {
	chain := rotation.Certificates([]byte(e.Data[entry]))
	if der, err := x509.MarshalPKIXPublicKey(key); err != nil || len(chain) == 0 || !bytes.Equal(chain[0].RawSubjectPublicKeyInfo, der) {
		return nil
	}
	return chain
}

// issue puts a certificate for key into an entry, unless that has a recent one from a present author.
func (e *enrolments) issue(entry string, key crypto.PublicKey, s pki.Subject, usages ...x509.ExtKeyUsage) error {
	have := e.certifies(entry, key)
	if have != nil && e.issuers[string(have[0].AuthorityKeyId)] && bytes.Equal(rootOf(have), e.rootID) && e.now.Sub(have[0].NotBefore) < renewAfter {
		return nil
	}
	cert, err := e.ca.Certify(key, s, usages...)
	if err == nil {
		e.Data[entry] = string(cert) + string(e.chain)
	}
	return err
}

// delegate gives an author a CA for its key, unless it has one under the store's. It lasts as long as that does, so
// it outlives the author that has issued it.
func (e *enrolments) delegate(cluster federation.ClusterName, key crypto.PublicKey) error {
	entry := string(cluster) + caSuffix
	if have := e.certifies(entry, key); have != nil && bytes.Equal(rootOf(have), e.rootID) {
		return nil
	}
	cert, err := e.ca.Delegate(key, "Causeway policy store CA of "+string(cluster))
	if err == nil {
		e.Data[entry] = string(cert) + string(e.chain)
	}
	return err
}

func (r *round) checkName(cluster federation.ClusterName) error {
	if cluster == r.self {
		return fmt.Errorf("cluster name %q is this cluster's: choose another", cluster)
	}
	return admin.ValidateName(cluster)
}

// enrolment is the part of an Enrolment that all clusters share.
func (r *round) enrolment() (Enrolment, error) {
	r.learn()
	out := Enrolment{CA: r.pair.ca, ServerName: r.status.ServerName, Endpoints: r.status.gateways()}
	if len(out.Endpoints) == 0 {
		return Enrolment{}, fmt.Errorf("the gateways of %s, through which the policy store is reached, have no address yet", r.self)
	}
	return out, nil
}

// removeMember takes a cluster's member out of the store, if it runs one. etcd refuses if that would cost the quorum.
func (r *round) removeMember(ctx context.Context, cluster federation.ClusterName) error {
	p, runs := r.named().Named(string(cluster))
	if !runs {
		return nil
	}
	if err := r.admin.RemovePeer(ctx, p.ID); err != nil {
		return fmt.Errorf("removing the store's member in %s: %w", cluster, err)
	}
	r.members.Peers = slices.DeleteFunc(r.members.Peers, func(other admin.Peer) bool { return other.ID == p.ID })
	r.learn()
	return r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data())
}

// unenrol deletes a cluster's user and values, and revokes its keys unless it still runs a member.
func (r *round) unenrol(ctx context.Context, e *enrolments, cluster federation.ClusterName) error {
	if _, runs := r.members.Named(string(cluster)); !runs {
		for _, c := range []admin.Credentials{e.published.Credentials[cluster], {Certificate: e.Data[string(cluster)+clientSuffix]}} {
			for key, until := range c.Keys() {
				e.revoke(key, until)
			}
		}
	}
	e.drop(cluster)
	if err := r.saveEnrolments(ctx, e); err != nil {
		return err
	}
	r.applied.forget(cluster)
	return r.admin.RemoveCluster(ctx, r.federation, cluster)
}

// rekey enrols a cluster for the key that its registration asks for. Only that cluster can have
// written and signed the request. One that cannot be used is ignored, and the old key stays.
func (r *round) rekey(e *enrolments, cluster federation.ClusterName) error {
	if _, present := r.view.Presence[cluster]; r.cfg.Recovered && !present { // it needs the key that the recovery has given it first
		return nil
	}
	s, _ := rotation.ParseStatement(r.registered[cluster].Trust)
	// A store that was restored may have a request from before the last rotation.
	if key, err := pki.RequestedKey([]byte(s.StoreRequest)); err == nil && !e.isRevokedKey(key) {
		return e.enrol(cluster, key)
	}
	return nil
}

// revokeOldKeys ends the keys that clusters have replaced: oldKeyGrace after the rotation, or when the next begins.
func (r *round) revokeOldKeys(e *enrolments) {
	for cluster, registered := range r.registered {
		entry := string(cluster) + previousSuffix
		old, err := pki.ParseCertificate([]byte(e.Data[entry]))
		have := rotation.Certificates([]byte(e.Data[string(cluster)+clientSuffix]))
		if err != nil || len(have) == 0 {
			continue
		}
		s, _ := rotation.ParseStatement(registered.Trust)
		due := e.now.Sub(have[0].NotBefore) > oldKeyGrace
		if key, err := pki.RequestedKey([]byte(s.StoreRequest)); err == nil {
			due = e.certifies(string(cluster)+clientSuffix, key) == nil && e.certifies(entry, key) == nil
		}
		if due {
			e.revoke(identity.KeyOf(old), old.NotAfter)
			delete(e.Data, entry)
		}
	}
}

// adopt returns the CAs and the key that go with what the founder has published.
func (r *round) adopt(ctx context.Context, issued admin.Credentials) (keyPair, error) {
	p := keyPair{ca: r.pair.ca, cert: []byte(issued.Certificate), key: r.pair.key}
	if _, err := tls.X509KeyPair(p.cert, p.key); err != nil {
		if next, err := r.keyPair(ctx, SecretNextKey); err == nil {
			p.key = next.key
		}
	}
	if issued.CA == "" || bytes.Equal([]byte(issued.CA), p.ca) {
		return p, nil
	}
	p.ca = []byte(issued.CA)
	// A store that was restored from a backup may publish CAs that its members have left behind.
	have, offered := rotation.Certificates(r.pair.cert), rotation.Certificates(p.cert)
	cas := rotation.Certificates(p.ca)
	common := slices.IndexFunc(cas, func(c *x509.Certificate) bool {
		return Status{CA: fingerprint(rotation.Encode(c))}.Describes(r.pair.ca)
	})
	if common < 0 || len(have) == 0 || len(offered) == 0 || offered[0].NotBefore.Before(have[0].NotBefore) {
		return p, errors.New("the CAs that the founder has published do not follow from those in use")
	}
	// The status must describe the Secret both before and after it is written.
	r.status.CA = fingerprint(rotation.Encode(cas[common]))
	return p, r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data())
}
