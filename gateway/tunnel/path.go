package tunnel

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/dialer"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/pool"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
)

// Key names one peer gateway; another address is another path.
type Key struct {
	Cluster  federation.ClusterName
	Instance string
	Address  string
	// Via is the cluster that relays the path; empty is none.
	Via federation.ClusterName `json:",omitempty"`
}

// KeyOf names a cluster's gateway as the table has it.
func KeyOf(c federation.ClusterName, g federation.GatewayAddress) Key {
	return Key{Cluster: c, Instance: g.Instance, Address: g.Address}
}

// The reasons why a path has no tunnel to give.
var (
	ErrPathDown = pool.ErrDown
	ErrFull     = pool.ErrFull
	// ErrHung is wrapped by a dial that got a connection from the peer's host and no
	// handshake from its gateway: the process hangs.
	ErrHung     = dialer.ErrHung
	errReserved = errors.New("too few file descriptors are left to open a tunnel")
)

// PathDeps are what a path needs from outside.
type PathDeps struct {
	// Dial connects and authenticates: the certificate names the cluster of the key.
	Dial func(ctx context.Context, k Key) (net.Conn, error)
	// Budget is that of each tunnel's Config.
	Budget *Budget
	// Reserved says whether a connection has got a descriptor that is kept for others: no data
	// tunnel may keep it, but beats. Nil is never.
	Reserved func(net.Conn) bool
	// OnOpen serves streams that the peer opens on tunnels that we dialled.
	OnOpen func(*Incoming)
	// OnChange is told that the state has changed; it must not block.
	OnChange func(Key, table.PathState, string)
	// OnDegraded is told that the path has become degraded, or with zero evidence that it has recovered; it must not block.
	OnDegraded func(Key, federation.Degradation)
	// Untrusted says whether a dial's error is about identity.
	Untrusted func(error) bool
	// CPU is that of each tunnel's Config.
	CPU     CPU
	Metrics *Metrics
	// Now is a monotonic clock.
	Now func() time.Duration
}

// Path is one peer gateway as we reach it. It joins a pool of data tunnels, the prober that says whether
// the peer lives, and the dialer of both.
type Path struct {
	key  Key
	cfg  PathConfig
	deps PathDeps
	// outboundOnly says that the peer cannot be dialled, by its own account.
	outboundOnly bool

	pool    *pool.Pool[*pooled]
	prober  *prober.Prober
	dialer  *dialer.Dialer
	dialled dialled
	usage   usage
	answers answers
	batch   batch

	suspicion suspicion
	peerLag   peerLag
	bulk      *bulkMeter // shared by a set's paths to one cluster
	set       *Set       // nil for a path by itself

	wake    chan struct{} // to maintain; buffer 1, full = already told
	retired chan struct{} // closed by Retire
	retire  sync.Once
}

// NewPath returns a path; Run makes it dial.
func NewPath(key Key, cfg PathConfig, deps PathDeps) *Path {
	shared := maxShared
	if key.Via != "" {
		shared, cfg.DialTimeout = maxRelayedShared, relayedDials*cfg.DialTimeout
		deps.Metrics = nil // they describe the direct links
	}
	p := &Path{key: key, cfg: cfg, deps: deps, bulk: &bulkMeter{}, wake: make(chan struct{}, 1), retired: make(chan struct{})}
	p.usage.heat.Store(uint32(Hot)) // until somebody says otherwise
	p.dialer = dialer.New(dialer.Config{Timeout: cfg.DialTimeout, BackoffMin: cfg.BackoffMin, BackoffMax: cfg.BackoffMax}, dialer.Deps{
		Connect: func(ctx context.Context) (net.Conn, error) { return deps.Dial(ctx, key) },
		Alive:   func() bool { return p.prober.Alive() }, RTT: p.RTT, Now: deps.Now,
	})
	p.outboundOnly = key.Via == "" && federation.GatewayAddress{Address: key.Address}.OutboundOnly()
	p.prober = prober.New(prober.Config{Interval: cfg.Beat, IdleInterval: cfg.IdleBeat, Silence: cfg.Silence, JitterMax: cfg.JitterMax, Group: string(key.Cluster)}, prober.Deps{
		Connect: p.dialBeats, Measure: p.dialer.Measure, Backoff: p.dialer.Backoff, Untrusted: deps.Untrusted,
		Pace: p.pace, AskOthers: func() { p.ping(ForData) }, Changed: p.changed, Wake: p.ask, Now: deps.Now,
		Bulk: p.carriesBulk, Compare: p.inDoubt, Degraded: p.degraded, Lag: p.probeLag,
	})
	p.pool = pool.New(pool.Config{MaxIdle: cfg.MaxIdle, MaxTunnels: cfg.MaxTunnels, MaxShared: shared, BorrowTimeout: cfg.DialTimeout}, pool.Deps[*pooled]{
		Dial: p.dialData, Parallel: p.dialer.Parallel, Backoff: func() time.Duration { return p.dialer.Backoff(1) },
		Streams: func() int { return int(max(p.usage.streams.Load()+1, p.answers.opening.Load())) },
		Warm:    p.warm, Draining: p.prober.Draining, Reaches: p.prober.PeerConnected, Now: deps.Now,
		Lagging: func() bool { return p.probeLag() > 0 },
	})
	return p
}

