package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// KeyID names a public key: the first half of the SHA-256 of its SubjectPublicKeyInfo, in hex. A
// certificate that is renewed for the same key keeps it.
type KeyID string

// KeyOf returns the ID of a certificate's key.
func KeyOf(c *x509.Certificate) KeyID {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return KeyID(hex.EncodeToString(sum[:sha256.Size/2]))
}

// KeyState is how far a key is on its way out. A later state is greater.
type KeyState int

// The states of a key.
const (
	// KeyInUse is every key that no bundle marks.
	KeyInUse KeyState = iota
	// KeyRetiring is still accepted, while tunnels and signatures move to its successor.
	KeyRetiring
	// KeyRetired is refused, and so is every certificate under it.
	KeyRetired
)

// The PEM blocks that mark a key in a bundle. Readers that do not know them skip them.
const blockRetiring, blockRetired, headerCluster, headerKey = "RETIRING KEY", "RETIRED KEY", "Cluster", "Key"

// Mark returns the text that, appended to a trust domain's bundle, gives a key a state. It holds only
// for the certificates of one cluster, and for all that an intermediate named after that cluster has signed, so that no
// cluster can retire another's keys.
func Mark(cluster federation.ClusterName, key KeyID, state KeyState) []byte {
	block := pem.Block{Type: blockRetiring, Headers: map[string]string{headerCluster: string(cluster), headerKey: string(key)}}
	if state == KeyRetired {
		block.Type = blockRetired
	}
	return pem.EncodeToMemory(&block)
}

type markedKey struct {
	domain  federation.TrustDomain
	cluster federation.ClusterName
	key     KeyID
}

// marks are the keys that the bundles mark.
type marks struct {
	states   map[markedKey]KeyState
	retiring bool // any of them is KeyRetiring
}

func parseMarks(pems map[federation.TrustDomain][]byte) marks {
	out := marks{states: map[markedKey]KeyState{}}
	states := map[string]KeyState{blockRetiring: KeyRetiring, blockRetired: KeyRetired}
	for td, text := range pems {
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if state, ok := states[block.Type]; ok {
				k := markedKey{td, federation.ClusterName(block.Headers[headerCluster]), KeyID(block.Headers[headerKey])}
				out.states[k] = max(out.states[k], state)
			}
		}
	}
	out.retiring = slices.Contains(slices.Collect(maps.Values(out.states)), KeyRetiring)
	return out
}

// keyState is the latest state among the keys of a chain, and of the roots that have signed it.
func (m *material) keyState(chain []*x509.Certificate) KeyState {
	if len(m.marks.states) == 0 || len(chain) == 0 {
		return KeyInUse
	}
	id, err := leafID(chain[0])
	if err != nil {
		return KeyInUse // verification refuses it
	}
	of := func(c *x509.Certificate) KeyState {
		key := KeyOf(c)
		state := m.marks.states[markedKey{id.TrustDomain, id.Cluster, key}]
		if owner, named := namedAfter(c); named {
			state = max(state, m.marks.states[markedKey{id.TrustDomain, owner, key}])
		}
		return state
	}
	state := KeyInUse
	chain = chain[:min(len(chain), maxChain)]
	for _, c := range chain {
		state = max(state, of(c))
	}
	for _, root := range m.authorities(chain[0]) {
		if of(root) > state && Signs(root, chain) {
			state = of(root)
		}
	}
	return state
}

// Signs reports whether a CA has signed any certificate of a chain.
func Signs(ca *x509.Certificate, chain []*x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil })
}

func (m *material) checkRetired(chain []*x509.Certificate) error {
	if m.keyState(chain) == KeyRetired {
		return fmt.Errorf("%w: its cluster has retired its key, or that of its CA", ErrUntrusted)
	}
	return nil
}

// VerifySigner says whom a chain proved under one bundle. Unlike VerifyRested it accepts a root that has
// expired since: a member that was away needs the old root to reach the new one.
func VerifySigner(td federation.TrustDomain, bundle []byte, chain []*x509.Certificate) (ID, error) {
	s := NewSource()
	if err := s.SetBundle(td, bundle); err != nil {
		return ID{}, err
	}
	m := s.current.Load()
	id, err := verifyRested(chain, m.bundles, time.Now())
	if err != nil && len(chain) > 0 {
		id, err = verifyRested(chain, m.bundles, begun(chain))
	}
	if err != nil {
		return ID{}, err
	}
	return id, m.checkSigners(id.Cluster, chain)
}

// Digest identifies a set of bundles, so that two processes can tell whether they hold the same.
func Digest(bundles map[federation.TrustDomain][]byte) string {
	h := sha256.New()
	for _, td := range slices.Sorted(maps.Keys(bundles)) {
		_, _ = fmt.Fprintf(h, "%s %d %s", td, len(bundles[td]), bundles[td]) // a hash cannot fail
	}
	return hex.EncodeToString(h.Sum(nil)[:sha256.Size/2])
}
