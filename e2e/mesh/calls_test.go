package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// backCalls is how often the middle of a chain calls its back for each request.
const backCalls = 5

// callChain is front → middle → back in us-east and us-west. Each pod calls through its own cluster's gateways, and the users
// are in us-east.
type callChain struct {
	*scene
	front, middle, back *webService
	// tolerant is the handler of a middle in us-east that ignores the failures of its calls.
	tolerant http.HandlerFunc
}

// followsCalls plays the faults of a dependency side by side, each on a chain of its own.
func (s *scene) followsCalls(t *testing.T) {
	var lanes sync.WaitGroup
	for name, act := range map[string]func(*callChain, *testing.T){
		"a dependency that has moved": (*callChain).moves,
		"one that fails":              (*callChain).fails,
		"one that hangs or is slow":   (*callChain).hangs,
		"one that is drilled":         (*callChain).isDrilled,
		"one that always has errors":  (*callChain).alwaysHasErrors,
	} {
		lanes.Go(func() { t.Run(name, func(t *testing.T) { act(s.newCallChain(t), t) }) })
	}
	lanes.Wait()
}

// exportTier exports a service of a namespace under a name. Each cluster prefers its own pod.
func (s *scene) exportTier(t *testing.T, namespace, name string) *webService {
	t.Helper()
	return s.exportNamedWeb(t, namespace, name, int(s.webServices.Add(1)), "")
}

// newCallChain returns once the chain's baseline is known.
func (s *scene) newCallChain(t *testing.T) *callChain {
	t.Helper()
	namespace := s.newTeam(t, int(s.webServices.Add(1)))
	c := &callChain{scene: s, front: s.exportTier(t, namespace, "front"), middle: s.exportTier(t, namespace, "middle"), back: s.exportTier(t, namespace, "back")}
	c.front.east.set(c.middle.calledFrom(t, "us-east", &c.front.east, 1, false))
	c.front.west.set(c.middle.calledFrom(t, "us-west", &c.front.west, 1, false))
	c.middle.east.set(c.back.calledFrom(t, "us-east", &c.middle.east, backCalls, false))
	c.middle.west.set(c.back.calledFrom(t, "us-west", &c.middle.west, backCalls, false))
	c.tolerant = c.back.calledFrom(t, "us-east", &c.middle.east, backCalls, true)
	c.front.call(t, "us-east", 5, 0)
	c.awaitWell(t, 75)
	return c
}

// calledFrom is the handler of a pod that calls w several times, over a pool of connections from its own address.
func (w *webService) calledFrom(t *testing.T, cluster string, pod *webPod, times int, tolerant bool) http.HandlerFunc {
	dialer := mesh.NewClient(w.world.Clusters[cluster], w.namespace, w.name)
	dialer.Source = pod.address
	go dialer.Run(t.Context())
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dialer.Dial(ctx) }}}
	t.Cleanup(client.CloseIdleConnections)
	return func(rw http.ResponseWriter, r *http.Request) {
		for range times {
			request, _ := http.NewRequestWithContext(r.Context(), http.MethodPost, "http://"+w.name+"/item", nil)
			response, err := client.Do(request)
			if err == nil {
				_, _ = io.Copy(io.Discard, response.Body)
				_ = response.Body.Close()
			}
			if !tolerant && (err != nil || response.StatusCode != http.StatusOK) {
				rw.WriteHeader(http.StatusBadGateway)
				return
			}
		}
		inStock(rw, r)
	}
}

// await waits for a diagnosis of a service in us-east.
func (c *callChain) await(t *testing.T, w *webService, ok func(explain.Diagnosis) bool) (d explain.Diagnosis) {
	t.Helper()
	eventually(t, 90*time.Second, func() string {
		var ports []explain.Service
		out, err := c.ctl(t, "us-east", "explain", w.id, "-o", "json")
		if err == nil && json.Unmarshal([]byte(out), &ports) == nil && ports[0].Diagnosis != nil {
			if d = *ports[0].Diagnosis; ok(d) {
				return ""
			}
		}
		<-time.After(time.Second) // each look starts a process
		return fmt.Sprintf("explain says %s: %s %v", d.Cause, d, err)
	})
	return d
}

