//go:build bench

package failoverbench

import (
	"net/http"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/e2e/wan/link"
)

// impair changes both directions between the consumer and some regions, until the test ends or cure is called.
func (b *bench) impair(t *testing.T, change func(*link.Settings), regions ...string) (cure func()) {
	t.Helper()
	before := map[wan.Direction]link.Settings{}
	for _, here := range b.clusters(consumer) {
		for _, away := range b.clusters(regions...) {
			for _, d := range []wan.Direction{{From: wan.Site(here), To: wan.Site(away)}, {From: wan.Site(away), To: wan.Site(here)}} {
				s, err := b.world.WAN.Settings(d.From, d.To)
				must(t, err)
				before[d] = s
				change(&s)
				must(t, b.world.WAN.Set(d.From, d.To, s))
			}
		}
	}
	cure = func() {
		for d, s := range before {
			must(t, b.world.WAN.Set(d.From, d.To, s))
		}
	}
	t.Cleanup(cure)
	return cure
}

const callEvery = 50 * time.Millisecond

// watch returns a system's calls that are due in a time.
func (s *system) watch(t *testing.T, from time.Time, lasts time.Duration) []load.Result {
	t.Helper()
	<-time.After(time.Until(from.Add(lasts)))
	return s.between(t, from, from.Add(lasts))
}

func TestHiccupsOfHeavyLossMoveTraffic(t *testing.T) {
	r := newRig(t, false)
	tcp := &client{site: r.site(consumer), port: egressPort, count: replicas}
	b := newBench(t, r, r.newSystem(Ours, callEvery, tcp.request), r.newSystem(KeptGET, callEvery, r.keptClient(http.MethodGet)))
	cure := b.impair(t, func(s *link.Settings) { s.Loss = 0.2 }, first)
	from := time.Now().Add(10 * time.Second)
	for _, s := range b.systems {
		all, bad := s.watch(t, from, 15*time.Second), 0
		for _, call := range all {
			if call.Err != nil || call.Latency > time.Second {
				bad++
			}
		}
		t.Logf("%s: of %d calls, %d were bad and %d were served elsewhere", s.name, len(all), bad, b.elsewhere(all))
		if 100*bad > 2*len(all) {
			t.Errorf("%s: more than 2 %% of the calls were bad", s.name)
		}
	}
	cure()
	cured := time.Now()
	b.awaitHome(t)
	t.Logf("back after %s", time.Since(cured).Round(time.Second))
}

func TestHiccupsThatLengthenTheRoundTripEndNoService(t *testing.T) {
	for rtt, within := range map[time.Duration]time.Duration{600 * time.Millisecond: 6 * time.Second, 3 * time.Second: 30 * time.Second} {
		t.Run(rtt.String(), func(t *testing.T) {
			r := newRig(t, false)
			tcp := &client{site: r.site(consumer), port: egressPort, count: replicas}
			b := newBench(t, r, r.newSystem(Ours, callEvery, tcp.request), r.newSystem(KeptPOST, callEvery, r.keptClient(http.MethodPost)))
			b.impair(t, func(s *link.Settings) { s.Down = true }, first, second)
			<-time.After(4 * time.Second)
			b.impair(t, func(s *link.Settings) { s.Down, s.Delay = false, rtt/2 }, first)
			from := time.Now().Add(within)
			for _, s := range b.systems {
				if all := s.watch(t, from, 10*time.Second); load.Failed(all) > 0 {
					t.Errorf("%s: %d of %d calls failed", s.name, load.Failed(all), len(all))
				}
			}
		})
	}
}
