//go:build bench

package failoverbench

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

const (
	// callsPerRequest is how often the chain's middle calls its back.
	callsPerRequest = 20
	// maxBadOnceDeclared is the goal, in percent of the calls from the onset to the end of the return.
	maxBadOnceDeclared = 5
	// hotRODPort is that of the first of HotROD's three backends.
	hotRODPort = 8181
)

// application is services that call each other, with its callers in the first region. At the onset its last service loses
// its pods there.
type application struct {
	*brownoutRig
	namespace string
	// declared says that its policies have spec.near.
	declared bool
	// port is the first of the pods' ports that are its own.
	port       int
	last, path string
	lastPort   int
	load       load.Recorder
}

// TestBenchApplications runs a chain of three services and Jaeger's HotROD, each with and without spec.near.
func TestBenchApplications(t *testing.T) {
	r := newBrownoutRig(t)
	for _, cluster := range []string{first, second} {
		for _, backend := range []string{"customer", "driver", "route"} {
			r.startHotROD(t, cluster, backend, backend, hotRODPort, 0)
		}
	}
	var all []*application
	for i, name := range []string{"chain-near", "chain-apart", "hotrod-near", "hotrod-apart"} {
		a := &application{brownoutRig: r, namespace: name, declared: i%2 == 0, port: firstPodPort + 10*i}
		for _, c := range r.world.Clusters {
			must(t, c.Apply(t.Context(), "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+name+"}"))
		}
		if all = append(all, a); i < 2 {
			a.startChain(t)
		} else {
			a.startFrontend(t)
		}
	}
	times := playApplications(t, all)
	for _, a := range all {
		a.judge(t, times)
	}
}

func playApplications(t *testing.T, all []*application) (times timeline) {
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for _, a := range all {
		front := a.client(t, first, "front")
		a.load.Timeout, a.load.Do = clientTimeout, func(ctx context.Context) (string, error) { return get(ctx, front, a.path) }
		clients.Go(func() { a.load.Run(ctx) })
	}
	for _, a := range all {
		if !polltest.Within(3*time.Minute, func() bool {
			_, well := a.home(time.Now().Add(-wellFor-2*slowCall), time.Now().Add(-slowCall))
			return well
		}) {
			t.Fatalf("%s is not served well in %s; its last call: %+v", a.namespace, first, a.load.Results()[len(a.load.Results())-1])
		}
	}
	times.start = time.Now()
	<-time.After(wellFor) // the load is the measurement, here and below
	times.onset = time.Now()
	setLast := func(ready bool) {
		for _, a := range all {
			a.export(t, first, a.last, a.lastPort, "http", ready)
		}
	}
	setLast(false)
	<-time.After(time.Until(times.onset.Add(*illFor)))
	times.cure = time.Now()
	setLast(true)
	for _, a := range all {
		polltest.Within(returnLimit-time.Since(times.cure), func() bool { _, back := a.home(times.cure, time.Now().Add(-clientTimeout)); return back })
	}
	times.end = time.Now()
	return times
}

// home is how long after from the first region has answered all calls of a window well.
func (a *application) home(from, to time.Time) (time.Duration, bool) {
	return settledAfter(a.load.Results(), from, to, shareWindow, 100, func(r load.Result) bool { return r.Served == first && !isBad(r) })
}

func (a *application) judge(t *testing.T, times timeline) {
	calls := a.load.Results()
	keep(t, "application-"+a.namespace+".csv", func(w io.Writer) error { return load.WriteCSV(w, times.onset, calls) })
	back, returned := a.home(times.cure, times.end)
	counted := load.Between(calls, times.onset, times.cure.Add(back))
	before, bad := percentOf(load.Between(calls, times.start, times.onset.Add(-slowCall)), isBad), percentOf(counted, isBad)
	fmt.Printf("%-14s bad %.1f %% of %d calls (before the onset %.1f %%), median while lost %s, back after %.1f s\n", a.namespace, bad, len(counted), before,
		load.Quantile(load.Between(calls, times.onset, times.cure), 0.5).Round(time.Millisecond), back.Seconds())
	if a.declared && (bad > maxBadOnceDeclared || !returned) {
		t.Errorf("%s: %.1f %% of the calls are bad, and the goal is at most %d %%; it has returned: %t", a.namespace, bad, maxBadOnceDeclared, returned)
	}
}

func (a *application) startChain(t *testing.T) {
	a.last, a.lastPort, a.path, a.load.Every = "back", a.port+2, "/", time.Second/4
	for _, cluster := range []string{first, second} {
		a.serve(t, cluster, 1, a.port, calling(cluster, a.client(t, cluster, "middle"), 1))
		a.serve(t, cluster, 1, a.port+1, calling(cluster, a.client(t, cluster, "back"), callsPerRequest))
		a.serve(t, cluster, 1, a.port+2, calling(cluster, nil, 0))
		for i, service := range []string{"front", "middle", "back"} {
			a.export(t, cluster, service, a.port+i, "http", true)
		}
	}
	a.keepNear(t, "front", "middle")
	a.keepNear(t, "middle", "back")
}

// calling answers with the cluster's name after so many calls, one after the other.
func calling(cluster string, next *http.Client, calls int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cluster", cluster)
		for range calls {
			if _, err := get(r.Context(), next, "/"); err != nil {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
		}
	}
}

// startFrontend runs HotROD's frontend, which calls local ports. Those are forwarded to the imports. A proxy before it
// adds the cluster's name to its answers.
func (a *application) startFrontend(t *testing.T) {
	a.last, a.lastPort, a.path, a.load.Every = "route", hotRODPort+2, "/dispatch?customer=123", 2*time.Second/7
	for _, cluster := range []string{first, second} {
		for i, backend := range []string{"customer", "driver", "route"} {
			a.export(t, cluster, backend, hotRODPort+i, []string{"http", "tcp", "http"}[i], true)
			a.forward(t, cluster, a.port+2+i, backend)
		}
		a.startHotROD(t, cluster, a.namespace, "frontend", a.port+2, a.port+1)
		site := a.site(cluster)
		frontend := pooled(t, func(ctx context.Context) (net.Conn, error) {
			return site.Dial(ctx, "tcp", at(site.PodAddr(1), a.port+1))
		})
		a.serve(t, cluster, 1, a.port, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cluster", cluster)
			if _, err := get(r.Context(), frontend, r.RequestURI); err != nil {
				w.WriteHeader(http.StatusBadGateway)
			}
		}))
		a.export(t, cluster, "front", a.port, "http", true)
	}
	a.keepNear(t, "front", "customer, driver, route")
}

