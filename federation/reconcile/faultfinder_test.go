package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestAFailedCheckAwaitsFailbackOnlyWhereItMovesCalls(t *testing.T) {
	for _, c := range []struct {
		rules federation.Rules
		held  bool
	}{
		{federation.Rules{}, true},
		{federation.Rules{Degraded: federation.DegradedReport}, false},
		{federation.Rules{Mode: federation.ModeManual}, false},
		{federation.Rules{Mode: federation.ModeAdvise}, false},
	} {
		c.rules.HoldAfter = 10 * time.Second
		policies := []*federation.Policy{{Order: 1, PolicyVersion: federation.PolicyVersion{Targets: []federation.ServiceName{checkout}, Rules: c.rules}}}
		r, timer, state, failures := ready(), failureTimer{}, routing.State{}, map[exporterOf]failure{}
		for r.now = time.Second; r.now < time.Minute; r.now += time.Second {
			in := checked(0, 0)
			if r.now > 20*time.Second {
				in = checked(1000, 0)
			}
			in.Policies, in.Egress = policies, r.in.Local.Egress
			var result routing.Result
			result, state = routing.Compute(in, state, r.now)
			failures = timer.update(r.round(), &degradations{decisions: result.Decisions}, nil, true)
		}
		if f, fails := failures[exporterOf{checkout, "us-east"}]; fails != c.held || f.waits != "" {
			t.Errorf("%q: %+v", c.rules.Words(), failures)
		}
	}
}
