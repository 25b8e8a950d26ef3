package mesh_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/browser"
)

// judgesStandbys has drills and views say whether a failover would work.
func (s *scene) judgesStandbys(t *testing.T) {
	l := listenForBrowser(t)
	go s.ForwardConsole(l, s.world.Clusters["eu-west"])
	console := &onCall{Page: browser.New(t), s: s, url: "http://" + l.Addr().String() + "/"}
	s.chapter(t, "bad input is said at once", s.withWeb((*webService).refusesBadDrills))
	s.chapter(t, "checks find a broken standby that nobody calls", func(t *testing.T) { s.exportWeb(t, eastFirst).checksStandby(t, console) })
	s.chapter(t, "401 to real calls fails the drill", s.withWeb((*webService).failsByAnswers))
	s.chapter(t, "so do callers that give up", s.withWeb((*webService).failsByHanging))
	s.chapter(t, "local callers fail over", func(t *testing.T) { s.exportWeb(t, "").rehearsesLocalCallers(t) })
	s.chapter(t, "late responses are no bare Met", func(t *testing.T) { s.exportWeb(t, eastFirst).answersLate(t, console) })
	s.chapter(t, "the refusal of a rule is no failed check", s.withWeb((*webService).deniesChecks))
}

// withWeb gives a chapter a service of its own, with us-west as the standby.
func (s *scene) withWeb(play func(*webService, *testing.T)) func(*testing.T) {
	return func(t *testing.T) { play(s.exportWeb(t, eastFirst), t) }
}

func wantEnd(t *testing.T, d api.FailoverDrillStatus, pattern string) {
	t.Helper()
	if got := d.Phase + " " + d.Reason + ": " + d.Message; !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("got %s\nwant %s\n%+v", got, pattern, d.Readings)
	}
}

func (w *webService) refusesBadDrills(t *testing.T) {
	for spec, want := range map[string]string{
		"target: {region: us-esat}, ":                                 "us-esat",
		strings.Replace(w.target(), w.name, "wbe", 1):                 "does not export " + w.namespace + "/wbe",
		w.target() + strings.Replace(w.check(), "/ready", "/drop", 1): "does not allow the path /drop",
		"target: {region: us-east}, localCallers: true, ":             "needs target.service",
	} {
		w.applyDrill(t, "weekly", `schedule: "@weekly", `+spec)
		eventually(t, time.Minute, func() string {
			c := meta.FindStatusCondition(w.drills(t, "eu-west")["weekly"].Conditions, api.ConditionAccepted)
			if c == nil || c.Status != "False" || !strings.Contains(c.Message, want) {
				return fmt.Sprintf("%s: Accepted is %+v", spec, c)
			}
			return ""
		})
	}
	w.applyDrill(t, "weekly", `schedule: "@weekly", `+w.target())
	w.kubectl(t, "eu-west", "wait", "--for=condition=Accepted", "failoverdrill/weekly")
	if got := w.kubectl(t, "eu-west", "get", "failoverdrills"); !strings.Contains(got, "NEXT RUN") || !strings.Contains(got, "T00:00:00Z") {
		t.Errorf("the next run is missing:\n%s", got)
	}
	w.kubectl(t, "eu-west", "delete", "failoverdrill", "weekly")
	w.author().Fails(t, "drain us-east", "causewayctl drain region us-east")
	w.author().AwaitFailure(t, "simulate --lose us-east", "region=us-east")
}

