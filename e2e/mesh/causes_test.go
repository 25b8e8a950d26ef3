package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/wan/link"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// A cause shows within causeWithin of its fault, and is gone within clearWithin of the repair.
const causeWithin, clearWithin = 20 * time.Second, 30 * time.Second

// linkStall is half of the round trip to us-east. This process carries the links, so such a stall of it makes one slow.
const linkStall = 35 * time.Millisecond

// podTime is how long the pods of these acts usually take.
const podTime = 20 * time.Millisecond

// explainsPods plays the causes that concern one service each, side by side.
func (s *scene) explainsPods(t *testing.T) {
	var lanes sync.WaitGroup
	for name, act := range map[string]func(*testing.T){
		"slow pods, for their owner and on the page": s.explainsSlowPods,
		"pods that hang":      s.explainsHungPods,
		"an access rule":      s.explainsDenials,
		"pods that fail":      s.explainsFailingPods,
		"a wrong targetPort":  s.explainsWrongTargetPort,
		"long polls get none": s.explainsNoLongPolls,
		"bytes of a download": s.countsBytes,
	} {
		lanes.Go(func() { t.Run(name, act) })
	}
	lanes.Wait()
}

// explainsTheWay plays the causes that all services share, one after another.
func (s *scene) explainsTheWay(t *testing.T) {
	w := s.calledWeb(t, onlyEast)
	t.Run("a slow link", func(t *testing.T) {
		usual := w.diagnosis(t).Splits[0].Link.UsualMS
		repair := w.changeLink(t, func(l *link.Settings) { l.Delay += 75 * time.Millisecond })
		w.awaitCause(t, explain.CauseLinkSlow, "us-east")
		w.awaitSplit(t, usual+150, explain.Millis(podTime))
		w.author().Await(t, "status", "Slow, usually")
		w.awaitNone(t, repair, explain.CauseLinkSlow)
	})
	t.Run("a drill", func(t *testing.T) {
		const drill = "---\n{apiVersion: %s, kind: FailoverDrill, metadata: {name: slow-east}, spec: {target: {region: us-east}, fault: {type: Delay, delay: 150ms}, duration: 2m, force: true}}"
		noError(t, w.world.Clusters["eu-west"].Apply(t.Context(), fmt.Sprintf(drill, api.GroupVersion)))
		w.author().Await(t, "status", "DRILL: the drill `slow-east` injects")
		if d := w.awaitCause(t, explain.CauseLinkSlow, "us-east"); d.Drill != "slow-east" {
			t.Errorf("the drill is not named: %s", d)
		}
		w.author().Await(t, "check --service "+w.id, "The drill `slow-east` causes this until", "link-slow", "None is needed")
		w.awaitNone(t, func() { w.kubectl(t, "eu-west", "delete", "failoverdrill", "slow-east") }, explain.CauseLinkSlow)
	})
	t.Run("a slow link and slow pods", func(t *testing.T) {
		repair := w.changeLink(t, func(l *link.Settings) { l.Delay += 50 * time.Millisecond })
		w.east.set(taking(400 * time.Millisecond))
		w.awaitCause(t, explain.CausePodsSlow, "us-east", explain.CauseLinkSlow)
		w.awaitNone(t, func() { repair(); w.east.set(taking(podTime)) }, explain.CausePodsSlow, explain.CauseLinkSlow)
	})
	for _, cluster := range []string{"eu-west", "us-east"} {
		t.Run("the gateways of "+cluster+" lack CPU", func(t *testing.T) {
			repair := w.throttleGateways(t, cluster)
			w.awaitCause(t, explain.CauseGateways, cluster)
			w.awaitNone(t, repair, explain.CauseGateways)
		})
	}
	t.Run("a lossy link", func(t *testing.T) {
		repair := w.changeLink(t, func(l *link.Settings) { l.Loss = 0.1 })
		w.awaitCause(t, explain.CauseLinkLossy, "us-east", explain.CauseLinkSlow)
		w.awaitNone(t, repair, explain.CauseLinkLossy, explain.CauseLinkSlow)
	})
}