// awaitWell waits until the front has served so many more requests at home, and has no cause.
func (c *callChain) awaitWell(t *testing.T, requests int64) {
	t.Helper()
	enough := c.front.east.calls.Load() + requests
	c.await(t, c.front, func(d explain.Diagnosis) bool {
		return d.Cause == explain.CauseNone && c.front.east.calls.Load() >= enough
	})
}

// awaitRoot waits until the front's diagnosis leads to a service with one of some causes.
func (c *callChain) awaitRoot(t *testing.T, root *webService, causes ...explain.Cause) explain.Diagnosis {
	t.Helper()
	return c.awaitInTime(t, func(r *explain.Root) bool { return r.Service == root.id && slices.Contains(causes, r.Cause) })
}

func (c *callChain) awaitInTime(t *testing.T, ok func(*explain.Root) bool) explain.Diagnosis {
	t.Helper()
	began := time.Now()
	d := c.await(t, c.front, func(d explain.Diagnosis) bool { return d.Root != nil && ok(d.Root) })
	if t.Logf("after %.0f s: %s", time.Since(began).Seconds(), d); time.Since(began) > causeWithin {
		c.meter.Missed(t, began, fmt.Sprintf("the root was named only after more than %s", causeWithin))
	}
	return d
}

// setReady tells the API server of a cluster whether the service's pod there is ready.
func (w *webService) setReady(t *testing.T, cluster string, ready bool) {
	t.Helper()
	w.kubectl(t, cluster, "-n", w.namespace, "patch", "endpointslice", w.name, "--type=json", "-p", fmt.Sprintf(`[{"op":"replace","path":"/endpoints/0/conditions/ready","value":%t}]`, ready))
}

// moves has the predictions too, from eu-west, whose gateways see none of the calls.
func (c *callChain) moves(t *testing.T) {
	apart := c.middle.id + " in us-east would call " + c.back.id + " in us-west: "
	out := c.author().Await(t, "simulate --lose cluster=us-east,service="+c.back.id, "APART "+apart, fmt.Sprint(backCalls, " times a request"))
	t.Log(out)
	c.author().Exits(t, 2, "drain service "+c.back.id+" --cluster us-east --preview", "APART "+apart)

	c.back.setReady(t, "us-east", false)
	d := c.awaitRoot(t, c.back, explain.CausePodsFail)
	story.Contains(t, d.String(), "Slow because `middle` calls `back` in us-west", "`back` has no ready pod in us-east", "`front` → `middle` → `back`", "`spec.near`", "None of their own calls has passed a gateway")
	c.in("us-east").AwaitText(t, "check", "It affects "+c.middle.id+", "+c.front.id)
	c.showsMap(t)

	c.author().AwaitFailure(t, "simulate --lose region=us-west", c.front.id+" would break too, through "+c.back.id)
}

func (c *callChain) showsMap(t *testing.T) {
	l := listenForBrowser(t)
	go c.ForwardConsole(l, c.world.Clusters["us-east"])
	console := &onCall{Page: browser.NewNice(t), s: c.scene, url: "http://" + l.Addr().String() + "/"}
	console.open(t, "map?namespace="+c.front.namespace)
	console.Shows(t, ".graph", "front.*middle.*back|back.*front.*middle")
	console.Shows(t, ".pairs:has(tbody)", c.middle.id+" "+c.back.id+` \S+ req/s 0% .* 100% to us-west`)
	console.Click(t, `.graph a[data-node="`+c.front.id+`"]`)
	console.Shows(t, ".cause", "Slow because middle calls back in us-west")
	console.Click(t, `.heading a[href^="#/map"]`)
	console.Shows(t, ".graph:has(.edge.crosses)", "dependency at fault")
	console.keep(t, "service-map")
	if logged := console.Logged(); len(logged) > 0 {
		t.Errorf("the browser's console has %q", logged)
	}
}