func (w *webService) checksStandby(t *testing.T, console *onCall) {
	w.west.set(answering(http.StatusInternalServerError))
	if wantEnd(t, w.runDrill(t, "dry", w.target()+w.check()+"dryRun: true, "), "^Simulated"); w.west.calls.Load() > 0 {
		t.Error("a dry run has sent requests")
	}
	wantEnd(t, w.runDrill(t, "checked", "target: {region: us-east}, "+w.check()), "^Failed StandbyFails: .*us-west has failed GET /ready.*status 500.*no fault was injected")
	for _, format := range []string{"md", "json", "junit"} {
		if report, _ := w.ctl(t, "eu-west", "drill", "report", "checked", "-o", format); !strings.Contains(report, "status 500") || strings.Contains(report, secretBody) {
			t.Errorf("want the status and no body:\n%s", report)
		}
	}
	console.open(t, "whatif/us-east")
	console.Shows(t, "h1", "1 service moves to a standby that is known to fail")
	console.Shows(t, "main", w.id+`:80 Standby fails us-west \(fails\) Unknown .*Failed`)
	console.keep(t, "whatif-failed-drill")
	console.open(t, "services/"+w.id)
	console.Shows(t, ".targets", "us-west Known to fail")
	w.author().AwaitFailure(t, "simulate --each-region", "FAILED", "1 service moves to a standby that is known to fail")

	w.kubectl(t, "eu-west", "delete", "failoverdrill", "checked")
	w.west.set(inStock)
	wantEnd(t, w.runDrill(t, "daily", w.target()+w.check()+"checksOnly: true, "), "^Passed ChecksPassed: .*evidence: checks$")
	w.author().Await(t, "simulate --each-region", "(daily): checks, without a fault", "Capacity unknown: 4.")
	w.author().AwaitFailure(t, "simulate --each-region --users-follow")
}

func (w *webService) failsByAnswers(t *testing.T) {
	w.west.set(answering(http.StatusUnauthorized))
	w.call(t, "eu-west", 10, 0.2)
	wantEnd(t, w.runDrill(t, "keyless", "target: {region: us-east}, "), `^Aborted StandbyFails: .*standby us-west, \d+ of \d+ real calls got 401/403`)
	w.author().Await(t, "drill report keyless", "| us-east | before | 2xx: ", "| us-west | during | 401/403: ")
	w.awaitRouted(t, "eu-west", "AsPlanned", "calls go to us-east,")
	w.awaitLinks(t)
	w.refusesMovesAfterTheDrill(t)
}

func (w *webService) failsByHanging(t *testing.T) {
	w.west.set(taking(time.Minute))
	w.call(t, "eu-west", 10, 0)
	wantEnd(t, w.runDrill(t, "hung", "target: {region: us-east}, "), `^(Aborted|Failed) StandbyFails: .*standby us-west.* without an answer`)
}

func (w *webService) rehearsesLocalCallers(t *testing.T) {
	w.call(t, "us-east", 10, 0.2)
	d := w.runDrill(t, "local", w.target()+"localCallers: true, ")
	if wantEnd(t, d, "^Passed .*evidence: real calls.*do not pass the gateways: the Services "+w.id+" in us-east"); w.west.calls.Load() < 20 {
		t.Errorf("the standby has got %d calls", w.west.calls.Load())
	}
	w.author().Await(t, "simulate --lose region=us-east", "each pod in us-west would get 1.0 times today's busiest pod's calls")
	w.call(t, "eu-west", 10, 0.2)
	wantEnd(t, w.runDrill(t, "remote", w.target()), "^Passed .*evidence: real calls")
}

func (w *webService) answersLate(t *testing.T, console *onCall) {
	w.east.set(taking(2100 * time.Millisecond))
	w.west.set(taking(2100 * time.Millisecond))
	w.setPolicy(t, eastFirst+"objectives: {latencyP99: 1s}, ")
	w.call(t, "eu-west", 20, 0)
	w.author().Await(t, "explain "+w.id, "of recent responses took longer than latencyP99 (1000ms)")
	w.author().Await(t, "status", "Late")
	console.open(t, "services/"+w.id)
	console.Shows(t, "main", "of recent responses took longer than")
	console.Shows(t, "main", "Late responses|Missed|Burning fast")
}

func (w *webService) deniesChecks(t *testing.T) {
	const policy = "---\n{apiVersion: %s, kind: AccessPolicy, metadata: {name: web, namespace: shop}, spec: {services: [%s], allow: [{clusters: [eu-west, us-west], callers: [{namespace: shop, serviceAccount: web}]}]}}"
	w.apply(t, "us-west", fmt.Sprintf(policy, api.GroupVersion, w.name))
	w.kubectl(t, "us-west", "-n", w.namespace, "wait", "--for=condition="+api.ConditionAccessEnforced, "serviceexport/"+w.name)
	wantEnd(t, w.runDrill(t, "denied", w.target()+w.check()+"checksOnly: true, "), `^Failed NotMeasured: .*not checked: `+w.id+`:80 in us-west \(access rules`)
}
