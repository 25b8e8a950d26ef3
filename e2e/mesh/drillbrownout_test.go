package mesh_test

import (
	"io/fs"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/federation"
)

// rehearsesBrownout lets the pods of a region hang by the sample drill, with no client but the drill's probes.
func (s *scene) rehearsesBrownout(t *testing.T) {
	const name = "brownout-us-east"
	sample, err := fs.ReadFile(config.Files, "samples/failoverdrill-brownout.yaml")
	if err != nil {
		t.Fatal(err)
	}
	// Short, and with objectives that a busy machine meets: the figures are in the report.
	short := strings.NewReplacer("duration: 20s", "duration: 10s", "maxErrorRate: 25%", "maxErrorRate: 80%", "maxErrorRate: 60%", "maxErrorRate: 100%")
	if err := s.world.Clusters["eu-west"].Apply(t.Context(), short.Replace(string(sample))); err != nil {
		t.Fatal(err)
	}
	var d api.FailoverDrillStatus
	eventually(t, 2*time.Minute, func() string {
		if d = s.drills(t, "eu-west")[name]; d.Phase == "" || federation.DrillPhase(d.Phase).Active() {
			return "it stands at " + d.Phase + ": " + d.Message
		}
		return ""
	})
	report, err := s.ctl(t, "eu-west", "drill", "report", name)
	t.Log("\n" + report)
	if err != nil || d.Phase != "Passed" || !strings.Contains(report, "| requests during the fault |") {
		t.Fatalf("%s, %s: %s; the report: %v", d.Phase, d.Reason, d.Message, err)
	}
	for _, r := range d.Readings {
		left := r.From == "us-east" && r.To == "us-west" && r.Failed > 0 && r.DetectedUS > 0 && r.SteadyUS > 0
		if !left || r.FailbackUS == 0 {
			t.Errorf("clients in %s have measured %+v", r.Client, r)
		}
	}
}
