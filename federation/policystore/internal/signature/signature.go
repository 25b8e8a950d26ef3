package signature

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// digestDomain keeps a signature over anything else from passing as one over a value.
const digestDomain = "causeway policystore value\x00"

// envelope is the JSON of the signature field.
type envelope struct {
	// Chain is the author's certificates in DER, the leaf first, without the root.
	Chain [][]byte `json:"chain"`
	// Signature is ECDSA P-256 over SHA-256, in ASN.1, by the leaf's key.
	Signature []byte `json:"signature"`
}

// Sign adds a signature for key to content, which must be canonical JSON without one. It does not
// check that readers would accept it; Signer.Sign does.
func Sign(cert *tls.Certificate, key string, content []byte) ([]byte, error) {
	signer, ok := cert.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("%w with the identity's key, a %T", ErrNoSigner, cert.PrivateKey)
	}
	signature, err := signer.Sign(rand.Reader, digest(key, content), crypto.SHA256)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoSigner, err)
	}
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(content, &fields); err != nil {
		return nil, err
	}
	if fields[schema.SignatureField], err = json.Marshal(envelope{cert.Certificate, signature}); err != nil {
		return nil, err
	}
	out, err := json.Marshal(fields)
	if err == nil && len(out) > schema.MaxValueBytes {
		err = fmt.Errorf("%w: %d bytes with its signature, at most %d are allowed", schema.ErrTooLarge, len(out), schema.MaxValueBytes)
	}
	return out, err
}

// split separates a value from its signature and verifies nothing; env is nil if it is unsigned.
// Only content may be decoded: it is what the signature covers, so of a field that the value
// holds twice it has the one that was signed.
func split(value []byte) (content []byte, env *envelope, err error) {
	if len(value) > schema.MaxValueBytes {
		return nil, nil, fmt.Errorf("%w: more than %d bytes", schema.ErrTooLarge, schema.MaxValueBytes)
	}
	fields := map[string]json.RawMessage{}
	if err := json.Unmarshal(value, &fields); err != nil {
		return nil, nil, err
	}
	raw, ok := fields[schema.SignatureField]
	delete(fields, schema.SignatureField)
	if content, err = json.Marshal(fields); err != nil || !ok {
		return content, nil, err
	}
	env = &envelope{}
	if err := json.Unmarshal(raw, env); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrMismatch, err)
	}
	return content, env, nil
}

// Content returns a value without its signature, and verifies nothing.
func Content(value []byte) ([]byte, error) {
	content, _, err := split(value)
	return content, err
}

// The text of the signature field as Sign writes it. Fields are sorted, and in every value at
// least one comes before it.
const (
	envelopeStart  = `,"seal":{"chain":["`
	envelopeMiddle = `"],"signature":"`
	envelopeEnd    = `"}`
)

// rawEnvelope is an envelope whose chain has not been decoded.
type rawEnvelope struct {
	chain     []byte // base64, with `","` between two certificates
	signature []byte
}

// splitCanonical is a fast split for values that are laid out as Sign writes them: encoding/json
// would take as long as the verification. If a value misleads it, the signature does not match
// the content that it returns. If ok is false the caller falls back to split.
func splitCanonical(value []byte) (content []byte, env rawEnvelope, ok bool) {
	before, rest, found := bytes.Cut(value, []byte(envelopeStart))
	if !found || len(value) > schema.MaxValueBytes {
		return nil, env, false
	}
	if env.chain, rest, found = bytes.Cut(rest, []byte(envelopeMiddle)); !found {
		return nil, env, false
	}
	signature, rest, found := bytes.Cut(rest, []byte(envelopeEnd))
	if !found {
		return nil, env, false
	}
	var err error
	if env.signature, err = base64.StdEncoding.AppendDecode(nil, signature); err != nil {
		return nil, env, false
	}
	return slices.Concat(before, rest), env, true
}

// ders decodes the certificates of the chain.
func (s rawEnvelope) ders() (out [][]byte, err error) {
	for one := range bytes.SplitSeq(s.chain, []byte(`","`)) {
		der, err := base64.StdEncoding.AppendDecode(nil, one)
		if err != nil {
			return nil, err
		}
		out = append(out, der)
	}
	return out, nil
}

func matches(public *ecdsa.PublicKey, key string, content, signature []byte) bool {
	return ecdsa.VerifyASN1(public, digest(key, content), signature)
}

// digest hashes key and content. No key contains a zero byte, so the two cannot be confused.
func digest(key string, content []byte) []byte {
	h := sha256.New()
	h.Write([]byte(digestDomain + key + "\x00"))
	h.Write(content)
	return h.Sum(nil)
}
