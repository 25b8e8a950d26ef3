package rotation

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// The limits of updates.
const (
	// MaxRootsBytes bounds the PEM of a cluster's roots.
	MaxRootsBytes = federation.MaxAdmissionBundleBytes
	// MaxRetiredLeaves is how many retired keys of operators and gateways stay refused. The oldest go first.
	MaxRetiredLeaves = 16
	// MaxKeys bounds each list of keys.
	MaxKeys = 64
	// MaxHistoryBytes bounds the updates that a cluster keeps in its registration.
	MaxHistoryBytes = 40 << 10
)

// Keys is what one cluster says of its own keys.
type Keys struct {
	// Sequence grows with each update of the cluster.
	Sequence uint64 `json:"sequence"`
	// Roots are those of its trust domain, as PEM.
	Roots string `json:"roots"`
	// Retiring keys are still accepted, while tunnels and signatures move off them.
	Retiring []identity.KeyID `json:"retiring,omitempty"`
	// RetiredLeaves and RetiredCAs are refused. The oldest come first.
	RetiredLeaves []identity.KeyID `json:"retiredLeaves,omitempty"`
	RetiredCAs    []identity.KeyID `json:"retiredCAs,omitempty"`
}

var keyPattern = regexp.MustCompile(`^[0-9a-f]{32}$`)

// Validate says why members would refuse k.
func (k Keys) Validate() error {
	for _, list := range [][]identity.KeyID{k.Retiring, k.RetiredLeaves, k.RetiredCAs} {
		if len(list) > MaxKeys {
			return fmt.Errorf("it lists %d keys, and at most %d are allowed", len(list), MaxKeys)
		}
		if slices.ContainsFunc(list, func(id identity.KeyID) bool { return !keyPattern.MatchString(string(id)) }) {
			return errors.New("it lists something that is no key's ID")
		}
	}
	_, err := ParseRoots([]byte(k.Roots))
	return err
}

// Marks returns the text that, appended to a bundle, makes its readers treat the cluster's keys as k says.
func (k Keys) Marks(cluster federation.ClusterName) []byte {
	var out []byte
	for _, id := range k.Retiring {
		out = append(out, identity.Mark(cluster, id, identity.KeyRetiring)...)
	}
	for _, id := range slices.Concat(k.RetiredLeaves, k.RetiredCAs) {
		out = append(out, identity.Mark(cluster, id, identity.KeyRetired)...)
	}
	return out
}

// Bundle is the roots with the marks. Only the certificates of Roots go into it, never other PEM blocks.
func (k Keys) Bundle(cluster federation.ClusterName) []byte {
	return slices.Concat(Encode(Certificates([]byte(k.Roots))...), k.Marks(cluster))
}

// Update is Keys, signed by an operator of the cluster.
type Update struct {
	Keys
	// Bridge marks an update that adds a root. It stays in the history, for members that hold the older one.
	Bridge bool `json:"bridge,omitempty"`
	// Chain is the signer's certificates in DER, the leaf first. Signature is ECDSA over SHA-256, in ASN.1.
	Chain     [][]byte `json:"chain"`
	Signature []byte   `json:"signature"`
}

// digest is what is signed. The prefix keeps it apart from all else that the identity key signs.
func (k Keys) digest() []byte {
	text, _ := json.Marshal(k) // strings and numbers cannot fail
	sum := sha256.Sum256(append([]byte("causeway key update/1\x00"), text...))
	return sum[:]
}

// Sign makes an update with the operator's certificate.
func Sign(cert *tls.Certificate, k Keys) (Update, error) {
	if err := k.Validate(); err != nil {
		return Update{}, fmt.Errorf("the update of this cluster's keys: %w", err)
	}
	signer, ok := cert.PrivateKey.(crypto.Signer)
	if !ok {
		return Update{}, fmt.Errorf("the operator's key, a %T, cannot sign", cert.PrivateKey)
	}
	signature, err := signer.Sign(rand.Reader, k.digest(), crypto.SHA256)
	return Update{Keys: k, Chain: cert.Certificate, Signature: signature}, err
}

// Verify says why the update is not by the operator signer, under bundle.
func (u Update) Verify(signer identity.ID, bundle []byte) error {
	chain, public, err := identity.ParseChain(u.Chain)
	if err != nil {
		return err
	}
	if !ecdsa.VerifyASN1(public, u.digest(), u.Signature) {
		return errors.New("the signature does not match")
	}
	id, err := identity.VerifySigner(signer.TrustDomain, bundle, chain)
	if err != nil {
		return err
	}
	return errors.Join(identity.Exactly(signer)(id), u.Validate())
}

// History is a cluster's bridges and its latest update, the oldest first.
type History []Update

// Latest is the zero value before the first update.
func (h History) Latest() Keys {
	if len(h) == 0 {
		return Keys{}
	}
	return h[len(h)-1].Keys
}

// With returns the history after a further update.
func (h History) With(u Update) History {
	return append(slices.DeleteFunc(slices.Clone(h), func(old Update) bool { return !old.Bridge }), u)
}

// Size is the number of bytes that the history takes in a registration.
func (h History) Size() int {
	text, _ := json.Marshal(h) // strings and numbers cannot fail
	return len(text)
}

// Certificates returns those in a PEM text, and skips all else.
func Certificates(text []byte) []*x509.Certificate {
	var out []*x509.Certificate
	for _, der := range explain.CertificatesIn(text) {
		if c, err := x509.ParseCertificate(der); err == nil {
			out = append(out, c)
		}
	}
	return out
}

// Encode returns certificates as PEM.
func Encode(certs ...*x509.Certificate) []byte {
	var out []byte
	for _, c := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

// KeysOf returns the IDs of the certificates' keys, each once.
func KeysOf(certs []*x509.Certificate) []identity.KeyID {
	var out []identity.KeyID
	for _, c := range certs {
		if id := identity.KeyOf(c); !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// ParseRoots reads a bundle, and refuses one that is too large, damaged or empty, or that holds a
// certificate which is no CA's.
func ParseRoots(text []byte) ([]*x509.Certificate, error) {
	if len(text) > MaxRootsBytes {
		return nil, fmt.Errorf("the bundle has %d bytes, and at most %d are allowed", len(text), MaxRootsBytes)
	}
	roots := Certificates(text)
	if begun := bytes.Count(text, []byte("-----BEGIN CERTIFICATE")); len(roots) == 0 || begun != len(roots) {
		return nil, fmt.Errorf("the bundle does not parse: %d of its %d certificates can be read, want one or more in PEM", len(roots), begun)
	}
	for _, c := range roots {
		if !c.IsCA {
			return nil, fmt.Errorf("certificate %q in the bundle is no CA's", c.Subject.CommonName)
		}
	}
	return roots, nil
}
