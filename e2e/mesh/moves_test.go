package mesh_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"

	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// movesSafely plays planned moves and returns in three lanes, each act with a service of its own.
func (s *scene) movesSafely(t *testing.T) {
	var lanes sync.WaitGroup
	lanes.Go(func() {
		t.Run("a wave towards 404s is undone", s.undoesWaveByAnswers)
		t.Run("a wave towards 500s is undone without calls", s.undoesWaveByChecks)
		t.Run("each caller follows its own order", s.ordersByCaller)
	})
	lanes.Go(func() {
		t.Run("an urgent drain says when it is done", s.drainsUrgently)
		t.Run("a deaf standby is not promoted", s.keepsPrimary)
		t.Run("a restored Service is held", s.holdsRestoredService)
		t.Run("a drain of a failing cluster is not refused", s.escapes)
	})
	lanes.Go(func() {
		t.Run("a cluster is held until its failback", s.holdsUntilFailback)
		t.Run("a read-only standby fails the drill", s.withWeb((*webService).failsByWrites))
	})
	lanes.Wait()
}

func (w *webService) inEast() string { return " service " + w.id + " --region us-east " }

// refusesMovesAfterTheDrill follows a drill in which the standby has answered 401.
func (w *webService) refusesMovesAfterTheDrill(t *testing.T) {
	finding := w.id + ":80 fails in us-west"
	w.author().Await(t, "status", "FAILED: "+finding, "401/403", "the drill keyless")
	w.author().Exits(t, 1, "drain region us-east", finding, "nothing is drained", "--except")
	w.author().Exits(t, 2, "simulate --each-region", "BROKEN "+finding)
	w.author().Run(t, "simulate --each-region --except "+w.id)
	if out, _ := w.ctl(t, "eu-west", "check"); !strings.Contains(out, finding) {
		t.Errorf("check is silent:\n%s", out)
	}

	w.author().Run(t, "drain region us-east --except "+w.name+" -n "+w.namespace, "except "+w.id)
	w.awaitShare(t, "us-east", 0)
	w.author().Run(t, "explain "+w.id, "goes to us-east\n")
	w.author().Run(t, "undrain region us-east")

	w.author().Exits(t, 1, "drain"+w.inEast()+"--force --wait --timeout 1m", "callers fare worse", "401/403")
	w.author().Run(t, "undrain"+w.inEast())
	w.awaitShare(t, "us-east", 1)
	w.author().Await(t, "explain "+w.id, "goes to us-east\n")
}

// rollWest moves the callers to us-west in one gated wave.
func (w *webService) rollWest(t *testing.T) (out string, completed bool) {
	w.setPolicy(t, "regions: [us-west, us-east], rollout: {waves: [{regions: [eu-west, us-east, us-west]}], bake: 1s, maxErrorRate: 5%}, ")
	out, err := w.ctl(t, "eu-west", "rollout", "status", w.id, "--timeout", "2m")
	return out, err == nil
}

// writeCheck gives the service a check, in a drill that sends nothing.
func (w *webService) writeCheck(t *testing.T) {
	w.runDrill(t, w.name, w.target()+w.check()+"dryRun: true, ")
}

func (s *scene) undoesWaveByAnswers(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.west.set(answering(http.StatusNotFound))
	w.call(t, "eu-west", 5, 0.1)
	if out, completed := w.rollWest(t); completed || !strings.Contains(out, "real calls got 404/410") {
		t.Errorf("want a rollback that names the answers:\n%s", out)
	}
	if out := w.author().Run(t, "rollout history "+w.name+" -n "+w.namespace); len(regexp.MustCompile(`(?m)T[\d:]+Z$`).FindAllString(out, -1)) != 2 {
		t.Errorf("want the times of two versions:\n%s", out)
	}
}

func (s *scene) undoesWaveByChecks(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.west.set(answering(http.StatusInternalServerError))
	w.writeCheck(t)
	if out, completed := w.rollWest(t); completed || !strings.Contains(out, "wave 1 has not begun") || !strings.Contains(out, "status 500") {
		t.Errorf("want a rollback before the first wave:\n%s", out)
	}
}

