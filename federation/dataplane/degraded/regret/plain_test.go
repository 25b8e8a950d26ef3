//go:build !race

package regret

import (
	"flag"
	"fmt"
	"net/http"
	"testing"
	"time"
)

var (
	histories    = flag.Uint64("histories", 100, "how many histories each property is tried on")
	firstHistory = flag.Uint64("first-history", 0, "the seed of the first")
)

// outageAfter ends a history with a phase in which one cluster fails every call, and another serves all. A third does either.
func outageAfter(seed uint64) *history {
	h, d := drawHistory(seed), newDice(seed, 8)
	clusters := len(h.phases[0].clusters)
	order := d.Perm(clusters)
	h.add(20*time.Second+h.timeout+time.Minute, clusters, func(i int) condition {
		if order[i] == 0 || order[i] == 2 && d.chance(0.5) {
			return healthy
		}
		return drawOutage(d)
	})
	return h
}

// worstClass plays a history, and describes the class of a gateway that fails the largest share of its calls in the last minute.
func worstClass(h *history) (share float64, what string) {
	type class struct {
		gateway int
		write   bool
	}
	calls, failed, from := map[class]float64{}, map[class]float64{}, h.phases[len(h.phases)-1].lasts-time.Minute
	h.play(func(_ *stage, p played) {
		if c := (class{p.gateway, p.write}); p.at >= from {
			if calls[c]++; p.failed {
				failed[c]++
			}
		}
	})
	for c, n := range failed {
		if n/calls[c] > share {
			share, what = n/calls[c], fmt.Sprintf("gateway %d fails %.0f of %.0f calls (writes: %t)", c.gateway, n, calls[c], c.write)
		}
	}
	return share, what
}

func TestAPlainOutageIsLeftWhateverCameBefore(t *testing.T) {
	for i := range *histories {
		h := outageAfter(*firstHistory + i)
		if share, what := worstClass(h); share >= 0.1 {
			t.Errorf("%s: %s", what, h)
		}
	}
}

// homeWithin is the longest return that the manual allows.
const homeWithin = 3 * time.Minute

// recoveryAfter ends a history with a phase in which all is well. Every fourth has a pool of connections.
func recoveryAfter(seed uint64) *history {
	h := drawHistory(seed)
	if seed%4 == 3 {
		h.reads, h.writes, h.workers = h.reads+h.writes, 0, 2+int(seed%30)
	}
	h.add(h.timeout+homeWithin+time.Minute, len(h.phases[0].clusters), func(int) condition { return healthy })
	return h
}

func TestAllCallsComeHomeWhateverCameBefore(t *testing.T) {
	for i := range *histories {
		h, lastAway := recoveryAfter(*firstHistory+i), played{}
		h.play(func(_ *stage, p played) {
			if p.cluster != 0 {
				lastAway = p
			}
		})
		if lastAway.at > h.timeout+homeWithin {
			t.Errorf("a call is away after %.0f s (%+v): %s", lastAway.at.Seconds(), lastAway, h)
		}
	}
}

func TestAStandbyThatIsMendedEarlyIsFoundByEveryGateway(t *testing.T) {
	down := condition{symptom: fails, share: 1}
	for seed := range uint64(200) {
		h := drawHistory(seed)
		h.gateways, h.reads, h.writes, h.timeout = 2, 7, 3, 3*time.Second
		h.phases = []phase{{30 * time.Second, []condition{healthy, healthy}}, {newDice(seed, 9).seconds(6, 15), []condition{down, down}}, {75 * time.Second, []condition{down, healthy}}}
		if share, what := worstClass(h); share >= 0.1 {
			t.Errorf("from 15 s after the repair, %s: %s", what, h)
		}
	}
}

func TestAReturnIsStoppedByShedCallsAndNotByRightfulStatuses(t *testing.T) {
	for seed := range uint64(60) {
		h, d := drawHistory(seed), newDice(seed, 9)
		h.reads, h.writes, h.timeout = d.between(15, 60), 0, 2*time.Second
		if seed%2 == 1 {
			h.reads, h.writes = 0, h.reads
		}
		afterwards := func(c condition) (bad, away float64) {
			h.phases = []phase{{30 * time.Second, []condition{healthy, healthy}}, {12 * time.Second, []condition{{symptom: fails, share: 1}, healthy}}, {3 * time.Minute, []condition{c, healthy}}}
			var calls, late float64
			h.play(func(_ *stage, p played) {
				if p.at > 0 && p.at < 80*time.Second {
					if calls++; p.status != http.StatusOK {
						bad++
					}
				} else if p.at > time.Minute {
					late, away = late+1, away+float64(p.cluster)
				}
			})
			return bad / calls, away / late
		}
		if bad, _ := afterwards(condition{symptom: overloads, share: d.between(0.3, 0.9), status: http.StatusTooManyRequests}); bad > 0.1 {
			t.Errorf("%.0f %% of the calls are shed: %s", 100*bad, h)
		}
		if _, away := afterwards(condition{symptom: rejects, share: d.between(0.1, 1)}); away > 0 {
			t.Errorf("%.0f %% of the calls stay away: %s", 100*away, h)
		}
	}
}
