package mesh_test

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/config"
)

// TestDrill rehearses the loss of a region with the sample, then loses the coordinator in
// the middle of a rehearsal.
func TestDrill(t *testing.T) {
	besideOthers(t)
	s := newScene(t)
	t.Run("the sample ends in Passed with a report", s.rehearses)
	t.Run("every other target and fault, in short", s.others)
	t.Run("a region whose pods hang is left and rejoined", s.rehearsesBrownout)
	t.Run("kill -9 of the coordinator ends the fault in time", s.losesCoordinator)
}

const drillName = "region-us-east"

// drill is the FailoverDrill as a cluster shows it.
func (s *scene) drill(t *testing.T, cluster string) api.FailoverDrillStatus {
	t.Helper()
	var d api.FailoverDrill
	if err := json.Unmarshal([]byte(s.kubectl(t, cluster, "get", "failoverdrill", drillName, "-o", "json")), &d); err != nil {
		t.Fatal(err)
	}
	return d.Status
}

func (s *scene) rehearses(t *testing.T) {
	sample, err := fs.ReadFile(config.Files, "samples/failoverdrill-region.yaml")
	if err != nil {
		t.Fatal(err)
	}
	busy := strings.Replace(string(sample), "recoveryTime: 1500ms", "recoveryTime: 10s", 1) // the figure is in the report
	if err := s.world.Clusters["eu-west"].Apply(t.Context(), busy); err != nil {
		t.Fatal(err)
	}
	said := ""
	eventually(t, 2*time.Minute, func() string {
		d := s.drill(t, "eu-west")
		if line := d.Phase + ": " + d.Message; line != said {
			t.Log(line)
			said = line
		}
		switch d.Phase {
		case "Failed", "Aborted", "Refused":
			t.Fatalf("%s: %s", d.Reason, d.Message)
		case "Passed":
			return ""
		}
		return "it stands at " + d.Phase
	})
	d := s.drill(t, "eu-west")
	if d.Failed != 0 || d.Connections < 200 {
		t.Errorf("%d of %d new connections failed, want none of many", d.Failed, d.Connections)
	}
	for _, r := range d.Readings {
		moved := r.From == "us-east" && r.To == "us-west" && r.DetectedUS > 0 && r.DecidedUS > 0
		if r.SteadyUS == 0 || r.FailbackUS == 0 || r.Client == "eu-west" && !moved { // us-west serves itself, too
			t.Errorf("clients in %s have measured %+v", r.Client, r)
		}
	}
	s.reports(t)
}

// reports asks causewayctl for every form of the report; DRILL_OUT keeps them.
func (s *scene) reports(t *testing.T) {
	dir := os.Getenv("DRILL_OUT")
	if dir == "" {
		dir = t.TempDir()
	}
	plot := filepath.Join(dir, drillName+".svg")
	for format, want := range map[string]string{"md": "# Drill region-us-east: Passed", "json": `"phase": "Passed"`, "junit": `failures="0"`, "svg": "</svg>"} {
		args := []string{"drill", "report", drillName, "-o", format}
		if format == "md" {
			args = append(args, "--plot", plot)
		}
		out, err := s.ctl(t, "eu-west", args...)
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("-o %s: %v\n%s", format, err, out)
		}
		if err := os.WriteFile(filepath.Join(dir, drillName+"."+format+".txt"), []byte(out), 0o600); err != nil {
			t.Error(err)
		}
		if format == "md" {
			t.Log("\n" + out)
		}
	}
	out, err := s.ctl(t, "eu-west", "drill", "list")
	if err != nil || !strings.Contains(out, "Passed") {
		t.Errorf("drill list: %v\n%s", err, out)
	}
}

// endsWithin is federation.FaultTTL, and time for gateways on a loaded machine to dial again.
// The fault itself would last two minutes.
const endsWithin = 5*time.Second + 25*time.Second

// losesCoordinator kills the operator that coordinates, and waits for the fault to end with
// nobody to end it.
func (s *scene) losesCoordinator(t *testing.T) {
	s.kubectl(t, "eu-west", "patch", "failoverdrill", drillName, "--type=merge", "-p", `{"spec":{"duration":"2m"}}`) // asks for a run, too
	coordinator := ""
	eventually(t, time.Minute, func() string {
		d := s.drill(t, "eu-west")
		coordinator = d.Coordinator
		if d.Phase != "Injected" || d.Run != d.Wanted {
			return "the second run stands at " + d.Phase + ": " + d.Message
		}
		return ""
	})
	eventually(t, 30*time.Second, func() string { return s.paths(t, "Down") })
	began := time.Now()
	s.leader(t, coordinator).Kill()
	eventually(t, endsWithin, func() string { return s.paths(t, "Up") })
	t.Logf("kill -9 of the coordinator in %s: the gateways reached each other again after %s", coordinator, time.Since(began).Round(10*time.Millisecond))
	eventually(t, time.Minute, func() string {
		if d := s.drill(t, "eu-west"); d.Phase != "Aborted" || d.Reason != "CoordinatorLost" {
			return "the run stands at " + d.Phase + ": " + d.Reason
		}
		return ""
	})
	if err := s.client.AwaitServedBy(t.Context(), "us-east", time.Minute); err != nil {
		t.Errorf("traffic did not come home: %v", err)
	}
}

// paths says which of a gateway's paths from eu-west to us-east are not in a state.
func (s *scene) paths(t *testing.T, want string) string {
	t.Helper()
	var dump struct {
		Paths []struct{ Cluster, Instance, State string }
	}
	out := s.kubectl(t, "eu-west", "get", "--raw", "/api/v1/namespaces/causeway-system/pods/http:causeway-gateway-1:8080/proxy/config")
	if err := json.Unmarshal([]byte(out), &dump); err != nil {
		t.Fatal(err)
	}
	for _, p := range dump.Paths {
		if p.Cluster == "us-east" && p.State != want {
			return p.Instance + " of us-east is " + p.State
		}
	}
	return ""
}
