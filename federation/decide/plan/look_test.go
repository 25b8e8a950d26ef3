package plan

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAPreflightCheckHasEveryPortThatMoves(t *testing.T) {
	var p Plan
	for n := range uint16(3 * federation.MaxLookPorts) {
		p.Services = append(p.Services, Service{Port: federation.ServicePort{Port: n}, Destinations: []Destination{{}}})
	}
	if got := len(p.Look().Ports); got != len(p.Services) {
		t.Errorf("%d of %d ports are checked", got, len(p.Services))
	}
}
