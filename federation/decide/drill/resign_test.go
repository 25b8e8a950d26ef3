package drill

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestADrillThatTakesItsOfficeFromTheOnlyCoordinatorIsRefused(t *testing.T) {
	for _, part := range []federation.ControlPlane{federation.PartPolicyStore, federation.PartAPIServer} {
		t.Run(string(part), func(t *testing.T) {
			r := newRig(t)
			r.ask("office", "a", func(d *federation.Drill) {
				d.DrillSpec.Target = federation.DrillTarget{Cluster: "a", ControlPlane: part}
			})
			r.ask("region", "b", nil)
			d, again := Step(r.in, r.now, r.state)
			if !d.Resign || len(d.Put) != 0 {
				t.Fatalf("the coordinator does not leave its office to others: %+v", d)
			}
			r.state = again // nobody else has taken it
			r.step()
			r.want("office", federation.DrillRefused, ReasonNoCoordinator)
			r.want("region", federation.DrillBaseline, ReasonBeginsAfter)
		})
	}
}