func (s *scene) drainsUrgently(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.kubectl(t, "eu-west", "-n", w.namespace, "patch", "routingpolicy", w.name, "--type=merge", "-p", `{"spec":{"spill":{"ramp":"10m"}}}`)
	const window = "---\n{apiVersion: %s, kind: Drain, metadata: {name: tomorrow}, spec: {region: us-east, service: {namespace: shop, name: %s}, from: %q, for: 1h}}"
	w.apply(t, "eu-west", fmt.Sprintf(window, api.GroupVersion, w.name, time.Now().Add(24*time.Hour).Format(time.RFC3339)))
	w.author().Run(t, "drain service shop/chekout --region us-east --preview", "no cluster exports shop/chekout (did you mean shop/checkout?)")
	w.author().Exits(t, 1, "drain region us-esat --preview", "no member matches")
	w.call(t, "eu-west", 5, 0)

	drain := "drain" + w.inEast() + "--for 1h --ramp 2s --return-ramp 1s --wait --timeout 1m"
	name := regexp.MustCompile(`drain/(\S+) is empty`).FindStringSubmatch(w.author().Run(t, drain, "is unproved in us-west", "is empty", "pass no gateway"))[1]
	calls := w.east.calls.Load()
	w.author().Run(t, drain, name+" is empty")
	if w.author().Run(t, "status", name, w.id+" in region us-east"); w.east.calls.Load() != calls {
		t.Error("an empty region has got calls")
	}

	w.author().Run(t, "undrain service "+w.name+" -n "+w.namespace+" --region us-east", name, "the window tomorrow")
	log, err := os.ReadFile(s.leader(t, "eu-west").Log)
	noError(t, err)
	ends := slices.DeleteFunc(audit.Parse(log), func(r audit.Record) bool { return r.Object != "Drain/"+name || r.Action != audit.Withdrawn })
	if len(ends) != 1 || ends[0].Actor != "eu-west" || ends[0].Detail != fmt.Sprintf("by %q", testbed.Admin().User) {
		t.Errorf("the audit records of the undrain: %+v", ends)
	}
	w.author().Run(t, "undrain"+w.inEast()+"--ignore-not-found")
	w.kubectl(t, "eu-west", "delete", "drain", "tomorrow")
	if w.author().Await(t, "explain "+w.id, "goes to us-east\n"); w.failed.Load() > 0 {
		t.Errorf("%d calls have failed", w.failed.Load())
	}
}

// fence makes us-east the active cluster until the test ends.
func (w *webService) fence(t *testing.T) {
	t.Cleanup(func() {
		_, err := w.world.Clusters["eu-west"].Kubectl(context.WithoutCancel(t.Context()), nil, "-n", w.namespace, "delete", "routingpolicy", w.name, "--ignore-not-found")
		noError(t, err)
		unfence(t, w.author(), w.namespace, w.name)
	})
	w.setPolicy(t, "active: {cluster: us-east, lease: 15s}, ")
	w.kubectl(t, "eu-west", "-n", w.namespace, "wait", "routingpolicy", w.name, "--for=jsonpath={.status.active.phase}=Open", "--timeout=80s")
}

func (s *scene) keepsPrimary(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.fence(t)
	noError(t, w.west.server.Close())
	w.author().Exits(t, 1, "promote "+w.id+" --to us-west", "nothing was promoted", "does not work in us-west", "no pod accepts a connection", "--skip-dial")
	w.author().Exits(t, 1, "promote "+w.id+" --to eu-west --skip-dial", "does not export")
	w.author().Run(t, "explain "+w.id, "goes to us-east")
	w.author().Run(t, "promote "+w.id+" --to us-west --skip-dial --pause", "no cluster serves")
}

// escapes has a standby that fails its check, and a home that passes it and fails all calls.
func (s *scene) escapes(t *testing.T) {
	w := s.exportWeb(t, eastFirst+"degraded: Report, ")
	w.writeCheck(t)
	w.west.set(answering(http.StatusOK))
	w.call(t, "us-west", 10, 0)
	w.author().Exits(t, 1, "drain"+w.inEast(), "the body lacks the expected text")
	w.east.set(failing(func(r *http.Request) bool { return r.URL.Path != "/ready" }))
	w.author().Await(t, "status", w.id+":80 fails in us-east")
	w.author().Run(t, "drain"+w.inEast(), "is active", "fails in us-west")
	w.author().Run(t, "undrain"+w.inEast())
}

func failing(when func(*http.Request) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if when(r) {
			w.WriteHeader(http.StatusInternalServerError)
		}
		inStock(w, r)
	}
}

func (w *webService) failsByWrites(t *testing.T) {
	w.west.set(failing(func(r *http.Request) bool { return r.Method == http.MethodPost }))
	w.writeEvery = 33
	w.call(t, "eu-west", 20, 0)
	wantEnd(t, w.runDrill(t, w.name, w.target()+"fault: {type: Refuse}, objectives: {maxErrorRate: 1%}, "), `StandbyFails: .*us-west, \d+ of \d+ real writes failed`)
}

func (s *scene) sparesExcepted(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.west.set(answering(http.StatusInternalServerError))
	w.call(t, "eu-west", 10, 0)
	d := w.runDrill(t, w.name, "target: {region: us-east, except: [{namespace: "+w.namespace+", name: "+w.name+"}]}, fault: {type: Refuse}, ")
	if wantEnd(t, d, "^Passed .*recovered within"); w.west.calls.Load()+w.failed.Load() > 0 {
		t.Errorf("%d calls of the excepted service have moved, and %d have failed", w.west.calls.Load(), w.failed.Load())
	}
}
