package policystore

import (
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// Each second of a drill would have every cluster write its presence and keep all anew.
func TestADrillsRunIsToldAtOnceAndIsNoContent(t *testing.T) {
	ca := identitytest.NewCA(t, "d")
	s, a := reader(t, ca.Source(operator("b")), nil), certificate(t, ca, operator("a"))
	put := func(i item, revision int64) weight {
		return s.event(&mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(i.key), Value: i.value, ModRevision: revision}})
	}
	if w := put(exportBy(t, a), 5); w != content {
		t.Fatalf("an export has weight %d", w)
	}
	run := federation.DrillRun{Run: "r1", Phase: federation.DrillInjected, Coordinator: "a"}
	w := put(signed(t, a, k.DrillRun("region"), must(schema.EncodeDrillRun(run, nil))), 6)
	if got := s.replica.state(6).DrillRuns["region"].Run; w <= presence || got != "r1" {
		t.Errorf("it has weight %d, and run %q is known", w, got)
	}
	if s.contentAt != 5 || s.history.known().Witness.Revision != 5 {
		t.Errorf("content is of revision %d, the witness of %d", s.contentAt, s.history.known().Witness.Revision)
	}
}

func TestFiguresOfADrillWaitAndWhatHasHappenedDoesNot(t *testing.T) {
	last := federation.Presence{Applied: 1, Calls: []federation.ServiceCalls{{Latency: time.Second}}, Drills: []federation.DrillReading{{Run: "r1", Connections: 10}}}
	change := func(f func(*federation.Presence)) federation.Presence {
		p := last
		p.Calls, p.Drills = append([]federation.ServiceCalls{}, last.Calls...), append([]federation.DrillReading{}, last.Drills...)
		f(&p)
		return p
	}
	for what, test := range map[string]struct {
		now  federation.Presence
		wait bool
	}{
		"more connections": {change(func(p *federation.Presence) { p.Drills[0].Connections++ }), true},
		"another latency":  {change(func(p *federation.Presence) { p.Calls[0].Latency++ }), true},
		"a failure":        {change(func(p *federation.Presence) { p.Drills[0].Failed++ }), false},
		"the fault's end":  {change(func(p *federation.Presence) { p.Drills[0].Lifted = true }), false},
		"another table":    {change(func(p *federation.Presence) { p.Applied++ }), false},
	} {
		if news(last, test.now, time.Second) == test.wait || !news(last, test.now, figuresPause) {
			t.Errorf("%s: told after a second is %t, after %s %t", what, !test.wait, figuresPause, news(last, test.now, figuresPause))
		}
	}
	if news(last, last, time.Hour) {
		t.Error("the same is told again")
	}
}
