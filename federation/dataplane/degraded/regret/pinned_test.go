//go:build !race && amd64

// Other processors round differently.

package regret

import (
	"flag"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var (
	pinned     = flag.String("pinned", "testdata/decisions.txt", "the file of pinned decisions")
	writeSeeds = flag.Int("write", 0, "pin the decisions of so many seeds anew")
)

// policies has each setting that the rule depends on.
var policies = [...]federation.DegradedPolicy{
	{FailuresOnly: true}, {}, {FailuresOnly: true, Dwell: 12 * time.Second, Ramp: 30 * time.Second}, {Off: true},
	{FailuresOnly: true, Objectives: federation.Objectives{LatencyP99: 700 * time.Millisecond, Availability: 990_000}},
	{Objectives: federation.Objectives{LatencyP99: 700 * time.Millisecond, Availability: 990_000}},
	{FailuresOnly: true},
}

// decisionsOf returns a hash for each kind of world that a seed generates.
func decisionsOf(seed uint64) string {
	line := fmt.Sprint(seed)
	for _, play := range []func(io.Writer){
		func(out io.Writer) { playWorld(out, Generate(seed), federation.DegradedMoveOnFailure) },
		func(out io.Writer) { playWorld(out, Generate(seed), federation.DegradedMove) },
		func(out io.Writer) { playWorld(out, GenerateReturn(seed), federation.DegradedMoveOnFailure) },
		func(out io.Writer) { playHistory(out, seed) },
	} {
		hash := fnv.New32a()
		play(hash)
		line += fmt.Sprintf(" %08x", hash.Sum32())
	}
	return line
}

func playWorld(out io.Writer, w *World, action federation.DegradedAction) {
	w.rate = min(w.rate, 60) // beyond that only the sample is judged
	f := newFleet(w, action)
	for q, a := range w.calls(w.requests(), f.serve) {
		_, _ = out.Write([]byte{byte(a.status), byte(a.took / time.Millisecond), byte(f.gateways[q.gateway].targets[0].State())}) //nolint:gosec // a hash
	}
}

// playHistory also has pods, evidence, and a change of the policy.
func playHistory(out io.Writer, seed uint64) {
	h, next := recoveryAfter(seed), time.Duration(0)
	h.phases[len(h.phases)-1].lasts = time.Minute
	h.policy, h.pods = policies[seed%uint64(len(policies))], seed%5 == 4 && h.workers == 0
	h.play(func(s *stage, p played) {
		if _, _ = out.Write([]byte{byte(p.cluster)}); s.ticked < next { //nolint:gosec // a hash
			return
		}
		if next = s.ticked + 3*time.Second; seed%6 == 5 && p.at > -10*time.Second {
			s.gateways[0].group.SetPolicy(policies[seed/6%uint64(len(policies))])
		}
		for _, t := range s.gateways[0].targets {
			d, _ := t.Evidence(s.ticked + time.Second)
			_, _ = fmt.Fprintf(out, "%#v %v %v", d, t.State(), t.Holds()) // the data of the evidence, not its wording
		}
	})
}

// A change of the rule that is meant passes after `-args -write 20`. `make bench-regret` judges it.
func TestDecisionsAreAsPinned(t *testing.T) {
	if *writeSeeds > 0 {
		var all strings.Builder
		for seed := range uint64(*writeSeeds) { //nolint:gosec // positive
			all.WriteString(decisionsOf(seed) + "\n")
		}
		if err := os.WriteFile(*pinned, []byte(all.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	file, err := os.ReadFile(*pinned)
	if err != nil || len(file) == 0 {
		t.Fatal("no decision is pinned: ", err)
	}
	for want := range strings.Lines(string(file)) {
		var seed uint64
		if _, err := fmt.Sscan(want, &seed); err != nil {
			t.Fatal(err)
		}
		if got := decisionsOf(seed); got != strings.TrimSpace(want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
