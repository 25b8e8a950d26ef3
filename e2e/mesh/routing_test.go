package mesh_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// says is where the commands' own output is kept, for the examples of docs/guide.
var says = flag.String("says", "", "file that gets what explain and simulate print in TestRouting")

// TestRouting is how traffic moves when nothing has failed outright.
func TestRouting(t *testing.T) {
	besideOthers(t)
	s := newScene(t)
	pods := s.grow(t)
	s.patch(t, `{"spill":{"threshold":"70%","ramp":"2s","dwell":"1s"}}`)
	t.Run("traffic follows the ready pods of a region in proportion, and ramps back", func(t *testing.T) { s.spills(t, pods) })
	t.Run("a cluster whose pods fail the health check is left and rejoined", s.leavesByHealthCheck)
	t.Run("each HTTP request of one connection goes where it should", s.routesRequests)
	t.Run("simulate says what the loss of a region would do", s.simulates)
	t.Run("a drain that leaves a service without a home is refused", s.refusesDrain)
	t.Run("in mode Advise nothing moves and the advice is told", func(t *testing.T) { s.advises(t, pods) })
	t.Run("pods that no node has room for count as missing", func(t *testing.T) { s.evicts(t, pods) })
	t.Run("a forbidden region serves nothing, though the others are cut off", s.resides)
}

