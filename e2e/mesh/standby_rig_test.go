package mesh_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// webPod is an HTTP server whose behaviour can be changed.
type webPod struct {
	handler atomic.Pointer[http.HandlerFunc]
	// calls counts its requests, and busy adds up their nanoseconds.
	calls, busy atomic.Int64
	server      *http.Server
	address     netip.Addr
}

func (p *webPod) set(h http.HandlerFunc) { p.handler.Store(&h) }

func (p *webPod) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	began := time.Now()
	p.calls.Add(1)
	(*p.handler.Load())(w, r)
	p.busy.Add(int64(time.Since(began)))
}

// inStock is a service that works.
func inStock(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/missing" {
		w.WriteHeader(http.StatusNotFound)
	}
	_, _ = io.WriteString(w, "in stock")
}

// secretBody must appear in no report.
const secretBody = "the password is swordfish"

func answering(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, secretBody, status) }
}

func taking(d time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(d):
			inStock(w, r)
		case <-r.Context().Done():
		}
	}
}

// webService has one pod in us-east and one in us-west.
type webService struct {
	*scene
	// id is "namespace/name".
	namespace, name, id string
	east, west          webPod
	// writeEvery makes each so many-th call a POST; 0 is none.
	writeEvery int64
	// failed counts the calls that got no answer, or a status of 500 or more.
	failed atomic.Int64
}

// eastFirst is the rules of a policy with us-west as the standby.
const eastFirst = "regions: [us-east, us-west], "

// webPods is how many pod addresses, from number 60 on, the services take in turn.
const webPods = 160

// exportWeb exports a service from a namespace of its own. When the test ends, the service goes with its policies, and must
// leave no drill, drain or hold.
func (s *scene) exportWeb(t *testing.T, rules string, annotations ...string) *webService {
	t.Helper()
	number := int(s.webServices.Add(1))
	return s.exportWebIn(t, s.newTeam(t, number), number, rules, annotations...)
}

// newTeam makes the namespace team-<number> in every cluster.
func (s *scene) newTeam(t *testing.T, number int) string {
	t.Helper()
	namespace := fmt.Sprint("team-", number)
	for _, c := range s.world.Clusters {
		noError(t, c.Apply(t.Context(), "---\n{apiVersion: v1, kind: Namespace, metadata: {name: "+namespace+"}}"))
	}
	t.Cleanup(func() {
		_, err := s.world.Clusters["eu-west"].Kubectl(context.WithoutCancel(t.Context()), nil, "-n", namespace, "delete", "routingpolicies", "--all", "--wait=false")
		noError(t, err)
		s.author().AwaitTidy(t, namespace)
	})
	return namespace
}

// exportWebIn exports the service web-<number> until the test ends.
func (s *scene) exportWebIn(t *testing.T, namespace string, number int, rules string, annotations ...string) *webService {
	t.Helper()
	return s.exportNamedWeb(t, namespace, fmt.Sprint("web-", number), number, rules, annotations...)
}

// exportNamedWeb is exportWebIn with a name. The number chooses the pods' addresses.
func (s *scene) exportNamedWeb(t *testing.T, namespace, name string, number int, rules string, annotations ...string) *webService {
	t.Helper()
	w := &webService{scene: s, namespace: namespace, name: name, id: namespace + "/" + name}
	for cluster, pod := range map[string]*webPod{"us-east": &w.east, "us-west": &w.west} {
		pod.set(inStock)
		c := s.world.Clusters[cluster]
		address := c.Site.PodAddr(60 + number%webPods)
		l, err := c.Site.Listen("tcp", netip.AddrPortFrom(address, 8080).String())
		noError(t, err)
		server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: pod}
		pod.server, pod.address = server, address
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.Serve(l) })
		t.Cleanup(func() {
			_, _ = c.Kubectl(context.WithoutCancel(t.Context()), nil, "-n", w.namespace, "delete", "serviceexport", w.name, "--timeout=10s")
			_ = server.Close()
			serving.Wait()
		})
		manifest := strings.TrimSuffix(strings.ReplaceAll(fmt.Sprintf(catalogService, address), "catalog", w.name), "}\n")
		w.apply(t, cluster, fmt.Sprintf("%s, annotations: {%s: /ready, %s}}\n", manifest, api.AnnotationDrillPaths, strings.Join(annotations, ", ")))
	}
	w.setPolicy(t, rules)
	for cluster := range s.world.Clusters {
		w.awaitRouted(t, cluster, "AsPlanned", "eu-west:"+w.id)
	}
	return w
}

// allowUnbound is metadata of a RoutingPolicy whose clients call the import, and never the exported Service.
const allowUnbound = "annotations: {" + api.AnnotationAllowUnbound + ": 'true'}"

func (w *webService) setPolicy(t *testing.T, rules string) {
	t.Helper()
	const policy = "{apiVersion: %s, kind: RoutingPolicy, metadata: {name: %s, namespace: shop, " + allowUnbound + "}, " +
		"spec: {%stargetRefs: [{name: %[2]s}], spill: {ramp: 1s, dwell: 1s}}}"
	w.apply(t, "eu-west", "---\n"+fmt.Sprintf(policy, api.GroupVersion, w.name, rules))
}

// apply applies a manifest, with the service's namespace in place of shop.
func (w *webService) apply(t *testing.T, cluster, manifest string) {
	t.Helper()
	noError(t, w.world.Clusters[cluster].Apply(t.Context(), strings.ReplaceAll(manifest, "namespace: shop", "namespace: "+w.namespace)))
}

