//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

const localURL = "http://checkout.shop.svc.cluster.local"

// namesStory reaches shop/checkout as users did before Causeway: by its ordinary name, through an ingress
// controller, and through a load balancer outside.
func namesStory(t *testing.T) {
	if env("E2E_TRAEFIK") == "" {
		t.Skip("it needs Traefik and HAProxy: make e2e-kind RUN=Names")
	}
	playStory(t,
		chapter{"ThreeRegionsRunTheService", namesInstall},
		chapter{"ClustersThatFallBackOnEachOtherDoNotLoop", noLoop},
		chapter{"TheOldNameGetsFullPolicy", fullPolicy},
		chapter{"UnbindUndoesTheSameByManifests", unbindManifests},
		chapter{"ABadBindingIsSaidAndChangesNothing", badBinding},
		chapter{"TraefikServesThroughARegionLoss", traefik},
		chapter{"AUserKeepsItsPodBehindTraefik", sessionBehindTraefik},
		chapter{"HAProxyFollowsADrain", haproxy},
		chapter{"LeaveLeavesNoSlice", leaveBound},
	)
}

func namesInstall(t *testing.T) {
	federate(t, []string{backup, consumer}, "--set", "gateway.serviceHealth.enabled=true", "--set", "gateway.serviceHealth.type=NodePort")
	inEveryCluster(t, func(cluster string) error { return startLingering(t, cluster) })
	s := shop(t)
	for _, cluster := range clusters() {
		s.export(cluster, "checkout", fmt.Sprintf(httpSpec, "checkout"))
	}
	s.apply(lost, `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: checkout}
spec: {targetRefs: [{name: checkout}], regions: [us-east, us-west, eu-west]}`)
	for _, cluster := range clusters() {
		s.awaitImport(cluster, "checkout")
	}
}

// calling calls a URL from the consumer's cluster until the test ends, and waits until the first cluster answers.
func calling(t *testing.T, name, url, first string) *kind.Load {
	t.Helper()
	l, err := lab.StartLoad(within(t, 2*time.Minute), consumer, name, url, 100*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Stop(context.WithoutCancel(t.Context())) })
	servedBy(t, l, first)
	return l
}

func scale(t *testing.T, cluster string, replicas int) {
	t.Helper()
	shop(t).kubectl(cluster, "scale", "deployment/checkout", "--replicas", fmt.Sprint(replicas))
}

func noPods(t *testing.T, cluster string) {
	t.Helper()
	awaitOutput(t, cluster, "", "--namespace", "shop", "get", "pods", "--selector", "app=checkout", "--output", "name")
}

func fallBack(t *testing.T) {
	l, begin := calling(t, "old-name", localURL, consumer), time.Now()
	story.Contains(t, ctl(t, consumer, "bind shop/checkout"), "while none of its own pods is ready")
	servedBy(t, l, consumer)
	scale(t, consumer, 0)
	noPods(t, consumer)
	servedBy(t, l, lost)
	scale(t, consumer, 2)
	servedBy(t, l, consumer)
	noneFailed(t, "old-name", since(t, l, "old-name", begin))
	story.Contains(t, ctl(t, consumer, "unbind shop/checkout"), "no longer bound")
}

func noLoop(t *testing.T) {
	for _, cluster := range []string{lost, consumer} {
		ctl(t, cluster, "bind shop/checkout")
		scale(t, cluster, 0)
		defer scale(t, cluster, 2)
	}
	noPods(t, lost)
	noPods(t, consumer)
	calling(t, "no-loop", localURL, backup)
	story.Contains(t, ctl(t, backup, "check --service shop/checkout --wait 1m"), lost+" has no ready pod", consumer+" has no ready pod")
}

