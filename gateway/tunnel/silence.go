package tunnel

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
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

// MaxSilenceTimeout bounds Open.SilenceTimeout; a peer that asks for more gets this.
const MaxSilenceTimeout = 10 * time.Minute

// giveUp ends a tunnel that has been found silent. Streams with a SilenceTimeout stay for that long, as
// they would on a plain TCP connection, and go on if the peer is heard again. No new stream joins them.
func (t *Tunnel) giveUp(cause error) {
	since := max(t.now(), 1)
	if t.givenUp() { // it is being waited for already
		return
	}
	t.silentSince.Store(int64(since))
	t.endOverdue(since, cause)
}

// givenUp says whether the tunnel has been found silent, and nothing has come since.
func (t *Tunnel) givenUp() bool { return t.silentSince.Load() > t.heard.Load() }

// endOverdue ends the streams whose time is over, and the tunnel with the last one unless it is parked.
func (t *Tunnel) endOverdue(since time.Duration, cause error) {
	silence, streams := t.now()-since, t.Streams()
	var overdue []*Stream
	next := MaxSilenceTimeout
	for _, s := range streams {
		if left := s.silenceTimeout - silence; left <= 0 || s.mobility.Load() != fixed {
			overdue = append(overdue, s)
		} else {
			next = min(next, left)
		}
	}
	switch parked := time.Duration(t.parkedUntil.Load()) - t.now(); {
	case parked > 0:
		next = min(next, parked)
	case len(overdue) == len(streams):
		t.Close(cause)
		return
	default:
		t.retire(cause)
	}
	for _, s := range overdue {
		s.Reset(cause)
	}
	time.AfterFunc(next, func() {
		if t.heard.Load() < int64(since) && t.Err() == nil {
			t.endOverdue(since, cause)
		}
	})
}

const (
	// Large frames are a bulk transfer if bulkBytes of them pass within a second. Its queue is gone after bulkLasts.
	bulkBytes, bulkLasts = 256 << 10, 2 * time.Second
	// compareFor is how long paths are probed fast after one of them was last in doubt.
	compareFor = 5 * time.Second
)

// noteData counts a frame with n bytes of either direction.
func (t *Tunnel) noteData(n int) {
	t.traffic.Add(int64(n))
	if n <= smallFrame {
		return
	}
	if m := t.bulk.Load(); m != nil && m.bytes.Add(int64(n))%bulkBytes < int64(n) {
		if now := int64(t.now()); now-m.marked.Swap(now) < int64(time.Second) {
			m.until.Store(now + int64(bulkLasts))
		}
	}
}

const (
	// A tunnel is lossy once lossyAfter of its segments, and one in lossyOneIn, have been sent again.
	lossyAfter, lossyOneIn = 3, 1000
	// lossCheckEvery is after how many large frames the kernel is asked again.
	lossCheckEvery = 4
	// lossyWarm is how many idle tunnels a lossy path keeps if it has no LossyCongestion.
	lossyWarm = 32
)

// sharesBulk notes a large frame on a tunnel with several streams. They have one congestion window, which cubic
// keeps small on a lossy link; so such a tunnel changes to a control that ignores random loss.
func (t *Tunnel) sharesBulk() {
	c := &t.congestion
	if t.cfg.LossyCongestion == "" || c.changed.Load() || c.frames.Add(1)%lossCheckEvery != 0 {
		return
	}
	if n, _ := tcpinfo.Count(t.conn); n.Resent >= lossyAfter && n.Resent >= n.Sent/lossyOneIn && !c.changed.Swap(true) {
		tcpinfo.SetCongestion(t.conn, t.cfg.LossyCongestion)
	}
}

// congestion is how far a tunnel has come towards Config.LossyCongestion.
type congestion struct {
	frames  atomic.Uint32
	changed atomic.Bool
}

// CheckCongestion returns why this node does not let a tunnel change to a congestion control, or nil.
func CheckCongestion(name string) error { return tcpinfo.CheckCongestion(name) }

// Quality is how a path carries.
type Quality = prober.Quality

// LastLate is a path's latest late probe.
type LastLate = prober.LastLate

// bulkMeter notices bulk transfers to and from one cluster. Times are on our clock; 0 is never.
type bulkMeter struct{ bytes, marked, until atomic.Int64 }
