package coordinator

import (
	"log/slog"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// fixedSource has inputs that never change.
type fixedSource struct{ drills drill.Inputs }

func (s fixedSource) RolloutInputs() (rollout.Inputs, time.Duration) { return rollout.Inputs{}, 0 }
func (s fixedSource) DrillInputs() (drill.Inputs, time.Duration)     { return s.drills, time.Second }
func (s fixedSource) Subscribe() (<-chan struct{}, func())           { return nil, func() {} }

func TestACoordinatorThatIsElectedAgainKnowsWhyItHadLeft(t *testing.T) {
	requested := []federation.Drill{{Origin: "us-east", Name: "d", Run: "1", DrillSpec: federation.DrillSpec{
		Target: federation.DrillTarget{Cluster: "us-west", ControlPlane: federation.PartPolicyStore},
		Fault:  federation.Fault{Kind: federation.FaultBlackHole}, Duration: 20 * time.Second,
	}}}
	source := fixedSource{drill.Inputs{
		Self: "us-west", Drills: requested, Standing: requested, Wall: time.Now(),
		Members:  map[federation.ClusterName]federation.Member{"us-west": {Name: "us-west", Region: "us-west"}, "us-east": {Name: "us-east", Region: "us-east"}},
		Presence: map[federation.ClusterName]federation.Presence{"us-west": {}, "us-east": {}},
	}}
	c := drills{source: source, log: slog.New(slog.DiscardHandler)}
	c.coordinate(t.Context(), policystore.Leadership{}) // resigns without a write
	in, now := source.DrillInputs()
	if d, _ := drill.Step(in, now, c.state); d.Resign || len(d.Put) != 1 || d.Put[0].Reason != drill.ReasonNoCoordinator {
		t.Errorf("it decides %+v", d)
	}
}
