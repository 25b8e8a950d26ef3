package routeconformance_test

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

// traefikNamespace is the only one that Traefik watches. It has echo pods of its own, with plain Services.
const traefikNamespace = "shop"

// Traefik has a listener for each of these ports of each of these Services, numbered from 8000.
var meshServices, meshPorts = []string{"echo", "echo-v1", "echo-v2"}, []string{"80", "8080", "7070"}

// listener is the port of Traefik that stands for a Service's port, or "".
func listener(service, port string) string {
	i, j := slices.Index(meshServices, service), slices.Index(meshPorts, port)
	if i < 0 || j < 0 {
		return ""
	}
	return fmt.Sprint(8000 + i*len(meshPorts) + j)
}

// beyondTraefik are the tests whose routes Traefik 3.7 cannot follow. Only the tests themselves judge those.
var beyondTraefik = map[string]string{
	"MeshHTTPRoute303Redirect":                  "it redirects only with 301 and 302",
	"MeshHTTPRoute307Redirect":                  "it redirects only with 301 and 302",
	"MeshHTTPRoute308Redirect":                  "it redirects only with 301 and 302",
	"MeshHTTPRouteBackendRequestHeaderModifier": "where several rules name one backend, it gives all the last one's filters",
}

// traefik is a second implementation of the routes, as a Gateway.
type traefik struct {
	cluster cluster
	ip      string
}

func newTraefik(t *testing.T, c cluster) *traefik {
	t.Helper()
	workloads, services := meshBase(t, c)
	for _, o := range slices.Concat(workloads, services) {
		if o.GetKind() != "Namespace" {
			o.SetNamespace(traefikNamespace)
			c.apply(t, o)
		}
	}
	var listeners []string
	for _, service := range meshServices {
		for _, port := range meshPorts {
			listeners = append(listeners, fmt.Sprintf("{name: port-%[1]s, port: %[1]s, protocol: HTTP}", listener(service, port)))
		}
	}
	c.apply(t, parse(t, `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: traefik, namespace: %s}
spec: {gatewayClassName: traefik, listeners: [%s]}`, traefikNamespace, strings.Join(listeners, ", "))...)
	var pods corev1.PodList
	require.NoError(t, c.List(t.Context(), &pods, client.InNamespace(traefikNamespace), client.MatchingLabels{"app": "traefik"}))
	require.Len(t, pods.Items, 1)
	return &traefik{c, pods.Items[0].Status.PodIP}
}

// routes returns a test's routes with Traefik's listeners as their parents, and those listeners.
func (tr *traefik) routes(t *testing.T, test suite.ConformanceTest) (routes []object, listeners []string) {
	t.Helper()
	routes = upstream(t, test.Manifests...)
	for _, route := range routes {
		var parents []any
		for _, parent := range children(route.Object, "spec", "parentRefs") {
			for _, port := range meshPorts {
				if parent["port"] == nil || fmt.Sprint(parent["port"]) == port {
					at := listener(fmt.Sprint(parent["name"]), port)
					parents, listeners = append(parents, map[string]any{"name": "traefik", "sectionName": "port-" + at}), append(listeners, at)
				}
			}
		}
		route.SetNamespace(traefikNamespace)
		spec(route)["parentRefs"] = parents
	}
	return routes, listeners
}

// compare gives Traefik a test's routes, which are in force in Causeway, and sends the requests to routed ports
// through both. It checks more than the test: the status, the backend and its cluster, the request as the backend
// sees it, and the response's header with its Location. It returns the number of requests with equal results.
func (tr *traefik) compare(t *testing.T, test suite.ConformanceTest, requests []request, from caller, backends string) (equal int) {
	if why := beyondTraefik[test.ShortName]; why != "" {
		t.Logf("not compared with Traefik: %s", why)
		return 0
	}
	routes, listeners := tr.routes(t, test)
	tr.cluster.apply(t, routes...)
	defer tr.cluster.delete(t, routes...)
	// Where a test counts a batch, its single requests have no fixed backend.
	if batch := slices.IndexFunc(requests, func(r request) bool { return strings.Contains(r.String(), "--count=") }); batch >= 0 {
		requests = requests[batch : batch+1]
	}
	for _, r := range requests {
		at := listener(r.url.Hostname(), cmp.Or(r.url.Port(), "80"))
		if !slices.Contains(listeners, at) {
			continue
		}
		viaTraefik := *r.url
		viaTraefik.Host = net.JoinHostPort(tr.ip, at)
		if !assert.EventuallyWithT(t, func(c *assert.CollectT) {
			ours := from.call(c, append([]string{r.url.String()}, r.flags...)...)
			theirs := from.call(c, append([]string{viaTraefik.String(), "-H=Host:" + r.url.Host}, r.flags...)...)
			assert.Equal(c, strings.Count(ours, "StatusCode=200\n"), strings.Count(ours, "\nCluster="+backends+"\n"), "answers from %s", backends)
			assert.InDeltaMapValues(c, shares(theirs), shares(ours), 0.1, "Traefik: %#v\nCauseway: %#v", shares(theirs), shares(ours))
		}, 20*time.Second, 200*time.Millisecond, "%s", r) {
			return equal
		}
		equal++
	}
	if len(routes) > 0 && equal == 0 {
		t.Error("no request has been compared")
	}
	return equal
}
