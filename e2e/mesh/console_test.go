package mesh_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// TestConsole watches the console of eu-west in Chromium. Its screenshots are in out/console.
func TestConsole(t *testing.T) {
	besideOthers(t)
	c := newOnCall(t)
	c.s.chapter(t, "a healthy federation", c.healthy)
	changes := c.s.chapter(t, "a rollout, a drain and a drill are on the timeline", c.changes)
	c.s.chapter(t, "a drill has a report", c.drillReport, changes)
	c.s.chapter(t, "what if a region dies", c.whatIf, changes) // which sets the objectives
	c.s.chapter(t, "a drain says who and why, and its traffic returns", c.drains, changes)
	c.s.chapter(t, "a slow pair is named", c.slowPair)
	c.s.chapter(t, "a region dies", c.regionDies, changes)
	c.s.chapter(t, "the keyboard and the theme", c.keyboard)
	c.s.chapter(t, "every view fits a phone", c.phone, changes)
	c.s.chapter(t, "nobody takes over if the standby fails its health check", c.standbyFailsCheck)
	c.s.chapter(t, "a database waits for the promotion of its standby", c.standbyNeedsPromotion)
	c.s.chapter(t, "writes that fail everywhere burn the error budget", c.writesFail)
	c.s.chapter(t, "slow calls name their cluster, and the setting that would move them", c.someCallsSlow)
	c.s.chapter(t, "a standby says that it is one", c.standby)
	if logged := c.Logged(); len(logged) > 0 {
		t.Errorf("the browser's console has %q", logged)
	}
	c.s.chapter(t, "stale data looks stale", c.stale) // last: it makes requests fail, and a leader lose its Lease
}

// onCall is a browser on the console of eu-west, while a client there calls shop/checkout.
type onCall struct {
	*browser.Page
	s   *scene
	url string
}

func newOnCall(t *testing.T) *onCall {
	s := newScene(t)
	var calling sync.WaitGroup
	t.Cleanup(calling.Wait)
	calling.Go(func() {
		(&load.Recorder{Every: 50 * time.Millisecond, Timeout: 5 * time.Second, Do: s.client.Request}).Run(t.Context())
	})
	l := listenForBrowser(t)
	go s.ForwardConsole(l, s.world.Clusters["eu-west"])
	c := &onCall{Page: browser.New(t), s: s, url: "http://" + l.Addr().String() + "/"}
	c.Prefer(t, "light")
	return c
}

