package gossip

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// link is the one persistent connection on which we send packets to a peer. The
// peer has its own to us.
type link struct {
	*linkDeps
	peer federation.ClusterName
	// queue: any goroutine sends and never waits; run receives. Full drops, also at queueBytes
	// waiting.
	queue   chan queued
	waiting atomic.Int64
	// said are the bytes that the peer was answered and told: reading charges it for its part.
	said atomic.Int64
	// redial ends a back-off early, as when addresses have changed. Buffer 1, coalesced.
	redial chan struct{}
	// reverse: the acceptor sends, and run receives while it has no connection. Unbuffered.
	reverse chan reverseConn
	// wantSync asks run to tell what the peer lacks of our own words. Buffer 1, coalesced.
	wantSync chan struct{}
	up       atomic.Bool
	// speaks: the peer on this connection has answered our hello, and takes signed frames.
	speaks atomic.Bool
	// compact: its answer has said readsCompact. Set before speaks is.
	compact  atomic.Bool
	turn     atomic.Int64 // in which it gets its beats while it is paced; see assignTurns
	lastTurn int          // in which it last got one; guarded by the publisher's lock
	// heard is the own monotonic time of the peer's last answer, in nanoseconds; 0 is never.
	heard atomic.Int64
	// written counts the frames that go out: looking the counter up costs as much as a small one.
	written prometheus.Counter
	// budget bounds the frames of the peer's answers, on this connection and those to come.
	budget *budget
	// asked is when the oldest ping or beat that has no answer yet was written; 0 is none.
	asked atomic.Int64

	// mu keeps what was meant for one connection off the next.
	mu      sync.Mutex
	talk    *talk              // of this connection; set anew before speaks is. Its reader needs no lock.
	holds   healthlog.Position // what the peer holds of us, as far as we know
	hasLegs bool               // this connection has carried our legs, and every change since
}

// queueBytes bounds what waits for one peer: whoever asks for much and reads nothing would fill our
// memory. It is eight of the largest frames.
const queueBytes = 8 << 20

type queued struct {
	kind byte
	at   time.Duration // own monotonic time of queueing; waiting counts as travelling
	body []byte
}

func newLink(d *linkDeps, peer federation.ClusterName) *link {
	return &link{
		linkDeps: d, peer: peer, budget: newBudget(d.cfg), written: d.metrics.frames.WithLabelValues(string(peer), "out"),
		queue:    make(chan queued, d.cfg.QueueLength),
		wantSync: make(chan struct{}, 1),
		redial:   make(chan struct{}, 1),
		reverse:  make(chan reverseConn),
	}
}

// greet prepares the queue of a fresh connection: hello is the first frame, and the
// ping behind it is answered after hello has been, or would have been.
func (l *link) greet() {
	now := l.now()
	l.mu.Lock()
	l.talk, l.hasLegs = l.replicator.newTalk(l.peer, l.put), false
	l.mu.Unlock()
	hello := encodeHello(healthlog.Position{})
	l.waiting.Add(int64(len(hello)))
	l.queue <- queued{frameHello, now, hello} // drained before, and longer than two
	l.queue <- queued{framePing, now, nil}
	l.up.Store(true)
}

// put is send for a talk, which has to know of a drop.
func (l *link) put(kind byte, body []byte) error {
	if !l.send(kind, body) {
		return errDropped
	}
	l.said.Add(int64(len(body)))
	return nil
}

// send queues a frame, or drops it and says false.
func (l *link) send(kind byte, body []byte) bool {
	if l.dialer.carry != nil {
		if kind == frameBeat || kind == framePing {
			l.owe(l.now())
		}
		l.dialer.carry(l.peer, kind, body)
		return true
	}
	if !l.up.Load() {
		l.metrics.dropped.WithLabelValues(string(l.peer), dropDisconnected).Inc()
		return false
	}
	if l.waiting.Add(int64(len(body))) <= queueBytes {
		select {
		case l.queue <- queued{kind, l.now(), body}:
			return true
		default:
		}
	}
	l.waiting.Add(-int64(len(body)))
	l.metrics.dropped.WithLabelValues(string(l.peer), dropQueueFull).Inc()
	return false
}

// answers says whether the peer has spoken lately: pings go out four times a LinkTimeout.
func (l *link) answers(now time.Duration) bool {
	return l.up.Load() && now-time.Duration(l.heard.Load()) < l.cfg.LinkTimeout*2/3+l.peers.slack()
}