// calledWeb exports a service that eu-west calls, and returns once its baseline is known.
func (s *scene) calledWeb(t *testing.T, rules string) *webService {
	t.Helper()
	w := s.exportWeb(t, rules)
	w.east.set(taking(podTime))
	w.west.set(taking(podTime))
	w.call(t, "eu-west", 10, 0)
	w.awaitDiagnosis(t, func(d explain.Diagnosis) bool {
		return d.Cause == explain.CauseNone && len(d.Splits) > 0 && d.Splits[0].Pod != nil && d.Splits[0].Pod.UsualMS > 0 && w.east.calls.Load() > 100
	})
	return w
}

func (w *webService) diagnosis(t *testing.T) explain.Diagnosis {
	t.Helper()
	return w.diagnosisIn(t, "eu-west")
}

func (w *webService) diagnosisIn(t *testing.T, cluster string) explain.Diagnosis {
	t.Helper()
	var ports []explain.Service
	out, err := w.ctl(t, cluster, "explain", w.id, "-o", "json")
	if err != nil || json.Unmarshal([]byte(out), &ports) != nil || ports[0].Diagnosis == nil {
		return explain.Diagnosis{Cause: explain.CauseUndecided, Finding: fmt.Sprint(out, err)}
	}
	return *ports[0].Diagnosis
}

func (w *webService) awaitDiagnosis(t *testing.T, ok func(explain.Diagnosis) bool) (d explain.Diagnosis) {
	t.Helper()
	eventually(t, 90*time.Second, func() string {
		if d = w.diagnosis(t); !ok(d) {
			<-time.After(time.Second) // each look starts a process
			return fmt.Sprintf("explain says %s: %s %v", d.Cause, d, d.Splits)
		}
		return ""
	})
	return d
}

// awaitOnly waits for a diagnosis, and fails on a cause that is not among the true ones. The machine itself may starve gateways.
func (w *webService) awaitOnly(t *testing.T, within time.Duration, causes []explain.Cause, ok func(explain.Diagnosis) bool) explain.Diagnosis {
	t.Helper()
	began := time.Now()
	d := w.awaitDiagnosis(t, func(d explain.Diagnosis) bool {
		switch lately := time.Now().Add(-causeWithin); {
		case slices.Contains(append(causes, explain.CauseNone, explain.CauseUndecided, explain.CauseGateways), d.Cause):
		case d.Cause == explain.CauseLinkSlow && w.meter.Stall(lately) >= linkStall:
			w.meter.Missed(t, lately, fmt.Sprintf("this process has delayed the link that it carries: %s", d))
		default:
			t.Errorf("a wrong cause, %s: %s", d.Cause, d)
		}
		return ok(d)
	})
	if t.Logf("after %.0f s: %s", time.Since(began).Seconds(), d); time.Since(began) > within {
		w.meter.Missed(t, began, fmt.Sprintf("the cause was %s only after more than %s", d.Cause, within))
	}
	return d
}

// awaitCause waits for the cause of a fault that has just begun. also are true as well.
func (w *webService) awaitCause(t *testing.T, want explain.Cause, cluster string, also ...explain.Cause) explain.Diagnosis {
	t.Helper()
	return w.awaitOnly(t, causeWithin, append(also, want), func(d explain.Diagnosis) bool { return d.Cause == want && d.Cluster == cluster })
}

func (w *webService) awaitNone(t *testing.T, repair func(), were ...explain.Cause) {
	t.Helper()
	repair()
	w.awaitOnly(t, clearWithin, were, func(d explain.Diagnosis) bool { return d.Cause == explain.CauseNone })
}

// awaitSplit waits until each part of the time at us-east is within 20 % or 10 ms of what was injected.
func (w *webService) awaitSplit(t *testing.T, linkMS, podMS float64) {
	t.Helper()
	near := func(p *explain.Part, want float64) bool { return p != nil && math.Abs(p.NowMS-want) <= max(10, want/5) }
	d := w.awaitDiagnosis(t, func(d explain.Diagnosis) bool {
		return len(d.Splits) > 0 && near(d.Splits[0].Gateways, 0) && near(d.Splits[0].Link, linkMS) && near(d.Splits[0].Pod, podMS)
	})
	t.Logf("for a link of %.0f ms and pods of %.0f ms: %s", linkMS, podMS, d.Splits[0])
}

