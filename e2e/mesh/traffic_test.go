package mesh_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/e2e/internal/priority"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// TestTraffic plays what decides the path of a call, and what tells of it, on one federation.
func TestTraffic(t *testing.T) {
	t.Parallel()
	watchdog.Start(t, 2*hangAfter) // with the parts that CI leaves out, it takes about hangAfter
	s := newTracedScene(t)
	// This process is the links and the pods. If the commands of twenty lanes starved it, explain would rightly blame those.
	noError(t, priority.LowerControlPlanes(s.world))
	priority.LowerCommands(s.world)
	s.returnsQuickly(t)
	// This part comes before the rules: it simulates the loss of each region, which a fenced service does not survive.
	s.chapter(t, "drills", s.judgesStandbys)
	s.chapter(t, "a drill spares an excepted service", s.sparesExcepted)
	r := s.callRuledInEurope(t)
	s.chapter(t, "a fenced and a resident service fail rather than move", r.loseHome)
	s.chapter(t, "a drain takes a region off and gives it back", s.drains)
	s.chapter(t, "moves", s.movesSafely)
	var lanes sync.WaitGroup
	lanes.Go(func() { t.Run("a region that hangs is left and rejoined", s.leavesHungRegion) })
	lanes.Go(func() { t.Run("causes", s.explainsPods) })
	lanes.Go(func() { t.Run("states", s.explainsStates) })
	lanes.Go(func() { t.Run("sessions follow a drain and its return", s.keepsSessions) })
	lanes.Go(func() { t.Run("dependencies", s.followsCalls) })
	lanes.Go(func() { t.Run("a promotion takes the application along", s.promotesApplication) })
	lanes.Wait()
	s.chapter(t, "causes on the way", s.explainsTheWay)
	s.chapter(t, "how calls end", s.explainsOutcomes)
	s.chapter(t, "the role of an engineer on call", s.servesOnCall)
	s.chapter(t, "datagrams go to the preferred region, and then to the next", s.carriesDatagrams)
	s.chapter(t, "calls stay in their zone", s.keepsZone)
	s.chapter(t, "routes", s.followsRoutes)
	s.chapter(t, "traces", func(t *testing.T) {
		s.visitor = s.speaksHTTP(t)
		t.Run("a request that us-east answers with 503 fails over, in one trace", s.tracesRetries)
		t.Run("a request into a dead region fails over, in one trace", s.tracesLostRegion)
	})
	r.served(t)
	s.neverForbidden(t)
	s.onlyTLS(t)
}

// returnsQuickly shortens the dwell and the ramp of shop/checkout to a second each.
func (s *scene) returnsQuickly(t *testing.T) {
	t.Helper()
	s.patch(t, `{"spill":{"ramp":"1s","dwell":"1s"}}`)
}

// dialer returns a client of an import in the namespace shop, which lasts as long as t.
func (s *scene) dialer(t *testing.T, cluster, service string) *mesh.Client {
	client := mesh.NewClient(s.world.Clusters[cluster], "shop", service)
	go client.Run(t.Context())
	return client
}

// leavesHungRegion lets the nearest pod hang, though it is ready.
func (s *scene) leavesHungRegion(t *testing.T) {
	named := func(cluster string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, cluster+"/web") }
	}
	w := s.exportWeb(t, "")
	w.east.set(named("us-east"))
	w.west.set(named("us-west"))
	w.call(t, "eu-west", 20, 0)
	client := w.caller(t, "eu-west")
	noError(t, client.AwaitServedBy(t.Context(), "us-east", time.Minute))

	w.east.set(taking(time.Hour))
	noError(t, client.AwaitServedBy(t.Context(), "us-west", time.Minute))
	w.author().Await(t, "explain "+w.id, "Degraded in us-east")

	w.east.set(named("us-east"))
	noError(t, client.AwaitServedBy(t.Context(), "us-east", 2*time.Minute))
	eventually(t, time.Minute, func() string {
		if out, err := s.ctl(t, "eu-west", "explain", w.id); err != nil || strings.Contains(out, "Degraded in") {
			return fmt.Sprint(out, err)
		}
		return ""
	})
}

// exportEndpoints exports a Service without a selector from the namespace shop. endpoints are those of its EndpointSlice.
func exportEndpoints(t *testing.T, c *testbed.Cluster, name, protocol, endpoints string) {
	t.Helper()
	noError(t, c.Apply(t.Context(), fmt.Sprintf(`apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {ports: [{name: main, port: 80, protocol: %[2]s}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: %[1]s, namespace: shop, labels: {kubernetes.io/service-name: %[1]s}}
addressType: IPv4
ports: [{name: main, port: 8080, protocol: %[2]s}]
endpoints: [%[3]s]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: shop}
`, name, protocol, endpoints)))
}

