package prober

import (
	"context"
	"hash/fnv"
	"net"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

const (
	// slots is in how many moments of an interval idle heartbeats go out. Fast ones go out in the same
	// moments: waking up costs as much as a dozen heartbeats.
	slots = 15
	// punctual is how late a timer may fire on a machine that is not short of CPU.
	punctual = 25 * time.Millisecond
)

// timing is what is read without a lock.
type timing struct {
	born      time.Duration
	slot      uint32
	rtt       atomic.Int64 // smoothed, ns; 0 is unmeasured
	jitter    atomic.Int64 // smoothed deviation of rtt, ns
	lastHeard atomic.Int64 // when the last PONG, answer or handshake came; 0 is never

	dialTook    atomic.Int64 // stands in for rtt until the next PONG, ns; 0 is none
	nextMeasure atomic.Int64 // before this, measure starts no dial
}

func (t *timing) init(group string, now time.Duration) {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(group))
	t.born, t.slot = now, hash.Sum32()%slots
}

// Heard notes that the peer gateway has answered, on whatever connection.
func (p *Prober) Heard(now time.Duration) {
	for {
		last := p.timing.lastHeard.Load()
		if int64(now) <= last || p.timing.lastHeard.CompareAndSwap(last, int64(now)) {
			return
		}
	}
}

func (p *Prober) lastHeard() time.Duration { return time.Duration(p.timing.lastHeard.Load()) }

// silence counts from the last sign of life or, before the first one, from the prober's creation.
func (p *Prober) silence() time.Duration { return p.deps.Now() - max(p.lastHeard(), p.timing.born) }

// RTT is the smoothed round-trip time; 0 is unmeasured.
func (p *Prober) RTT() time.Duration { return time.Duration(p.timing.rtt.Load()) }

// noteRTT smooths the round-trip time with weight 1/8 and its deviation with 1/4, as TCP does (RFC 6298).
// It starts anew after a dial that the old value did not explain.
func (p *Prober) noteRTT(rtt time.Duration) {
	t := &p.timing
	old := t.rtt.Load()
	if old == 0 || t.dialTook.Load() != 0 {
		t.rtt.Store(int64(max(rtt, 1)))
		t.dialTook.Store(0)
		return
	}
	rtt = min(rtt, max(time.Duration(old), rtt-p.deps.Lag())) // routes follow this figure, and a busy gateway is no farther away
	deviation := int64((rtt - time.Duration(old)).Abs())
	t.jitter.Store(t.jitter.Load() + (deviation-t.jitter.Load())/4)
	t.rtt.Store(old + (int64(rtt)-old)/8)
}

// UsualAnswer is how long a PING takes at most on a sound path.
func (p *Prober) UsualAnswer() time.Duration {
	return p.ExpectedRTT() + min(4*time.Duration(p.timing.jitter.Load()), p.cfg.JitterMax)
}

// Timeout is how long a connection may be silent.
func (p *Prober) Timeout() time.Duration {
	return max(3*p.interval(), p.cfg.Silence) + p.UsualAnswer() + min(p.deps.Lag(), p.cfg.Silence)
}

func (p *Prober) interval() time.Duration {
	if p.deps.Pace() == Fast {
		return p.cfg.Interval
	}
	return p.cfg.IdleInterval
}

// NextPing is when a heartbeat is due next. All heartbeats of a group share a moment of the interval,
// so that a gateway wakes up once for them. Groups are spread over it, so that hundreds make no burst.
func (p *Prober) NextPing(now time.Duration) time.Duration {
	every := p.interval()
	phase := time.Duration(p.timing.slot) * p.cfg.IdleInterval / slots % every
	return (now - phase).Truncate(every) + every + phase
}

// UntilSlot is the time until other work of the path is due, which recurs at an interval. If that is a multiple of
// IdleInterval, the gateway wakes up for heartbeats at that moment anyway.
func (p *Prober) UntilSlot(every time.Duration) time.Duration {
	phase := time.Duration(p.timing.slot) * every / slots
	return every - (p.deps.Now()+every-phase)%every
}

// takesTurns says whether the two connections ping in turn.
func (p *Prober) takesTurns() bool { return p.interval() > p.cfg.Interval }

// lateAfter is how long a PING may go unanswered before the other connection is called. It is in whole
// slots, because other paths' heartbeats are due then.
func (p *Prober) lateAfter() time.Duration {
	slot := p.interval() / slots
	return (p.UsualAnswer()/slot + 1) * slot
}

// nextTurn is when connection i pings next while they take turns.
func (p *Prober) nextTurn(now time.Duration, i int) time.Duration {
	every, next := p.interval(), p.NextPing(now)
	for stride := p.stride(); next/every%(heartbeats*stride) != time.Duration(i)*stride; {
		next += every
	}
	return next
}

