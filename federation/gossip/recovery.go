package gossip

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
)

// A leader that knows of a recovery of the policy store tells every member itself, just before each word on its API
// server. So a word on the API server without that frame says that the peer knows of none.

// recoveries is what leaders say of recoveries.
type recoveries struct {
	own  federation.Recovery
	told map[federation.ClusterName]toldRecovery
}

type toldRecovery struct {
	federation.Recovery
	// sent is when the latest frame of its connection was sent. A change would have come before that.
	sent *atomic.Int64
}

// frame is the body of frameRecovery: the number in four bytes, and the host. It is nil if there is nothing to tell.
func (r *recoveries) frame() []byte {
	if r.own.Number == 0 {
		return nil
	}
	return append(binary.BigEndian.AppendUint32(nil, r.own.Number), r.own.Host...)
}

func (l *legs) setRecovery(r federation.Recovery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.recoveries.own == r {
		return
	}
	if l.recoveries.own = r; l.sent != 0 {
		l.tellAll(l.now())
	}
}

func (l *legs) toldRecoveries() map[federation.ClusterName]federation.Recovery {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, out := l.now(), make(map[federation.ClusterName]federation.Recovery, len(l.recoveries.told))
	for c, told := range l.recoveries.told {
		if !l.peers.has(c) {
			delete(l.recoveries.told, c)
		} else if now-time.Duration(told.sent.Load()) <= l.cfg.LinkTimeout+l.peers.slack() {
			out[c] = told.Recovery
		}
	}
	return out
}

func (l *legs) noteRecovery(peer federation.ClusterName, told toldRecovery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.recoveries.told[peer].Recovery != told.Recovery {
		poke(l.changed)
	}
	l.recoveries.told[peer] = told
}

// takeRecovery keeps the peer's word for the frame that follows.
func (in *incoming) takeRecovery(body []byte) error {
	if len(body) <= 4 || !codec.ValidName(federation.ClusterName(body[4:])) {
		in.metrics.refuse(refuseMalformed)
		return fmt.Errorf("%w: recovery of %d bytes", codec.ErrMalformed, len(body))
	}
	in.recovery = federation.Recovery{Number: binary.BigEndian.Uint32(body), Host: federation.ClusterName(body[4:])}
	return nil
}