// startHotROD starts one of its services. Without the two flags of its database it cannot take the load.
func (r *brownoutRig) startHotROD(t *testing.T, cluster, name, service string, backendPort, frontendPort int) {
	p, err := r.world.StartProcess(r.site(cluster), testbed.Command{
		Name: cluster + "-" + name, Path: filepath.Join(r.bin, "hotrod", "bin", "example-hotrod"),
		Args: []string{
			service, "--fix-disable-db-conn-mutex", "--fix-db-query-delay=100ms", "-f", strconv.Itoa(frontendPort),
			"-c", strconv.Itoa(backendPort), "-d", strconv.Itoa(backendPort + 1), "-r", strconv.Itoa(backendPort + 2),
		},
	})
	must(t, err)
	t.Cleanup(p.Kill)
}

// forward passes the connections to a local port on to an import.
func (a *application) forward(t *testing.T, cluster string, port int, service string) {
	l, err := a.site(cluster).Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	to := a.dialer(t, cluster, service)
	pass := func(in net.Conn) {
		defer in.Close()
		if out, err := to.Dial(t.Context()); err == nil {
			go func() { _, _ = io.Copy(out, in); _ = out.Close() }()
			_, _ = io.Copy(in, out)
		}
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go pass(in)
		}
	}()
}

// export exports a service with one endpoint, or with none that is ready.
func (a *application) export(t *testing.T, cluster, service string, port int, protocol string, ready bool) {
	must(t, a.world.Clusters[cluster].Apply(t.Context(), fmt.Sprintf(`apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: %[1]s, namespace: %[2]s, labels: {kubernetes.io/service-name: %[1]s}}
addressType: IPv4
ports: [{name: main, port: %[3]d}]
endpoints: [{addresses: [%[4]s], conditions: {ready: %[6]t}}]
---
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: %[2]s}
spec: {ports: [{name: main, port: 80, appProtocol: %[5]s}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: %[2]s}
`, service, a.namespace, port, a.site(cluster).PodAddr(1), protocol, ready)))
}

func (a *application) keepNear(t *testing.T, service, dependencies string) {
	if a.declared {
		must(t, a.world.Clusters[consumer].Apply(t.Context(), fmt.Sprintf("apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\n"+
			"metadata: {name: %[1]s, namespace: %[2]s}\nspec: {targetRefs: [{name: %[1]s}], near: [%[3]s]}\n", service, a.namespace, dependencies)))
	}
}

func (a *application) dialer(t *testing.T, cluster, service string) *mesh.Client {
	dialer := mesh.NewClient(a.world.Clusters[cluster], a.namespace, service)
	go dialer.Run(t.Context())
	return dialer
}

func (a *application) client(t *testing.T, cluster, service string) *http.Client {
	return pooled(t, a.dialer(t, cluster, service).Dial)
}

func pooled(t *testing.T, dial func(context.Context) (net.Conn, error)) *http.Client {
	transport := &http.Transport{MaxIdleConnsPerHost: 100, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// get returns the cluster that has answered.
func get(ctx context.Context, client *http.Client, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://application"+path, nil)
	if err != nil {
		return "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", response.StatusCode)
	}
	return response.Header.Get("Cluster"), err
}
