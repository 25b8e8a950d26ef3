package gossip

import (
	"crypto/tls"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
)

// publisher signs this cluster's health records and heartbeats, and sends them to every peer.
type publisher struct {
	*env
	peers      *peerSet
	store      *store
	links      *linkSet
	superseded func(epoch uint64) // may be nil

	// mu is held from signing a batch until it is queued, so batches leave in order.
	mu sync.Mutex
	// writer shares the store's log: what reads or changes that runs inside store.write.
	writer    *healthlog.Writer
	published bool                                         // nothing is sent before the first publish
	latest    map[federation.ServicePort]federation.Health // as last published
	successor uint64                                       // the highest epoch that superseded was called with
	tooMany   overflow
}

func newPublisher(e *env, peers *peerSet, s *store, links *linkSet, certificate func() (*tls.Certificate, error), superseded func(uint64)) *publisher {
	// A key enters the keyring before it signs, so a link that finds a batch finds its key.
	signingKey := func() (*tls.Certificate, error) {
		cert, err := certificate()
		if err == nil {
			s.keys.AddOwn(e.cfg.Cluster, cert, e.now())
		}
		return cert, err
	}
	return &publisher{
		env: e, peers: peers, store: s, links: links, superseded: superseded,
		writer: healthlog.NewWriter(e.cfg.Cluster, e.cfg.Epoch, s.health, signingKey),
		tooMany: overflow{
			reason: refuseServices, limit: e.cfg.MaxServices,
			message: "too many exported service ports: other clusters get no health records for those beyond the limit; export fewer ports",
		},
	}
}

func (p *publisher) publish(health map[federation.ServicePort]federation.Health) {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := !p.published
	p.published, p.latest = true, health
	e := p.sign(func(now time.Duration) (*healthlog.Entry, error) { return p.writer.Publish(health, false, now) })
	p.tooMany.report(p.env, len(p.writer.Omitted()))
	if first {
		p.links.syncAll()
	} else {
		p.broadcast(e)
	}
	if e != nil {
		poke(p.changed)
	}
}

func (p *publisher) setEpoch(epoch uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if epoch <= p.writer.Position().Epoch {
		return
	}
	p.sign(func(now time.Duration) (*healthlog.Entry, error) { return p.writer.SetEpoch(epoch, now) })
	p.links.syncAll()
	poke(p.changed)
}

// sign runs a step of the writer and returns its batch, if it made one. It reports a failure.
// The caller holds p.mu.
func (p *publisher) sign(step func(now time.Duration) (*healthlog.Entry, error)) (e *healthlog.Entry) {
	var err error
	p.store.write(func(now time.Duration) { e, err = step(now) })
	if err != nil {
		p.metrics.unsaid.Inc()
		p.log.Error("cannot sign this cluster's health records, so other clusters get no updates; check the operator's certificate", "error", err)
	}
	return e
}

// broadcast sends a batch to every connected peer, and queues it for the epidemic.
func (p *publisher) broadcast(e *healthlog.Entry) {
	if e == nil {
		return
	}
	p.store.relayOwn(e)
	for _, l := range p.links.all() {
		l.tell(e)
	}
}

// heartbeat sends what was held back, and renews all records in one small message that any peer can
// verify and pass on. Paced peers get theirs from takeTurn.
func (p *publisher) heartbeat() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.published {
		return
	}
	p.broadcast(p.sign(func(now time.Duration) (e *healthlog.Entry, err error) {
		if p.writer.Pending() {
			e, err = p.writer.Publish(p.latest, true, now)
		}
		if e == nil && err == nil && p.writer.RefreshDue(now) {
			return p.writer.Refresh(now)
		}
		return e, err
	}))
	h, fresh := p.nextHeartbeat()
	if fresh || p.peers.large.Load() && h.Ticks > 0 { // takeTurn may have revealed this token first
		body := healthlog.EncodeHeartbeat(h)
		for _, l := range p.links.all() {
			if l.speaks.Load() && !l.paced() {
				l.send(frameBeat, body)
			}
		}
	}
}

// takeTurn sends a heartbeat to the paced peers whose turn it is; a ping, if a batch has just been sent.
func (p *publisher) takeTurn(turn int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	kind, body := framePing, []byte(nil)
	if h, _ := p.nextHeartbeat(); h.Ticks > 0 {
		kind, body = frameBeat, healthlog.EncodeHeartbeat(h)
	}
	for _, l := range p.links.all() {
		due := int(l.turn.Load()) == turn%turns || turn-l.lastTurn >= turns // its turn may have changed, or been missed
		if due && l.speaks.Load() && l.paced() {
			l.lastTurn = turn
			l.send(kind, body)
		}
	}
}

// nextHeartbeat is healthlog.Writer.Heartbeat. The caller holds p.mu.
func (p *publisher) nextHeartbeat() (h healthlog.Heartbeat, fresh bool) {
	p.store.write(func(now time.Duration) { h, fresh = p.writer.Heartbeat(now) })
	return h, fresh
}

// observe handles a verified batch of this cluster that a peer sent and the log does not have: a
// newer leader's, or one from an earlier Gossip of this epoch.
func (p *publisher) observe(signed []byte, b healthlog.Batch) {
	var newer uint64
	var rewritten bool
	p.mu.Lock()
	p.store.write(func(now time.Duration) { newer, rewritten = p.writer.Observe(signed, b, now) })
	if rewritten {
		p.links.syncAll()
	}
	superseded := newer > p.successor
	if superseded {
		p.successor = newer
		p.metrics.superseded.Inc()
		p.log.Warn("another replica leads this cluster with a newer epoch: a peer sent a health record that it signed",
			"epoch", newer, "own_epoch", p.writer.Position().Epoch)
	}
	p.mu.Unlock()
	if superseded && p.superseded != nil {
		p.superseded(newer)
	}
}

// position is the epoch and sequence that this cluster has reached.
func (p *publisher) position() healthlog.Position {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.writer.Position()
}

func (p *publisher) omitted() []federation.ServicePort {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.writer.Omitted())
}
