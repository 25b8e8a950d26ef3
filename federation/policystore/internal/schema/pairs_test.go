package schema

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestPairsGiveWayToAllElseInAPresence(t *testing.T) {
	for length, fit := range map[int]bool{5: true, 55: false} {
		rates := federation.CallRates{Complete: true, Ports: map[federation.ServicePort]float64{}, Pairs: map[federation.CallPair]float64{}}
		for i := range federation.MaxCallRates {
			name := federation.ServiceName{Namespace: strings.Repeat("n", length), Name: fmt.Sprint(strings.Repeat("s", length), i)}
			port := federation.ServicePort{Service: name, Port: 80}
			rates.Ports[port], rates.Pairs[federation.CallPair{Caller: name, Port: port}] = 1, float64(i)
		}
		value, err := EncodePresence(federation.Presence{Rates: rates}, nil)
		if err != nil {
			t.Fatal(err)
		}
		read, err := DecodePresence(Ref{}, value)
		got := read.Rates
		if err != nil || !maps.Equal(got.Ports, rates.Ports) || maps.Equal(got.Pairs, rates.Pairs) != fit || got.MorePairs == fit || len(got.Pairs) == 0 {
			t.Errorf("names of %d: %d ports and %d pairs, more: %v, %v", length, len(got.Ports), len(got.Pairs), got.MorePairs, err)
		}
	}
}
