package gossip

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
)

// Gossip is this cluster's member of the federation's gossip. It composes parts that own their
// state and their locks; the package comment has the lock order.
type Gossip struct {
	*env
	peers     *peerSet    // the other clusters and their addresses
	store     *store      // every cluster's health records
	publisher *publisher  // this cluster's own records and heartbeats
	links     *linkSet    // outgoing connections
	acceptor  *acceptor   // incoming connections, of peers and of this cluster's standbys
	budgets   *budgets    // how fast each peer is read
	members   *membership // which peers are alive
	swim      *swim       // memberlist
	repair    *repairer   // digests, and requests for what is missing
	legs      *legs       // reports on network paths and API servers

	mu sync.Mutex // makes one SetPeers wait for another
}

// New checks the configuration and starts nothing.
func New(cfg Config, deps Deps) (*Gossip, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := deps.validate(); err != nil {
		return nil, err
	}
	coordinates, err := newCoordinates()
	if err != nil {
		return nil, err
	}
	e := newEnv(cfg, deps.Start, deps.Log)
	peers, keys, inbox := newPeerSet(e), healthlog.NewKeyring(deps.VerifyChain, cfg.KeyRecheck), newInbox(e)
	g := &Gossip{env: e, peers: peers, store: newStore(e, peers, keys, deps.Follower), budgets: newBudgets(&e.cfg)}
	dialer := &dialer{
		env: e, peers: peers, dial: deps.Dial, race: deps.Race, clientTLS: deps.ClientTLS, peerCluster: deps.PeerCluster,
		carry: deps.carry, stream: deps.stream,
	}
	replicator := &replicator{env: e, store: g.store, budgets: g.budgets}
	shared := &linkDeps{env: e, peers: peers, dialer: dialer, replicator: replicator}
	g.links = newLinkSet(shared)
	g.publisher = newPublisher(e, peers, g.store, g.links, deps.Certificate, deps.Superseded)
	g.members = newMembership(e, peers, g.links)
	g.legs = newLegs(e, peers, g.links)
	g.repair = &repairer{env: e, peers: peers, store: g.store, links: g.links, members: g.members}
	g.acceptor = newAcceptor(e, deps, peers, keys, g.budgets, &receiver{env: e, replicator: replicator, legs: g.legs, inbox: inbox})
	g.swim = &swim{
		env: e, links: g.links, members: g.members, dialer: dialer, inbox: inbox, coordinates: coordinates,
		delegate: &delegate{env: e, peers: peers, store: g.store, replicator: replicator, repair: g.repair, members: g.members},
		joins:    make(chan federation.ClusterName, cfg.MaxClusters),
	}

	// A part refers only to those that were made before it. These are the calls in the other direction.
	replicator.onOwn, replicator.onSilent = g.publisher.observe, g.members.hint
	shared.ownPosition, shared.onConnect, shared.onWelcome = g.publisher.position, g.swim.joinSoon, g.legs.tellNew
	shared.receive, g.acceptor.adopt = g.acceptor.serve, g.links.adopt

	e.metrics, err = newMetrics(deps.Metrics, g.store.recordCount)
	return g, err
}

// Changed tells that Records or Members would answer differently, ages aside.
func (g *Gossip) Changed() <-chan struct{} { return g.changed }

// SetPeers replaces the other clusters and their gateways' addresses. What was
// held of a cluster that is no longer a peer is forgotten. Peers beyond
// MaxClusters are left out, the last by name first.
func (g *Gossip) SetPeers(peers map[federation.ClusterName][]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	next, differs := g.peers.plan(peers)
	if !differs {
		return
	}
	// A cluster leaves the set before it is forgotten, and enters it after its records are inherited:
	// no part takes anything of it meanwhile.
	before := g.peers.all()
	for c := range before {
		if _, stays := next[c]; !stays {
			g.peers.remove(c)
			g.forget(c)
		}
	}
	for c := range next {
		if _, was := before[c]; !was {
			g.store.inherit(c)
		}
	}
	g.peers.replace(next)
	g.repair.peersChanged()
	for c, addresses := range next {
		if !slices.Equal(addresses, before[c]) {
			g.links.redial(c)
		}
	}
}

func (g *Gossip) forget(c federation.ClusterName) {
	g.store.forget(c)
	g.members.forget(c)
	g.swim.coordinates.forget(c)
	g.budgets.forget(c)
	g.metrics.forget(c)
	poke(g.changed)
}

// SetEpoch starts a new leader term: all own records are signed again under it. An epoch
// that is not higher changes nothing.
func (g *Gossip) SetEpoch(epoch uint64) { g.publisher.setEpoch(epoch) }

// Publish makes health the full set of what this cluster exports. Nothing is said of
// this cluster before the first call, so call it only once the counts are known. What
// differs only in load or error rate is told with the next heartbeat.
func (g *Gossip) Publish(health map[federation.ServicePort]federation.Health) {
	g.publisher.publish(health)
}

// Untold are the exported service ports of which other clusters are told nothing, because there are
// too many.
func (g *Gossip) Untold() []federation.ServicePort { return g.publisher.omitted() }

// Records shows what is held of every cluster, the own included: live records and,
// for a while, withdrawn ones. The maps are the caller's.
func (g *Gossip) Records() map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord {
	return g.store.records()
}

// Spoken shows how long ago each other cluster's leader last spoke, at least: its beats
// count although it may export nothing, so that Records has nothing of it. Who was never
// heard is missing. The map is the caller's.
func (g *Gossip) Spoken() map[federation.ClusterName]time.Duration { return g.store.ages() }