// changeLink changes both directions between eu-west and us-east.
func (s *scene) changeLink(t *testing.T, change func(*link.Settings)) (repair func()) {
	t.Helper()
	was, err := s.world.WAN.Settings("eu-west", "us-east")
	noError(t, err)
	set := func(l link.Settings) {
		noError(t, s.world.WAN.Set("eu-west", "us-east", l))
		noError(t, s.world.WAN.Set("us-east", "eu-west", l))
	}
	is := was
	change(&is)
	set(is)
	repair = sync.OnceFunc(func() { set(was) })
	t.Cleanup(repair)
	return repair
}

// throttleGateways lets a cluster's gateways run for a tenth of the time, as a CPU quota would.
func (s *scene) throttleGateways(t *testing.T, cluster string) (repair func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var throttling sync.WaitGroup
	for _, pod := range s.Gateways[cluster] {
		throttling.Go(func() {
			for ctx.Err() == nil {
				_ = pod.Process.Pause() // a gateway that has ended fails the calls
				<-time.After(135 * time.Millisecond)
				_ = pod.Process.Continue()
				<-time.After(15 * time.Millisecond)
			}
		})
	}
	repair = func() { cancel(); throttling.Wait() }
	t.Cleanup(repair)
	return repair
}

func (s *scene) explainsSlowPods(t *testing.T) {
	w := s.calledWeb(t, eastFirst)
	usual := w.diagnosis(t).Splits[0].Link.UsualMS
	w.east.set(taking(400 * time.Millisecond))
	w.awaitCause(t, explain.CausePodsSlow, "us-east")
	w.awaitSplit(t, usual, 400)
	const sentence = "Slow in the pods in us-east: "
	for _, command := range []string{"explain", "check --service"} {
		eventually(t, time.Minute, func() string {
			if out, _ := s.ctl(t, "eu-west", strings.Fields(command+" "+w.id)...); !strings.HasPrefix(out, sentence) {
				return command + " begins otherwise:\n" + out
			}
			return ""
		})
	}

	owner := w.owner(t)
	story.AwaitText(t, sentence, func() string { return owner(t, "explain "+w.id) })
	if out := owner(t, "explain "+w.id); !regexp.MustCompile(`(?s)written at .* ago.*Route: port 80: calls go to us-east`).MatchString(out) {
		t.Errorf("the owner gets no time, or no route:\n%s", out)
	}
	if out := owner(t, "status"); !strings.Contains(out, `You lack the right to get leases in the namespace "causeway-system"`) {
		t.Errorf("status does not name the missing right:\n%s", out)
	}

	l := listenForBrowser(t)
	go s.ForwardConsole(l, s.world.Clusters["eu-west"])
	console := &onCall{Page: browser.NewNice(t), s: s, url: "http://" + l.Addr().String() + "/"}
	console.open(t, "services/"+w.id)
	console.Shows(t, ".cause", sentence+".* Check the pods of "+w.id)
	console.Shows(t, ".times:has(canvas)", `us-east .* [34]\d\d ms usually \d\d ms`)
	console.keep(t, "service-slow")
	if logged := console.Logged(); len(logged) > 0 {
		t.Errorf("the browser's console has %q", logged)
	}

	w.awaitNone(t, func() { w.east.set(taking(podTime)) }, explain.CausePodsSlow)
	story.AwaitText(t, "Healthy. ", func() string { return owner(t, "explain "+w.id) })
}

func (s *scene) explainsHungPods(t *testing.T) {
	w := s.calledWeb(t, eastFirst)
	w.east.set(taking(time.Hour))
	w.awaitCause(t, explain.CausePodsHang, "us-east")
	w.author().Await(t, "explain --verbose "+w.id, "left before an answer")
	w.awaitNone(t, func() { w.east.set(taking(podTime)) }, explain.CausePodsHang)
}

