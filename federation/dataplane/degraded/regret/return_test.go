//go:build !race

package regret

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// returning has an outage of 12 s, with either class of calls, at up to three gateways.
func returning(seed uint64) *World {
	d := newDice(seed, 5)
	return &World{seed: seed, rate: d.between(15, 100), gateways: 1 + d.IntN(3), pooled: true, routes: []route{{weight: 1, write: d.chance(0.7)}},
		latency: 20 * time.Millisecond, deadline: time.Second, timeout: 2 * time.Second, onset: 20 * time.Second, standbys: []standby{{kind: well}},
		illness: illness{symptom: oneOf(d, fails, refuses, hangs), scope: allCalls, share: 1, lasts: 12 * time.Second, period: scored, capacity: d.between(0.3, 0.9)}}
}

func TestASmallerHomeGetsOnlyWhatItServes(t *testing.T) {
	for seed := range uint64(60) {
		w := returning(seed)
		w.illness.smaller = true
		if bad := w.play(w.requests(), newFleet(w, federation.DegradedMoveOnFailure).serve).Settled; bad > 8 {
			t.Errorf("%.1f %% of the calls are bad at a capacity of %.2f: %s", bad, w.illness.capacity, w)
		}
	}
}

func TestAPoolStaysAwayWhileItsHomeTurnsLoginsAwayAndThenReturns(t *testing.T) {
	for seed := range uint64(60) {
		w := returning(seed)
		w.loop = loop{workers: 3*w.gateways + int(seed%20), think: 600 * time.Millisecond, tcp: true, lifetime: time.Hour}
		w.illness.symptom, w.illness.lasts, w.illness.starting = refuses, 3*time.Second, 27*time.Second
		f := newFleet(w, federation.DegradedMoveOnFailure)
		var calls, bad int
		for q, a := range w.calls(w.requests(), f.serve) {
			if since := q.at - w.onset; since > w.illness.lasts && since < w.illness.lasts+w.illness.starting {
				if calls++; a.failed() {
					bad++
				}
			}
		}
		if 100*bad > 15*calls {
			t.Errorf("%d of %d calls have failed: %s", bad, calls, w)
		}
		for _, c := range f.pool {
			if c.cluster != 0 {
				t.Errorf("a connection is still away 90 s after the cure: %s", w)
				break
			}
		}
	}
}
