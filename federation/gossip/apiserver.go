package gossip

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
)

// A leader that has lost its API server keeps its seat, and says so to every member itself. It
// also says it in its registration; but the policy store may be lost at the same time, and what
// stands there outlives who said it.

// apiServerStands is how long a leader's word on its API server counts: it is said again with
// its ways.
const apiServerStands = legsEvery + 5*time.Second

// apiServers is what leaders say of their API servers.
type apiServers struct {
	lost bool // our own
	told map[federation.ClusterName]apiServer
}

type apiServer struct {
	lost  bool
	heard time.Duration
	// carrier is when the connection that brought it last brought any frame. Once that has timed out, a
	// newer report may have been missed.
	carrier *atomic.Int64
}

func (l *legs) setAPIServer(answers bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.servers.lost != answers {
		return
	}
	l.servers.lost = !answers
	if l.sent != 0 {
		l.tellAll(l.now())
	}
}

func (l *legs) apiServers() map[federation.ClusterName]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, out := l.now(), make(map[federation.ClusterName]bool, len(l.servers.told))
	for c, s := range l.servers.told {
		if !l.peers.has(c) || now-s.heard > apiServerStands || now-time.Duration(s.carrier.Load()) > l.cfg.LinkTimeout+l.peers.slack() {
			delete(l.servers.told, c)
			continue
		}
		out[c] = !s.lost
	}
	return out
}

// apiServer takes what the peer's leader says of its own.
func (in *incoming) apiServer(body []byte) error {
	if len(body) != 1 || body[0] > 1 {
		in.metrics.refuse(refuseMalformed)
		return fmt.Errorf("%w: API server status of %d bytes", codec.ErrMalformed, len(body))
	}
	in.legs.noteAPIServer(in.peer, body[0] == 1, in.told, &in.lastFrame)
	in.legs.noteRecovery(in.peer, toldRecovery{in.recovery, &in.lastSent})
	return nil
}

// noteAPIServer notes a peer's report, which came on the connection that has carried told.
func (l *legs) noteAPIServer(peer federation.ClusterName, lost bool, told *toldLegs, carrier *atomic.Int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if told != nil { // legs that have not changed are not told with it, and an earlier leader's may have come last
		l.told[peer] = told
	}
	if l.servers.told[peer].lost != lost {
		poke(l.changed)
	}
	l.servers.told[peer] = apiServer{lost: lost, heard: l.now(), carrier: carrier}
}