func (s *scene) explainsFailingPods(t *testing.T) {
	w := s.calledWeb(t, eastFirst)
	w.east.set(answering(http.StatusServiceUnavailable))
	w.awaitCause(t, explain.CausePodsFail, "us-east")
	w.west.set(answering(http.StatusInternalServerError))
	w.author().AwaitFailure(t, "check --service "+w.id, "FAIL  calls", "calls failed in the last 10 s")
	w.author().Await(t, "explain --verbose "+w.id, "failed (pod: ")
	w.awaitNone(t, func() { w.east.set(taking(podTime)); w.west.set(taking(podTime)) }, explain.CausePodsFail)
}

func (s *scene) explainsDenials(t *testing.T) {
	w := s.calledWeb(t, eastFirst)
	exporters := []string{"us-east", "us-west"}
	for _, cluster := range exporters {
		const policy = "---\n{apiVersion: %s, kind: AccessPolicy, metadata: {name: %s, namespace: shop}, spec: {services: [%[2]s], allow: [{callers: [{namespace: billing}]}]}}"
		w.apply(t, cluster, fmt.Sprintf(policy, api.GroupVersion, w.name))
	}
	w.awaitOnly(t, causeWithin, []explain.Cause{explain.CauseDenied}, func(d explain.Diagnosis) bool { return d.Cause == explain.CauseDenied })
	w.awaitNone(t, func() {
		for _, cluster := range exporters {
			s.kubectl(t, cluster, "-n", w.namespace, "delete", "accesspolicy", w.name)
		}
	}, explain.CauseDenied)
}

// explainsNoLongPolls has a third of the calls wait for an event that never comes, until their client gives up.
func (s *scene) explainsNoLongPolls(t *testing.T) {
	w := s.exportWeb(t, eastFirst)
	w.east.set(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/missing" {
			<-r.Context().Done()
		}
		inStock(rw, r)
	})
	w.call(t, "eu-west", 10, 0.33)
	d := w.awaitOnly(t, time.Minute, nil, func(d explain.Diagnosis) bool { return d.Cause == explain.CauseNone && w.east.calls.Load() > 400 })
	if !strings.Contains(d.Finding, "callers left before an answer") {
		t.Errorf("the callers that have left are not shown: %s", d)
	}
}

// countsBytes reads the counter in the middle of a download.
func (s *scene) countsBytes(t *testing.T) {
	const size = 4 << 20
	w := s.exportWeb(t, eastFirst)
	w.east.set(func(rw http.ResponseWriter, r *http.Request) {
		_, _ = rw.Write(make([]byte, size)) // the client tells of a failure
		_ = http.NewResponseController(rw).Flush()
		<-r.Context().Done()
	})
	dialer := w.caller(t, "eu-west")
	client := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dialer.Dial(ctx) }}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://web/", nil)
	noError(t, err)
	var body io.ReadCloser
	eventually(t, time.Minute, func() string {
		response, err := client.Do(request) //nolint:bodyclose // below
		if err == nil {
			body = response.Body
		}
		return story.Trouble(err)
	})
	defer body.Close()
	_, err = io.CopyN(io.Discard, body, size)
	noError(t, err)
	series := regexp.MustCompile(`cross_cluster_bytes_total{direction="in",service="` + w.id + `:80",source_region="eu-west",target_region="us-east"} (\S+)`)
	counted := 0.0
	for _, pod := range s.Gateways["eu-west"] {
		page := s.kubectl(t, "eu-west", "get", "--raw", "/api/v1/namespaces/"+mesh.Namespace+"/pods/http:"+pod.Spec.Name+":8080/proxy/metrics")
		if match := series.FindStringSubmatch(page); match != nil {
			n, err := strconv.ParseFloat(match[1], 64)
			noError(t, err)
			counted += n
		}
	}
	if t.Logf("%.0f bytes are counted for %d", counted, size); math.Abs(counted-size) > size/20 {
		t.Error("that is not within 5 %")
	}
}
