package mesh_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// explainsStates plays what the control plane knows of one service each, side by side.
func (s *scene) explainsStates(t *testing.T) {
	var lanes sync.WaitGroup
	for name, act := range map[string]func(*testing.T){
		"a typo, a missing namespace and a deleted export": s.namesMistakes,
		"the owner's share follows the failures":           s.rewritesShare,
		"every call gets 401":                              s.tellsRejections,
		"a cured deadlock":                                 s.agreesAfterCure,
		"calls that go elsewhere or nowhere":               s.namesObstacles,
	} {
		lanes.Go(func() { t.Run(name, act) })
	}
	lanes.Wait()
}

// administrator runs causewayctl in a cluster with all rights.
func (s *scene) administrator(cluster string) user {
	return func(t *testing.T, command string) string {
		t.Helper()
		out, err := s.ctl(t, cluster, strings.Fields(command)...)
		return out + story.Trouble(err)
	}
}

// awaitFirstLine waits until explain and check --service both begin with a pattern.
func awaitFirstLine(t *testing.T, who user, service, pattern string) {
	t.Helper()
	begins := regexp.MustCompile(`^(causewayctl: )?(Port 80: )?` + pattern)
	for _, command := range []string{"explain ", "check --service "} {
		var out string
		eventually(t, 90*time.Second, func() string {
			if out = who(t, command+service); begins.MatchString(out) {
				return ""
			}
			<-time.After(time.Second) // each attempt starts a process
			return fmt.Sprintf("%sdoes not begin with %q:\n%s", command, pattern, out)
		})
		first, _, _ := strings.Cut(out, "\n")
		t.Log(command + first)
	}
}

func (s *scene) namesMistakes(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	admin, owner := s.administrator("eu-west"), w.owner(t)

	w.setPolicy(t, "regions: [atlantis], ")
	typo := fmt.Sprintf(`The RoutingPolicy %s in eu-west is not accepted: region "atlantis" belongs to no member; known: eu-west, us-east, us-west\.`, w.id)
	awaitFirstLine(t, s.administrator("us-west"), w.id, typo) // it lacks the object
	awaitFirstLine(t, owner, w.id, typo+`.*\(written at `)
	w.setPolicy(t, eastFirst)
	story.AwaitText(t, "Healthy. Calls from this cluster are as usual", func() string { return owner(t, "explain "+w.id) })

	elsewhere := &webService{scene: s, namespace: w.namespace + "-east"}
	elsewhere.apply(t, "us-east", "---\n{apiVersion: v1, kind: Namespace, metadata: {name: "+elsewhere.namespace+"}}")
	elsewhere.apply(t, "us-east", fmt.Sprintf(catalogService, w.east.address))
	t.Cleanup(func() {
		_, err := s.world.Clusters["us-east"].Kubectl(context.WithoutCancel(t.Context()), nil, "-n", elsewhere.namespace, "delete", "serviceexport", "catalog")
		noError(t, err)
	})
	awaitFirstLine(t, admin, elsewhere.namespace+"/catalog", "This cluster has no namespace "+elsewhere.namespace)
	awaitFirstLine(t, admin, w.namespace+"/nothing", "No cluster exports "+w.namespace+"/nothing")

	for _, cluster := range []string{"us-east", "us-west"} {
		s.kubectl(t, cluster, "-n", w.namespace, "delete", "serviceexport", w.name)
	}
	for _, who := range []user{admin, owner} {
		awaitFirstLine(t, who, w.id, "The last export of "+w.id+` to this cluster ended at \d\d:`)
	}
}

func (s *scene) rewritesShare(t *testing.T) {
	w := s.calledWeb(t, "regions: [us-east], unlisted: Never, http: {retries: {attempts: 0}}, ")
	owner := w.owner(t)
	var calls atomic.Int64
	w.east.set(func(rw http.ResponseWriter, _ *http.Request) {
		if calls.Add(1)%8 == 0 {
			rw.WriteHeader(http.StatusInternalServerError)
		}
	})
	awaitFirstLine(t, owner, w.id, `.* 1?\d of \d+ calls failed`)
	w.east.set(answering(http.StatusInternalServerError))
	began, figures := time.Now(), regexp.MustCompile(`(\d+) of (\d+) calls failed`)
	eventually(t, time.Minute, func() string {
		var failed, all float64
		out := owner(t, "explain "+w.id)
		if _, err := fmt.Sscanf(figures.FindString(out), "%f of %f", &failed, &all); err != nil || failed < 0.95*all {
			<-time.After(time.Second) // each attempt starts a process
			return "all calls fail, and the owner reads: " + out
		}
		return ""
	})
	t.Logf("the owner reads that all calls fail after %.0f s", time.Since(began).Seconds())

	l := listenForBrowser(t)
	go s.ForwardConsole(l, s.world.Clusters["eu-west"])
	console := &onCall{Page: browser.NewNice(t), s: s, url: "http://" + l.Addr().String() + "/"}
	console.open(t, "services/"+w.id)
	console.Shows(t, ".heading:has(.icon.bad) + .cause.bad + .notes", "us-east is degraded")
	console.Shows(t, ".targets .badge.bad", "Degraded")
	if milder := console.Text(t, ".port .badge.warn"); milder != "" {
		t.Errorf("the page has a second severity: %s", milder)
	}
	console.keep(t, "service-failing")
	console.open(t, "")
	console.Shows(t, ".answer.bad[data-topic=Traffic]", "degraded|fail")
	console.keep(t, "overview-failing")
}

