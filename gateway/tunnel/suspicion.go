package tunnel

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/dialer"
)

// A path is suspect long before it is down. That only sends clients elsewhere which can go there without
// harm, so it may be wrong: one byte of the peer's ends it.

// ErrSuspect ends a stream whose client goes elsewhere because its path is suspect.
var ErrSuspect = fmt.Errorf("%w: it is suspect", ErrPathDown)

const (
	// answerMargin is what an answer may take beyond the round trip before it is overdue.
	answerMargin = 10 * time.Millisecond
	// ownDelay is how late a timer may fire before this process, and not the peer, is taken for slow.
	ownDelay = 10 * time.Millisecond
	// justHeard is the silence below which a path needs no question. It spares a busy path nearly all.
	justHeard = 5 * time.Millisecond
	// lastMovePause is the longest pause between two looks for streams on a path that has become suspect.
	lastMovePause = 40 * time.Millisecond
)

// suspicion is what a path's answers have shown lately. Times are on our clock; 0 is never.
type suspicion struct {
	heard    atomic.Int64 // the last byte on a tunnel that witnesses the path
	since    atomic.Int64 // when the probes went out that were not answered in time
	asked    atomic.Int64 // when the latest probes went out
	borrowed dialled      // the peer's tunnels that witness the path
}

// Suspect says whether the peer has sent nothing since it was probed, and a round trip has passed.
func (p *Path) Suspect() bool { return p.suspicion.since.Load() > p.suspicion.heard.Load() }

// Overdue is how long an answer may take before Question is due: the path's round trip, but at least floor, and
// the lag of both gateways.
// It does not allow for jitter, because asking is harmless, and the question's timeout does.
func (p *Path) Overdue(floor time.Duration) time.Duration {
	rtt := p.RTT()
	if p.outboundOnly {
		rtt = p.prober.PeerAnswer()
	}
	return max(floor, rtt+answerMargin) + p.probeLag()
}

// questionTimeout is how long the answer to a question may take. Jitter and slow answers double Overdue at
// most: a few outliers inflate both, and a busy machine has outliers all the time.
func (p *Path) questionTimeout(floor time.Duration) time.Duration {
	least := p.Overdue(floor)
	return min(max(least, p.usualAnswer()+answerMargin, p.AnswerTime()), 2*least-min(least, p.probeLag()))
}

// usualAnswer is how long a PING takes at most on a sound path; 0 is unmeasured.
func (p *Path) usualAnswer() time.Duration {
	if p.outboundOnly {
		return p.prober.PeerAnswer()
	}
	return p.prober.UsualAnswer()
}

// Question pings the peer on several connections, and makes the path suspect if nothing at all comes in time.
// It does nothing, and returns false, while an earlier question is unanswered or younger than half of floor,
// or if the peer has just been heard.
func (p *Path) Question(floor time.Duration) bool {
	now, last, heard := max(p.deps.Now(), 1), p.suspicion.asked.Load(), p.suspicion.heard.Load()
	if last > heard || now-time.Duration(last) < floor/2 || now-time.Duration(heard) < justHeard {
		return false
	}
	if p.usualAnswer() == 0 || !p.suspicion.asked.CompareAndSwap(last, int64(now)) {
		return false
	}
	p.ping(ForBeats)
	p.ping(ForData)
	p.awaitAnswer(now, p.questionTimeout(floor), ownDelay)
	return true
}

// awaitAnswer judges after wait. If this process is later than tolerance for that, the answer may lie unread, and
// gets more time. The tolerance doubles, or a process whose timers are always late would never judge.
func (p *Path) awaitAnswer(asked, wait, tolerance time.Duration) {
	due := p.deps.Now() + wait
	time.AfterFunc(wait, func() {
		if p.suspicion.heard.Load() >= int64(asked) {
			return
		}
		if late := p.deps.Now() - due; late > tolerance {
			p.awaitAnswer(asked, min(late, wait), 2*tolerance)
			return
		}
		p.suspicion.since.Store(int64(asked))
		p.moveStreams(ownDelay)
	})
}

// witnessedBy makes a tunnel's bytes count as the path's. Those that the peer has dialled count only while
// we depend on them: its heartbeats on the others also come when it does not hear us.
func (p *Path) witnessedBy(t *Tunnel) {
	if t.witness.Swap(p) != p && !t.cfg.Dialer {
		if p.suspicion.borrowed.add(t); t.Err() != nil { // its end may have been told already
			p.suspicion.borrowed.remove(t)
		}
	}
}