func fullPolicy(t *testing.T) {
	l, begin := calling(t, "full-policy", localURL, consumer), time.Now()
	story.Contains(t, ctl(t, consumer, "bind shop/checkout --always"), "all calls go there")
	servedBy(t, l, lost)
	story.Contains(t, ctl(t, consumer, "check --service shop/checkout --wait 1m"), "shop/checkout leads to the import checkout", "2 of 2 pods are ready in "+consumer)
	ctlIn(consumer).Fails(t, "leave", "causewayctl unbind shop/checkout")
	ctlIn(consumer).Fails(t, "unexport shop/checkout", "causewayctl unbind shop/checkout")
	story.Contains(t, ctl(t, consumer, "unbind shop/checkout"), "no longer bound")
	servedBy(t, l, consumer)
	noneFailed(t, "full-policy", since(t, l, "full-policy", begin))
	awaitOutput(t, consumer, "", "--namespace", "shop", "get", "service/checkout-pods", "endpointslice/checkout-causeway-ipv4", "--ignore-not-found", "--output", "name")
}

// unbindManifests applies the objects of docs/reference/names.md, as Git would.
func unbindManifests(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "reference", "names.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, manifests, _ := strings.Cut(string(page), "```yaml\n")
	manifests, _, _ = strings.Cut(manifests, "```")
	s, l := shop(t), calling(t, "manifests", localURL, consumer)
	s.apply(consumer, manifests)
	ctl(t, consumer, "bind shop/checkout") // deletes the endpoints that are left
	servedBy(t, l, lost)
	begin := time.Now()
	ctl(t, consumer, "unbind shop/checkout")
	servedBy(t, l, consumer)
	noneFailed(t, "manifests", since(t, l, "manifests", begin))
	s.kubectl(consumer, "delete", "service", "checkout-pods")
}

func badBinding(t *testing.T) {
	s := shop(t)
	ctlIn(consumer).Fails(t, "bind shop/checkout --import basket", "no ServiceImport shop/basket")
	l, begin := calling(t, "bad-binding", localURL, consumer), time.Now()
	s.kubectl(consumer, "annotate", "service", "checkout", "federation.causeway.dev/import=basket")
	awaitOutput(t, consumer, "Warning", "--namespace", "shop", "get", "events", "--field-selector", "involvedObject.name=checkout,reason=ImportNotFound", "--output", "jsonpath={.items[0].type}")
	story.Contains(t, ctlIn(consumer).Exits(t, 2, "check"), "shop/checkout: Causeway has no ServiceImport shop/basket")
	servedBy(t, l, consumer)
	noneFailed(t, "bad-binding", since(t, l, "bad-binding", begin))
	ctl(t, consumer, "bind shop/checkout")
}

const traefikObjects = `apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: traefik, namespace: shop}]
---
apiVersion: v1
kind: Service
metadata: {name: traefik}
spec: {selector: {app: traefik}, ports: [{name: ingress, port: 8000}, {name: route, port: 8001}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: checkout, annotations: {traefik.ingress.kubernetes.io/router.entrypoints: ingress}}
spec:
  rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: checkout-global, port: {number: 80}}}}]}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: traefik}
spec: {gatewayClassName: traefik, listeners: [{name: route, port: 8001, protocol: HTTP}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: checkout}
spec: {parentRefs: [{name: traefik}], rules: [{backendRefs: [{name: checkout-global, port: 80}]}]}
`

