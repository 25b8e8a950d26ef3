package tunnel

import (
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// ErrSilent ends a tunnel that has said nothing for too long, though its path lives.
var ErrSilent = errors.New("tunnel is silent, although the peer gateway answers on other connections")

// probe is the PING of Probe that is under way.
type probe struct {
	sent time.Duration // our clock, whole microseconds as on the wire; 0 is none
}

// signs is what a tunnel shows at one moment.
type signs struct {
	now, sent, heard time.Duration // heard is when the last byte came
	// unacknowledged says for how long the peer's kernel has left bytes of ours without
	// an acknowledgement; 0 is none, or not known.
	unacknowledged time.Duration
	// acknowledged says that the peer's kernel has all that we have sent: the connection
	// lives, and the peer's process is late.
	acknowledged bool
}

// lateFor is for how long a peer's process may be late with one connection while others answer.
// One that has thousands, and little of its processor, needs seconds to come to all of them.
const lateFor = 15 * time.Second

// dead says whether the connection no longer carries anything.
func (s signs) dead(timeout time.Duration) bool {
	if s.sent == 0 || s.now-s.sent < timeout {
		return false
	}
	if s.unacknowledged >= timeout {
		return true
	}
	if s.acknowledged {
		timeout = lateFor
	}
	return s.now-max(s.sent, s.heard) >= timeout
}

// idleProbe is how long a tunnel that carries nothing may say nothing before it is
// asked: nobody waits for it, and beats watch the path.
const idleProbe = 15 * time.Second

// Probe asks for a sign of life, and gives the tunnel up with ErrSilent if the last
// such question is older than timeout and two round trips, and nothing has come since. Called at an
// interval longer than timeout, it finds a dead connection within two of them. A stream whose near
// end is dead is reset. asked says that a PING has been sent.
func (t *Tunnel) Probe(timeout time.Duration) (asked bool) {
	t.tend()
	now := t.now().Truncate(time.Microsecond)
	t.mu.Lock()
	if t.probe.sent == 0 && len(t.streams.byID) == 0 && now-time.Duration(t.heard.Load()) < idleProbe {
		t.mu.Unlock()
		return false
	}
	if t.probe.sent == 0 {
		t.probe = probe{sent: max(now, time.Microsecond)}
		sent := t.probe.sent
		t.mu.Unlock()
		t.ping(sent)
		return true
	}
	s := signs{now: now, sent: t.probe.sent, heard: time.Duration(t.heard.Load())}
	t.mu.Unlock()
	s.unacknowledged, s.acknowledged = tcpinfo.Unacknowledged(t.conn), tcpinfo.Acknowledged(t.conn)
	if s.dead(max(timeout, 2*tcpinfo.RoundTrip(t.conn))) {
		t.giveUp(ErrSilent)
	}
	return false
}

// tend does what is due every few seconds: it resets the streams whose near end is dead, gives back
// credit that is not used, and retires a tunnel whose key has been used for long.
func (t *Tunnel) tend() {
	t.traffic.Store(t.traffic.Load() / 2)
	for _, s := range t.Streams() {
		if s.leadsNowhere() {
			s.abortForLocal()
		} else {
			s.releaseSurplus()
		}
	}
	t.releaseReserve()
	if t.out.Records() > maxRecords {
		t.retire(ErrOld)
	}
}

// answered notes the PONG to the PING that was sent at echo.
func (t *Tunnel) answered(echo time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.probe.sent != 0 && echo >= t.probe.sent {
		t.probe = probe{}
	}
}

// readAhead is how much the reader asks of TLS at least: the frames of a small request. Each call costs a lock and a
// read of the clock. An idle tunnel holds that many bytes.
const readAhead = 512

// heardReader reads a tunnel's connection; every byte is a sign of life. A tunnel's reader waits here for as long as the
// tunnel is idle: what is on its stack then is held by thousands.
type heardReader struct{ t *Tunnel }

func (l heardReader) Read(p []byte) (int, error) {
	t := l.t
	n, err := t.conn.Read(p)
	if n > 0 {
		now := int64(t.now())
		t.heard.Store(now)
		if path := t.witness.Load(); path != nil {
			path.suspicion.heard.Store(now)
		}
	}
	return n, err
}
