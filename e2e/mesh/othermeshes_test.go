//go:build meshes

package mesh_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

const (
	// meshesLimit bounds each wait. The operator may take 30 s to find a TargetGroupBinding.
	meshesLimit = time.Minute
	// istiodAddress is on the loopback device of the cluster's own network namespace.
	istiodAddress = "127.0.0.1:15010"
	// The bound Services: one with a selector, and one without.
	withSelector, withoutSelector = "checkout", "checkout-global"
	sidecar, ambient, linkerd     = "Istio's sidecar", "Istio's ambient mode", "Linkerd's rules"
)

// The target port is a number, because ambient mode leaves out a pod that lacks a named one, which would hide a wrong endpoint.
const boundServices = `apiVersion: v1
kind: Service
metadata: {name: checkout, namespace: shop, annotations: {federation.causeway.dev/import: checkout}}
spec: {selector: {app: checkout}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: checkout-global, namespace: shop, annotations: {federation.causeway.dev/import: checkout}}
spec: {ports: [{name: http, port: 80}]}
`

const targetGroupKind = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: targetgroupbindings.elbv2.k8s.aws}
spec:
  group: elbv2.k8s.aws
  scope: Namespaced
  names: {plural: targetgroupbindings, kind: TargetGroupBinding}
  versions: [{name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

const targetGroup = `apiVersion: elbv2.k8s.aws/v1beta1
kind: TargetGroupBinding
metadata: {name: shop, namespace: shop}
spec: {serviceRef: {name: checkout-global, port: 80}, targetType: ip}
`

// otherMeshes is eu-west with istiod and bound Services. us-east exports the service too.
type otherMeshes struct {
	*scene
	cluster *testbed.Cluster
	derived string
	// proxies says for each kind of proxy where it would send the calls to a Service.
	proxies map[string]func(service string) []string
	linkerd *linkerdRules
	// gateways are the numbers of those that run. local says whether the cluster's own pods do.
	gateways []int
	local    bool
}

// TestOtherMeshes checks the endpoints that meshes give the callers of bound and imported Services, and calls each of them.
func TestOtherMeshes(t *testing.T) {
	watchdog.Start(t, hangAfter)
	m := newOtherMeshes(t)
	t.Run("local pods are healthy", func(t *testing.T) { m.awaitEndpoints(t) })
	t.Run("the last local pod goes", func(t *testing.T) {
		for _, pod := range m.Shop[m.cluster.Name] {
			noError(t, pod.Delete(t.Context()))
		}
		m.local = false
		m.awaitEndpoints(t)
	})
	t.Run("a gateway is replaced at its address", func(t *testing.T) {
		noError(t, m.ReplaceGateway(t.Context(), m.cluster, 1))
		m.awaitEndpoints(t)
	})
	whole := t.Context() // the new gateway's identity must outlive its subtest
	t.Run("a gateway is replaced at another address", func(t *testing.T) {
		noError(t, m.AddGateway(whole, m.cluster, 3))
		noError(t, m.Gateways[m.cluster.Name][0].Delete(t.Context()))
		m.gateways = []int{2, 3}
		m.awaitEndpoints(t)
	})
	t.Run("the annotation takes and gives names", func(t *testing.T) {
		for _, names := range []bool{false, true, false} {
			m.rename(t, names, func() { m.annotate(t, fmt.Sprint("federation.causeway.dev/name-gateways=", names)) })
		}
	})
	t.Run("load balancers get names", m.balancersGetNames)
	t.Run("the local pods return", func(t *testing.T) {
		noError(t, m.StartShop(t.Context(), m.cluster.Name))
		m.local = true
		m.awaitEndpoints(t)
	})
}

func (m *otherMeshes) balancersGetNames(t *testing.T) {
	m.rename(t, false, func() { m.annotate(t, "federation.causeway.dev/name-gateways-") })
	m.rename(t, true, func() { m.annotate(t, "cloud.google.com/neg-status={}") })
	m.kubectl(t, m.cluster.Name, "--namespace", mesh.Namespace, "wait", "--for=create", "service/"+withoutSelector)
	m.rename(t, false, func() { m.annotate(t, "cloud.google.com/neg-status-") })
	noError(t, m.cluster.InstallCRDs(t.Context(), []byte(targetGroupKind)))
	m.rename(t, true, func() { noError(t, m.cluster.Apply(t.Context(), targetGroup)) })
	m.rename(t, false, func() { m.annotate(t, "federation.causeway.dev/name-gateways=false") })
}

func newOtherMeshes(t *testing.T) *otherMeshes {
	cfg := testbed.DefaultConfig()
	cfg.Clusters = slices.DeleteFunc(cfg.Clusters, func(c testbed.ClusterConfig) bool { return c.Name == "us-west" })
	s := newSceneIn(t, cfg, func(*mesh.Mesh) {})
	m := &otherMeshes{scene: s, cluster: s.world.Clusters["eu-west"], gateways: []int{1, 2}, local: true, derived: shopImport("checkout")}
	noError(t, m.cluster.Apply(t.Context(), gatewayService))
	for name, c := range s.world.Clusters {
		noError(t, s.ApplyShop(t.Context(), c))
		noError(t, s.StartShop(t.Context(), name))
		noError(t, s.ApplySample(t.Context(), c, "serviceexport.yaml"))
	}
	m.startIstiod(t)
	m.linkerd = followLinkerdRules(t, m.cluster)
	m.proxies = map[string]func(string) []string{sidecar: m.startProxy(t, "sidecar"), ambient: m.startProxy(t, "ambient"), linkerd: m.linkerd.endpoints}
	noError(t, m.cluster.Apply(t.Context(), boundServices))
	return m
}

func (m *otherMeshes) startIstiod(t *testing.T) {
	path, err := m.world.Asset("crds/istio.yaml")
	noError(t, err)
	crds, err := os.ReadFile(path)
	noError(t, err)
	noError(t, m.cluster.InstallCRDs(t.Context(), crds))
	m.kubectl(t, m.cluster.Name, "create", "namespace", "istio-system")
	kubeconfig, err := m.cluster.Kubeconfig(testbed.Identity{User: "istiod", Groups: testbed.Admin().Groups})
	noError(t, err)
	m.start(t, "istiod", testbed.Command{
		Name: "istiod",
		Args: []string{
			"discovery", "--kubeconfig", kubeconfig, "--grpcAddr", istiodAddress, "--httpAddr", "127.0.0.1:15014",
			"--httpsAddr=", "--secureGRPCAddr=", "--monitoringAddr=", "--ctrlz_port=0", "--shutdownDuration=1s",
		},
		// No proxy runs, so istiod needs neither certificates nor webhooks. It must not look for a cloud's metadata server.
		Env: []string{
			"PILOT_ENABLE_AMBIENT=true", "POD_NAMESPACE=istio-system", "CLOUD_PLATFORM=none",
			"ENABLE_CA_SERVER=false", "PILOT_CERT_PROVIDER=none", "INJECT_ENABLED=false", "VALIDATION_WEBHOOK_CONFIG_NAME=",
		},
	})
	polltest.Eventually(t, meshesLimit, func() string { return story.Trouble(m.get(t.Context(), "127.0.0.1:15014", "/ready", "")) })
}

// start runs a program of bin/ in the cluster's network namespace.
func (m *otherMeshes) start(t *testing.T, program string, command testbed.Command) *testbed.Process {
	var err error
	command.Path, err = m.world.Asset(program)
	noError(t, err)
	process, err := m.world.StartProcess(m.cluster.Site, command)
	noError(t, err)
	t.Cleanup(func() {
		if process.Kill(); t.Failed() {
			t.Logf("the end of %s's log:\n%s", process.Name, process.Tail())
		}
	})
	return process
}

// startProxy subscribes to istiod as a proxy of that mode would. Its result reads the latest response.
func (m *otherMeshes) startProxy(t *testing.T, mode string) func(service string) []string {
	const suffix = ".shop.svc.cluster.local"
	process := m.start(t, "xds-endpoints", testbed.Command{
		Name: mode, Args: []string{mode, istiodAddress, m.cluster.Site.ClientAddr(1).String(), withSelector + suffix, withoutSelector + suffix, m.derived + suffix},
	})
	return func(service string) []string {
		log, _ := os.ReadFile(process.Log)
		lines := bytes.Split(bytes.TrimSpace(log), []byte("\n"))
		var served map[string][]string
		if err := json.Unmarshal(lines[len(lines)-1], &served); err != nil {
			return []string{fmt.Sprintf("no response, but %q", lines[len(lines)-1])}
		}
		return served[service+suffix]
	}
}

// annotate changes the Service without a selector.
func (m *otherMeshes) annotate(t *testing.T, annotation string) {
	m.kubectl(t, m.cluster.Name, "--namespace", "shop", "annotate", "--overwrite", "service", withoutSelector, annotation)
}

// rename makes a change after which the Service without a selector names the gateways' pods, or does not. Linkerd keeps an endpoint throughout.
func (m *otherMeshes) rename(t *testing.T, names bool, change func()) {
	t.Helper()
	emptied := m.linkerd.timesEmptied(withoutSelector)
	change()
	polltest.Eventually(t, meshesLimit, func() string {
		slice, err := m.cluster.Client().DiscoveryV1().EndpointSlices("shop").Get(t.Context(), withoutSelector+"-causeway-ipv4", metav1.GetOptions{})
		switch {
		case err != nil:
			return err.Error()
		case slices.ContainsFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool { return (e.TargetRef != nil) != names }):
			return fmt.Sprintf("want names: %t, but the endpoints are %v", names, slice.Endpoints)
		case !m.linkerd.hasApplied(slice):
			return "the model of Linkerd has yet to see the slice"
		}
		return ""
	})
	if names { // docs/reference/names.md says that ambient callers cannot use such a Service
		m.awaitEndpoints(t, ambient+" "+withoutSelector)
	} else {
		m.awaitEndpoints(t)
	}
	if m.linkerd.timesEmptied(withoutSelector) != emptied {
		t.Errorf("%s left %s without an endpoint for a moment", linkerd, withoutSelector)
	}
}

// awaitEndpoints waits until each proxy has exactly the right endpoints for each Service, and each of those answers a call.
// except are pairs of a proxy and a Service.
func (m *otherMeshes) awaitEndpoints(t *testing.T, except ...string) {
	t.Helper()
	polltest.Eventually(t, meshesLimit, func() string {
		want, err := m.wanted(t.Context())
		if err != nil {
			return err.Error()
		}
		var wrong []string
		for _, proxy := range slices.Sorted(maps.Keys(m.proxies)) {
			for _, service := range slices.Sorted(maps.Keys(want)) {
				if got := m.proxies[proxy](service); !slices.Equal(got, want[service]) && !slices.Contains(except, proxy+" "+service) {
					wrong = append(wrong, fmt.Sprintf("\n%s: %s has %v, want %v", proxy, service, got, want[service]))
				}
			}
		}
		if len(wrong) > 0 {
			return strings.Join(wrong, "")
		}
		return story.Trouble(m.callAll(t.Context(), slices.Concat(want[withSelector], want[m.derived])))
	})
}

// wanted returns the right endpoints of each Service. Only the gateways' port comes from the operator.
func (m *otherMeshes) wanted(ctx context.Context) (map[string][]string, error) {
	slice, err := m.cluster.Client().DiscoveryV1().EndpointSlices("shop").Get(ctx, m.derived+"-ipv4", metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	var gateways []string
	for _, n := range m.gateways {
		gateways = append(gateways, fmt.Sprintf("%s:%d", m.cluster.Site.GatewayAddr(n), *slice.Ports[0].Port))
	}
	want := map[string][]string{m.derived: gateways, withoutSelector: gateways, withSelector: gateways}
	if m.local {
		want[withSelector] = []string{m.cluster.Site.PodAddr(1).String() + ":8080", m.cluster.Site.PodAddr(2).String() + ":8080"}
	}
	return want, nil
}

func (m *otherMeshes) callAll(ctx context.Context, addresses []string) error {
	pod := "us-east/checkout-"
	if m.local {
		pod = "/checkout-"
	}
	for _, address := range addresses {
		if err := m.get(ctx, address, "/", pod); err != nil {
			return fmt.Errorf("calling %s: %w", address, err)
		}
	}
	return nil
}

// get makes a request inside the cluster, whose answer must contain want.
func (m *otherMeshes) get(ctx context.Context, address, path, want string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	conn, err := m.cluster.Site.Dial(ctx, "tcp", address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: checkout\r\nConnection: close\r\n\r\n", path); err != nil {
		return err
	}
	answer, err := load.ReadAnswer(bufio.NewReader(conn))
	if err == nil && !strings.Contains(answer, want) {
		return fmt.Errorf("the answer %q lacks %q", answer, want)
	}
	return err
}