func (s *scene) tellsRejections(t *testing.T) {
	w := s.calledWeb(t, eastFirst)
	w.awaitDiagnosis(t, func(explain.Diagnosis) bool { return w.east.calls.Load() > 300 }) // the usual statuses are known after two windows
	w.east.set(answering(http.StatusUnauthorized))
	for _, who := range []user{s.administrator("eu-west"), w.owner(t)} {
		awaitFirstLine(t, who, w.id, `Pods .*(100|9[5-9]) % of the calls with 401.*usually 0 %`)
	}
	condition := s.kubectl(t, "eu-west", "-n", w.namespace, "get", "serviceimport", w.name, "-o", `jsonpath={.status.conditions[?(@.type=="CallsHealthy")]['status','reason']}`)
	story.Contains(t, condition, "False PodsReject")
	w.author().Await(t, "check --service "+w.id, "WARN  calls", "401")
}

// agreesAfterCure has a service whose calls cannot move, so that check fails for its degraded cluster. Its calls are slow
// enough for one to be under way at all times.
func (s *scene) agreesAfterCure(t *testing.T) {
	w := s.exportWeb(t, "regions: [us-east], unlisted: Never, ")
	const usual = 300 * time.Millisecond
	w.east.set(taking(usual))
	w.call(t, "eu-west", 10, 0)
	w.awaitDiagnosis(t, func(explain.Diagnosis) bool { return w.east.calls.Load() > 150 })
	w.east.set(taking(time.Hour))
	w.author().AwaitFailure(t, "check --service "+w.id, "FAIL  degraded", "of calls got no answer in us-east")
	hung := w.east.calls.Load()
	w.awaitDiagnosis(t, func(explain.Diagnosis) bool { return w.east.calls.Load() > hung+300 }) // the evidence must outlast the cure
	w.east.set(taking(usual))
	recovering := 0
	eventually(t, 3*time.Minute, func() string {
		out := s.administrator("eu-west")(t, "check --service "+w.id)
		degraded := strings.Contains(out, w.id+":80 is degraded")
		switch {
		case strings.HasPrefix(out, "No call fails in us-east any more"):
			if recovering++; strings.Contains(out, "FAIL  degraded") {
				t.Errorf("check fails for a cluster that has recovered:\n%s", out)
			}
		case strings.HasPrefix(out, "Healthy") && degraded:
			t.Errorf("the sentence and check disagree:\n%s", out)
		case strings.HasPrefix(out, "Healthy"):
			return ""
		}
		<-time.After(time.Second) // each attempt starts a process
		return out
	})
	t.Logf("%d runs of check have called us-east recovered, and still degraded", recovering)
}

func (s *scene) namesObstacles(t *testing.T) {
	w := s.exportWeb(t, "regions: [us-west, us-east], ")
	w.call(t, "eu-west", 10, 0)
	w.awaitDiagnosis(t, func(d explain.Diagnosis) bool { return len(d.Splits) > 0 })
	admin, owner := s.administrator("eu-west"), w.owner(t)
	w.setPolicy(t, "regions: [eu-west], unlisted: Never, ")
	for _, who := range []user{admin, owner} {
		awaitFirstLine(t, who, w.id, fmt.Sprintf("No cluster can take calls: the policy eu-west:%s has unlisted: Never", w.id))
	}
	w.awaitCause(t, explain.CauseRule, "")
	w.setPolicy(t, "regions: [us-west, us-east], ")
	w.awaitDiagnosis(t, func(d explain.Diagnosis) bool { return d.Cause == explain.CauseNone && d.Detail == "" })

	const drain = "---\n{apiVersion: %s, kind: Drain, metadata: {name: %s}, spec: {cluster: us-west, service: {namespace: %s, name: %[2]s}}}"
	noError(t, s.world.Clusters["eu-west"].Apply(t.Context(), fmt.Sprintf(drain, api.GroupVersion, w.name, w.namespace)))
	for _, who := range []user{admin, owner} {
		awaitFirstLine(t, who, w.id, `us-west is drained; calls go to us-east\.`)
	}
	s.kubectl(t, "eu-west", "delete", "drain", w.name)
	w.awaitDiagnosis(t, func(d explain.Diagnosis) bool { return d.Cause == explain.CauseNone && d.Detail == "" })

	s.kubectl(t, "us-west", "-n", w.namespace, "delete", "serviceexport", w.name)
	awaitFirstLine(t, admin, w.id, `The export in us-west has ended; calls go to us-east\.`)
}
