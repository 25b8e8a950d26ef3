package mesh_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// TestFailover is the short end-to-end run of `make test`: install, export a service, lose a region, get it back.
func TestFailover(t *testing.T) {
	besideOthers(t)
	s := newScene(t)
	s.tells(t) // waits until the client's cluster knows both regions
	s.losesRegion(t)
}

// TestThreeRegions is the federation as a user has it. The parts share one world
// and run in order: what is killed is not restarted.
func TestThreeRegions(t *testing.T) {
	besideOthers(t)
	s := newScene(t)
	s.chapter(t, "kubectl shows every kind, ready", s.shows)
	s.chapter(t, "operators and gateways have a pod's rights", s.restricted)
	s.chapter(t, "a standby says that it stands by", s.standsBy)
	s.chapter(t, "causewayctl tells what the operator decided", s.tells)
	s.chapter(t, "an edit of an EffectivePolicy is refused with a word on where to go", s.readOnly)
	s.returnsQuickly(t)
	w := s.newWatch(t)
	counted := s.chapter(t, "Prometheus has a client's requests by region pair and status", func(t *testing.T) { s.countsRequests(t, w) })
	s.chapter(t, "Prometheus answers every query of a healthy federation's dashboards", w.watches, counted)
	leased := s.chapter(t, "Prometheus has the lease of an active cluster", func(t *testing.T) { s.showsLease(t, w) })
	degraded := s.chapter(t, "a region that answers 500 is told as degraded in every view", func(t *testing.T) { s.tellsDegraded(t, w) })
	drilled := s.chapter(t, "Prometheus has the recovery times of a drill", func(t *testing.T) { s.timesDrill(t, w) })
	held := s.chapter(t, "Prometheus has a failed destination and a hold", func(t *testing.T) { s.exposesHold(t, w) })
	lost := s.chapter(t, "a lost region costs no request on a new connection", s.losesRegion)
	hung := s.chapter(t, "gateways that hang are left, and told as hanging", s.hangs)
	silent := s.chapter(t, "a lost API server is told and nothing moves", s.losesAPIServer)
	s.chapter(t, "Prometheus answers the queries that faults are for, and rules have seen them", w.watched,
		counted, leased, degraded, drilled, held, lost, hung, silent)
	r := s.callRuledInEurope(t) // their refusals would have raised alerts
	s.chapter(t, "an unknown region in an order changes nothing in force", s.unknownRegion)
	s.chapter(t, "a missing issuer is told and the identity stays", s.missingIssuer)
	s.chapter(t, "an unreachable policy store is told and nothing stops", s.unreachableStore)
	s.chapter(t, "a wrong CA of the policy store is told and nothing stops", s.wrongStoreCA)
	s.chapter(t, "a second MeshFederation changes nothing", s.secondFederation)
	s.chapter(t, "a name that is taken is told and its owner is not disturbed", s.nameTaken)
	s.chapter(t, "a leader whose predecessors are forgotten leads above what peers know of them", s.losesLease)
	r.served(t) // without the store the fence closes
	s.chapter(t, "kill -9 of the policy store costs nothing", func(t *testing.T) { s.kills(t, s.Store) })
	s.chapter(t, "an upgrade of every gateway under 200 requests/s fails none", s.upgrades)
	s.chapter(t, "kill -9 of each gateway of a region costs what was in flight on it", s.killsEach)
	s.chapter(t, "kill -9 of a client's gateway costs what was in flight on it", func(t *testing.T) { s.kills(t, s.Gateways["eu-west"][0].Process) })
	s.chapter(t, "kill -9 of the leading operator costs nothing", func(t *testing.T) { s.kills(t, s.leader(t, "eu-west")) })
	s.chapter(t, "no operator was refused anything by its API server", s.neverForbidden)
	s.chapter(t, "between clusters only TLS was seen", s.onlyTLS)
}

// kubectlLimit bounds one call of kubectl with all its attempts: more than any --timeout in here.
const kubectlLimit = 90 * time.Second

// kubectl ends the test if it fails. A get is tried again before: polls must outlive an API server
// that is late for a moment.
func (s *scene) kubectl(t *testing.T, cluster string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), kubectlLimit)
	defer cancel()
	looks, attempt := slices.Contains(args, "get"), kubectlLimit
	if looks {
		attempt = kubectlLimit / 3
	}
	for {
		one, stop := context.WithTimeout(ctx, attempt)
		out, err := s.world.Clusters[cluster].Kubectl(one, nil, args...)
		stop()
		if err == nil {
			return out
		}
		if !looks || ctx.Err() != nil {
			t.Fatalf("kubectl %s: %v", strings.Join(args, " "), err)
		}
		<-time.After(500 * time.Millisecond)
	}
}

// eventually polls until check says nothing, at most limit.
var eventually = polltest.Eventually

var noError = story.Must

