package drillagent

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
)

func TestAPlaceIsStruckOnlyWhileALiveDrillCutsItOffWhole(t *testing.T) {
	west := federation.DrillTarget{Region: "us-west"}
	slow, over := injected(2, west), injected(2, west)
	slow.DrillSpec.Fault.Kind, over.Phase = federation.FaultDelay, federation.DrillRestoring
	hung := injected(2, west)
	hung.DrillSpec.Fault.Kind = federation.FaultHang
	for name, c := range map[string]struct {
		run  federation.DrillRun
		want int
	}{
		"a region":        {injected(2, west), 1},
		"one service":     {injected(2, federation.DrillTarget{Cluster: "us-west", Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}}), 1},
		"one gateway":     {injected(2, federation.DrillTarget{Cluster: "us-west", Gateway: "gw-0"}), 0},
		"a control plane": {injected(2, federation.DrillTarget{Cluster: "us-west", ControlPlane: federation.PartGossip}), 0},
		"a delay":         {slow, 0},
		"a brownout":      {hung, 0},
		"lifted":          {over, 0},
	} {
		r := newRelay()
		r.see(time.Second, injected(1, c.run.DrillSpec.Target))
		if r.see(2*time.Second, c.run); len(r.Struck()) != c.want {
			t.Errorf("%s: struck %v", name, r.Struck())
		}
		if r.see(2*time.Second+drill.Holds, c.run); len(r.Struck()) != 0 {
			t.Errorf("%s: still struck without the coordinator's heartbeats", name)
		}
	}
}
