package mesh_test

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
)

const agingCallTimeout = 10 * time.Second

// serviceProxy stands for kube-proxy in the namespace shop. Unlike mesh.Client, it tries only one endpoint.
type serviceProxy struct {
	site   *testbed.Site
	slices cache.Store
}

func newServiceProxy(t *testing.T, c *testbed.Cluster) *serviceProxy {
	source := cache.NewListWatchFromClient(c.Client().DiscoveryV1().RESTClient(), "endpointslices", "shop", fields.Everything())
	informer := cache.NewSharedInformer(source, &discoveryv1.EndpointSlice{}, 0)
	go informer.RunWithContext(t.Context())
	return &serviceProxy{site: c.Site, slices: informer.GetStore()}
}

// shopImport is the name of the Service behind an import.
func shopImport(service string) string {
	return serviceimport.DerivedName(federation.ServiceName{Namespace: "shop", Name: service})
}

func (p *serviceProxy) endpoints(service string) (ready, terminating []string) {
	for _, object := range p.slices.List() {
		slice := object.(*discoveryv1.EndpointSlice)
		if slice.Labels[discoveryv1.LabelServiceName] != service || len(slice.Ports) == 0 {
			continue
		}
		for _, e := range slice.Endpoints {
			address := net.JoinHostPort(e.Addresses[0], fmt.Sprint(*slice.Ports[0].Port))
			if ptr.Deref(e.Conditions.Ready, true) {
				ready = append(ready, address)
			} else if ptr.Deref(e.Conditions.Serving, false) {
				terminating = append(terminating, address)
			}
		}
	}
	return ready, terminating
}

// leadsTo says whether a Service's new connections may go to a pod.
func (p *serviceProxy) leadsTo(service string, pod *testbed.Pod) bool {
	ready, _ := p.endpoints(service)
	return slices.ContainsFunc(ready, func(address string) bool { return strings.HasPrefix(address, pod.Spec.Addr.String()+":") })
}

// call makes one request on a new connection, and returns the cluster that has answered.
func (p *serviceProxy) call(ctx context.Context, service string) (string, error) {
	addresses, terminating := p.endpoints(service)
	if len(addresses) == 0 {
		addresses = terminating
	}
	if len(addresses) == 0 {
		return "", fmt.Errorf("the Service %s has no endpoint", service)
	}
	conn, err := p.site.DialFrom(ctx, "tcp", p.site.ClientAddr(1), addresses[rand.IntN(len(addresses))])
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(agingCallTimeout))
	if _, err := fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: shop\r\nConnection: close\r\n\r\n"); err != nil {
		return "", err
	}
	served, err := load.ReadAnswer(bufio.NewReader(conn))
	if err != nil {
		return "", fmt.Errorf("through %s: %w", conn.RemoteAddr(), err)
	}
	cluster, _, _ := strings.Cut(served, "/")
	return cluster, nil
}

// agingTraffic counts the calls in the background. Only those that overlap with a crash or a cut may fail.
type agingTraffic struct {
	mu                     sync.Mutex
	faulty                 bool
	healed                 time.Time
	calls, excused, failed int
}

func (c *agingTraffic) setFaulty(faulty bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.faulty {
		c.healed = time.Now()
	}
	c.faulty = faulty
}

func (c *agingTraffic) record(t *testing.T, route string, r load.Result) {
	const mostShown = 30
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.calls++; {
	case r.Err == nil:
	case c.faulty || r.Scheduled.Before(c.healed):
		c.excused++
	default:
		if c.failed++; c.failed <= mostShown {
			t.Errorf("%s: the call of %s failed after %s: %v", route, r.Scheduled.Format("15:04:05.000"), r.Latency.Round(time.Millisecond), r.Err)
		}
	}
}

// startTraffic calls a TCP import, an HTTP import and a Service that is bound at times, from every cluster.
func (a *aging) startTraffic(t *testing.T) {
	a.awaitServed(t)
	var running sync.WaitGroup
	for cluster, proxy := range a.proxies {
		for name, service := range map[string]string{"import checkout": shopImport("checkout"), "import catalog": shopImport("catalog"), "Service checkout": "checkout"} {
			recorder := &load.Recorder{
				Every: 200 * time.Millisecond, Timeout: agingCallTimeout,
				Do:       func(ctx context.Context) (string, error) { return proxy.call(ctx, service) },
				OnResult: func(r load.Result) { a.traffic.record(t, name+" in "+cluster, r) },
			}
			running.Go(func() { recorder.Run(t.Context()) })
		}
	}
	t.Cleanup(func() {
		running.Wait()
		t.Logf("%d calls: %d failed during a crash or a cut, and %d at other times", a.traffic.calls, a.traffic.excused, a.traffic.failed)
	})
}