func (s *scene) shows(t *testing.T) {
	for name := range s.world.Clusters {
		eventually(t, 20*time.Second, func() string {
			ready := s.kubectl(t, name, "get", "meshfederations", "-o", `jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}/{.items[*].status.memberCount}`)
			if ready != "True/3" {
				return name + ": MeshFederation is " + ready
			}
			if got := s.kubectl(t, name, "-n", "shop", "get", "serviceimports", "checkout", "-o", "jsonpath={.status.clusters[*].cluster}"); got != "us-east us-west" {
				return name + ": ServiceImport names the clusters " + got
			}
			if got := s.kubectl(t, name, "-n", "shop", "get", "effectivepolicies", "-o", "jsonpath={.items[*].spec.origin}"); got != "eu-west" {
				return name + ": EffectivePolicy's origin is " + got
			}
			return ""
		})
	}
	eventually(t, 20*time.Second, func() string { // others see the policy before its author has written so
		accepted := s.kubectl(t, "eu-west", "-n", "shop", "get", "routingpolicy", "checkout", "-o", `jsonpath={.status.conditions[?(@.type=="Accepted")].status}`)
		if accepted != "True" {
			return "RoutingPolicy is Accepted=" + accepted
		}
		return ""
	})
	t.Log("\n" + s.kubectl(t, "eu-west", "get", "serviceimports,routingpolicies,effectivepolicies,meshfederations", "-A"))
}

// readOnly waits for the refusal: an API server takes up admission policies in its own time.
func (s *scene) readOnly(t *testing.T) {
	patch := []string{"-n", "shop", "patch", "effectivepolicy", "eu-west.checkout", "--type=merge", "-p", `{"metadata":{"labels":{"tried":"yes"}}}`}
	for name, c := range s.world.Clusters {
		eventually(t, 30*time.Second, func() string {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			out, err := c.Kubectl(ctx, nil, patch...)
			if err == nil {
				return name + " takes an edit: " + out
			}
			if says := fmt.Sprint(out, err); !strings.Contains(says, `change the RoutingPolicy "checkout" in the cluster "eu-west"`) {
				return name + " refuses it so: " + says
			}
			return ""
		})
	}
}

// in is causewayctl inside a cluster's site.
func (s *scene) in(cluster string) story.Ctl {
	return func(ctx context.Context, args ...string) (string, error) {
		return s.Ctl(ctx, s.world.Clusters[cluster], args...)
	}
}

// author is causewayctl in the cluster that writes the policies.
func (s *scene) author() story.Ctl { return s.in(cmp.Or(s.Founder, "eu-west")) }

// chapter plays a part of a story that can run alone, and must leave nothing behind.
func (s *scene) chapter(t *testing.T, name string, play func(*testing.T), after ...*story.Chapter) *story.Chapter {
	t.Helper()
	return s.author().Play(t, name, play, after...)
}

// ctl runs causewayctl once, for a test that reads its output by itself.
func (s *scene) ctl(t *testing.T, cluster string, args ...string) (string, error) {
	t.Helper()
	return s.Ctl(context.WithoutCancel(t.Context()), s.world.Clusters[cluster], args...)
}

func (s *scene) tells(t *testing.T) {
	s.awaitExplained(t, "us-east by the policy, and two candidates that are known", func(answer explain.Service) bool {
		return answer.Goes == "us-east" && answer.Rule == "eu-west:shop/checkout" && len(answer.Candidates) == 2 &&
			!slices.ContainsFunc(answer.Candidates, func(c explain.Candidate) bool {
				return c.Ready != 2 || c.Verdict != "Reachable" || c.RTTMS < 60
			})
	})
	status, err := s.ctl(t, "eu-west", "status")
	if err != nil || !strings.Contains(status, "us-east") {
		t.Errorf("status: %v\n%s", err, status)
	}
	if out, err := s.ctl(t, "eu-west", "explain", "shop/nothing"); err == nil || !strings.Contains(out, "is not imported in this cluster") {
		t.Errorf("explaining what is not there: %v %s", err, out)
	}
	t.Log("\n" + status)
}

// under runs requests on new connections while f acts, until f and settle are
// over; it returns those that failed although no process or region that they
// were open on had died under them.
func (s *scene) under(t *testing.T, settle time.Duration, f func()) (results []load.Result, fault time.Time) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &load.Recorder{Every: 20 * time.Millisecond, Timeout: 5 * time.Second, Do: s.client.Request}
	var wg sync.WaitGroup
	wg.Go(func() { r.Run(ctx) })
	<-time.After(time.Second) // steady traffic before the fault
	fault = time.Now()
	f()
	<-time.After(settle) // the load is the measurement; there is no condition to wait for
	cancel()
	wg.Wait()
	results = r.Results()
	if len(results) < 50 {
		t.Fatalf("only %d requests were made: the run is invalid", len(results))
	}
	return results, fault
}

// newFailures are the failures of requests that were not open at the fault.
func newFailures(results []load.Result, fault time.Time) (fresh, open []load.Result) {
	return failuresSince(results, fault, fault)
}

