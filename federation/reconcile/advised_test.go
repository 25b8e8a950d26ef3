package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestThatAMoveIsAdvisedIsToldToControllersAndItsSizeIsNot(t *testing.T) {
	port := federation.ServicePort{Service: checkout, Port: 80}
	says := func(on bool, want uint16) map[federation.ServicePort]routing.Decision {
		return map[federation.ServicePort]routing.Decision{port: {Port: port, Advised: on, Candidates: []routing.Candidate{{Cluster: "us-west", Want: want}}}}
	}
	var a advised
	for n, step := range []struct {
		decisions map[federation.ServicePort]routing.Decision
		told      bool
	}{{says(false, 0), false}, {says(true, 143), true}, {says(true, 571), false}, {says(false, 0), true}, {says(true, 143), true}, {nil, true}} {
		if got := a.look(step.decisions, uint64(n+1)); got != step.told { //nolint:gosec // small
			t.Errorf("step %d: told %t, want %t", n, got, step.told)
		}
	}
}
