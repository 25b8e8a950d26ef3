package regret

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// These are the workloads of the brownout benchmark whose results depend most on chance, with its two gateways and its 90 s.
func TestPoolingGatewaysMoveFewCallsOfASharedIllness(t *testing.T) {
	for _, ill := range []illness{{symptom: fails, share: 0.2}, {symptom: hangs, share: 1}} {
		ill.scope, ill.lasts, ill.period = allCalls, scored, scored
		var moved []float64
		for seed := range uint64(100) {
			w := &World{seed: seed, rate: 20, gateways: 2, pooled: true, routes: []route{{weight: 1}}, latency: 50 * time.Millisecond, objective: true,
				deadline: 800 * time.Millisecond, timeout: 3 * time.Second, onset: 10 * time.Second, illness: ill, standbys: []standby{{kind: asIll, rtt: 60 * time.Millisecond}}}
			f, requests := newFleet(w, federation.DegradedMove), w.requests()[:90*20]
			w.play(requests, f.serve)
			moved = append(moved, 100*float64(f.clusters[1].served)/float64(len(requests)))
		}
		slices.Sort(moved)
		most := 1.0
		if ill.share == 1 { // a comparison then costs nothing, and comes every few seconds
			most = 2.5
		}
		if t.Logf("%s: %.2f %% have moved, and %.2f %% at the 90th percentile", ill, moved[50], moved[90]); moved[50] > most {
			t.Errorf("want %.1f %%", most)
		}
	}
}
