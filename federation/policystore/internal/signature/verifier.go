package signature

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Config says which signatures a Verifier accepts.
type Config struct {
	// Federation is the one that authors must belong to.
	Federation string
	// Disabled turns signing and verification off.
	Disabled bool
	// VerifyChain returns the identity of a chain that leads to a trusted authority.
	// Required unless Disabled.
	VerifyChain func([]*x509.Certificate) (identity.ID, error)
	// Retiring reports whether a chain depends on a key that is about to be retired. Optional.
	Retiring func([]*x509.Certificate) bool
	// Domain returns the trust domain in which a cluster must sign, if it is configured. Optional.
	Domain func(federation.ClusterName) (federation.TrustDomain, bool)
	// Removed reports whether a cluster is out of the federation, whatever its certificate. Optional.
	Removed func(federation.ClusterName) bool
}

// maxAuthors bounds the cache of chains: enough for some weeks of renewals in 250 clusters.
const maxAuthors = 8192

// Verifier finds out who signed a value, and whether they may write its key.
type Verifier struct {
	cfg Config

	mu sync.Mutex // guards the two caches; never held while a callback of cfg runs
	// known are the chains that were trusted when they were last verified, by fingerprint.
	known map[[sha256.Size]byte]*Author
	// byText are those of known by the text of their chain in a value.
	byText map[string]*Author
}

// NewVerifier returns a Verifier with an empty cache.
func NewVerifier(cfg Config) *Verifier {
	if cfg.Domain == nil {
		cfg.Domain = func(federation.ClusterName) (federation.TrustDomain, bool) { return "", false }
	}
	if cfg.Retiring == nil {
		cfg.Retiring = func([]*x509.Certificate) bool { return false }
	}
	return &Verifier{cfg: cfg, known: map[[sha256.Size]byte]*Author{}, byText: map[string]*Author{}}
}

// Origin is what verifying a value has found. The zero value means not verified.
type Origin struct {
	// Author is nil for a value that needs no signature.
	Author *Author
	// canonical: the signed content is what splitCanonical returns.
	canonical bool
}

// Verify returns the content of a value without its signature, and records in origin who signed
// it. at is the parsed key. If origin is the result for the same bytes at the same key, the
// signature is not checked again.
func (v *Verifier) Verify(key string, at schema.Ref, value []byte, origin *Origin) (content []byte, err error) {
	if v.cfg.Disabled || at.Kind == schema.Presence { // presence is an unsigned hint
		return value, nil
	}
	if content = v.verifyCanonical(key, value, origin); content == nil {
		if content, err = v.verifyAny(key, value, origin); err != nil || origin.Author == nil {
			return content, err
		}
	}
	return content, v.authorize(origin.Author.ID, at, content)
}

// verifyAny verifies a value in any JSON layout.
func (v *Verifier) verifyAny(key string, value []byte, origin *Origin) (content []byte, err error) {
	content, env, err := split(value)
	switch {
	case err != nil:
		return nil, err
	case env == nil:
		return nil, ErrUnsigned
	case origin.Author != nil:
		return content, nil
	}
	by, err := v.authorOf(env.Chain)
	if err != nil {
		return nil, err
	}
	if !matches(by.public, key, content, env.Signature) {
		return nil, ErrMismatch
	}
	origin.Author = by
	return content, nil
}

// verifyCanonical is the fast path for a value that is laid out as Sign writes it. It returns nil
// for any other value, and for one that fails verification: verifyAny then finds the reason.
func (v *Verifier) verifyCanonical(key string, value []byte, origin *Origin) []byte {
	if origin.Author != nil && !origin.canonical {
		return nil
	}
	content, env, ok := splitCanonical(value)
	switch {
	case !ok:
		return nil
	case origin.Author != nil:
		return content // verified before
	}
	v.mu.Lock()
	by := v.byText[string(env.chain)]
	v.mu.Unlock()
	if by == nil {
		ders, err := env.ders()
		if err != nil {
			return nil
		}
		if by, err = v.authorOf(ders); err != nil {
			return nil
		}
		v.cacheText(env.chain, by)
	}
	if !matches(by.public, key, content, env.signature) {
		return nil
	}
	origin.Author, origin.canonical = by, true
	return content
}

// cacheText caches an author by the text of its chain.
func (v *Verifier) cacheText(chain []byte, a *Author) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.known[a.sum] != a {
		return // it has to be verified again
	}
	if len(v.byText) >= maxAuthors {
		clear(v.byText)
	}
	v.byText[string(chain)] = a
}

// authorOf verifies a chain, unless it is cached.
func (v *Verifier) authorOf(ders [][]byte) (*Author, error) {
	sum := sumOf(ders)
	v.mu.Lock()
	a := v.known[sum]
	v.mu.Unlock()
	if a != nil {
		return a, nil
	}
	chain, public, err := identity.ParseChain(ders)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMismatch, err)
	}
	return v.verifyChain(&Author{chain: chain, public: public, sum: sum})
}

// verifyChain verifies a's chain against the authorities trusted now, and caches it.
func (v *Verifier) verifyChain(a *Author) (*Author, error) {
	id, err := v.cfg.VerifyChain(a.chain)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	known := *a
	known.ID = id
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.known) >= maxAuthors {
		clear(v.known)
		clear(v.byText)
	}
	v.known[a.sum] = &known
	return &known, nil
}

// Forget empties the cache. Call it when the trusted authorities change.
func (v *Verifier) Forget() {
	v.mu.Lock()
	defer v.mu.Unlock()
	clear(v.known)
	clear(v.byText)
}

// Trusts reports whether an author who was verified earlier is still trusted.
func (v *Verifier) Trusts(a *Author) bool {
	v.mu.Lock()
	_, known := v.known[a.sum]
	v.mu.Unlock()
	if known {
		return true
	}
	_, err := v.verifyChain(a)
	return err == nil
}

// authorize checks that id may write the value of a key.
func (v *Verifier) authorize(id identity.ID, at schema.Ref, content []byte) error {
	if v.cfg.Removed != nil && v.cfg.Removed(id.Cluster) {
		return fmt.Errorf("%w: it was signed by cluster %s, which was removed from the federation", ErrWrongAuthor, id.Cluster)
	}
	owner := at.Cluster
	if at.Kind.Coordinated() { // any member may coordinate; the store's roles say which
		var err error
		if owner, err = schema.Coordinator(content); err != nil {
			return err
		}
	}
	want := identity.ID{TrustDomain: id.TrustDomain, Federation: v.cfg.Federation, Cluster: owner, Role: identity.RoleOperator}
	if domain, ok := v.cfg.Domain(owner); ok {
		want.TrustDomain = domain
	}
	if id != want {
		return fmt.Errorf("%w: it was signed by %s, want %s", ErrWrongAuthor, id, want)
	}
	return nil
}
