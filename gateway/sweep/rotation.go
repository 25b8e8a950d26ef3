package sweep

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// moveEvery is the interval at which one heartbeat connection is moved off a retiring key. A path has two,
// and the other one keeps it up meanwhile.
const moveEvery = 500 * time.Millisecond

// errRetiring makes a tunnel take no new stream, and end after its last one.
var errRetiring = fmt.Errorf("%w: the peer is retiring this key", tunnel.ErrOld)

// rotation moves tunnels off the keys that peers are about to retire.
type rotation struct {
	mu    sync.Mutex
	moved time.Time // when a heartbeat connection was last ended
}

// mayMove reports whether a heartbeat connection may be ended now, and records that one is.
func (r *rotation) mayMove(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.moved) < moveEvery {
		return false
	}
	r.moved = now
	return true
}

// eachRetiring calls judge for the tunnels, of either direction, whose peer has shown a retiring key.
func (s *Sweeper) eachRetiring(judge func(*tunnel.Tunnel) error) {
	if !s.deps.Identity.AnyRetiring() {
		return
	}
	retiring := map[string]bool{} // by leaf
	look := func(t *tunnel.Tunnel) error {
		chain := peerChain(t)
		if len(chain) == 0 {
			return nil
		}
		is, known := retiring[string(chain[0].Raw)]
		if !known {
			is = s.deps.Identity.Retiring(chain)
			retiring[string(chain[0].Raw)] = is
		}
		if !is {
			return nil
		}
		return judge(t)
	}
	s.each(look)
}

func peerChain(t *tunnel.Tunnel) []*x509.Certificate {
	if conn, ok := t.Conn().(*tls.Conn); ok {
		return conn.ConnectionState().PeerCertificates
	}
	return nil
}

// moveOffRetiringKeys replaces those tunnels without harm to a stream.
func (s *Sweeper) moveOffRetiringKeys() {
	s.eachRetiring(func(t *tunnel.Tunnel) error {
		if t.ForHeartbeats() && !s.rotation.mayMove(time.Now()) {
			return nil
		}
		return errRetiring
	})
}

// TrustReport tells the operator what a rotation waits for.
func (s *Sweeper) TrustReport(t *table.Table) table.TrustReport {
	r := table.TrustReport{Bundles: identity.Digest(t.Bundles)}
	if own, err := s.deps.Identity.Certificate(); err == nil {
		r.Key = string(identity.KeyOf(own.Leaf))
	}
	s.eachRetiring(func(*tunnel.Tunnel) error {
		r.RetiringTunnels++
		return nil
	})
	return r
}