// failuresSince is newFailures of a fault that was complete only when it had struck: what was
// open meanwhile may break, too.
func failuresSince(results []load.Result, fault, struck time.Time) (fresh, open []load.Result) {
	for _, r := range results {
		if r.Err == nil {
			continue
		}
		if r.Scheduled.Before(struck) && r.Scheduled.Add(r.Latency).After(fault) {
			open = append(open, r)
			continue
		}
		fresh = append(fresh, r)
	}
	return fresh, open
}

func (s *scene) losesRegion(t *testing.T) {
	east := s.world.Clusters["us-east"]
	results, fault := s.under(t, 5*time.Second, func() {
		if err := east.Isolate(true); err != nil {
			t.Fatal(err)
		}
	})
	if fresh, _ := newFailures(results, fault); len(fresh) > 0 {
		t.Errorf("%d requests on new connections failed, first: %v", len(fresh), fresh[0].Err)
	}
	recovery, ok := load.Recovery(results, fault, 50, time.Second)
	if !ok {
		s.meter.Missed(t, fault, "traffic did not recover within 5 s")
	}
	t.Logf("recovered after %s", recovery)
	s.author().Await(t, "status", "Down")
	if err := east.Isolate(false); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := s.client.AwaitServedBy(ctx, "us-east", 30*time.Second); err != nil {
		t.Errorf("traffic did not come back: %v", err)
	}
}

func (s *scene) unknownRegion(t *testing.T) {
	order := func(regions string) {
		s.kubectl(t, "eu-west", "-n", "shop", "patch", "routingpolicy", "checkout", "--type=merge", "-p", `{"spec":{"regions":[`+regions+`]}}`)
	}
	order(`"atlantis","us-west"`)
	defer order(`"us-east","us-west","eu-west"`)
	eventually(t, 10*time.Second, func() string {
		message := s.kubectl(t, "eu-west", "-n", "shop", "get", "routingpolicy", "checkout", "-o", `jsonpath={.status.conditions[?(@.type=="Accepted")].message}`)
		if !strings.Contains(message, `region "atlantis" belongs to no member; known: eu-west, us-east, us-west`) {
			return "the condition says: " + message
		}
		return ""
	})
	if err := s.client.AwaitServedBy(t.Context(), "us-east", 10*time.Second); err != nil {
		t.Errorf("the last good order is not in force: %v", err)
	}
}

func (s *scene) missingIssuer(t *testing.T) {
	set := func(name string) {
		s.kubectl(t, "eu-west", "patch", "meshfederation", "demo", "--type=merge", "-p", `{"spec":{"issuerRef":{"name":"`+name+`"}}}`)
	}
	reason := func() string {
		return s.kubectl(t, "eu-west", "get", "meshfederation", "demo", "-o", `jsonpath={.status.conditions[?(@.type=="IdentityReady")].reason}`)
	}
	set("nobody")
	eventually(t, 15*time.Second, func() string {
		if got := reason(); got != "IssuerNotFound" {
			return "IdentityReady's reason is " + got
		}
		return ""
	})
	if _, err := s.client.First(t.Context()); err != nil {
		t.Errorf("traffic stopped: %v", err)
	}
	set("causeway")
	eventually(t, 15*time.Second, func() string {
		if got := reason(); got != "Issued" {
			return "IdentityReady's reason is " + got
		}
		return ""
	})
}

func (s *scene) kills(t *testing.T, p *testbed.Process) {
	t.Helper()
	var struck time.Time // until the kernel has ended it, its sockets take connections
	results, fault := s.under(t, 4*time.Second, func() { p.Kill(); struck = time.Now() })
	fresh, open := failuresSince(results, fault, struck)
	if len(fresh) > 0 {
		t.Errorf("after kill -9 of %s %d requests on new connections failed, first after %s: %v", p.Name, len(fresh), fresh[0].Scheduled.Sub(fault), fresh[0].Err)
	}
	t.Logf("kill -9 of %s: %d requests, %d of those in flight on it lost", p.Name, len(results), len(open))
}

// leader waits for one: between two the lease is nobody's.
func (s *scene) leader(t *testing.T, cluster string) (leader *testbed.Process) {
	t.Helper()
	eventually(t, time.Minute, func() string {
		holder := s.kubectl(t, cluster, "-n", "causeway-system", "get", "lease", "causeway-operator", "-o", "jsonpath={.spec.holderIdentity}")
		name, _, _ := strings.Cut(holder, "_")
		for _, pod := range s.Operators[cluster] {
			if pod.Spec.Name == name {
				leader = pod.Process
				return ""
			}
		}
		return fmt.Sprintf("the lease is held by %q, which is no operator of ours", holder)
	})
	return leader
}

func (s *scene) onlyTLS(t *testing.T) {
	report := s.wire.Report()
	if report.Streams == 0 || report.Records == 0 {
		t.Fatalf("nothing was captured: %+v", report)
	}
	if len(report.Findings) > 0 {
		t.Errorf("something other than TLS crossed: %v", report.Findings)
	}
	t.Logf("%+v", report)
}