// grow makes checkout's pods in us-east ten, and returns the eight new ones.
func (s *scene) grow(t *testing.T) []*testbed.Pod {
	t.Helper()
	east := s.world.Clusters["us-east"]
	var out []*testbed.Pod
	for n := 3; n <= 10; n++ {
		pod, err := east.StartPod(t.Context(), testbed.PodSpec{
			Namespace: "shop", Name: fmt.Sprintf("checkout-%d", n), Labels: map[string]string{"app": "checkout"},
			Addr: east.Site.PodAddr(n), Ports: map[string]uint16{"http": 8080},
		})
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, pod)
	}
	for _, pod := range out {
		if err := pod.AwaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// ready leaves n of us-east's ten pods ready.
func ready(pods []*testbed.Pod, n int) {
	for i, pod := range pods {
		pod.SetReady(i+2 < n) // the other two always are
	}
}

// keep writes down what a command has printed.
func keep(t *testing.T, command, out string) {
	t.Helper()
	t.Logf("$ causewayctl %s\n%s", command, out)
	if *says == "" {
		return
	}
	f, err := os.OpenFile(*says, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if _, err := fmt.Fprintf(f, "$ causewayctl %s\n%s\n", command, out); err != nil {
		t.Fatal(err)
	}
}

// explained is what eu-west's leader says of checkout, or else the trouble: between two leaders
// nobody answers.
func (s *scene) explained(t *testing.T) (answer explain.Service, trouble string) {
	t.Helper()
	out, err := s.ctl(t, "eu-west", "explain", "shop/checkout", "-o", "json")
	var all []explain.Service
	if err != nil || json.Unmarshal([]byte(out), &all) != nil || len(all) != 1 {
		return answer, fmt.Sprintf("explain: %v\n%s", err, out)
	}
	return all[0], ""
}

// awaitExplained waits until what eu-west's leader says of checkout is as wanted.
func (s *scene) awaitExplained(t *testing.T, want string, ok func(explain.Service) bool) {
	t.Helper()
	eventually(t, time.Minute, func() string {
		answer, trouble := s.explained(t)
		if trouble == "" && !ok(answer) {
			trouble = fmt.Sprintf("want %s, explain says %+v", want, answer)
		}
		return trouble
	})
}

// awaitShare waits until a cluster takes a part of the connections that eu-west makes, by the
// operator's word and by who answers.
func (s *scene) awaitShare(t *testing.T, cluster string, want float64) {
	t.Helper()
	const requests = 300
	// Four standard deviations: less than one run in 10,000 is off by chance. Where all or none
	// are wanted, 2 % may be strays: who answers late is left for the next one, by design.
	off := max(4*math.Sqrt(want*(1-want)/requests)+0.001, 0.021)
	eventually(t, 2*time.Minute, func() string { // gateways get the table a moment later
		answer, trouble := s.explained(t)
		if trouble != "" {
			return trouble
		}
		if !slices.ContainsFunc(answer.Candidates, func(c explain.Candidate) bool { return c.Cluster == cluster && math.Abs(c.Share-want) < 0.002 }) {
			return fmt.Sprintf("%s does not take %.3f: %+v", cluster, want, answer.Candidates)
		}
		if got := float64(s.answers(t, cluster, requests)) / requests; math.Abs(got-want) > off {
			return fmt.Sprintf("%s has answered %.3f of the requests, want %.3f", cluster, got, want)
		}
		return ""
	})
}

// answers counts how many of so many requests a cluster answers, some at a time: one after
// another, each would take two round trips.
func (s *scene) answers(t *testing.T, cluster string, requests int) int {
	t.Helper()
	var served atomic.Int32
	var group errgroup.Group
	group.SetLimit(15)
	for range requests {
		group.Go(func() error {
			who, err := s.client.First(t.Context())
			if strings.HasPrefix(who, cluster+"/") {
				served.Add(1)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	return int(served.Load())
}

func (s *scene) spills(t *testing.T, pods []*testbed.Pod) {
	for _, step := range []struct {
		ready int
		share float64
	}{{10, 1}, {8, 1}, {5, 0.714}, {3, 0.429}} {
		ready(pods, step.ready)
		s.awaitShare(t, "us-east", step.share)
	}
	out, err := s.ctl(t, "eu-west", "explain", "--verbose", "checkout", "-n", "shop")
	if err != nil || !strings.Contains(out, "4 more endpoints become ready") {
		t.Errorf("explain: %v\n%s", err, out)
	}
	keep(t, "explain --verbose checkout -n shop --from eu-west", out)
	ready(pods, 10)
	s.awaitShare(t, "us-east", 1)
}

// evicts takes five of us-east's ten pods away: no node has room for those that replace them.
func (s *scene) evicts(t *testing.T, pods []*testbed.Pod) {
	const replacement = `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"shop","name":"replacement-%d","labels":{"app":"checkout"}},
		"spec":{"containers":[{"name":"main","image":"process"}]}}`
	for i, pod := range pods[:5] {
		if err := s.world.Clusters["us-east"].Apply(t.Context(), fmt.Sprintf(replacement, i)); err != nil {
			t.Fatal(err)
		}
		if err := pod.Delete(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	s.awaitShare(t, "us-east", 0.714)
	s.kubectl(t, "us-east", "-n", "shop", "delete", "pod", "replacement-0", "replacement-1", "replacement-2", "replacement-3", "replacement-4")
	s.awaitShare(t, "us-east", 1) // five of the five that are wanted by now
}

func (s *scene) simulates(t *testing.T) {
	out, err := s.ctl(t, "eu-west", "simulate", "--lose", "region=us-east")
	if story.ExitCode(err) != 0 || !strings.Contains(out, "us-west 100.0%") {
		t.Errorf("a loss that us-west takes over exits with %d:\n%s", story.ExitCode(err), out)
	}
	keep(t, "simulate --lose region=us-east", out)
	load := filepath.Join(t.TempDir(), "calls.json")
	if err := os.WriteFile(load, []byte(`{"shop/checkout": {"eu-west": 3}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err = s.ctl(t, "eu-west", "simulate", "--lose", "region=us-east", "--load", load)
	if story.ExitCode(err) == 1 || !strings.Contains(out, "150% OVER") {
		t.Errorf("a load of 3 endpoints on the 2 that are left exits with %d:\n%s", story.ExitCode(err), out)
	}
	keep(t, "simulate --lose region=us-east --load calls.json", out)
	out, err = s.ctl(t, "eu-west", "simulate", "--lose", "region=us-east", "--lose", "region=us-west")
	if story.ExitCode(err) != 2 || !strings.Contains(out, "no cluster is left to serve eu-west") {
		t.Errorf("a loss of both exits with %d:\n%s", story.ExitCode(err), out)
	}
	keep(t, "simulate --lose region=us-east --lose region=us-west", out)
	if out, err = s.ctl(t, "eu-west", "simulate", "--each-region"); story.ExitCode(err) != 0 {
		t.Errorf("--each-region exits with %d:\n%s", story.ExitCode(err), out)
	}
	if out, err = s.ctl(t, "eu-west", "simulate", "--lose", "region=mars"); story.ExitCode(err) != 1 || !strings.Contains(out, "no member matches") {
		t.Errorf("a region that nobody has exits with %d:\n%s", story.ExitCode(err), out)
	}
}

func (s *scene) drains(t *testing.T) {
	results, _ := s.under(t, 0, func() {
		if out, err := s.ctl(t, "eu-west", "drain", "region", "us-east", "--for", "10m", "--reason", "maintenance"); err != nil || !strings.Contains(out, "shop/checkout:80") {
			t.Fatal(err, out)
		}
		s.awaitShare(t, "us-east", 0)
		if out, err := s.ctl(t, "eu-west", "undrain", "region", "us-east"); err != nil {
			t.Fatal(err, out)
		}
		s.awaitShare(t, "us-east", 1)
	})
	if failed := load.Failed(results); failed > 0 {
		t.Errorf("%d of %d requests failed", failed, len(results))
	}
}

func (s *scene) refusesDrain(t *testing.T) {
	if out, err := s.ctl(t, "eu-west", "drain", "region", "us-east"); err != nil {
		t.Fatal(err, out)
	}
	s.awaitShare(t, "us-east", 0)
	if out, err := s.ctl(t, "eu-west", "drain", "region", "us-west"); err == nil {
		t.Errorf("a drain of the last home is accepted:\n%s", out)
	}
	s.awaitShare(t, "us-west", 1)
	if out, err := s.ctl(t, "eu-west", "undrain", "region", "us-east"); err != nil {
		t.Fatal(err, out)
	}
	s.awaitShare(t, "us-east", 1)
}

func (s *scene) advises(t *testing.T, pods []*testbed.Pod) {
	s.patch(t, `{"mode":"Advise"}`)
	s.awaitExplained(t, "the mode Advise", func(answer explain.Service) bool { return answer.Mode == "Advise" })
	ready(pods, 3)
	s.awaitExplained(t, "advice", func(answer explain.Service) bool { return answer.Advised })
	s.awaitShare(t, "us-east", 1)
	eventually(t, 20*time.Second, func() string {
		if got := s.kubectl(t, "eu-west", "-n", "shop", "get", "events", "-o", `jsonpath={.items[?(@.reason=="MoveAdvised")].message}`); !strings.Contains(got, "us-west 57.1 %") {
			return "no event says what would move: " + got
		}
		return ""
	})
	ready(pods, 10)
	s.patch(t, `{"mode":"Automatic"}`)
	s.awaitShare(t, "us-east", 1)
}

// resides forbids us-west, then cuts the only region off that is allowed: calls have to fail.
func (s *scene) resides(t *testing.T) {
	for name := range s.world.Clusters {
		locations := `[{"cluster":"eu-west","region":"eu-west"},{"cluster":"us-east","region":"us-east"},{"cluster":"us-west","region":"us-west"}]`
		s.kubectl(t, name, "patch", "meshfederation", strings.TrimPrefix(strings.TrimSpace(s.kubectl(t, name, "get", "meshfederations", "-o", "name")), "meshfederation.federation.causeway.dev/"),
			"--type=merge", "-p", `{"spec":{"authority":{"locations":`+locations+`}}}`)
	}
	s.patch(t, `{"residency":{"deniedRegions":["us-west"],"maxPolicyAge":"1h"}}`)
	s.awaitExplained(t, "us-west to be forbidden", func(answer explain.Service) bool {
		return slices.ContainsFunc(answer.Candidates, func(c explain.Candidate) bool { return c.Cluster == "us-west" && c.Reason == "Forbidden" })
	})
	s.awaitShare(t, "us-east", 1)
	results, fault := s.under(t, 6*time.Second, func() {
		if err := s.world.Clusters["us-east"].Isolate(true); err != nil {
			t.Fatal(err)
		}
	})
	failed := 0
	for _, r := range results {
		if strings.HasPrefix(r.Served, "us-west/") {
			t.Fatalf("us-west has answered %s after the fault", r.Scheduled.Sub(fault))
		}
		if r.Err != nil {
			failed++
		}
	}
	if failed == 0 {
		t.Error("no request failed while the only allowed region was cut off: the run shows nothing")
	}
	out, err := s.ctl(t, "eu-west", "explain", "--verbose", "checkout", "-n", "shop")
	if err != nil || !strings.Contains(out, "deniedRegions forbids us-west") {
		t.Errorf("explain: %v\n%s", err, out)
	}
	keep(t, "explain --verbose checkout -n shop --from eu-west", out)
	if err := s.world.Clusters["us-east"].Isolate(false); err != nil {
		t.Fatal(err)
	}
}
