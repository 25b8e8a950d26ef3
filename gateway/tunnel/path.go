package tunnel

import (
	"context"
	"errors"
	"hash/fnv"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/gateway/tunnel/record"
)

// Key names one peer gateway; another address is another path.
type Key struct {
	Cluster  federation.ClusterName
	Instance string
	Address  string
}

// KeyOf names a cluster's gateway as the table has it.
func KeyOf(c federation.ClusterName, g federation.GatewayAddress) Key {
	return Key{Cluster: c, Instance: g.Instance, Address: g.Address}
}

// The reasons why a path has no tunnel to give.
var (
	ErrPathDown = errors.New("path to the peer gateway is down")
	ErrFull     = errors.New("too many tunnels to the peer gateway")
	errReserved = errors.New("the descriptors that are left are not for tunnels")
)

// PathDeps are what a path needs from outside.
type PathDeps struct {
	// Dial connects and authenticates: the certificate names the cluster of the key.
	Dial func(ctx context.Context, k Key) (net.Conn, error)
	// Resume connects, and resumes a session that Dial has begun. Nil is never.
	Resume func(ctx context.Context, k Key, s *record.Session) (net.Conn, error)
	// Reserved says whether a connection has got a descriptor that is kept for others: no data
	// tunnel may keep it, but beats. Nil is never.
	Reserved func(net.Conn) bool
	// OnOpen serves streams that the peer opens on tunnels that we dialled.
	OnOpen func(*Incoming)
	// Pods says that OnOpen honours Open.Pod, UDP that it serves UDP ports; HELLO announces both.
	Pods, UDP bool
	// OnChange is told that the state has changed; it must not block.
	OnChange func(Key, routing.PathState, string)
	// Untrusted says whether a dial's error is about identity.
	Untrusted func(error) bool
	Metrics   *Metrics
	// Now is a monotonic clock.
	Now func() time.Duration
}

// beatsPerPath is how many independent connections witness a path.
const beatsPerPath = 2

// Path is one peer gateway as we reach it: warm tunnels, and beats.
type Path struct {
	key  Key
	cfg  PathConfig
	deps PathDeps

	rtt      atomic.Int64 // smoothed, ns; 0 is unmeasured
	jitter   atomic.Int64 // smoothed deviation of rtt, ns
	lastSign atomic.Int64 // our clock at the last PONG or handshake; 0 is never
	born     time.Duration
	inUse    atomic.Int64
	opening  atomic.Int64                        // clients that wait for a tunnel, or for the answer to their OPEN
	slot     uint32                              // of beatSlots, by the peer's cluster
	heat     atomic.Uint32                       // a Heat
	crowded  atomic.Bool                         // its set has more than SparseAbove
	lastOpen atomic.Int64                        // our clock at the last OPEN of ours; 0 is never
	answer   atomic.Int64                        // what OPENs lately took to be answered, ns; see Answered
	fullAt   atomic.Int64                        // our clock when the peer gateway last said Full; 0 is never
	watches  [beatsPerPath]atomic.Pointer[watch] // over the beats that stand
	need     chan struct{}                       // asks the filler for tunnels; buffer 1, full = already asked
	retired  chan struct{}                       // closed by Retire
	again    [beatsPerPath]chan struct{}         // from Retry to each beat; buffer 1, full = already told
	retire   sync.Once

	mu          sync.Mutex
	ctx         context.Context // of Run; nil before it and after
	up          context.Context // ends when the path goes down
	goDown      context.CancelCauseFunc
	state       routing.PathState
	cause       string
	trust       string
	refused     bool // the latest dial was refused by the peer's host
	hung        bool // the latest dial was taken by the peer's host, and answered by nobody
	unheard     bool // the peer's beats went on coming after it had stopped answering ours
	loss        lossMeter
	peerBeats   map[*Tunnel]arrivals // beat connections that the peer dialled
	peerHeard   time.Duration        // our clock, no later than something has last come on one of them
	peerGaveUp  time.Duration        // our clock, when it last ended one for want of our answers
	draining    bool
	stays       time.Duration // our clock, when the latest beat connection began whose peer did not say that it is going
	doubted     bool          // somebody will look again whether silence has become death
	witnesses   [beatsPerPath]witness
	idle        []*Tunnel      // dialled by us, last used last
	adopted     []*Tunnel      // dialled by the peer, idle
	borrowers   []chan *Tunnel // wait for one that the peer dials; who came first is first
	all         map[*Tunnel]struct{}
	waiting     []*waiter     // who came first is first
	dialled     int           // data tunnels in all or being dialled
	dialing     int           // of them, those being dialled
	target      int           // warm tunnels wanted now
	notAhead    time.Duration // our clock, before which nothing is dialled ahead of demand
	notResuming time.Duration // our clock, before which no session is resumed
	// lastDialled is our clock when a data tunnel was last dialled with success.
	lastDialled time.Duration
	most        int           // how many dials may be under way; minDialing to maxDialing
	wanted      time.Duration // our clock, when there last was a reason to be warm; 0 is never
	// unheardSince is our clock when the path came up or, if later, the peer's last beat
	// connection ended.
	unheardSince time.Duration
	unwelcome    int // data tunnels that ended before HELLO since the last one that did not
	failed       int // dials that have failed since the last one that did not
	work         sync.WaitGroup
}