// fails has the back in another namespace, of which the front's owner learns little.
func (c *callChain) fails(t *testing.T) {
	ledger := c.exportTier(t, c.newTeam(t, int(c.webServices.Add(1))), "ledger")
	c.back.east.set(ledger.calledFrom(t, "us-east", &c.back.east, 1, false))
	c.back.west.set(ledger.calledFrom(t, "us-west", &c.back.west, 1, false))
	c.awaitWell(t, 50)
	ledger.east.set(answering(http.StatusInternalServerError))
	ledger.west.set(answering(http.StatusInternalServerError))
	c.awaitRoot(t, ledger, explain.CausePodsFail)

	ofChain := regexp.MustCompile(`(?m)^.*(calls|degraded) +(` + c.front.namespace + `|` + ledger.namespace + `)/.*$`)
	eventually(t, time.Minute, func() string {
		out, _ := c.ctl(t, "us-east", "check")
		found := strings.Join(ofChain.FindAllString(out, -1), "\n")
		if !strings.Contains(found, "FAIL  calls") || strings.Contains(found, c.front.id+":") || strings.Contains(found, c.middle.id+":") {
			return "check has no single finding:\n" + out
		}
		t.Log(found)
		return ""
	})
	condition := func() string {
		return c.kubectl(t, "us-east", "-n", c.front.namespace, "get", "serviceimport", "front", "-o", `jsonpath={.status.conditions[?(@.type=="CallsHealthy")]['reason','message']}`)
	}
	story.AwaitText(t, "Ask the owners of the namespace "+ledger.namespace, condition)
	if told := condition(); strings.Contains(told, "Pods in") {
		t.Errorf("the owner learns of another namespace's pods: %s", told)
	}
	const metric = "/api/v1/namespaces/" + mesh.Namespace + "/pods/http:%s:8080/proxy/metrics"
	var pages string
	for _, pod := range c.Gateways["us-east"] {
		pages += c.kubectl(t, "us-east", "get", "--raw", fmt.Sprintf(metric, pod.Spec.Name))
	}
	if series := fmt.Sprintf(`service_calls_total{caller="%s",result="failure",service="%s:80"`, c.back.id, ledger.id); !strings.Contains(pages, series) {
		t.Errorf("no gateway has the series %s", series)
	}
}

func (c *callChain) hangs(t *testing.T) {
	c.back.east.set(taking(150 * time.Millisecond))
	c.awaitRoot(t, c.back, explain.CausePodsSlow)
	c.back.east.set(inStock)
	c.awaitWell(t, 50)
	c.back.east.set(taking(time.Hour))
	c.back.west.set(taking(time.Hour))
	c.awaitRoot(t, c.back, explain.CausePodsHang)
}

func (c *callChain) isDrilled(t *testing.T) {
	const drill = "---\n{apiVersion: %s, kind: FailoverDrill, metadata: {name: no-back}, spec: {%slocalCallers: true, duration: 2m, force: true}}"
	noError(t, c.world.Clusters["eu-west"].Apply(t.Context(), fmt.Sprintf(drill, api.GroupVersion, c.back.target())))
	defer c.kubectl(t, "eu-west", "delete", "failoverdrill", "no-back")
	c.author().Await(t, "status", "DRILL: the drill `no-back` injects")
	c.awaitInTime(t, func(r *explain.Root) bool { return r.Service == c.back.id && r.Drill == "no-back" })
}

func (c *callChain) alwaysHasErrors(t *testing.T) {
	sometimes := func(w http.ResponseWriter, r *http.Request) {
		if rand.Float64() < 0.2 {
			w.WriteHeader(http.StatusInternalServerError)
		}
		inStock(w, r)
	}
	c.middle.east.set(c.tolerant)
	c.back.east.set(sometimes)
	c.back.west.set(sometimes)
	c.awaitWell(t, 75)
	c.middle.east.set(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
		c.tolerant(w, r)
	})
	c.middle.west.set(answering(http.StatusInternalServerError))
	c.awaitRoot(t, c.middle, explain.CausePodsFail)
	enough := c.front.east.calls.Load() + 75
	c.await(t, c.middle, func(d explain.Diagnosis) bool {
		if d.Root != nil {
			t.Errorf("the dependency is blamed: %s", d)
		}
		return c.front.east.calls.Load() >= enough
	})
}