// run keeps the link up until ctx ends.
func (l *link) run(ctx context.Context) {
	retry := backoff.Backoff{Min: l.cfg.RedialMin, Max: l.cfg.RedialMax}
	for ctx.Err() == nil {
		conn, err := l.dialer.dialPeer(ctx, l.peer, kindLink)
		if err == nil {
			began := l.now()
			err = l.serve(ctx, conn)
			if l.now()-began > l.cfg.LinkTimeout {
				retry.Reset()
			}
		}
		if ctx.Err() != nil {
			return
		}
		wait := retry.Next()
		l.log.Debug("gossip link is down", "cluster", l.peer, "error", err, "retry_in", wait)
		select {
		case <-ctx.Done():
			return
		case <-l.redial:
			retry.Reset()
		case offer := <-l.reverse:
			err = l.serve(ctx, offer.conn)
			close(offer.done)
			l.log.Debug("gossip link on the peer's connection has ended", "cluster", l.peer, "error", err)
		case <-time.After(wait):
		}
	}
}

// serve runs both directions of a link until one fails.
func (l *link) serve(ctx context.Context, conn *tls.Conn) error {
	l.drain()
	l.greet()
	l.metrics.links.WithLabelValues(string(l.peer)).Set(1)
	l.onConnect(l.peer)
	l.answered(l.now())
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(ctx, func() { closeNow(conn) })
	var wg sync.WaitGroup
	wg.Go(func() { cancel(l.read(ctx, conn)) })
	cancel(l.write(ctx, conn))
	wg.Wait()
	stop()
	closeNow(conn)
	l.owe(l.now())
	l.up.Store(false)
	l.drain()
	poke(l.uneasy)
	l.speaks.Store(false)
	l.metrics.links.WithLabelValues(string(l.peer)).Set(0)
	return context.Cause(ctx)
}

// drain forgets what was queued for an earlier connection.
func (l *link) drain() {
	for {
		select {
		case q := <-l.queue:
			l.waiting.Add(-int64(len(q.body)))
		default:
			return
		}
	}
}

func (l *link) write(ctx context.Context, conn net.Conn) error {
	start := l.now()
	ping := time.NewTicker(l.cfg.LinkTimeout / 4)
	defer ping.Stop()
	var beaten time.Duration
	var frames frameWriter
	put := func(kind byte, at time.Duration, body []byte) error {
		if err := conn.SetWriteDeadline(time.Now().Add(l.cfg.LinkTimeout)); err != nil {
			return err
		}
		l.written.Inc()
		n, err := conn.Write(frames.encode(kind, max(at-start, 0), body))
		l.metrics.sent.Add(float64(n))
		return err
	}
	for {
		var err error
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case q := <-l.queue:
			l.waiting.Add(-int64(len(q.body)))
			err = put(q.kind, q.at, q.body)
			if q.kind == frameBeat || q.kind == framePing {
				beaten = l.now()
				l.owe(beaten)
			}
		case <-l.wantSync:
			err = l.sync(put)
		case <-ping.C:
			if l.stalled(l.now()) {
				return fmt.Errorf("waiting for an answer from %s: %w", l.peer, os.ErrDeadlineExceeded)
			}
			if !l.speaks.Load() || l.now()-beaten > l.pingAfter() {
				l.owe(l.now())
				err = put(framePing, l.now(), nil)
			}
		}
		if err != nil {
			return fmt.Errorf("writing to %s: %w", l.peer, err)
		}
	}
}

// pingAfter is how long a connection may go without a beat before a ping takes its place.
func (l *link) pingAfter() time.Duration {
	d := l.cfg.LinkTimeout * 3 / 8
	if l.paced() {
		d += l.peers.slack()
	}
	return d
}

// read takes the peer's answers: pongs, requests, and proof that we are superseded.
func (l *link) read(ctx context.Context, conn net.Conn) error {
	start, d, shown := l.now(), drift{}, newProof(l.env, l.replicator.store.keys, conn, l.peer)
	frames := newFrameReader(conn, l.cfg.MaxMessageBytes)
	for {
		if err := conn.SetReadDeadline(time.Now().Add(l.cfg.LinkTimeout + l.peers.slack() + l.peers.distance(l.peer))); err != nil {
			return err
		}
		f, err := frames.next()
		if err != nil {
			if errors.Is(err, errFrame) {
				l.metrics.refuse(reasonOf(err))
			}
			return fmt.Errorf("reading from %s: %w", l.peer, err)
		}
		l.budget.hold(ctx, l.metrics, l.peer, len(f.body))
		now := l.now()
		l.answered(now)
		if err := shown.stands(now); err != nil {
			return err
		}
		held := d.delay(f.sent, now-start)
		switch f.kind {
		case framePong, frameCompact:
		case frameOwn, frameRelay, frameWant:
			l.metrics.refuse(refuseUnsigned)
		case frameHello:
			if err := l.welcomed(f.body); err != nil {
				return err
			}
		case frameKey, frameBatch, frameBeat, frameDigest, frameLack, frameSilent:
			said := l.said.Load()
			if err := l.talk.take(f, held); err != nil && !errors.Is(err, errDropped) {
				return err
			}
			if f.kind == frameDigest || f.kind == frameLack { // it has asked for what was said since
				l.budget.take(int(l.said.Load() - said))
			}
		default:
			if f.unknown() {
				l.metrics.refuse(refuseUnknown)
				continue
			}
			l.metrics.refuse(refuseMalformed)
			return fmt.Errorf("%w: unexpected type %d in an answer", errFrame, f.kind)
		}
	}
}