// stride is once in how many intervals the path is pinged. Among hundreds of paths heartbeats are most of
// an idle gateway's work, and one interval of the timeout's three is enough for both connections to answer.
func (p *Prober) stride() time.Duration {
	if p.deps.Pace() == Sparse {
		return 2
	}
	return 1
}

// heardEvery is how long a sound path is silent at most.
func (p *Prober) heardEvery() time.Duration { return p.stride() * p.interval() }

// deadline says when a connection counts as silent. Time in which this process itself was not
// scheduled is not the peer's silence: answers may lie unread meanwhile. (Local health awareness:
// Dadgar, Phillips and Currey, "Lifeguard", arXiv:1707.00788.)
type deadline struct {
	since    time.Duration // the sign of life that silence is counted from
	forgiven time.Duration // our own lateness since then
}

// woke notes that a timer set for due has fired at now, and the latest sign of life.
func (d *deadline) woke(now, due, sign time.Duration) {
	if sign > d.since {
		d.since, d.forgiven = sign, 0
	}
	if late := now - due; late > punctual {
		d.forgiven += late
	}
}

// ends is the moment from which on the connection is silent.
func (d *deadline) ends(timeout time.Duration) time.Duration { return d.since + d.forgiven + timeout }

// Timeouts follow the round trip, and only a connection can measure it. So a path that has become much longer
// would never connect again. While heartbeat dials time out, a dial with a long timeout goes on beside them, and its
// duration stands in for the round trip until the next PONG.

const (
	// measureEvery is the least time between two such dials. They overlap, because one that began
	// during an outage may wait seconds for its kernel's next SYN.
	measureEvery = 4 * time.Second
	// slowDial is how much longer than two round trips a dial must take to cast doubt on them.
	slowDial = 500 * time.Millisecond
	// maxRoundTrip is the longest that a path supports. A PING that has taken longer has waited for the end of an outage.
	maxRoundTrip = 3 * time.Second
)

// ExpectedRTT is the round trip that timeouts allow for; 0 is unknown.
func (p *Prober) ExpectedRTT() time.Duration {
	return max(p.RTT(), time.Duration(p.timing.dialTook.Load()))
}

// measure starts a dial with a long timeout, unless the path is up or one has started lately.
func (p *Prober) measure(ctx context.Context) {
	now, next := p.deps.Now(), p.timing.nextMeasure.Load()
	if p.up() || int64(now) < next || !p.timing.nextMeasure.CompareAndSwap(next, int64(now+measureEvery)) {
		return
	}
	p.work.Go(func() {
		if took, err := p.deps.Measure(ctx); err == nil {
			p.dialled(took)
			p.Retry()
		}
	})
}

// dialled takes the duration of a dial that has succeeded.
func (p *Prober) dialled(took time.Duration) {
	if !p.up() && took > 2*p.RTT()+slowDial {
		p.timing.dialTook.Store(int64(took))
	}
}

// Measured takes the round trip of a PING on a data tunnel. It stands in too, while no heartbeat connection answers.
func (p *Prober) Measured(rtt time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if (p.status.State == table.PathDown || p.unproven()) && (rtt > p.RTT()+slowDial || p.timing.dialTook.Load() != 0) {
		p.timing.dialTook.Store(int64(min(rtt, maxRoundTrip)))
	}
}

// Progress takes how many data tunnels were in use, and how many of them have been silent for wait.
func (p *Prober) Progress(used, stalled int, wait time.Duration) {
	if p.Alive() {
		p.regrade(func(g *grade) { g.progress(p.deps.Now(), used, stalled, wait) })
	}
}

// regrade changes the grade under the lock, and tells of the result.
func (p *Prober) regrade(change func(*grade)) {
	p.changing.Lock()
	defer p.changing.Unlock()
	p.mu.Lock()
	was := p.grade.degraded()
	change(&p.grade)
	is, inDoubt := p.grade.degraded(), p.grade.inDoubt()
	evidence, _, _ := p.grade.result()
	p.mu.Unlock()
	if inDoubt {
		p.deps.Compare()
	}
	if is != was {
		p.deps.Degraded(evidence)
	}
}

// lossDecay is what a second leaves of the weight of a sample: half of it is gone after 69 s, some 700
// segments of fast heartbeats.
const lossDecay = 0.99

// recentLossDecay is the same for the loss of the last few seconds.
const recentLossDecay = 0.9

// noteSegments reads the counts of a connection, and returns them for the next time.
func (p *Prober) noteSegments(c net.Conn, was tcpinfo.Segments, ago time.Duration) tcpinfo.Segments {
	is, known := tcpinfo.Count(c)
	if !known {
		return was
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.loss.add(was, is, ago, lossDecay)
	p.grade.loss.add(was, is, ago, recentLossDecay)
	return is
}

// Loss is Status.Loss, or 0 while that rests on fewer than least lost segments.
func (p *Prober) Loss(least float64) float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.loss.resent < least {
		return 0
	}
	return p.loss.ratio()
}