// maxShared is up to how many shared tunnels the pool grows behind its streams. More of them spread the
// wait for a lost segment over fewer streams, and cost some 60 KiB each at both ends.
const maxShared = 128

// Run keeps the path warm and probed until ctx ends, or until it is retired and its
// last stream has ended; then it closes all its tunnels.
func (p *Path) Run(ctx context.Context) error {
	p.start(ctx)()
	return nil
}

// start lets the path take streams at once, and returns the rest of Run.
func (p *Path) start(ctx context.Context) (run func()) {
	ctx, cancel := context.WithCancel(ctx)
	p.dialled.ctx = ctx
	p.pool.Start(ctx)
	return func() {
		p.dialled.work.Go(func() { p.prober.Run(ctx) })
		p.maintain(ctx)
		cancel()
		p.pool.Stop()
		p.dialled.closeAll(ErrClosed)
		p.dialled.work.Wait()
	}
}

// maintain keeps the pool at its size, and finds tunnels that are dead by themselves. A retired path
// goes on until its data tunnels have ended, each after its streams; so do its beats, so that a peer that
// dies meanwhile costs its clients no more than it would have before.
func (p *Path) maintain(ctx context.Context) {
	keepalive := time.NewTimer(p.prober.UntilSlot(p.cfg.Keepalive))
	decay := time.NewTimer(p.cfg.IdleDecay + p.prober.UntilSlot(p.cfg.IdleDecay)) // the first demand lasts a whole interval
	defer keepalive.Stop()
	defer decay.Stop()
	p.ask()
	for retired := p.retired; ; {
		probe, shrink := keepalive.C, decay.C
		if p.pool.Counts().Dialled == 0 {
			if retired == nil {
				return
			}
			if p.warm() == 0 {
				probe, shrink = nil, nil // hundreds of cold paths do not wake up for nothing
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-retired:
			retired = nil
			p.pool.Retire()
		case <-probe:
			keepalive.Reset(p.prober.UntilSlot(p.cfg.Keepalive))
			p.dialled.work.Go(func() { p.sweep(ctx) })
		case <-shrink:
			decay.Reset(p.prober.UntilSlot(p.cfg.IdleDecay))
			p.pool.Decay()
			if p.warm() > p.cfg.Warm { // the link has become lossy
				p.pool.Fill()
			}
		case <-p.wake:
			p.pool.Fill()
		}
	}
}

// ask has maintain look at the pool.
func (p *Path) ask() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// changed acts on the prober's verdict. What the peer has dialled may live though we do not reach it;
// the ingress sees to that.
func (p *Path) changed(was, is table.PathState, cause string) {
	if is != was {
		p.pool.SetState(is)
		if is == table.PathDown {
			p.down()
		}
	}
	p.ask()
	if p.deps.OnChange != nil {
		p.deps.OnChange(p.key, is, cause)
	}
}

// down ends our tunnels: at once if the peer's host says that the gateway is gone, else when they and their streams
// have waited for it.
func (p *Path) down() {
	if p.prober.Status().Refused {
		p.dialled.closeAll(ErrPathDown)
	}
	for _, t := range p.dialled.appendTo(nil) {
		t.park()
		t.giveUp(ErrPathDown)
	}
}

// Open takes a warm tunnel, or waits for one, and sends OPEN on it. warm says which. The stream's
// Budget is that of o, and more in a burst.
func (p *Path) Open(ctx context.Context, o Open) (s *Stream, warm bool, err error) {
	return p.OpenEarly(ctx, o, func() []byte { return nil })
}

// OpenEarly is Open with early data in the same segment: what early returns once there is a tunnel,
// or the part of it that need not wait. Stream.Sent says how many bytes that were. An OPEN that names a
// pod, a UDP port or a request waits for the peer's HELLO on its tunnel, because a peer below
// federation.MinLevel would take it for a plain TCP stream.
func (p *Path) OpenEarly(ctx context.Context, o Open, early func() []byte) (s *Stream, warm bool, err error) {
	p.use()
	p.answers.opening.Add(1) // until the stream is answered
	if t := p.batch.tunnel(o, p.deps.Now); t != nil {
		if s, err = p.openOn(t, o, early()); err == nil {
			return s, true, nil
		}
	}
	for again := true; again; {
		var from *pooled
		rtt := p.RTT()
		if from, warm, err = p.pool.Acquire(ctx); err != nil {
			break
		}
		if rtt > 0 {
			o.Budget += 2 * max(0, p.RTT()-rtt) // the link may have proved slow during the wait
		}
		t := (*Tunnel)(from)
		if o.Pod != "" || o.Port.Protocol == federation.UDP || o.HTTP.Version != 0 {
			if err = t.awaitHello(ctx); err != nil && ctx.Err() != nil {
				p.giveBack(t)
				break
			}
		}
		if s, err = p.openOn(t, o, early()); err == nil {
			p.batch.begin(o, t, p.deps.Now)
			return s, warm, nil
		}
		// It has ended or is going: the next one.
		again = (warm || errors.Is(err, errBusy)) && ctx.Err() == nil
	}
	p.answers.opening.Add(-1)
	return nil, false, err
}

// openOn counts the stream while it lasts.
func (p *Path) openOn(t *Tunnel, o Open, early []byte) (*Stream, error) {
	if !t.cfg.Dialer {
		p.witnessedBy(t)
	}
	p.usage.streams.Add(1)
	o.Budget += p.answers.backlog()
	s, err := t.open(o, early, p)
	if err != nil {
		p.usage.streams.Add(-1)
	}
	return s, err
}

// giveBack returns a tunnel that was acquired and not used.
func (p *Path) giveBack(t *Tunnel) {
	if t.cfg.Dialer {
		p.pool.Release((*pooled)(t))
		return
	}
	p.Adopt(t)
}

// View is a path as the balancer and the admin page see it.
type View struct {
	Key
	State    table.PathState
	Cause    string
	Trust    string // the last identity error, "" is none
	Refused  bool   // the peer's host answers and refuses: it lives, its gateway does not
	Hung     bool   // the peer's host takes connections, its gateway says nothing on them
	Unheard  bool   // the peer's own beats went on coming when it no longer answered ours
	Draining bool
	Suspect  bool // it has left probes unanswered for a round trip
	Full     bool // the peer gateway has lately said that it has no room itself
	// NoDial says that the latest dials have failed: what stands may still live (State
	// says so) and is used, nothing new is to be expected.
	NoDial  bool
	RTT     time.Duration
	Jitter  time.Duration // smoothed deviation of RTT
	Loss    float64       // part of our segments that had to be sent again, 0 to 1
	Silence time.Duration
	InUse   int // streams
	Waiting int // clients that wait for a tunnel
	Idle    int // tunnels without a stream
	Shared  int // tunnels that take streams beside others, idle or not
	Tunnels int
	// Degraded is the evidence that it is up and carries badly; zero is none. A path within Better is clearly better then.
	Degraded federation.Degradation `json:",omitzero"`
	Better   Quality                `json:",omitzero"`
	Quality  Quality
	LastLate LastLate `json:",omitzero"`
	// RecentLoss is Loss over about the last 10 s.
	RecentLoss float64 `json:",omitempty"`
}

// Load is how many clients the path has in hand.
func (v View) Load() int { return v.InUse + v.Waiting }

// View returns a snapshot.
func (p *Path) View() View {
	s, n := p.prober.Status(), p.pool.Counts()
	noDial := p.dialer.Failing()
	if silence, up := p.upByPeer(); up {
		s, noDial = prober.Status{State: table.PathUp, Silence: silence, Quality: prober.Unmeasured}, !p.pool.Borrows()
	}
	return View{
		Key: p.key, State: s.State, Cause: s.Cause, Trust: s.Trust, Refused: s.Refused, Hung: s.Hung, Unheard: s.Unheard, Draining: s.Draining,
		RTT: s.RTT, Jitter: s.Jitter, Loss: s.Loss, Silence: s.Silence, Full: p.answers.full(p.deps.Now), NoDial: noDial, Suspect: p.Suspect(),
		InUse: int(p.usage.streams.Load()), Waiting: n.Waiting, Idle: n.Idle, Shared: n.Shared, Tunnels: p.dialled.len(),
		Degraded: s.Degraded, Better: s.Better, Quality: s.Quality, LastLate: s.LastLate, RecentLoss: s.RecentLoss,
	}
}

// State is the verdict on the path.
func (p *Path) State() table.PathState {
	if _, up := p.upByPeer(); up {
		return table.PathUp
	}
	return p.prober.State()
}

// upByPeer judges the path to a gateway that only dials out. Our heartbeats cannot reach it, so its
// own count instead. Inside the path it stays down, which makes the pool use the peer's tunnels.
func (p *Path) upByPeer() (silence time.Duration, up bool) {
	if !p.outboundOnly {
		return 0, false
	}
	return p.prober.PeerSilence()
}

// RTT is the smoothed round-trip time, or the duration of a slow dial until the first PONG after it; 0 is unmeasured.
func (p *Path) RTT() time.Duration { return p.prober.ExpectedRTT() }

// Retry dials a path that is not up at once, in the place of after a back-off: something
// says that the way is back. A dial that is under way goes on, and is repeated at once if
// it fails.
func (p *Path) Retry() { p.prober.Retry() }

// PeerBeats tells of a beat connection that the peer dialled, once or again. Such connections witness
// whether the peer still speaks, and nothing else.
func (p *Path) PeerBeats(t *Tunnel) {
	if p.outboundOnly {
		p.witnessedBy(t)
	}
	p.prober.AddPeer((*probed)(t))
}

// PeerBeatsEnd tells that one has ended.
func (p *Path) PeerBeatsEnd(t *Tunnel) {
	p.suspicion.borrowed.remove(t)
	p.prober.RemovePeer((*probed)(t))
}

// Adopt offers a tunnel that the peer dialled, for streams of ours while we cannot
// dial it ourselves. OnIdle of that tunnel offers it again.
func (p *Path) Adopt(t *Tunnel) {
	t.bulk.Store(p.bulk)
	p.pool.Adopt((*pooled)(t))
}

// Release takes an adopted tunnel out that has ended.
func (p *Path) Release(t *Tunnel) {
	p.suspicion.borrowed.remove(t)
	p.pool.Withdraw((*pooled)(t))
}

// Lends says whether the next stream would get a tunnel that the peer has dialled, and the peer
// has lately been heard on one of its beats.
func (p *Path) Lends() bool { return p.pool.Borrows() && p.prober.PeerSpeaks() }

// Retire asks for no more than that the streams under way may end: nothing is dialled
// ahead any more, and Run ends with the last of them. Called once the peer gateway has
// left the table.
func (p *Path) Retire() { p.retire.Do(func() { close(p.retired) }) }

func (p *Path) isRetired() bool {
	select {
	case <-p.retired:
		return true
	default:
		return false
	}
}

// renew ends one beat, for the other one has to vouch for the path meanwhile, and some data tunnels.
func (p *Path) renew(worn func(*Tunnel) bool) {
	all := p.dialled.appendTo(nil)
	if i := slices.IndexFunc(all, func(t *Tunnel) bool { return t.cfg.Purpose == ForBeats && worn(t) }); i >= 0 {
		all[i].retire(ErrOld)
	}
	for _, t := range p.pool.TakeWorn(func(t *pooled) bool { return worn((*Tunnel)(t)) }) {
		(*Tunnel)(t).retire(ErrOld)
	}
}

// Answered tells the path what one OPEN took to be answered, or for how long its answer
// was awaited in vain while the path lived. An answer is the peer gateway's own word, and
// as good a sign of life as a PONG that a busy peer comes to later.
func (p *Path) Answered(took time.Duration, inVain bool) {
	if inVain {
		took *= 2
	} else {
		p.prober.Heard(p.deps.Now())
	}
	for {
		old := p.answers.took.Load()
		next := max(int64(took), old-old/8)
		if next == old || p.answers.took.CompareAndSwap(old, next) {
			return
		}
	}
}

// AnswerTime is the longest that an OPEN took lately to be answered; each answer since
// takes an eighth off. 0 is not known. Who waits less than that on a path that lives gives
// a busy peer its work twice.
func (p *Path) AnswerTime() time.Duration { return time.Duration(p.answers.took.Load()) }

// Full tells the path that its gateway has refused an OPEN because it has no room itself.
func (p *Path) Full() { p.answers.fullAt.Store(int64(max(p.deps.Now(), 1))) }

// Works says whether the path can carry a stream, be it on a tunnel that the peer has dialled.
func (p *Path) Works() bool { return p.State() != table.PathDown || p.worksByPeer() }

// worksByPeer is Lends without the seconds after a cut, in which the peer's tunnels still stand.
func (p *Path) worksByPeer() bool { return p.Lends() && p.prober.PeerOutlivesPath() }

// unpark returns a tunnel to the pool if it was parked. Its reader calls that after a PONG.
func (p *Path) unpark(t *Tunnel) {
	if t.parkedUntil.Swap(0) != 0 {
		p.pool.Greeted((*pooled)(t))
		p.pool.Release((*pooled)(t))
	}
}

// Awaited is how much of a silence timeout is left in which the peer may yet answer on a tunnel that stands. It is 0 for
// a path that answers, and for one whose tunnels have been reset.
func (p *Path) Awaited(timeout time.Duration) time.Duration {
	if p.State() != table.PathDown && !p.Suspect() || !slices.ContainsFunc(p.dialled.appendTo(nil), (*Tunnel).Shared) {
		return 0
	}
	return max(0, timeout-(p.deps.Now()-time.Duration(p.suspicion.heard.Load())))
}