// Members shows every peer that SetPeers named.
func (g *Gossip) Members() map[federation.ClusterName]MemberState { return g.members.states() }

// PublishLegs replaces what this cluster says of its own ways; From and Age of each are
// filled in here. Call it as often as they are measured: only a change of who reaches
// whom, or 30 s, makes them travel, and that once a second at most.
func (g *Gossip) PublishLegs(own []federation.Leg) { g.legs.publish(own) }

// Legs are what other clusters say of their ways, by both ends, with their ages. A
// cluster that is no longer heard ages; its round trips may be 30 s older than that, and in a large
// federation off by what drifted tolerates.
func (g *Gossip) Legs() []federation.Leg {
	return g.legs.where(g.cfg.MaxClusters, func(federation.ClusterName, federation.ClusterName) bool { return true })
}

// LegsAbout are those of Legs that bear on some clusters: the others' ways to them, and their
// own way to us.
func (g *Gossip) LegsAbout(clusters map[federation.ClusterName]bool) []federation.Leg {
	if len(clusters) == 0 {
		return nil
	}
	return g.legs.where(len(clusters)+1, func(from, to federation.ClusterName) bool {
		return clusters[to] || to == g.cfg.Cluster && clusters[from]
	})
}

// look brings up to date what depends on the passing of time, and returns when to look again.
func (g *Gossip) look() time.Duration {
	g.members.tellOfSilent()
	g.repair.requestOverdue()
	g.members.observe()
	if g.legs.tellLate() {
		return lookEvery
	}
	return g.members.calm(g.now())
}

// A member's advertised address is its metadata in memberlist, which peers of every release dial as a
// last resort and pass on to their own peers. Nobody signs it: whoever dials it verifies who answers.

// SetAdvertise replaces Config.Advertise. Peers are told within RedialMax. The same again is free.
func (g *Gossip) SetAdvertise(address string) { g.peers.own.Store(&address) }

// Advertised are the addresses that other clusters have last given themselves. They are hints: any member
// can forge one, and it need not be well-formed. The map is the caller's.
func (g *Gossip) Advertised() map[federation.ClusterName]string {
	g.peers.mu.Lock()
	defer g.peers.mu.Unlock()
	return maps.Clone(g.peers.advertised)
}

// currentTurn returns the number of the turn, and the time until the next one. Turns begin by the wall clock as it was
// at the start, so that members agree on them whenever they have started. A wrong clock only spreads heartbeats less evenly.
func (g *Gossip) currentTurn() (turn int, left time.Duration) {
	round := 2 * g.cfg.HeartbeatInterval
	length, elapsed := round/turns, g.start.Sub(g.start.Truncate(round))+g.now()
	return int(elapsed / length), length - elapsed%length
}

// SetAPIServer says whether our API server answers us. The same again is free.
func (g *Gossip) SetAPIServer(answers bool) { g.legs.setAPIServer(answers) }

// APIServers says of other clusters whether their API servers answer their leaders, by these
// leaders' own word. Who has not said so lately, on a connection that is still alive, is missing.
func (g *Gossip) APIServers() map[federation.ClusterName]bool { return g.legs.apiServers() }

// SetRecovery says which recovery of the policy store is the latest that we know of. The same again is free.
func (g *Gossip) SetRecovery(r federation.Recovery) { g.legs.setRecovery(r) }

// Recoveries says the same of the other clusters whose word is current. It is zero for one that knows of none.
func (g *Gossip) Recoveries() map[federation.ClusterName]federation.Recovery {
	return g.legs.toldRecoveries()
}

// Estimate is the round trip between two members as their network coordinates tell it,
// some 10 % off on wide-area links and equal in both directions; false while it is not
// known. Callable from any goroutine.
func (g *Gossip) Estimate(a, b federation.ClusterName) (time.Duration, bool) {
	return g.swim.coordinates.between(g.cfg.Cluster, a, b)
}

// News is Records without what the caller has been told before, ages aside. It remembers what
// it has told: it is for one caller. A cluster that is missing is no longer held. The maps are
// the caller's.
func (g *Gossip) News() map[federation.ClusterName]News { return g.store.news() }

// lookEvery is how often silence is looked for at most, and while something is wrong.
const lookEvery = 100 * time.Millisecond

// calm is for how long nothing can fall silent: an answer that nobody owes by now is not late
// before SilenceAfter. A quiet federation is looked at twice a second instead of ten times.
// What else can change how a member stands pokes uneasy.
func (m *membership) calm(now time.Duration) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	late := now + m.cfg.SilenceAfter
	for c, l := range m.links.all() {
		if !l.up.Load() || m.notes[c].status != Alive {
			return lookEvery
		}
		if asked := time.Duration(l.asked.Load()); asked != 0 {
			late = min(late, asked+m.cfg.SilenceAfter)
		}
	}
	return max(lookEvery, late+time.Millisecond-now)
}

// News is what shows differently of one cluster's records.
type News struct {
	// All: Records is everything that is held, and what is not in it is not; otherwise it is
	// what has changed, and Gone are the ports of which nothing is held any more.
	All     bool
	Records map[federation.ServicePort]federation.HeldRecord
	Gone    []federation.ServicePort
	// Renewed is how long ago the owner last said that all of it holds: no record that was told
	// earlier is older than that by now.
	Renewed time.Duration
}