func listenForBrowser(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", freeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// open follows a deep link.
func (c *onCall) open(t *testing.T, link string) {
	t.Helper()
	c.Load(t, c.url+"#/"+link)
}

func (c *onCall) keep(t *testing.T, name string) {
	t.Helper()
	c.Screenshot(t, filepath.Join(c.s.bin, "..", "out", "console", name+".png"))
}

func (c *onCall) healthy(t *testing.T) {
	c.open(t, "")
	c.Shows(t, "header.top", "demo seen from eu-west Live")
	c.Shows(t, "[data-topic=Health]", "3 regions healthy")
	c.Shows(t, "[data-region=us-east]", `Healthy [\d.]+ req/s`)
	c.Shows(t, "[data-topic=Objectives]", "No objectives set")
	c.Shows(t, ".rows", "shop/checkout:80 Normal us-east")
	c.keep(t, "overview-healthy")

	c.Click(t, `nav a[href="#/latency"]`)
	c.Shows(t, `[data-pair="eu-west us-east"]`, `p50 [6-9]\d ms loss .*% p99 \d+ ms age`)
	c.Shows(t, `[data-pair="eu-west us-west"]`, `p50 1[4-9]\d ms`)
	c.open(t, "drills")
	c.Shows(t, "main", "No drill has run yet")
	c.open(t, "services/shop/nothing")
	c.Shows(t, "main", "shop/nothing has no route in eu-west")
}

func (c *onCall) changes(t *testing.T) {
	c.open(t, "timeline")
	c.s.patch(t, `{"objectives":{"availability":"99%","latencyP99":"2s"},"spill":{"ramp":"1s","dwell":"1s"},"rollout":{"bake":"2s","waves":[{"clusters":["us-west"]}]}}`)
	c.Shows(t, ".events", "Policy shop/checkout is rolled out .* is in wave 1 of 2")

	const reason = `kernel <b>upgrade</b> & "reboot"`
	for _, step := range []struct {
		args  []string
		shows string
	}{
		{[]string{"drain", "region", "us-east", "--for", "10m", "--reason", reason}, "Traffic moved from us-east to us-west us-east: drained"},
		{[]string{"undrain", "region", "us-east"}, "Traffic moved from us-west to us-east .*Drain of region us-east ended"},
	} {
		if out, err := c.s.ctl(t, "eu-west", step.args...); err != nil {
			t.Fatal(err, out)
		}
		c.Shows(t, ".events", step.shows)
	}
	c.Shows(t, ".events", "Drain of region us-east began .*"+regexp.QuoteMeta(reason)) // markup would not be in the text

	drill := `apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: region-us-east}
spec: {target: {region: us-east}, fault: {type: BlackHole}, duration: 6s, objectives: {recoveryTime: 5s, maxErrorRate: 1%}}`
	if err := c.s.world.Clusters["eu-west"].Apply(t.Context(), drill); err != nil {
		t.Fatal(err)
	}
	c.Shows(t, ".events", "Drill region-us-east is running")
	c.Shows(t, ".events", "Drill region-us-east (is running the fault is over|passed)")
	c.Shows(t, ".events", `Drill region-us-east passed .*Traffic moved from us-east to us-west \(drill region-us-east\) .*Drill region-us-east began`)
}

func (c *onCall) drillReport(t *testing.T) {
	c.open(t, "drills/region-us-east")
	c.Shows(t, ".heading", "Black hole for 6 s in region us-east .* Drill region-us-east: passed")
	c.Shows(t, ".figures", `Recovery [\d.]+ m?s objective: at most 5 s Failed connections \d+ of [1-9]`)
	c.Shows(t, ".rows", "eu-west shop/checkout:80 us-east → us-west")
	c.Shows(t, ".plot:has(canvas)", "Before the fault.*During it")
	c.Shows(t, ".responses", "Before the fault eu-west .*During the fault eu-west")
	c.keep(t, "drill")
}

func (c *onCall) whatIf(t *testing.T) {
	c.open(t, "whatif")
	c.Click(t, `.choices a[href="#/whatif/us-east"]`)
	c.Shows(t, "h1", "If us-east is lost, 1 service relies on clusters of unknown capacity") // the sample's export states none
	c.Shows(t, ".takers", "us-west 100%")
	c.keep(t, "whatif")
	c.Click(t, `.choices a[href="#/whatif/eu-west"]`)
	c.Shows(t, "main", "no traffic moves.*eu-west exports no service")
}

func (c *onCall) drains(t *testing.T) {
	run := func(args ...string) {
		t.Helper()
		if out, err := c.s.ctl(t, "eu-west", args...); err != nil {
			t.Fatal(err, out)
		}
	}
	c.open(t, "regions/us-east")
	run("drain", "region", "us-east", "--for", "10m", "--return-ramp", "20s", "--reason", "new kernel")
	c.Shows(t, ".clusters", `us-east Drained <?\d+ s since .* requested in eu-west by \S+, until .* UTC: new kernel`)
	c.open(t, "whatif/us-west")
	c.Shows(t, "h1", "If us-west is lost, 1 service moves to a drained cluster")
	c.Shows(t, ".readiness", `Standby drained us-east \(drained\)`)

	c.open(t, "services/shop/checkout")
	c.Shows(t, "h1", "goes to us-west$")
	run("undrain", "region", "us-east")
	c.Shows(t, ".heading", `goes to us-east \(\d+ %\) and us-west \(\d+ %\) Returning: \d+ %`)
	c.keep(t, "service-returning")
	c.open(t, "")
	c.Shows(t, "[data-topic=Traffic]", `1 service is returning: \d+ %`)
	c.open(t, "services/shop/checkout")
	c.Shows(t, "h1", "goes to us-east$")
}

// standbyFailsCheck uses shop/checkout, because any other service beside it would still give us-west traffic to take over.
func (c *onCall) standbyFailsCheck(t *testing.T) {
	c.s.author().Await(t, "explain shop/checkout", "goes to us-east")
	for _, cluster := range []string{"us-east", "us-west"} {
		c.s.in(cluster).Run(t, "export shop/checkout --health-check HTTP --health-check-path /busy?at=us-west")
		defer c.s.kubectl(t, cluster, "-n", "shop", "annotate", "serviceexport", "checkout", api.AnnotationHealthCheck+"-", api.AnnotationHealthCheckPath+"-")
	}
	const why = "the health check fails in us-west"
	c.s.author().AwaitFailure(t, "simulate --lose region=us-east", why) // the page simulates only once
	c.open(t, "whatif/us-east")
	c.Shows(t, ".heading:has(.icon.bad) h1", "If us-east is lost, 1 service is unserved")
	c.Shows(t, ".takers", "Nobody$")
	c.Shows(t, ".readiness", "shop/checkout:80 Unserved None .*"+why)
	c.keep(t, "whatif-failed-check")
}

func (c *onCall) standbyNeedsPromotion(t *testing.T) {
	c.s.patch(t, `{"regions":null,"rollout":null,"active":{"cluster":"us-east"}}`)
	defer func() {
		c.s.patch(t, `{"regions":["us-east","us-west","eu-west"],"active":null}`)
		unfence(t, c.s.author(), "shop", "checkout")
	}()
	const promote = "causewayctl promote shop/checkout --to us-west"
	c.s.author().AwaitFailure(t, "simulate --lose region=us-east", promote) // the page simulates only once
	c.open(t, "whatif/us-east")
	c.Shows(t, ".heading:has(.icon.bad) h1", "If us-east is lost, 1 service is down until its standby is promoted")
	c.Shows(t, ".takers", "Nobody$")
	c.Shows(t, ".readiness", `shop/checkout:80 Needs promotion us-west \(after a promotion\)`)
	c.Shows(t, ".readiness code", promote)
	c.keep(t, "whatif-promotion")
}

// writesFail fails a fifth of the calls, so a share of the writes alone would read 100 %.
func (c *onCall) writesFail(t *testing.T) {
	w := c.s.exportWeb(t, eastFirst+"objectives: {availability: 99.9%}, ")
	w.writeEvery = 5 // odd, because the client alternates between two gateways
	w.call(t, "eu-west", 20, 0)
	w.awaitDiagnosis(t, func(explain.Diagnosis) bool { return w.east.calls.Load() > 200 })
	writes := failing(func(r *http.Request) bool { return r.Method == http.MethodPost })
	w.east.set(writes)
	w.west.set(writes)
	c.open(t, "services/"+w.id)
	c.Shows(t, ".notes", `us-east is degraded: [12]\d % of calls failed in us-east \(all of them writes\).* us-west was refused: [12]\d % of calls failed there`)
	c.Shows(t, ".figures", `Burning fast .*Budget burn [\d.]+×`)
	c.keep(t, "service-writes")
}

func (c *onCall) someCallsSlow(t *testing.T) {
	w := c.s.calledWeb(t, eastFirst)
	var calls atomic.Int64
	w.east.set(func(rw http.ResponseWriter, r *http.Request) {
		delay := podTime
		if calls.Add(1)%3 == 0 {
			delay = 800 * time.Millisecond
		}
		taking(delay)(rw, r)
	})
	c.open(t, "services/"+w.id)
	c.Shows(t, ".notes", `\d+ % of calls took longer than \S+ in us-east; calls move for this only if the RoutingPolicy has`)
	c.Shows(t, ".notes code", `^objectives\.latencyP99$`)
	c.keep(t, "service-some-slow")
}

func (c *onCall) slowPair(t *testing.T) {
	c.open(t, "")
	if err := c.s.world.WAN.SetDelay("eu-west", "us-west", 200*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	c.Shows(t, "[data-topic=Latency]", `(eu-west → us-west|us-west → eu-west) is slow [23]\d\d ms, usually 1[4-7]\d ms`)
	c.Click(t, "[data-topic=Latency]")
	c.Shows(t, `[data-pair="eu-west us-west"]`, "Slow")
	c.Shows(t, ".history:has(canvas)", `Slow Now [23]\d\d ms Usual 1[4-7]\d ms`)
}

// cut takes us-east off the network, and returns how long the open overview took to show the failover.
func (c *onCall) cut(t *testing.T) time.Duration {
	t.Helper()
	c.Shows(t, "[data-topic=Traffic]", "Nothing has moved")
	began := time.Now()
	if err := c.s.world.WAN.Isolate("us-east", true); err != nil {
		t.Fatal(err)
	}
	c.Shows(t, "[data-topic=Traffic]", `1 service moved to us-west From us-east \(unreachable\)`)
	return time.Since(began)
}

func (c *onCall) regionDies(t *testing.T) {
	c.open(t, "")
	began := time.Now()
	t.Cleanup(func() { noError(t, c.s.world.WAN.Isolate("us-east", false)) })
	t.Logf("the failover showed %s after the cut", c.cut(t))
	// From the operator's decision on; how long detection takes has its own tests.
	lag := browser.Eval[float64](t, c.Page, `Date.now() - Date.parse([...document.querySelectorAll('.events li')].find((li) => li.innerText.includes('moved from us-east')).querySelector('time').dateTime)`)
	if lag > 2000 {
		c.s.meter.Missed(t, began, fmt.Sprintf("the failover showed %.0f ms after it was decided, want at most 2 s", lag))
	}
	c.Shows(t, "h1", "us-east is unreachable")
	c.Shows(t, "[data-region=us-east]", "(?i)down no traffic from this cluster")
	c.Shows(t, "[data-region=us-west]", `Healthy [\d.]+ req/s`)
	c.Shows(t, "[data-topic=Objectives]", "meets its objectives|misses its objectives|burning fast")
	c.keep(t, "overview")

	c.Click(t, `.rows a[href="#/services/shop/checkout"]`)
	c.Shows(t, ".heading", "shop/checkout:80 goes to us-west")
	c.Shows(t, ".cause + .notes", "It has left us-east: unreachable. .*The policy eu-west:shop/checkout orders the clusters")
	c.Shows(t, ".targets", "us-west Serving intended 100% actual 100% 2 of 2 .* us-east Unreachable intended 0% actual 0%")
	c.Shows(t, ".reasons", "Path Last resort .*Down.* Changes when a gateway of us-east answers ours")
	c.Shows(t, ".times:has(canvas)", "us-west") // the chart loads after the rest
	c.keep(t, "service")

	c.open(t, "regions/us-east")
	c.Shows(t, ".clusters", `us-east (Link down|Down) \d+ s`)
	c.open(t, "timeline?kind=failover")
	c.Shows(t, ".events li:first-child", `Traffic moved from us-east to us-west us-east: \w+ down \(.+\) Recovered within [\d.]+ m?s, when every gateway had the new routes shop/checkout$`)
	c.Click(t, `.choices a[href="#/timeline"]`)
	c.Shows(t, ".events", "Drain")
	c.keep(t, "timeline")

	c.Prefer(t, "dark")
	defer c.Prefer(t, "light")
	c.open(t, "latency/eu-west/us-west")
	c.Shows(t, `[data-pair="eu-west us-east"]`, "^Down")
	c.Shows(t, `[data-pair="us-east eu-west"]`, "^Stale")
	c.Shows(t, ".history:has(canvas)", "eu-west → us-west")
	c.keep(t, "latency-dark")
}

func (c *onCall) keyboard(t *testing.T) {
	c.open(t, "")
	c.Shows(t, ".map", "us-east")
	c.Press(t, "2")
	c.Shows(t, "h1", "Latency between regions")
	c.open(t, "latency/eu-west/us-west")
	c.Shows(t, ".history h2", "eu-west → us-west")
	skipToContent := kb.Tab + kb.Enter
	c.Press(t, skipToContent+kb.Tab+kb.ArrowLeft+kb.ArrowDown+kb.Enter) // down passes over the empty diagonal
	c.Shows(t, ".history h2", "us-west → us-east")

	c.Press(t, "/"+kb.Backspace) // unlike a keyboard, chromedp types a key whose default the page has prevented
	c.Press(t, "cart")
	c.Shows(t, "main", "No service matches “cart”")
	c.Press(t, kb.Backspace+kb.Backspace+kb.Backspace+"heck")
	c.Shows(t, "main", "shop/checkout")
	c.Press(t, kb.Tab+kb.Enter)
	c.Shows(t, "h1", "shop/checkout:80 goes to")

	const background = "getComputedStyle(document.body).backgroundColor"
	light := browser.Eval[string](t, c.Page, background)
	c.Press(t, "t")
	c.open(t, "")
	c.Shows(t, ".map", "us-east")
	if dark := browser.Eval[string](t, c.Page, background); dark == light {
		t.Errorf("the background is still %s after a switch of the theme and a reload", light)
	}
	c.keep(t, "overview-dark")
	c.Press(t, "t")
}

func (c *onCall) phone(t *testing.T) {
	c.Resize(t, browser.PhoneWidth, browser.Height)
	defer c.Resize(t, browser.Width, browser.Height)
	for _, view := range []struct{ name, link, selector string }{
		{"overview", "", ".map"}, {"region", "regions/us-east", ".clusters"}, {"latency", "latency", ".origin"}, {"services", "services", ".rows"},
		{"service", "services/shop/checkout", ".targets"}, {"timeline", "timeline", ".events"}, {"drill", "drills", ".probes"},
		{"whatif", "whatif/us-east", ".readiness"}, {"map", "map", ".graph"},
	} {
		c.open(t, view.link)
		c.Shows(t, view.selector, "us-east|checkout")
		if texts := c.CutOff(t); len(texts) > 0 {
			t.Errorf("%s cuts off %q", view.name, texts)
		}
		c.keep(t, view.name+"-phone")
	}
}

func (c *onCall) standby(t *testing.T) {
	leader := c.s.leader(t, "eu-west")
	for _, pod := range c.s.Operators["eu-west"] {
		if pod.Process == leader {
			continue
		}
		l := listenForBrowser(t)
		go testbed.Forward(l, func(ctx context.Context) (net.Conn, error) {
			return pod.Process.Site.Dial(ctx, "tcp", mesh.ConsoleAddr(pod))
		})
		c.Load(t, "http://"+l.Addr().String()+"/#/latency")
		c.Shows(t, "main", pod.Spec.Name+" is not the leader")
		c.keep(t, "standby")
		c.open(t, "") // before the listener closes
	}
}

func (c *onCall) stale(t *testing.T) {
	c.open(t, "")
	c.Shows(t, ".live", "Live")
	noError(t, c.s.world.WAN.Isolate("us-east", true))
	t.Cleanup(func() { noError(t, c.s.world.WAN.Isolate("us-east", false)) })
	c.Shows(t, "[data-topic=Health]", `us-east is unreachable For \d+ s`)
	leader := c.s.leader(t, "eu-west")
	if err := leader.Pause(); err != nil {
		t.Fatal(err)
	}
	c.Shows(t, ".notices", `The operator has not answered for \d+ s`)
	c.Shows(t, "main.stale", "us-east")
	c.keep(t, "stale")
	leader.Kill()
	c.Shows(t, ".live", "Live") // from the new leader, without a reload
	c.Shows(t, "main:not(.stale)", "shop/checkout")
	c.Shows(t, "[data-topic=Health]", `us-east is unreachable For at least \d+ s`) // it has not seen the outage begin
}