// caller returns a client of the service, which lasts as long as t.
func (w *webService) caller(t *testing.T, cluster string) *mesh.Client {
	client := mesh.NewClient(w.world.Clusters[cluster], w.namespace, w.name)
	go client.Run(t.Context())
	return client
}

// awaitRouted waits until the import's condition Routed has a reason, and a text in its message.
func (w *webService) awaitRouted(t *testing.T, cluster, reason, text string) {
	t.Helper()
	eventually(t, time.Minute, func() string {
		got := w.kubectl(t, cluster, "-n", w.namespace, "get", "serviceimport", w.name, "--ignore-not-found", "-o", `jsonpath={.status.conditions[?(@.type=="Routed")]['reason','message']}`)
		if !strings.HasPrefix(got, reason) || !strings.Contains(got, text) {
			<-time.After(time.Second) // each look starts a process
			explained, _ := w.ctl(t, cluster, "explain", "--verbose", w.id)
			return fmt.Sprintf("Routed of %s in %s is %q\n%s", w.name, cluster, got, explained)
		}
		return ""
	})
}

// call sends requests from a cluster until stop is called or the test ends, and returns once 20 have been answered. A share of
// them rightly gets 404.
func (w *webService) call(t *testing.T, cluster string, perSecond, missing float64) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	dialer := mesh.NewClient(w.world.Clusters[cluster], w.namespace, w.name)
	client := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dialer.Dial(ctx) }}}
	var calling sync.WaitGroup
	var sent, answered atomic.Int64
	get := func(path string) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://web"+path, nil)
		if w.writeEvery > 0 && sent.Add(1)%w.writeEvery == 0 {
			request.Method = http.MethodPost
		}
		response, err := client.Do(request)
		if ctx.Err() == nil && answered.Load() > 0 && (err != nil || response.StatusCode >= http.StatusInternalServerError) {
			w.failed.Add(1)
		}
		if err == nil {
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			answered.Add(1)
		}
	}
	calling.Go(func() { dialer.Run(ctx) })
	calling.Go(func() {
		random := rand.New(rand.NewPCG(uint64(1000*perSecond), 0)) //nolint:gosec // seeded
		for next := time.Now(); ctx.Err() == nil; next = next.Add(time.Duration(float64(time.Second) / perSecond)) {
			path := "/item"
			if <-time.After(time.Until(next)); random.Float64() < missing {
				path = "/missing"
			}
			calling.Go(func() { get(path) })
		}
	})
	stop = func() { cancel(); calling.Wait() }
	t.Cleanup(stop)
	eventually(t, time.Minute, func() string {
		if n := answered.Load(); n < 20 {
			return fmt.Sprintf("%d calls of %s were answered", n, w.name)
		}
		return ""
	})
	return stop
}

// target and check are parts of a drill's spec.
func (w *webService) target() string {
	return "target: {region: us-east, service: {namespace: " + w.namespace + ", name: " + w.name + "}}, "
}

func (w *webService) check() string {
	return "checks: [{service: {namespace: " + w.namespace + ", name: " + w.name + "}, http: {path: /ready, contains: in stock}}], "
}

// applyDrill applies a drill, which goes with its findings when the test ends.
func (s *scene) applyDrill(t *testing.T, name, spec string) {
	t.Helper()
	t.Cleanup(func() {
		_, err := s.world.Clusters["eu-west"].Kubectl(context.WithoutCancel(t.Context()), nil, "delete", "failoverdrill", name, "--ignore-not-found", "--timeout=1m")
		noError(t, err)
	})
	const drill = "---\n{apiVersion: %s, kind: FailoverDrill, metadata: {name: %s}, spec: {%sduration: 8s, guards: {maxConcurrent: 4}}}"
	noError(t, s.world.Clusters["eu-west"].Apply(t.Context(), fmt.Sprintf(drill, api.GroupVersion, name, spec)))
}

// runDrill applies a drill, and waits for its end.
func (s *scene) runDrill(t *testing.T, name, spec string) (d api.FailoverDrillStatus) {
	t.Helper()
	began := time.Now()
	s.applyDrill(t, name, spec)
	eventually(t, 3*time.Minute, func() string {
		<-time.After(time.Second) // each look starts a process
		switch d = s.drills(t, "eu-west")[name]; {
		case d.Phase == "" || d.Run != d.Wanted || federation.DrillPhase(d.Phase).Active():
		case d.Reason == "Overlaps": // the target of an aborted drill is still on its way back
			s.kubectl(t, "eu-west", "annotate", "--overwrite", "failoverdrill", name, fmt.Sprint(api.AnnotationDrillRun, "=", time.Now().UnixNano()))
		default:
			return ""
		}
		return fmt.Sprintf("%s is not over: %+v", name, d)
	})
	t.Logf("%s after %.0f s: %s, %s: %s", name, time.Since(began).Seconds(), d.Phase, d.Reason, d.Message)
	return d
}

// awaitLinks waits until the author has heard anew that every link is up. After a drill of a region, its own calls may be
// back before the other links are, or before the news of them.
func (s *scene) awaitLinks(t *testing.T) {
	t.Helper()
	began := time.Now()
	eventually(t, time.Minute, func() string {
		since := time.Since(began)
		status, unread := s.readStatus(t, "eu-west")
		if unread != "" {
			return unread
		}
		fresh := slices.DeleteFunc(slices.Clone(status.Matrix), func(l explain.Leg) bool { return l.State != "Up" || l.AgeMS > since.Milliseconds() })
		if n := len(s.world.Clusters); len(fresh) != n*(n-1) {
			return fmt.Sprintf("the links are %+v", status.Matrix)
		}
		return ""
	})
}