// witnesses are the tunnels that we have dialled, and those of the peer's that we use.
func (p *Path) witnesses() []*Tunnel { return p.suspicion.borrowed.appendTo(p.dialled.appendTo(nil)) }

// maxAsked bounds how many tunnels of one purpose are pinged at once.
const maxAsked = 8

func (p *Path) ping(purpose Purpose) {
	asked := 0
	for _, t := range p.witnesses() {
		if t.ForHeartbeats() == (purpose == ForBeats) && asked < maxAsked {
			t.Ping()
			asked++
		}
	}
}

// Movable is the client of a stream that can be served elsewhere without harm, until Stream.Stay.
type Movable interface {
	// Elsewhere says whether there is a better place for it now. Any goroutine may call it.
	Elsewhere() bool
}

// The values of Stream.mobility.
const (
	fixed uint32 = iota
	movable
	moved
)

// moveStreams moves those of a suspect path, and looks again after pause. The paths to a region become suspect
// together, so a client that has left one may have chosen this one, and open its stream a moment too late.
func (p *Path) moveStreams(pause time.Duration) {
	if !p.Suspect() {
		return
	}
	for _, t := range p.witnesses() {
		for _, s := range t.Streams() {
			if s.mobility.Load() == movable && s.client.Elsewhere() {
				s.move(ErrSuspect)
			}
		}
	}
	if pause <= lastMovePause {
		time.AfterFunc(pause, func() { p.moveStreams(2 * pause) })
	}
}

// SilentDial says whether an error is the timeout of a dial on a path whose heartbeats are unanswered too. If that path
// is still up, it will soon either answer or be down.
func SilentDial(err error) bool {
	timeout, ok := errors.AsType[*dialer.TimeoutError](err)
	return ok && timeout.Silent
}

func (p *Path) carriesBulk() bool { return int64(p.deps.Now()) < p.bulk.until.Load() }

// inDoubt has the path probed fast, and its alternatives too if traffic goes here: slow heartbeats could
// not show in time whether they are better.
func (p *Path) inDoubt() {
	if p.probeFast(); p.heat() == Hot && p.set != nil {
		p.set.compare()
	}
}

func (p *Path) probeFast() {
	was := p.pace()
	if p.usage.comparedUntil.Store(int64(p.deps.Now() + compareFor)); p.pace() != was {
		p.prober.Hasten()
	}
}

func (p *Path) compared() bool { return int64(p.deps.Now()) < p.usage.comparedUntil.Load() }

func (p *Path) degraded(evidence federation.Degradation) {
	if p.deps.OnDegraded != nil {
		p.deps.OnDegraded(p.key, evidence)
	}
}

// sweep probes the path's tunnels, and tells the prober how many of those in use have stalled.
func (p *Path) sweep(ctx context.Context) {
	all := p.dialled.appendTo(nil)
	used := slices.DeleteFunc(slices.Clone(all), func(t *Tunnel) bool {
		return t.cfg.Purpose != ForData || t.givenUp() || t.traffic.Load() == 0 && !(*pooled)(t).Busy()
	})
	Sweep(ctx, all, p.cfg.Keepalive, p.prober.Timeout())
	stalled := 0
	for _, t := range used {
		if t.givenUp() {
			stalled++
		}
	}
	p.prober.Progress(len(used), stalled, p.cfg.Keepalive)
}

// warmAt is how many idle tunnels a wanted path keeps at a rate of loss. Streams never move: where a tunnel cannot
// change its congestion control, those that start together must find one each.
func (p *Path) warmAt(loss float64) int {
	needed := loss*lossyOneIn >= 1 && p.cfg.LossyCongestion == "" && p.heat() == Hot && p.active()
	if !needed || p.usage.crowded.Load() || p.lately(&p.usage.shrunk) || p.key.Via != "" {
		return p.cfg.Warm
	}
	return max(p.cfg.Warm, min(lossyWarm, p.cfg.MaxIdle))
}

// PeerLag is how late the peer gateway says that it is; 0 if it keeps up.
func (p *Path) PeerLag() time.Duration {
	lag := time.Duration(p.peerLag.lag.Load())
	if lag == 0 || p.deps.Now()-time.Duration(p.peerLag.at.Load()) > peerLagLasts {
		return 0
	}
	return lag
}

// probeLag is how much of a PING's round trip may be due to the two gateways.
func (p *Path) probeLag() time.Duration {
	lag := min(p.PeerLag(), maxPeerStall)
	if p.deps.CPU != nil {
		lag += p.deps.CPU.Lag()
	}
	return lag
}
