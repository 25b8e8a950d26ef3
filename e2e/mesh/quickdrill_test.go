package mesh_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
)

// quick is a drill of five seconds.
type quick struct {
	name, target, fault string // target and fault as a manifest has them
	// shows says what the fault has not left behind, in logs or in what clients of eu-west
	// have measured.
	shows func(*scene, *testing.T, api.DrillReading) string
}

// others are short drills of every target and fault that the sample does not rehearse. Those of
// one row are under way at the same time, so they must leave each other something to measure:
// who has lost the policy store hears of no other drill, and is the target of all beside it.
func (s *scene) others(t *testing.T) {
	s.returnsQuickly(t)
	lost := "us-west"
	if s.drill(t, "eu-west").Coordinator == lost { // it would have to give its office up first
		lost = "us-east"
	}
	for _, row := range [][]quick{
		{
			{"policy-store", "{cluster: " + lost + ", controlPlane: PolicyStore}", "{type: BlackHole}", cutsOff(lost, "PolicyStore")},
			{"gateway", "{cluster: " + lost + ", gateway: causeway-gateway-1}", "{type: BlackHole}", losesPath("eu-west", lost, `"gateway":"causeway-gateway-1"`)},
			{"certificates", "{cluster: " + lost + "}", "{type: ExpiredCertificate}", losesPath("eu-west", lost, "expired")},
		},
		{
			{"api-server", "{region: " + lost + ", controlPlane: APIServer}", "{type: BlackHole}", cutsOff(lost, "APIServer")},
			{"gossip", "{cluster: eu-west, controlPlane: Gossip}", "{type: BlackHole}", cutsOff("eu-west", "Gossip")},
		},
		{ // not beside api-server: a cluster whose leading operator changes lets its faults run out
			{"link", "{link: {from: us-west, to: us-east}}", "{type: BlackHole}", losesPath("us-west", "us-east", "")},
		},
		{ // what is only worse; others would not be steady beside it
			{"delay", "{cluster: us-east}", "{type: Delay, delay: 100ms, jitter: 20ms}", takes(128 * time.Millisecond)},
			{"loss", "{link: {from: eu-west, to: us-east}}", "{type: Loss, percent: 10}", nil},
		},
		{ // alone: beside those two its clients may have left already
			{"capacity", "{cluster: us-east, service: {namespace: shop, name: checkout}}", "{type: Capacity, percent: 50}", goesRound},
		},
	} {
		s.rehearse(t, row)
	}
}

// rehearse runs drills together until all have passed.
func (s *scene) rehearse(t *testing.T, row []quick) {
	t.Helper()
	var manifest strings.Builder
	for _, q := range row {
		fmt.Fprintf(&manifest, "---\napiVersion: %s\nkind: FailoverDrill\nmetadata: {name: %s}\nspec: {target: %s, fault: %s, duration: 5s, guards: {maxConcurrent: 4}}\n",
			api.GroupVersion, q.name, q.target, q.fault)
	}
	if err := s.world.Clusters["eu-west"].Apply(t.Context(), manifest.String()); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	ended, phases := map[string]api.FailoverDrillStatus{}, map[string]string{}
	eventually(t, time.Minute, func() string {
		all, waiting := s.drills(t, "eu-west"), ""
		for _, q := range row {
			d := all[q.name]
			if phases[q.name] != d.Phase {
				t.Logf("%s %s: %s", time.Since(began).Round(100*time.Millisecond), q.name, d.Phase)
				phases[q.name] = d.Phase
			}
			if d.Phase == "" || federation.DrillPhase(d.Phase).Active() {
				waiting = q.name + " is not over"
			} else {
				ended[q.name] = d
			}
		}
		return waiting
	})
	t.Logf("%d drills took %s", len(row), time.Since(began).Round(100*time.Millisecond))
	for _, q := range row {
		d := ended[q.name]
		t.Logf("%s: %s, %s: %s", q.name, d.Phase, d.Reason, d.Message)
		if d.Phase != "Passed" || d.Connections == 0 {
			t.Errorf("%s is %s after %d connections: %+v", q.name, d.Phase, d.Connections, d.Readings)
			continue
		}
		for _, r := range d.Readings {
			if r.Client != "eu-west" || q.shows == nil {
				continue
			}
			if lacks := q.shows(s, t, r); lacks != "" {
				t.Errorf("%s has passed, but %s: %+v", q.name, lacks, r)
			}
		}
	}
}

// drills are all that a cluster shows, by name.
func (s *scene) drills(t *testing.T, cluster string) map[string]api.FailoverDrillStatus {
	t.Helper()
	var list api.FailoverDrillList
	if err := json.Unmarshal([]byte(s.kubectl(t, cluster, "get", "failoverdrills", "-o", "json")), &list); err != nil {
		t.Fatal(err)
	}
	out := map[string]api.FailoverDrillStatus{}
	for _, d := range list.Items {
		out[d.Name] = d.Status
	}
	return out
}

// logged says whether one of the processes has written a line.
func logged(t *testing.T, pods []*testbed.Pod, line string) bool {
	t.Helper()
	pattern := regexp.MustCompile(line)
	for _, p := range pods {
		log, err := os.ReadFile(p.Process.Log)
		if err != nil {
			t.Fatal(err)
		}
		if pattern.Match(log) {
			return true
		}
	}
	return false
}

// cutsOff wants the operators of a cluster to have lost connections to a part of their
// control plane.
func cutsOff(cluster, part string) func(*scene, *testing.T, api.DrillReading) string {
	return func(s *scene, t *testing.T, _ api.DrillReading) string {
		if !logged(t, s.Operators[cluster], `a drill is cutting this operator's connections.*"part":"`+part+`".*"connections":[1-9]`) {
			return "no operator of " + cluster + " has lost a connection"
		}
		return ""
	}
}

// losesPath wants the gateways of a cluster to have found a path to another one dead, for
// a cause or at a gateway.
func losesPath(from, to, pattern string) func(*scene, *testing.T, api.DrillReading) string {
	return func(s *scene, t *testing.T, _ api.DrillReading) string {
		if !logged(t, s.Gateways[from], `path to peer gateway.*"cluster":"`+to+`".*(`+pattern+`).*"Down"|path to peer gateway.*"cluster":"`+to+`".*"Down".*(`+pattern+`)`) {
			return "no gateway of " + from + " has lost its path to " + to
		}
		return ""
	}
}

// goesRound wants connections to have needed a second try.
func goesRound(_ *scene, _ *testing.T, r api.DrillReading) string {
	if r.DetectedUS == 0 {
		return "no connection has gone round it"
	}
	return ""
}

// takes wants every connection to have taken so long.
func takes(least time.Duration) func(*scene, *testing.T, api.DrillReading) string {
	return func(_ *scene, _ *testing.T, r api.DrillReading) string {
		for n, count := range r.During {
			if bound := time.Millisecond << n; bound <= least && count > 0 {
				return fmt.Sprintf("%d connections took at most %s", count, bound)
			}
		}
		return ""
	}
}
