//go:build !race

// The race detector crashes in a bubble with this many timers.

package tunnel

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// wideLink is a link whose loss and delay change under its connections.
type wideLink struct {
	mu     sync.Mutex
	rng    *rand.Rand
	loss   float64
	oneWay time.Duration
	lanes  []*lane
}

func (l *wideLink) set(loss float64, rtt time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loss, l.oneWay = loss, rtt/2
	for _, lane := range l.lanes {
		lane.mu.Lock()
		lane.loss, lane.oneWay = loss, rtt/2
		lane.mu.Unlock()
	}
}

// connect returns both ends of a new connection, and how long TCP and TLS take.
func (l *wideLink) connect() (near, far net.Conn, takes time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	takes = 4 * l.oneWay
	for rto := time.Second; l.rng.Float64() < 2*l.loss; rto *= 2 {
		takes += rto
	}
	there, back := newLane(l.rng.Uint64(), l.loss, l.oneWay), newLane(l.rng.Uint64(), l.loss, l.oneWay)
	l.lanes = append(l.lanes, there, back)
	return &lossy{in: back, out: there, done: make(chan struct{})}, &lossy{in: there, out: back, done: make(chan struct{})}, takes
}

const eastRTT, westRTT = 66 * time.Millisecond, 146 * time.Millisecond

// twoRegions is a gateway whose traffic goes to east, and would go to west next.
type twoRegions struct {
	east, west     *Path
	toEast, toWest *wideLink
}