// NewPath returns a path; Run makes it dial.
func NewPath(key Key, cfg PathConfig, deps PathDeps) *Path {
	p := &Path{key: key, cfg: cfg, deps: deps, born: deps.Now(), state: routing.PathUnknown,
		all: map[*Tunnel]struct{}{}, peerBeats: map[*Tunnel]arrivals{}, need: make(chan struct{}, 1), retired: make(chan struct{})}
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(key.Cluster))
	p.slot = hash.Sum32() % beatSlots
	p.heat.Store(uint32(Hot)) // until somebody says otherwise
	p.up, p.goDown = context.WithCancelCause(context.Background())
	p.most = maxDialing / 2
	for i := range p.again {
		p.again[i] = make(chan struct{}, 1)
	}
	return p
}

// Run keeps the path warm and probed until ctx ends, or until it is retired and its
// last stream has ended; then it closes all its tunnels.
func (p *Path) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	p.mu.Lock()
	p.ctx = ctx
	p.mu.Unlock()
	for i := range beatsPerPath {
		p.work.Go(func() { p.beat(ctx, i) })
	}
	p.fill(ctx)
	cancel()
	p.mu.Lock()
	p.ctx = nil
	p.giveUp(p.deps.Now(), ErrClosed)
	tunnels := p.takeAll()
	p.adopted = nil
	p.mu.Unlock()
	closeAll(tunnels, ErrClosed)
	p.work.Wait()
	return nil
}

func closeAll(ts []*Tunnel, cause error) {
	for _, t := range ts {
		t.Close(cause)
	}
}

// takeAll gives what was dialled here, and forgets what of it is idle. What the peer has dialled
// may live though we do not reach it; the ingress sees to that. The caller holds the lock.
func (p *Path) takeAll() []*Tunnel {
	var ts []*Tunnel
	for t := range p.all {
		ts = append(ts, t)
	}
	p.idle = nil
	return ts
}

// View is a path as the balancer and the admin page see it.
type View struct {
	Key
	State    routing.PathState
	Cause    string
	Trust    string // the last identity error, "" is none
	Refused  bool   // the peer's host answers and refuses: it lives, its gateway does not
	Hung     bool   // the peer's host takes connections, its gateway says nothing on them
	Unheard  bool   // the peer's own beats went on coming when it no longer answered ours
	Draining bool
	Full     bool // the peer gateway has lately said that it has no room itself
	// NoDial says that the latest dials have failed: what stands may still live (State
	// says so) and is used, nothing new is to be expected.
	NoDial  bool
	RTT     time.Duration
	Jitter  time.Duration // smoothed deviation of RTT
	Loss    float64       // part of our segments that had to be sent again, 0 to 1
	Silence time.Duration
	InUse   int
	Waiting int // clients that wait for a tunnel
	Idle    int
	Tunnels int
}

// Load is how many clients the path has in hand.
func (v View) Load() int { return v.InUse + v.Waiting }

// View returns a snapshot.
func (p *Path) View() View {
	p.mu.Lock()
	defer p.mu.Unlock()
	return View{Key: p.key, State: p.state, Cause: p.cause, Trust: p.trust, Refused: p.refused, Hung: p.hung, Unheard: p.unheard, Draining: p.draining, Full: p.full(),
		NoDial: p.failed >= noDialAfter, RTT: time.Duration(p.rtt.Load()), Jitter: time.Duration(p.jitter.Load()), Loss: p.loss.ratio(), Silence: p.silence(), InUse: int(p.inUse.Load()),
		Waiting: len(p.waiting), Idle: len(p.idle), Tunnels: len(p.all)}
}

// State is the verdict on the path.
func (p *Path) State() routing.PathState {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.state
}

// silence is since the last sign of life or, before the first one, since we look out for it.
func (p *Path) silence() time.Duration {
	return p.deps.Now() - max(time.Duration(p.lastSign.Load()), p.born)
}

// sign notes that the peer gateway has answered, on whatever connection.
func (p *Path) sign(now time.Duration) {
	for {
		last := p.lastSign.Load()
		if int64(now) <= last || p.lastSign.CompareAndSwap(last, int64(now)) {
			return
		}
	}
}

