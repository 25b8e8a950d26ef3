package identity

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/causeway-mesh/causeway/federation"
)

// Source holds our key pair and the bundles that we trust, and hands out
// tls.Configs that always use the newest of both. The zero value is not usable;
// call NewSource.
type Source struct {
	current atomic.Pointer[material]

	mu      sync.Mutex // held by writers only
	changed chan struct{}
	expect  func(ID) error // nil takes every identity of ours
	// mounted is what SetBundle has installed, told what SetBundles has. Both are trusted:
	// while roots rotate, the newer one may be known to either first.
	mounted, told map[federation.TrustDomain][]byte
	exclusive     map[federation.ClusterName]Exclusive // see SetExclusive; replaced as a whole

	lapsed atomic.Pointer[func(ID) bool] // nil is nobody; see Lapse
}

// material is immutable; writers replace it whole.
type material struct {
	cert    *tls.Certificate
	own     ID
	expires time.Time
	pem     map[federation.TrustDomain][]byte
	bundles *x509bundle.Set
	proofs  *proofs // under these bundles
	marks   marks   // in these bundles

	exclusive map[federation.ClusterName]Exclusive
}

// NewSource returns an empty source: every handshake fails until it has a key
// pair and the peer's bundle.
func NewSource() *Source {
	s := &Source{changed: make(chan struct{}), mounted: map[federation.TrustDomain][]byte{}}
	s.current.Store(&material{bundles: x509bundle.NewSet(), proofs: &proofs{}})
	return s
}

// Expect makes SetKeyPair refuse, with accept's error, an identity that accept
// refuses: a process must not become another cluster's because a file changed.
func (s *Source) Expect(accept func(ID) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expect = accept
}

func (s *Source) expected(id ID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.expect == nil {
		return nil
	}
	return s.expect(id)
}

// SetKeyPair installs a leaf chain with its key. On error (unreadable PEM, a key
// that does not fit, no SPIFFE ID of ours in the leaf, not the one that Expect
// wants) the old pair stays.
func (s *Source) SetKeyPair(certPEM, keyPEM []byte) error {
	cert, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return fmt.Errorf("reading key pair: %w", err)
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		return fmt.Errorf("reading leaf certificate: %w", err)
	}
	cert.Leaf = leaf
	id, err := leafID(leaf)
	if err != nil {
		return err
	}
	if err := s.expected(id); err != nil {
		return err
	}
	s.update(func(m *material) bool {
		if m.cert != nil && bytes.Equal(m.cert.Certificate[0], cert.Certificate[0]) {
			return false
		}
		m.cert, m.own, m.expires = &cert, id, leaf.NotAfter
		return true
	})
	return nil
}

// SetBundles replaces the bundles that the federation tells, each a PEM list of root
// certificates for one trust domain. A trust domain that neither the map nor SetBundle
// names is no longer trusted. On error nothing changes.
func (s *Source) SetBundles(pems map[federation.TrustDomain][]byte) error {
	if _, err := parseBundles(pems); err != nil {
		return err
	}
	s.mu.Lock()
	s.told = maps.Clone(pems)
	s.mu.Unlock()
	return s.trust()
}

// SetBundle replaces the bundle of one trust domain, our own as a rule, that is mounted
// here; it is trusted beside what SetBundles says of the same one.
func (s *Source) SetBundle(td federation.TrustDomain, pem []byte) error {
	if _, err := parseBundles(map[federation.TrustDomain][]byte{td: pem}); err != nil {
		return err
	}
	s.mu.Lock()
	s.mounted[td] = pem
	s.mu.Unlock()
	return s.trust()
}

// trust puts the bundles mounted and told in force.
func (s *Source) trust() (err error) {
	s.update(func(m *material) bool {
		next := maps.Clone(s.mounted)
		for td, pem := range s.told {
			if !bytes.Contains(next[td], pem) {
				next[td] = slices.Concat(next[td], []byte("\n"), pem)
			}
		}
		for td, pem := range exclusiveBundles(s.exclusive) {
			if next[td] == nil {
				next[td] = pem
			}
		}
		if maps.EqualFunc(next, m.pem, bytes.Equal) && maps.Equal(s.exclusive, m.exclusive) {
			return false
		}
		var parsed *x509bundle.Set
		if parsed, err = parseBundles(next); err != nil {
			return false
		}
		m.pem, m.bundles, m.exclusive = next, parsed, s.exclusive
		m.marks = parseMarks(next)
		return true
	})
	return err
}

// update applies f to a copy of the material and publishes it when f says that
// something changed.
func (s *Source) update(f func(*material) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := *s.current.Load()
	if !f(&next) {
		return
	}
	next.proofs = &proofs{}
	s.current.Store(&next)
	close(s.changed)
	s.changed = make(chan struct{})
}

