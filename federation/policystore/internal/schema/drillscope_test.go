package schema

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestADrillsScopeIsStoredAndThenCleared(t *testing.T) {
	var value []byte
	for _, want := range [][]federation.DrillScope{{{Drill: "d", Run: "1"}, {Drill: "e", Run: "2", Ports: 17}}, nil} {
		var err error
		if value, err = EncodePresence(federation.Presence{DrillScopes: want}, value); err != nil {
			t.Fatal(err)
		}
		if got, err := DecodePresence(Ref{}, value); err != nil || !slices.Equal(got.DrillScopes, want) {
			t.Errorf("got %+v, want %+v: %v", got.DrillScopes, want, err)
		}
	}
}

func TestASummaryOfADrillIsBounded(t *testing.T) {
	sent := federation.DrillSummary{Measured: 1 << 30, Failing: 1, Recovery: 2 * maxDrillTime, Missed: []federation.DrillObjective{"other", federation.ObjectiveLatency}}
	value, err := EncodePresence(federation.Presence{DrillScopes: []federation.DrillScope{{Drill: "d", Summary: &sent}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	p, err := DecodePresence(Ref{}, value)
	if err != nil {
		t.Fatal(err)
	}
	if got := p.DrillScopes[0].Summary; got.Measured != federation.MaxDrillPorts || got.Failing != 1 || got.Recovery != maxDrillTime || len(got.Missed) != 1 {
		t.Errorf("the summary is %+v", got)
	}
}
