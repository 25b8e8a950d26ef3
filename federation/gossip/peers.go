package gossip

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
)

// peerSet is the other clusters of the federation, and where to dial them.
type peerSet struct {
	*env
	// replaced: replace sends, Run receives. Buffer 1, coalesced.
	replaced chan struct{}
	large    atomic.Bool            // there are more peers than LargeAbove
	own      atomic.Pointer[string] // the address that this cluster advertises; nil is Config.Advertise

	mu         sync.Mutex
	gateways   map[federation.ClusterName][]string // replaced as a whole, never modified
	advertised map[federation.ClusterName]string   // the address that a member gives itself
	tooMany    overflow
	distant    map[federation.ClusterName]time.Duration // round trips beyond ProbeTimeout, as our gateways measure them
}

func newPeerSet(e *env) *peerSet {
	return &peerSet{
		env: e, replaced: make(chan struct{}, 1), advertised: map[federation.ClusterName]string{},
		tooMany: overflow{
			reason: refuseClusters, limit: e.cfg.MaxClusters - 1,
			message: "too many clusters in the federation: gossip ignores the last ones by name; remove clusters to get within the limit",
		},
	}
}

// all returns every peer with its gateways' addresses. The caller must not modify the map.
func (p *peerSet) all() map[federation.ClusterName][]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gateways
}

func (p *peerSet) has(c federation.ClusterName) bool {
	_, ok := p.all()[c]
	return ok
}

// plan returns a copy of wanted without this cluster, invalid names and clusters beyond the limit,
// or false if that is the present set.
func (p *peerSet) plan(wanted map[federation.ClusterName][]string) (map[federation.ClusterName][]string, bool) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(c federation.ClusterName) bool {
		return c == p.cfg.Cluster || !codec.ValidName(c)
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tooMany.report(p.env, len(names)-p.tooMany.limit)
	names = names[:min(len(names), p.tooMany.limit)]
	differs := func(c federation.ClusterName) bool {
		addresses, peer := p.gateways[c]
		return !peer || !slices.Equal(addresses, wanted[c])
	}
	if len(names) == len(p.gateways) && !slices.ContainsFunc(names, differs) {
		return nil, false // as in nearly every round of the engine
	}
	next := make(map[federation.ClusterName][]string, len(names))
	for _, c := range names {
		next[c] = slices.Clone(wanted[c])
	}
	return next, true
}

// remove takes one cluster out ahead of replace.
func (p *peerSet) remove(c federation.ClusterName) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gateways = maps.Clone(p.gateways)
	delete(p.gateways, c)
	delete(p.advertised, c)
}

// replace makes next the set of peers, and keeps the map.
func (p *peerSet) replace(next map[federation.ClusterName][]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gateways = next
	p.large.Store(len(next) > p.cfg.LargeAbove)
	poke(p.replaced)
}

// advertise notes the address that a peer gives itself.
func (p *peerSet) advertise(c federation.ClusterName, address []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := p.gateways[c]; ok && len(address) <= maxAdvertise {
		p.advertised[c] = string(address)
	}
}

// addressesOf returns a peer's gateways in random order, so that losing one gateway does not break
// the links of all its peers, and last the address that it advertises.
func (p *peerSet) addressesOf(c federation.ClusterName) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := slices.Clone(p.gateways[c])
	rand.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	if a := p.advertised[c]; a != "" && !slices.Contains(out, a) {
		out = append(out, a)
	}
	return out
}

// slack is how much longer than HeartbeatInterval two heartbeats of a connection may be apart.
func (p *peerSet) slack() time.Duration {
	if p.large.Load() {
		return p.cfg.HeartbeatInterval
	}
	return 0
}

// noteDistances takes the round trips that our gateways measure.
func (p *peerSet) noteDistances(own []federation.Leg) {
	distant := map[federation.ClusterName]time.Duration{}
	for _, l := range own {
		if l.Up && l.RTT > p.cfg.ProbeTimeout {
			distant[l.To] = min(l.RTT, maxDistance)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.distant = distant
}

// maxDistance bounds the round trip for which timeouts are extended.
const maxDistance = 4 * time.Second

// distance is the round trip to a peer that is too far away for the configured timeouts, and else 0.
func (p *peerSet) distance(c federation.ClusterName) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.distant[c]
}
