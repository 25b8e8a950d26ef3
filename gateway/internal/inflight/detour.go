package inflight

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
)

const (
	// reviewEvery is how often a home is probed. A connection that ends sooner causes no probe.
	reviewEvery = time.Second
	// linkHold is how long a direct path must have been up before relayed connections return to it.
	linkHold = 15 * time.Second
	// A recalled connection ends in a pause of QuietEnough, and after longPauseFor in one of shortPause: a busy pool has no
	// longer ones. Each starts within spread, so that the clients do not all connect at once.
	longPauseFor, shortPause, spread = 4 * time.Second, 100 * time.Millisecond, time.Second
	// Pauses are looked for every pollEvery. After pollFor the remaining connections may never have one, and they
	// are looked at only with each review.
	pollEvery, pollFor = 25 * time.Millisecond, 30 * time.Second
)

// Home is where a connection would have gone without a fault.
type Home struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
	// Relayed says that it has gone there, but through a relay. Pinned says that it leads to a named pod.
	Relayed, Pinned bool
}

// Detour is a connection that is not at its home.
type Detour struct {
	Home   Home
	Client netip.AddrPort
	// Pause is how long it has been quiet since its server spoke.
	Pause func() time.Duration
	// End closes it, so that its client connects again.
	End func()

	shard *shard[Detour]
	began time.Time
	delay time.Duration
}

// Remove ends the review of a detour, which may be nil.
func (d *Detour) Remove() {
	if d != nil {
		d.shard.remove(d)
	}
}

// Homes tells whether connections may return.
type Homes struct {
	// Reachable says whether routes and paths would let a new connection go to a home.
	Reachable func(Home) bool
	// Trusted says whether a home gets all of its calls.
	Trusted func(Home) bool
	// Probe tests the home of a displaced connection, and may wait for that.
	Probe func(context.Context, *Detour) degraded.Recall
}

// Detours are the connections that should return once they can.
type Detours struct{ open set[Detour] }

// Add keeps a detour under review until its Remove.
func (ds *Detours) Add(d *Detour) {
	d.shard, d.began, d.delay = ds.open.pick(), time.Now(), rand.N(spread)
	d.shard.add(d)
}

// Run recalls connections until ctx ends. Each home with detours has a goroutine.
func (ds *Detours) Run(ctx context.Context, homes Homes) {
	var running sync.WaitGroup
	defer running.Wait()
	// Run sends a home's detours with each review, and closes the channel when it has none. A busy receiver misses a review.
	reviews := map[Home]chan []*Detour{}
	for tick := time.Tick(reviewEvery); ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-tick:
		}
		byHome := ds.byHome()
		for home, review := range reviews {
			if byHome[home] == nil {
				close(review)
				delete(reviews, home)
			}
		}
		for home, detours := range byHome {
			review := reviews[home]
			if review == nil {
				review = make(chan []*Detour)
				reviews[home] = review
				running.Go(func() { (&recall{home: home, homes: homes}).run(ctx, review) })
			}
			select {
			case review <- detours:
			default:
			}
		}
	}
}

func (ds *Detours) byHome() map[Home][]*Detour {
	byHome := map[Home][]*Detour{}
	for _, d := range ds.open.all() {
		if time.Since(d.began) >= reviewEvery {
			byHome[d.Home] = append(byHome[d.Home], d)
		}
	}
	return byHome
}
