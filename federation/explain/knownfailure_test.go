package explain

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestALossIsBrokenIfItsStandbyHasFailedACheckOrADrill(t *testing.T) {
	for want, impact := range map[LossOutcome]Impact{
		LossFailsOver:   {},
		LossCheckFails:  {FailingCheck: []federation.ClusterName{"us-west"}},
		LossDrillFailed: {Proof: &Proof{Drill: "weekly"}},
	} {
		impact.Callers = []ImpactCaller{{Cluster: "eu-west", Before: map[string]float64{"us-east": 1}, After: map[string]float64{"us-west": 1}}}
		s := Simulation{Services: []Impact{impact}}
		s.Conclude("us-east", nil)
		if broken := want != LossFailsOver; s.Services[0].Outcome != want || s.Broken != broken || (s.Tone == ToneBad) != broken {
			t.Errorf("%s: the outcome is %s, broken %t, and the tone %s", want, s.Services[0].Outcome, s.Broken, s.Tone)
		}
	}
}
