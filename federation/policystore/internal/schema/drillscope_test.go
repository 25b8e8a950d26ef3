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
