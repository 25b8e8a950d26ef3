package tunnel

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/gateway/tunnel/record"
)

// In a burst, data tunnels resume the TLS session of one of the path's beats: no public-key work,
// and OPEN goes out with the ClientHello. See docs/adr/0018-bursts-resume-a-session.md.

const (
	// maxResuming bounds the dials to one peer gateway that are under way at once, while they resume.
	maxResuming = 1024
	// resumePause is for how long nothing is resumed after the peer has not: where several gateways
	// share an address, most connections reach one that does not know the session.
	resumePause = time.Minute
	// maxUnwelcome tunnels in a row that end without the peer's HELLO begin that pause too: something
	// on the way may swallow such handshakes.
	maxUnwelcome = 8
)

// Session is the TLS session that the tunnel's handshake has begun; nil if it cannot be resumed.
func (t *Tunnel) Session() *record.Session {
	if c, ok := t.conn.(*record.Conn); ok {
		return c.Session()
	}
	return nil
}

// inherit makes a new tunnel as old as the handshake that it rests on, and tells it how long frames
// take between the same two processes: an OPEN that was held back with its ClientHello is late.
func (t *Tunnel) inherit(origin *Tunnel) {
	origin.mu.Lock()
	defer origin.mu.Unlock()
	t.born, t.floor = origin.born, origin.floor
}

// resumable is the youngest beat whose session the peer would resume; nil is none. The caller holds
// the lock.
func (p *Path) resumable() (origin *Tunnel) {
	if p.deps.Resume == nil || p.state != routing.PathUp || p.draining || p.deps.Now() < p.notResuming {
		return nil
	}
	for i := range p.watches {
		w := p.watches[i].Load()
		if w == nil || w.pongs.Load() == 0 { // by its PONG the peer has read that this is a beat
			continue
		}
		if h, _ := w.t.Peer(); h.Resumes && w.t.Session() != nil && (origin == nil || w.t.born > origin.born) {
			origin = w.t
		}
	}
	return origin
}

// reach connects and authenticates: by the session of origin, or by a full handshake if that is nil.
func (p *Path) reach(ctx context.Context, origin *Tunnel) (net.Conn, error) {
	if origin == nil {
		return p.deps.Dial(ctx, p.key)
	}
	return p.deps.Resume(ctx, p.key, origin.Session())
}

// ending is closed when a tunnel has ended, and keeps nothing of it; that of nil never is.
func ending(t *Tunnel) <-chan struct{} {
	if t == nil {
		return nil
	}
	return t.done
}

// noteResumption takes the cause of a tunnel's end, or of a dial's failure, and says whether that
// is a session which was not resumed.
func (p *Path) noteResumption(err error, sessionOver <-chan struct{}) (refused bool) {
	if !errors.Is(err, record.ErrNotResumed) {
		return false
	}
	p.deps.Metrics.notResumed(p.key)
	select {
	case <-sessionOver: // which says nothing of the next one
	default:
		p.mu.Lock()
		defer p.mu.Unlock()
		p.notResuming = p.deps.Now() + resumePause
	}
	return true
}