// RTT is the smoothed round-trip time; 0 is unmeasured.
func (p *Path) RTT() time.Duration { return time.Duration(p.rtt.Load()) }

// timeout is how long a beat connection may be silent.
func (p *Path) timeout() time.Duration {
	return max(3*p.beatEvery(), p.cfg.Silence) + p.RTT() + min(4*time.Duration(p.jitter.Load()), p.cfg.JitterMax)
}

// beatSlots is in how many moments of an interval idle beats go out. Fast ones go out
// in the same moments: waking up costs as much as a dozen beats.
const beatSlots = 15

// nextBeat is when to ping next: all beats to a cluster share a moment of the
// interval, so that a gateway wakes up once for them, and clusters are spread over
// it, so that hundreds do not make a burst.
func (p *Path) nextBeat(now time.Duration) time.Duration {
	every := p.beatEvery()
	phase := time.Duration(p.slot) * p.cfg.IdleBeat / beatSlots % every
	return (now - phase).Truncate(every) + every + phase
}

// noteRTT smooths the round-trip time with weight 1/8 and its deviation with 1/4, as
// TCP does (RFC 6298).
func (p *Path) noteRTT(rtt time.Duration) {
	old := p.rtt.Load()
	if old == 0 {
		p.rtt.Store(int64(max(rtt, 1)))
		return
	}
	deviation := int64((rtt - time.Duration(old)).Abs())
	p.jitter.Store(p.jitter.Load() + (deviation-p.jitter.Load())/4)
	p.rtt.Store(old + (int64(rtt)-old)/8)
}

// note records one witness's evidence and acts on the verdict.
func (p *Path) note(i int, w witness, err error) {
	p.mu.Lock()
	p.witnesses[i] = w
	p.noteHost(w, err)
	if err != nil && p.deps.Untrusted != nil && p.deps.Untrusted(err) {
		p.trust = err.Error()
	} else if w.state == beatFresh {
		p.trust = ""
	}
	p.conclude(i)
}

// conclude judges anew and acts on it; i is the witness who spoke last. The caller holds
// the lock, which it gives up.
func (p *Path) conclude(i int) {
	was, wasCause := p.state, p.cause
	silence, timeout := p.silence(), p.timeout()
	p.state, p.cause = judge(was, p.witnesses[:], silence, timeout)
	state, cause := p.state, p.cause
	if state == was {
		if was == routing.PathDown && cause == "" {
			p.cause = wasCause
		}
		if was == routing.PathDown { // its next beat may come later than we gave the path up
			p.unheard = p.unheard || p.heardSince()
		}
		inDoubt := state == routing.PathUp && silence < timeout && !fresh(p.witnesses[:])
		p.mu.Unlock()
		if inDoubt {
			p.doubt(i, timeout-silence)
		}
		return
	}
	var dead []*Tunnel
	switch state {
	case routing.PathDown:
		dead = p.takeAll()
		p.goDown(ErrPathDown)
		p.giveUp(p.deps.Now(), ErrPathDown)
		p.unheard = p.heardSince()
		p.witnesses = [beatsPerPath]witness{}
		p.witnesses[i] = witness{state: beatFailed, cause: cause}
	case routing.PathUp:
		p.up, p.goDown = context.WithCancelCause(context.Background())
		p.draining, p.unheard, p.notResuming = false, false, 0
		p.watchSole()
	}
	p.mu.Unlock()
	closeAll(dead, ErrPathDown)
	p.ask()
	if p.deps.OnChange != nil {
		p.deps.OnChange(p.key, state, cause)
	}
}

func fresh(ws []witness) bool {
	return slices.ContainsFunc(ws, func(w witness) bool { return w.state == beatFresh })
}

// doubt asks the data tunnels of a path that no beat vouches for, and looks again once
// silence would be long enough to be death.
func (p *Path) doubt(i int, rest time.Duration) {
	p.askAll()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx == nil || p.doubted {
		return
	}
	p.doubted = true
	time.AfterFunc(max(rest, p.RTT()+punctual), func() {
		p.mu.Lock()
		p.doubted = false
		if p.ctx == nil || p.state != routing.PathUp || fresh(p.witnesses[:]) {
			p.mu.Unlock()
			return
		}
		p.conclude(i)
	})
}

// backoff is the jittered wait before dial number failures+1.
func (p *Path) backoff(failures int) time.Duration {
	d := p.cfg.BackoffMin << min(failures, 16)
	d = min(d, p.cfg.BackoffMax)
	return d/2 + rand.N(d/2+1) //nolint:gosec // jitter
}

// ask wakes the filler.
func (p *Path) ask() {
	select {
	case p.need <- struct{}{}:
	default:
	}
}
