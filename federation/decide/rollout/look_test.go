package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAWavesWarningStaysUntilAnotherReplacesIt(t *testing.T) {
	for want, warnings := range map[string][]string{"first": {"first", ""}, "second": {"first", "second"}} {
		plan := &federation.RolloutPlan{Waves: []federation.Wave{region("a"), region("b")}, Bake: time.Second, MaxErrors: federation.Measure{Known: true, PerMille: 50}}
		r := newRig(plan, "a1", "b1")
		r.in.Look = func(_ federation.Policy, callers []federation.ClusterName) Outlook {
			return Outlook{Warning: warnings[len(callers)-1]}
		}
		r.tick(300)
		if got := r.record(); got.Phase != federation.RolloutCompleted || !strings.HasSuffix(got.Message, "move: "+want) || strings.Count(got.Message, "warning") != 1 {
			t.Errorf("want %q in %+v", want, got)
		}
	}
}
