package identity

import (
	"crypto/x509"
	"maps"
	"slices"
	"sync"
	"time"
)

// maxProofs bounds how many are remembered; beyond it all are forgotten.
const maxProofs = 4096

// proofs remember whom chains prove under one state of trust, so that a peer's next handshake,
// and each look at its connections, costs no signatures of authorities again. What the peer
// signs in each handshake to show that the key is its own is crypto/tls's to verify, every time.
// Refusals are not remembered. The zero value has none.
type proofs struct {
	mu    sync.Mutex
	known map[string]proof // by the leaf's bytes
}

type proof struct {
	id    ID
	chain []*x509.Certificate // what was verified: gossip hands it on under its owner's name
	until time.Time           // the first expiry among all that it stands on, our own roots included
}

// of says whom a chain proves: by verify, unless that has said so of the same chain and nothing
// has expired since.
func (p *proofs) of(chain []*x509.Certificate, now time.Time, verify func([]*x509.Certificate) (proof, error)) (ID, error) {
	leaf := chain[0].Raw
	p.mu.Lock()
	known, ok := p.known[string(leaf)]
	p.mu.Unlock()
	if ok && now.Before(known.until) && slices.EqualFunc(known.chain, chain, (*x509.Certificate).Equal) {
		return known.id, nil
	}
	fresh, err := verify(chain)
	if err != nil {
		return ID{}, err
	}
	fresh.chain = chain
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.known, func(_ string, old proof) bool { return !now.Before(old.until) }) // certificates are renewed every day
	if p.known == nil || len(p.known) >= maxProofs {
		p.known = map[string]proof{}
	}
	p.known[string(leaf)] = fresh
	return fresh.id, nil
}

// firstExpiry is when the first certificate of any of the chains runs out.
func firstExpiry(chains [][]*x509.Certificate) time.Time {
	first := chains[0][0].NotAfter
	for _, chain := range chains {
		for _, c := range chain {
			if c.NotAfter.Before(first) {
				first = c.NotAfter
			}
		}
	}
	return first
}