func traefik(t *testing.T) {
	story.Contains(t, ctl(t, consumer, "bind shop/checkout-global --import checkout"), "all calls go there")
	kubectl(t, consumer, "apply", "--server-side", "-f", env("E2E_GATEWAY_API"))
	kubectl(t, consumer, "wait", "--for=condition=Established", "crd", "--all")
	shop(t).apply(consumer, traefikObjects)
	err := lab.StartProgram(within(t, 5*time.Minute), consumer, "traefik", env("E2E_TRAEFIK"), 8000, "--global.checkNewVersion=false",
		"--entryPoints.ingress.address=:8000", "--entryPoints.route.address=:8001", "--providers.kubernetesIngress", "--providers.kubernetesGateway")
	if err != nil {
		t.Fatal(err)
	}
	loads := map[string]*kind.Load{
		"traefik-ingress":   calling(t, "traefik-ingress", "http://traefik.shop.svc.cluster.local:8000", lost),
		"traefik-httproute": calling(t, "traefik-httproute", "http://traefik.shop.svc.cluster.local:8001", lost),
	}
	begin := time.Now()
	if err := kind.Pause(t.Context(), lost); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kind.Unpause(context.WithoutCancel(t.Context()), lost) }()
	for name, l := range loads {
		servedBy(t, l, backup)
		noneFailed(t, name, since(t, l, name, begin))
	}
}

const haproxyObjects = `apiVersion: v1
kind: ServiceAccount
metadata: {name: haproxy}
---
apiVersion: v1
kind: Service
metadata: {name: haproxy}
spec: {selector: {app: haproxy}, ports: [{port: 8000}]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: haproxy}
data:
  haproxy.cfg: |
    global
      maxconn 1000
    listen checkout
      mode http
      bind :8000
      retries 0
      timeout connect 5s
      timeout client 10s
      timeout server 10s
      timeout check 3s
      option httpchk GET /services/shop/checkout
      server us-east %s
      server us-west %s backup
`

// haproxy stands for a global load balancer: it reaches the pods by their own Service, past the gateways.
func haproxy(t *testing.T) {
	s := shop(t)
	allReachableNow(t)
	server := func(cluster string) string {
		s.kubectl(cluster, "label", "serviceexport", "checkout", "federation.causeway.dev/health-path=true")
		s.apply(cluster, service("outside", "type: NodePort, "+fmt.Sprintf(httpSpec, "checkout")))
		const nodePort = "jsonpath={.spec.ports[0].nodePort}"
		return fmt.Sprintf("%s:%s check port %s inter 500ms",
			kubectl(t, cluster, "get", "node", kind.Node(cluster), "--output", `jsonpath={.status.addresses[?(@.type=="InternalIP")].address}`),
			s.kubectl(cluster, "get", "service", "outside", "--output", nodePort),
			kubectl(t, cluster, "--namespace", "causeway-system", "get", "service", "causeway-service-health", "--output", nodePort))
	}
	s.apply(consumer, fmt.Sprintf(haproxyObjects, server(lost), server(backup)))
	if err := lab.StartProgram(within(t, 3*time.Minute), consumer, "haproxy", env("E2E_HAPROXY"), 8000, "-f", "/config/haproxy.cfg"); err != nil {
		t.Fatal(err)
	}
	l, begin := calling(t, "haproxy-drain", "http://haproxy.shop.svc.cluster.local:8000", lost), time.Now()
	ctl(t, lost, "drain region us-east --for 10m --reason test")
	servedBy(t, l, backup)
	// The consumer's cluster has pods, but no health path: the load balancer must keep the other two.
	ctl(t, lost, "drain region us-west --for 10m --reason test")
	servedBy(t, l, lost)
	ctl(t, lost, "undrain region us-west")
	servedBy(t, l, backup)
	ctl(t, lost, "undrain region us-east")
	servedBy(t, l, lost)
	noneFailed(t, "haproxy-drain", since(t, l, "haproxy-drain", begin))
}

func allReachableNow(t *testing.T) {
	t.Helper()
	for _, cluster := range clusters() {
		awaitOutput(t, cluster, "Reachable Reachable Reachable", "get", "meshfederation", "demo", "--output", "jsonpath={.status.members[*].verdict}")
	}
}

func leaveBound(t *testing.T) {
	ctl(t, consumer, "leave")
	awaitOutput(t, consumer, "", "get", "endpointslices", "--all-namespaces", "--selector", "endpointslice.kubernetes.io/managed-by=causeway.dev", "--output", "name")
	calling(t, "after-leave", localURL, consumer)
}