// welcomed takes the answer to our hello: what the peer holds of us.
func (l *link) welcomed(body []byte) error {
	h, err := decodeHello(body, l.cfg.Cluster)
	if err != nil {
		l.metrics.refuse(refuseMalformed)
		return err
	}
	l.mu.Lock()
	l.holds = h
	l.mu.Unlock()
	own := l.ownPosition()
	if l.compact.Store(welcomesCompact(body, h)); l.compact.Load() {
		l.send(frameCompact, nil) // if it is dropped, frames stay as they are
	}
	l.speaks.Store(true)
	poke(l.wantSync)
	l.onWelcome(l)
	if h.After(own) {
		// It knows more of us than we have said: a newer leader, or our former self.
		l.send(frameLack, healthlog.EncodeDigest([]healthlog.Position{own}))
	}
	return nil
}

// sync tells what the peer lacks of our own words, and what we hold of all others: the
// answer repairs both sides.
func (l *link) sync(put func(byte, time.Duration, []byte) error) error {
	if !l.speaks.Load() {
		return nil
	}
	now := func(kind byte, body []byte) error { return put(kind, l.now(), body) }
	l.mu.Lock()
	var missing []*healthlog.Entry
	l.holds.Owner = l.cfg.Cluster
	missing, l.holds = l.replicator.store.catchUp(l.holds)
	t := l.talk
	l.mu.Unlock()
	first := l.syncs.Add(1) <= firstExchanges
	direct := l.replicator.newTalk(l.peer, now)
	for _, f := range missing {
		if err := direct.tell(f); err != nil {
			return err
		}
	}
	for id := range direct.told {
		t.mu.Lock()
		t.told[id] = true
		t.mu.Unlock()
	}
	if first {
		return now(frameDigest, healthlog.EncodeDigest(l.replicator.store.digest()))
	}
	return nil
}

// tell queues a batch, if the peer takes them. A full queue drops it, and digests repair that.
func (l *link) tell(e *healthlog.Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.speaks.Load() {
		_ = l.talk.tell(e)
	}
}

// ask likewise queues a request for what we lack of an owner.
func (l *link) ask(owner federation.ClusterName) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.speaks.Load() {
		_ = l.talk.ask(owner)
	}
}

// firstExchanges is with how many peers digests are exchanged at once when we start;
// all would answer with the same.
const firstExchanges = 2

// connectCarried makes a simulated link.
func (l *link) connectCarried() {
	l.talk = l.replicator.newTalk(l.peer, l.put)
	l.compact.Store(true)
	l.speaks.Store(true)
	l.up.Store(true)
	l.answered(l.now())
}

// closeNow closes without waiting for a goodbye that a black hole would never take.
func closeNow(c *tls.Conn) { _ = c.NetConn().Close() }

// Nothing here or elsewhere is ordered by the wall clocks of two clusters. But people read
// logs, drills and the ages of exports by them, and certificates end by them: so each leader
// says with its ways what its clock shows, and others tell people how far it is off.

// tellClock says what our clock shows, in milliseconds since 1970.
func (l *link) tellClock() {
	l.send(frameClock, encodeClock(time.Now()))
}

func encodeClock(shows time.Time) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(shows.UnixMilli())) //nolint:gosec // after 1970
}

// paced says whether the peer is told less. One of the version before would miss it.
func (l *link) paced() bool { return l.peers.large.Load() && l.compact.Load() }

// stalled says whether a paced connection has owed an answer for as long as ends one that beats in
// every interval.
func (l *link) stalled(now time.Duration) bool {
	return l.paced() && l.quiet(now) > l.cfg.LinkTimeout*2/3+l.peers.distance(l.peer)
}

// tellLegs has queue send our legs, if the peer takes them, and sends what goes with them. queue is
// given hasLegs and returns its new value.
func (l *link) tellLegs(apiServerLost bool, recovery []byte, queue func(hasLegs bool) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.speaks.Load() {
		l.hasLegs = queue(l.hasLegs)
		l.tellClock()
		if recovery == nil || l.send(frameRecovery, recovery) {
			l.send(frameAPIServer, []byte{codec.Flag(apiServerLost, 1)})
		}
	}
}