// Changed returns a channel that is closed at the next change of key pair or
// bundles. Take it before reading, so that no change is missed.
func (s *Source) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// Ready says whether we can prove who we are and verify peers of our own domain.
func (s *Source) Ready() bool {
	m := s.current.Load()
	return m.cert != nil && m.pem[m.own.TrustDomain] != nil
}

// Own returns our identity and when its certificate expires; false without one.
func (s *Source) Own() (ID, time.Time, bool) {
	m := s.current.Load()
	return m.own, m.expires, m.cert != nil
}

func parseBundles(pems map[federation.TrustDomain][]byte) (*x509bundle.Set, error) {
	set := x509bundle.NewSet()
	for td, pem := range pems {
		sd, err := spiffeid.TrustDomainFromString(string(td))
		if err != nil {
			return nil, fmt.Errorf("trust domain %q: %w", td, err)
		}
		b, err := x509bundle.Parse(sd, pem)
		if err != nil {
			return nil, fmt.Errorf("bundle of trust domain %q: %w", td, err)
		}
		if b.Empty() {
			return nil, fmt.Errorf("bundle of trust domain %q holds no certificate", td)
		}
		set.Add(b)
	}
	return set, nil
}

func leafID(leaf *x509.Certificate) (ID, error) {
	sid, err := x509svid.IDFromCert(leaf)
	if err != nil {
		return ID{}, fmt.Errorf("certificate %q carries no SPIFFE ID: %w", leaf.Subject, err)
	}
	return fromSPIFFE(sid)
}

// Lapse makes certificates count as run out whose owners of names, in handshakes and in
// Verify: a drill. It adds reasons to refuse a peer and takes none away. of is asked at each
// handshake, from any goroutine.
func (s *Source) Lapse(of func(ID) bool) { s.lapsed.Store(&of) }

// lapses is the error of a peer whose certificate a drill has run out.
func (s *Source) lapses(leaf *x509.Certificate, id ID) error {
	if of := s.lapsed.Load(); of == nil || !(*of)(id) {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrUntrusted, x509.CertificateInvalidError{Cert: leaf, Reason: x509.Expired, Detail: "in a drill"})
}

// AnyRetiring reports whether the bundles mark any key as KeyRetiring.
func (s *Source) AnyRetiring() bool { return s.current.Load().marks.retiring }

// Retiring reports whether a chain, leaf first, depends on a key that is about to be retired.
func (s *Source) Retiring(chain []*x509.Certificate) bool {
	m := s.current.Load()
	return m.marks.retiring && m.keyState(chain) == KeyRetiring
}

// VerifyRested says who has signed something that rests, as values of a store do: they
// are read for longer than their signer's certificate lives. So the chain is judged by
// its own dates, at the first moment at which all of it was valid, and not at now. The
// authority that it leads to counts as of now: it must be in the bundle of the leaf's
// trust domain, and not have run out. An error wraps ErrUntrusted, or says that the ID
// is none of ours.
func (s *Source) VerifyRested(chain []*x509.Certificate) (ID, error) {
	m := s.current.Load()
	id, err := verifyRested(chain, m.bundles, time.Now())
	if err == nil {
		err = m.checkSigners(id.Cluster, chain)
	}
	if err != nil {
		return ID{}, err
	}
	return id, m.checkExclusive(id)
}

func verifyRested(chain []*x509.Certificate, bundles *x509bundle.Set, now time.Time) (ID, error) {
	if len(chain) == 0 {
		return ID{}, fmt.Errorf("%w: there is none", ErrUntrusted)
	}
	sid, err := x509svid.IDFromCert(chain[0])
	if err != nil {
		return ID{}, fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	bundle, err := bundles.GetX509BundleForTrustDomain(sid.TrustDomain())
	if err != nil {
		return ID{}, fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	at := begun(chain)
	anchors := x509bundle.FromX509Authorities(sid.TrustDomain(), anchored(bundle.X509Authorities(), at, now))
	if sid, _, err = x509svid.Verify(chain, anchors, x509svid.WithTime(at)); err != nil {
		return ID{}, fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	return fromSPIFFE(sid)
}

// begun is when the last of a chain's certificates became valid.
func begun(chain []*x509.Certificate) time.Time {
	at := chain[0].NotBefore
	for _, c := range chain[1:] {
		if c.NotBefore.After(at) {
			at = c.NotBefore
		}
	}
	return at
}

// anchored are the authorities that are valid now, made valid at the moment at which the
// chain is judged: an authority is often renewed under its old key, and the new
// certificate begins after what the old one has signed.
func anchored(authorities []*x509.Certificate, at, now time.Time) []*x509.Certificate {
	var out []*x509.Certificate
	for _, a := range authorities {
		if now.Add(leeway).Before(a.NotBefore) || now.After(a.NotAfter) {
			continue
		}
		moved := *a
		moved.NotBefore, moved.NotAfter = at, at
		out = append(out, &moved)
	}
	return out
}