func withTwoRegions(t *testing.T, seed uint64, f func(*twoRegions)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		links := map[federation.ClusterName]*wideLink{
			"east": {rng: rand.New(rand.NewPCG(seed, 1)), oneWay: eastRTT / 2}, //nolint:gosec // a simulation
			"west": {rng: rand.New(rand.NewPCG(seed, 2)), oneWay: westRTT / 2}, //nolint:gosec // a simulation
		}
		begin := time.Now()
		now := func() time.Duration { return time.Since(begin) + time.Second }
		ctx, cancel := context.WithCancel(t.Context())
		var work sync.WaitGroup
		defer func() { cancel(); work.Wait(); time.Sleep(time.Hour) }() // for what the lanes still carry
		cfg := DefaultPathConfig()
		cfg.Instance, cfg.Cluster = "gw", "us"
		set, err := NewSet(cfg, PathDeps{Now: now, Dial: func(dial context.Context, k Key) (net.Conn, error) {
			near, far, takes := links[k.Cluster].connect()
			if !wait(dial, takes) {
				return nil, dial.Err()
			}
			work.Go(func() { _ = New(far, Config{Instance: "gw", Cluster: k.Cluster, Peer: "us"}, Hooks{}, now).Run(ctx) })
			return near, nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		east, west := Key{Cluster: "east"}, Key{Cluster: "west"}
		set.Heat(map[federation.ClusterName]Heat{"east": Hot, "west": Spare})
		set.Sync([]Key{east, west})
		set.Path(east).usage.streams.Store(1)
		work.Go(func() { _ = set.Run(ctx) })
		time.Sleep(20 * time.Second)
		f(&twoRegions{east: set.Path(east), west: set.Path(west), toEast: links["east"], toWest: links["west"]})
	})
}

// leaves says whether east is degraded, and a new client goes to west.
func (r *twoRegions) leaves() bool {
	views := map[federation.ClusterName]View{"east": r.east.View(), "west": r.west.View()}
	peer := table.Peer{Gateways: []federation.GatewayAddress{{Instance: "gw"}}}
	in := balance.Input{
		Route: table.Route{Tiers: []table.Tier{
			{Targets: []table.Target{{Cluster: "east", Weight: 1, Share: 1000}}}, {Targets: []table.Target{{Cluster: "west", Weight: 1}}},
		}},
		Peers: map[federation.ClusterName]table.Peer{"east": peer, "west": peer}, Random: func(uint64) uint64 { return 0 },
		Path: func(cluster federation.ClusterName, _ federation.GatewayAddress) balance.Path {
			v := views[cluster]
			return balance.Path{
				State: v.State, Degraded: v.Degraded.Symptom != "",
				Quality: balance.Quality(v.Quality), Better: balance.Quality(v.Better), LastLate: balance.LastLate(v.LastLate),
			}
		},
	}
	for first := range balance.Candidates(in) {
		return first.Cluster == "west" && views["east"].Degraded.Symptom != ""
	}
	return false
}

func (r *twoRegions) degraded() bool { return r.east.View().Degraded.Symptom != "" }

// shareOf is the part of the next d during which is holds.
func shareOf(d time.Duration, is func() bool) float64 {
	const step = 100 * time.Millisecond
	held := 0
	for range d / step {
		if time.Sleep(step); is() {
			held++
		}
	}
	return float64(held) / float64(d/step)
}

func TestALossyPathIsLeftWithinSecondsAndRejoinedAfterItsCure(t *testing.T) {
	for seed := range uint64(10) {
		withTwoRegions(t, seed, func(r *twoRegions) {
			r.toWest.set(0.01, westRTT)
			for _, back := range []time.Duration{15 * time.Second, 45 * time.Second} { // the second time is a relapse
				r.toEast.set(0.2, eastRTT)
				time.Sleep(10 * time.Second)
				if left := shareOf(30*time.Second, func() bool { return r.leaves() || r.east.State() == table.PathDown }); left < 0.95 {
					t.Errorf("seed %d: the path was left for %.0f %% of the time", seed, 100*left)
				}
				r.toEast.set(0, eastRTT)
				if time.Sleep(back); r.degraded() {
					t.Errorf("seed %d: %s after its cure the path is %+v", seed, back, r.east.View())
				}
			}
		})
	}
}

func TestOrdinaryLossDegradesNoPath(t *testing.T) {
	withTwoRegions(t, 1, func(r *twoRegions) {
		r.toEast.set(0.02, eastRTT)
		if share := shareOf(10*time.Minute, r.degraded); share > 0 {
			t.Errorf("the path was degraded for %.1f %% of the time", 100*share)
		}
	})
}

func TestEquallyLossyPathsAreNotLeft(t *testing.T) {
	var left float64
	const seeds = 10
	for seed := range uint64(seeds) {
		withTwoRegions(t, seed, func(r *twoRegions) {
			r.toEast.set(0.2, eastRTT)
			r.toWest.set(0.2, westRTT)
			left += shareOf(time.Minute, r.leaves) / seeds
		})
	}
	if left > 0.01 {
		t.Errorf("the path was left for %.1f %% of the time", 100*left)
	}
}

func TestTheEndOfALossOnAllLinksMovesNobody(t *testing.T) {
	for seed := range uint64(20) {
		withTwoRegions(t, seed, func(r *twoRegions) {
			random := rand.New(rand.NewPCG(seed, 3)) //nolint:gosec // a simulation
			for range 2 {                            // the second time is a relapse
				loss, lasts := 0.15+0.15*random.Float64(), time.Duration(5+random.IntN(30))*time.Second
				r.toEast.set(loss, eastRTT)
				r.toWest.set(loss, westRTT)
				time.Sleep(lasts)
				r.toEast.set(0, eastRTT)
				r.toWest.set(0, westRTT)
				if shareOf(2*time.Second, r.leaves) > 0 { // the loss itself has moved them
					time.Sleep(40 * time.Second)
				} else if left := shareOf(40*time.Second, r.leaves); left > 0 {
					t.Errorf("seed %d: after a loss of %.0f %% for %s, the path was left for %.1f s", seed, 100*loss, lasts, 40*left)
				}
			}
		})
	}
}

func TestALossyPathIsLeftForOneThatHasRecovered(t *testing.T) {
	for seed := range uint64(10) {
		withTwoRegions(t, seed, func(r *twoRegions) {
			r.toEast.set(0.2, eastRTT)
			r.toWest.set(0.2, westRTT)
			time.Sleep(20 * time.Second)
			r.toWest.set(0, westRTT)
			time.Sleep(25 * time.Second)
			if left := shareOf(20*time.Second, func() bool { return r.leaves() || r.east.State() == table.PathDown }); left < 0.95 {
				t.Errorf("seed %d: the path was left for %.0f %% of the time", seed, 100*left)
			}
			r.toEast.set(0, eastRTT)
			time.Sleep(2 * time.Second)
			if left := shareOf(5*time.Second, r.leaves); left < 1 {
				t.Errorf("seed %d: before its recovery, the cured path was left for only %.0f %% of the time", seed, 100*left)
			}
		})
	}
}

func TestAQueueDegradesAPathUnlessOurBulkTransferFillsIt(t *testing.T) {
	withTwoRegions(t, 1, func(r *twoRegions) {
		carrier := &Tunnel{now: r.east.deps.Now}
		carrier.bulk.Store(r.east.bulk)
		transfer := func() bool { carrier.noteData(60 << 10); return r.degraded() }
		shareOf(2*time.Second, transfer)
		r.toEast.set(0, 500*time.Millisecond)
		if share := shareOf(30*time.Second, transfer); share > 0 {
			t.Errorf("beside a transfer the path was degraded for %.0f %% of the time", 100*share)
		}
		time.Sleep(8 * time.Second)
		if got := r.east.View().Degraded; !r.leaves() || got.Symptom != federation.SymptomQueueing {
			t.Errorf("without a transfer the path is %+v", r.east.View())
		}
		if time.Sleep(11 * time.Minute); r.degraded() {
			t.Error("the longer round trip never becomes the usual one")
		}
	})
}

func TestAPathConnectsAgainAfterItsRoundTripHasGrown(t *testing.T) {
	for rtt, within := range map[time.Duration]time.Duration{600 * time.Millisecond: 8 * time.Second, 1500 * time.Millisecond: 15 * time.Second, 3 * time.Second: 25 * time.Second} {
		withTwoRegions(t, 1, func(r *twoRegions) {
			r.toEast.set(0, time.Minute)
			if time.Sleep(time.Second); r.east.State() != table.PathDown {
				t.Fatal("the break is not noticed within a second")
			}
			time.Sleep(3 * time.Second)
			r.toEast.set(0, rtt)
			time.Sleep(within)
			up := shareOf(time.Minute, func() bool { return r.east.State() == table.PathUp })
			if v := r.east.View(); up < 1 || v.Idle < 2 || v.NoDial || (v.RTT-rtt).Abs() > rtt/10 {
				t.Errorf("at a round trip of %s the path was up for %.0f %% of the time, and is %+v", rtt, 100*up, v)
			}
		})
	}
}

func TestTunnelsThatStallWhileHeartbeatsPassDegradeThePath(t *testing.T) {
	for tunnels, want := range map[int]federation.Symptom{1: "", 2: federation.SymptomQueueing} {
		inBubble(t, func(x *fabric) {
			for range tunnels {
				_, c := x.open(newSink())
				c.stall()
			}
			time.Sleep(7 * time.Second)
			if v := x.path.View(); v.State != table.PathUp || v.Degraded.Symptom != want {
				t.Errorf("with %d stalled tunnels the path is %+v", tunnels, v)
			}
			if time.Sleep(50 * time.Second); x.path.View().Degraded.Symptom != "" {
				t.Error("the path stays degraded")
			}
		})
	}
}
