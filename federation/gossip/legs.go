package gossip

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// legsEvery is how often our legs are said again while nobody's reach has changed: the
// round trips in them drift. With 12 clusters that is some 100 bytes/s; large federations say
// only those that have drifted.
const legsEvery = 30 * time.Second

// legsPause is how long after that at least. When a region is lost, the ways of 250 clusters
// to a third of them change one by one within a second: each time all legs, 5 KB, to everybody.
const legsPause = time.Second

// legs are the ways between clusters. Each end tells its own, directly to every member
// and never further: they are hints, and hearsay of hints is worth nothing.
type legs struct {
	*env
	peers *peerSet
	links *linkSet

	mu    sync.Mutex
	own   []federation.Leg
	made  time.Duration    // when own was handed in
	moved bool             // own says of somebody else than last that we reach them
	last  []federation.Leg // what was last told to all
	sent  time.Duration    // and when; 0 is never
	told  map[federation.ClusterName]*toldLegs
	// servers and recoveries go with them.
	servers    apiServers
	recoveries recoveries
}

func newLegs(e *env, peers *peerSet, links *linkSet) *legs {
	return &legs{
		env: e, peers: peers, links: links, told: map[federation.ClusterName]*toldLegs{},
		servers:    apiServers{told: map[federation.ClusterName]apiServer{}},
		recoveries: recoveries{told: map[federation.ClusterName]toldRecovery{}},
	}
}

// toldLegs is what a peer says of its ways. A change is told within legsPause on the same
// connection, so every later frame on it says that the legs still stand.
type toldLegs struct {
	legs  packedLegs
	heard atomic.Int64 // own monotonic time of that connection's latest frame
}

func (l *legs) publish(own []federation.Leg) {
	l.peers.noteDistances(own)
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	own = own[:min(len(own), l.cfg.MaxClusters)]
	l.own, l.made = slices.Clone(own), now
	l.moved = !slices.EqualFunc(own, l.last, sameReach)
	if l.sent == 0 || l.due(now) {
		l.tellAll(now)
	} else if l.moved {
		poke(l.uneasy)
	}
}

// due says whether legs that were told before are to be told again.
func (l *legs) due(now time.Duration) bool {
	since := now - l.sent
	return since >= legsEvery || since >= legsPause && l.moved
}

// tellAll tells all members our legs, or what has changed of them; the caller holds l.mu.
func (l *legs) tellAll(now time.Duration) {
	ago := max(0, now-l.made-legsPause) // until the next ones they stand, as with toldLegs
	own := slices.Clone(l.own)
	for i := range own {
		own[i].Age += ago
	}
	changed, amends := l.revise(own)
	l.sent, l.moved = now, false
	whole, changes := encodeLegs(own, 0), encodeLegs(changed, 0)
	for _, to := range l.links.all() {
		to.tellLegs(l.servers.lost, l.recoveries.frame(), func(hasLegs bool) bool {
			switch {
			case !amends || !hasLegs || !to.paced():
				return to.send(frameLegs, whole)
			case len(changed) > 0:
				return to.send(frameLegChanges, changes)
			}
			return true
		})
	}
}

// tellNew queues our legs for a peer that has just shown to understand them.
func (l *legs) tellNew(to *link) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent == 0 {
		return
	}
	to.tellLegs(l.servers.lost, l.recoveries.frame(), func(bool) bool {
		to.send(frameLegs, encodeLegs(l.own, l.now()-l.made))
		return false // these may differ from what all others hold
	})
}

// tellLate tells what has changed within legsPause of the last time. It reports whether a change
// still waits.
func (l *legs) tellLate() (waiting bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.now(); l.sent != 0 && l.due(now) {
		l.tellAll(now)
	}
	return l.moved
}

// revise brings last up to date, and returns what was worth it. False is that own leads to other
// clusters, and has replaced it.
func (l *legs) revise(own []federation.Leg) (changed []federation.Leg, amends bool) {
	if !slices.EqualFunc(own, l.last, func(a, b federation.Leg) bool { return a.To == b.To }) {
		l.last = own
		return nil, false
	}
	for i, leg := range own {
		if !sameReach(l.last[i], leg) || drifted(l.last[i], leg) {
			l.last[i], changed = leg, append(changed, leg)
		}
	}
	return changed, true
}

// drifted says whether a measurement is off what was told: times by 5 % of the round trip and a
// millisecond at least, loss by half a percentage point, its age by more than an idle beat and a report.
func drifted(told, is federation.Leg) bool {
	off := max((is.RTT - told.RTT).Abs(), (is.Jitter - told.Jitter).Abs())
	return off > max(told.RTT/20, time.Millisecond) || (told.RTT == 0) != (is.RTT == 0) ||
		math.Abs(is.Loss-told.Loss) > 0.005 || (is.Age-told.Age).Abs() > 2*time.Second
}

func sameReach(a, b federation.Leg) bool {
	return a.To == b.To && a.Up == b.Up && a.Down == b.Down && a.Unheard == b.Unheard
}

// where returns the wanted legs, of which each peer has at most perPeer.
func (l *legs) where(perPeer int, wanted func(from, to federation.ClusterName) bool) []federation.Leg {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, peers, links := l.now(), l.peers.all(), l.links.all()
	most := 0
	for _, t := range l.told {
		most += min(t.legs.n, perPeer)
	}
	out := slices.Grow([]federation.Leg(nil), most) // 62,000 legs would be copied five times while it grows
	for from, t := range l.told {
		if _, peer := peers[from]; !peer {
			delete(l.told, from)
			continue
		}
		for w := range t.legs.each() {
			to := nameOf(links, w.to)
			if !wanted(from, to) {
				continue
			}
			leg := w.leg(from, to)
			leg.Age += max(0, now-time.Duration(t.heard.Load()))
			out = append(out, leg)
		}
	}
	return out
}

// replace makes told what a peer says of its ways.
func (l *legs) replace(peer federation.ClusterName, told *toldLegs) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if old := l.told[peer]; old == nil || !old.legs.sameReach(told.legs) {
		poke(l.changed)
	}
	l.told[peer] = told
}

// takeLegs takes what the peer says of its ways.
func (in *incoming) takeLegs(body []byte, held time.Duration) error {
	told := &toldLegs{}
	var err error
	if told.legs, err = decodeLegs(body, in.peer, in.limit); err != nil {
		in.metrics.refuse(reasonOf(err))
		return err
	}
	told.heard.Store(int64(in.now() - held))
	in.told = told
	in.legs.replace(in.peer, told)
	return nil
}

// legChanges takes some of the peer's ways in the place of what it has said of them.
func (in *incoming) legChanges(body []byte, held time.Duration) error {
	var told packedLegs
	if in.told != nil {
		told = in.told.legs
	}
	changes, err := decodeLegs(body, in.peer, in.limit)
	if err == nil {
		body, err = told.amended(changes)
	}
	if err != nil {
		in.metrics.refuse(reasonOf(err))
		return err
	}
	in.replicator.budgets.of(in.peer).take(len(body)) // it is as much work as if all had been told
	return in.takeLegs(body, held)
}

// heard notes a frame of the connection that legs have come on.
func (in *incoming) heard(held time.Duration) {
	if in.told != nil {
		in.told.heard.Store(int64(in.now() - held))
	}
}