func (s *scene) carriesDatagrams(t *testing.T) {
	for _, name := range []string{"us-east", "us-west"} {
		c := s.world.Clusters[name]
		pod, err := c.Site.ListenPacket("udp", netip.AddrPortFrom(c.Site.PodAddr(230), 8080).String())
		noError(t, err)
		t.Cleanup(func() { _ = pod.Close() })
		go answerDatagrams(pod, name)
		exportEndpoints(t, c, "datagrams", "UDP", fmt.Sprintf("{addresses: [%s]}", c.Site.PodAddr(230)))
	}
	var flow net.Conn
	eventually(t, time.Minute, func() string {
		gateway, err := udpGateway(t, s.world.Clusters["eu-west"])
		if err != nil {
			return err.Error()
		}
		flow, err = s.world.Clusters["eu-west"].Site.Dial(t.Context(), "udp", gateway)
		return story.Trouble(err)
	})
	defer flow.Close()
	ask := func() string {
		answer := make([]byte, 64)
		_, _ = io.WriteString(flow, "ping") // the read reports what went wrong
		noError(t, flow.SetReadDeadline(time.Now().Add(time.Second)))
		n, err := flow.Read(answer)
		return string(answer[:n]) + story.Trouble(err)
	}
	s.author().Await(t, "explain shop/datagrams", "goes to us-east", "us-west")
	story.AwaitText(t, "us-east got ping", ask)
	exportEndpoints(t, s.world.Clusters["us-east"], "datagrams", "UDP", "")
	story.AwaitText(t, "us-west got ping", ask)
}

// udpGateway is where kube-proxy would send the datagrams of the only UDP import.
func udpGateway(t *testing.T, c *testbed.Cluster) (string, error) {
	list, err := c.Client().DiscoveryV1().EndpointSlices("shop").List(t.Context(), metav1.ListOptions{})
	if err != nil {
		return "", err
	}
	for _, slice := range list.Items {
		if len(slice.Ports) > 0 && *slice.Ports[0].Protocol == "UDP" && len(slice.Endpoints) > 0 {
			return net.JoinHostPort(slice.Endpoints[0].Addresses[0], fmt.Sprint(*slice.Ports[0].Port)), nil
		}
	}
	return "", fmt.Errorf("none of %d EndpointSlices has a UDP port and a gateway", len(list.Items))
}

func answerDatagrams(pod net.PacketConn, cluster string) {
	for datagram := make([]byte, 64); ; {
		n, from, err := pod.ReadFrom(datagram)
		if err != nil {
			return
		}
		_, _ = pod.WriteTo(fmt.Appendf(nil, "%s got %s", cluster, datagram[:n]), from)
	}
}

// gatewayService is the chart's, from whose slices the operator reads the gateways' zones.
const gatewayService = `apiVersion: v1
kind: Service
metadata: {name: causeway-gateway, namespace: causeway-system}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app.kubernetes.io/name: causeway-gateway}, ports: [{name: gateway, port: 15443}]}
`

// keepsZone has three pods in the gateways' zone, which can take all calls, and one in another. The hop from a client
// to a gateway is kube-proxy's, and TestZones of e2e/kind tries it.
func (s *scene) keepsZone(t *testing.T) {
	c := s.world.Clusters["eu-west"]
	noError(t, c.Apply(t.Context(), gatewayService))
	var endpoints []string
	for n, zone := range []string{"eu-west-1a", "eu-west-1a", "eu-west-1a", "eu-west-1b"} {
		address := c.Site.PodAddr(231 + n)
		l, err := c.Site.Listen("tcp", netip.AddrPortFrom(address, 8080).String())
		noError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, zone) }))
		endpoints = append(endpoints, fmt.Sprintf("{addresses: [%s], zone: %s}", address, zone))
	}
	exportEndpoints(t, c, "zonal", "TCP", strings.Join(endpoints, ", "))
	client := s.dialer(t, "eu-west", "zonal")
	call := func() string {
		zone, err := client.Request(t.Context())
		return zone + story.Trouble(err)
	}
	story.AwaitText(t, "eu-west-1b", call)

	s.kubectl(t, "eu-west", "-n", "shop", "patch", "service", "zonal", "-p", `{"spec":{"trafficDistribution":"PreferSameZone"}}`)
	eventually(t, time.Minute, func() string {
		for range 100 {
			if zone := call(); zone != "eu-west-1a" {
				return "a call got " + zone
			}
		}
		return ""
	})
}
