//go:build record

package mesh_test

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
)

// recordedGateway exposes a gateway by a load balancer, and gives it a zone: a process cluster has only one node.
// It takes the gateway's name, address and zone.
const recordedGateway = `
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: causeway-system, labels: {` + api.LabelGatewayInstance + `: %[1]s}}
spec: {type: LoadBalancer, ports: [{name: tunnel, port: 15443}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: %[1]s, namespace: causeway-system, labels: {kubernetes.io/service-name: causeway-gateway}}
addressType: IPv4
endpoints: [{addresses: [%[2]s], zone: %[3]s, targetRef: {kind: Pod, name: %[1]s}}]
`

// recordedCatalog is a service of the member that prefers the caller's zone. It takes the addresses of three pods; the last one's zone gets drained.
const recordedCatalog = `
apiVersion: v1
kind: Service
metadata: {name: catalog, namespace: shop}
spec: {trafficDistribution: PreferClose, ports: [{name: http, port: 80, appProtocol: http}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: catalog, namespace: shop, labels: {kubernetes.io/service-name: catalog}}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints: [{addresses: [%s], zone: us-west-1a}, {addresses: [%s], zone: us-west-1c}, {addresses: [%s], zone: us-west-1b}]
---
apiVersion: v1
kind: Service
metadata: {name: stock, namespace: shop}
spec: {selector: {app: checkout}, ports: [{name: grpc, port: 80, targetPort: http, appProtocol: kubernetes.io/h2c}]}
`

// recordedRoutes have every kind of match and filter. They take the group and kind of an import.
const recordedRoutes = `
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: catalog, namespace: shop}
spec:
  parentRefs: [{%[1]s, name: catalog}]
  rules:
    - name: reads
      matches:
        - method: GET
          path: {type: PathPrefix, value: /items}
          headers: [{name: X-Tenant, value: acme}]
          queryParams: [{name: page, type: RegularExpression, value: '[0-9]+'}]
      timeouts: {request: 10s, backendRequest: 2s}
      filters:
        - {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: X-Set, value: a}], add: [{name: X-Add, value: b}], remove: [X-Remove]}}
        - {type: URLRewrite, urlRewrite: {hostname: catalog.example.org, path: {type: ReplacePrefixMatch, replacePrefixMatch: /v2}}}
        - {type: RequestMirror, requestMirror: {backendRef: {%[1]s, name: stock}, percent: 10}}
      backendRefs:
        - {%[1]s, name: catalog, weight: 9, filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {set: [{name: X-From, value: catalog}]}}]}
        - {%[1]s, name: absent, weight: 1}
    - name: moved
      matches: [{path: {type: Exact, value: /old}}]
      filters:
        - type: RequestRedirect
          requestRedirect: {statusCode: 301, scheme: https, hostname: shop.example.org, port: 8443, path: {type: ReplaceFullPath, replaceFullPath: /new}}
    - name: invalid
      filters: [{type: ExtensionRef, extensionRef: {group: example.org, kind: Filter, name: absent}}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: {name: stock, namespace: shop}
spec:
  parentRefs: [{%[1]s, name: stock}]
  rules: [{matches: [{method: {service: shop.Stock, method: Count}}], backendRefs: [{%[1]s, name: stock}]}]
`

// recordedZoneObjects are the founder's.
const recordedZoneObjects = `
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: zone}
spec: {target: {zone: {cluster: us-west, name: us-west-1b}}, dryRun: true}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: errors}
spec: {target: {cluster: eu-west}, fault: {type: Error, percent: 50}, objectives: {maxErrorRate: 5%}, dryRun: true}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: everywhere}
spec: {zone: {name: us-east-1b}, for: 24h, by: admin, force: true}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: in-one-cluster}
spec: {zone: {name: us-west-1b, cluster: us-west}, for: 24h, by: admin, force: true}
`

// TestRecordRouted is TestRecordJoined for numbered promotions, zones, relays, dual stack, health checks, routes,
// failure codes and bypasses.
func TestRecordRouted(t *testing.T) {
	to, work := filepath.Join(recordDirectory(t), "routed"), t.TempDir()
	s := newRecordedScene(t, work)

	s.describeGateways(t, recordedFounder)
	s.describeGateways(t, recordedMember)
	s.checkAndRoute(t)
	s.bindBilling(t)
	s.bypassBilling(t, work)
	noError(t, s.world.Clusters[recordedFounder].Apply(t.Context(),
		fmt.Sprintf(recordedPolicy, "shop", "stock", "stock", "degraded: Move, failureCodes: [409, 429]")+
			fmt.Sprintf(recordedPolicy, "billing", "free", "free", "objectives: {latencyP99: 250ms}")))
	s.numberPromotions(t)
	noError(t, s.world.Clusters[recordedFounder].Apply(t.Context(), recordedZoneObjects))
	for _, text := range []string{`"halted":true`, `"name":"us-east-1b"`, `"name":"us-west-1b"`, `"Error"`, `"failureCodes"`, `"250ms"`} {
		s.awaitSaved(t, recordedMember, text)
	}
	awaitKeptTable(t, work)
	s.copyStore(t, work)

	s.saveObjects(t, to, work)
	s.saveRoot(t, to, "eu-west")
	s.save(t, filepath.Join(to, "resources.json"), s.kubectl(t, recordedFounder, "get", "causeway,serviceexports,serviceimports", "--all-namespaces", "-o", "json"))
	pack(t, to, "--exclude=*.tmp", "-C", work, "table", "backup.db", "data", "bypasses.json", recordedMember+".json")
}

// describeGateways makes a cluster a relay, and gives each gateway a zone of its own and a second address, which has no route.
func (s *trustScene) describeGateways(t *testing.T, cluster string) {
	s.kubectl(t, cluster, "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", "spec: {gateway: {transit: true}}")
	for i, gateway := range s.Gateways[cluster] {
		name, addr := gateway.Spec.Name, gateway.Spec.Addr
		noError(t, s.world.Clusters[cluster].Apply(t.Context(), fmt.Sprintf(recordedGateway, name, addr, fmt.Sprintf("%s-1%c", cluster, 'a'+i))))
		s.kubectl(t, cluster, "patch", "service", name, "-n", mesh.Namespace, "--subresource=status", "--type=merge", "-p",
			fmt.Sprintf("status: {loadBalancer: {ingress: [{ip: %s}, {ip: '2001:db8:%d::%d'}]}}", addr, addr.As4()[1], i+1))
	}
}

// checkAndRoute leaves health checks in both clusters, and routes in the member.
func (s *trustScene) checkAndRoute(t *testing.T) {
	member := s.world.Clusters[recordedMember]
	s.kubectl(t, recordedMember, "apply", "--server-side", "-f", filepath.Join(s.bin, "crds", "gateway-api.yaml"))
	s.kubectl(t, recordedMember, "wait", "-f", filepath.Join(s.bin, "crds", "gateway-api.yaml"), "--for=condition=Established", "--timeout=2m")
	noError(t, member.Apply(t.Context(), fmt.Sprintf(recordedCatalog, member.Site.PodAddr(1), member.Site.PodAddr(2), member.Site.PodAddr(3))))
	s.in(recordedMember).Run(t, "export shop/catalog --health-check HTTP --health-check-path /healthz --health-check-interval 2s")
	s.in(recordedMember).Run(t, "export shop/stock --health-check GRPC --health-check-service shop.Stock")
	s.in(recordedFounder).Run(t, "export shop/checkout --health-check HTTP --health-check-port http")
	noError(t, member.Apply(t.Context(), fmt.Sprintf(recordedRoutes, "group: multicluster.x-k8s.io, kind: ServiceImport")))
	noError(t, s.world.Clusters[recordedFounder].Apply(t.Context(),
		fmt.Sprintf(recordedPolicy, "shop", "catalog", "catalog", "degraded: Report, objectives: {availability: 99.9%, latencyP99: 300ms}")))
}

// numberPromotions leaves shop/checkout promoted to the member, where a bound Service bypasses its fence, a fence
// that has outlived its policy, and a promotion that was paused after it had opened.
func (s *trustScene) numberPromotions(t *testing.T) {
	const active = "active: {cluster: %s, promotion: %d, lease: 15s}"
	s.in(recordedMember).Run(t, "bind shop/checkout")
	noError(t, s.world.Clusters[recordedFounder].Apply(t.Context(),
		fmt.Sprintf(recordedPolicy, "shop", "checkout", "checkout", fmt.Sprintf(active, recordedFounder, 1))+
			fmt.Sprintf(recordedPolicy, loadNamespace, "deleted", recordedMember, fmt.Sprintf(active, recordedMember, 7))+
			fmt.Sprintf(recordedPolicy, loadNamespace, "halted", recordedFounder, fmt.Sprintf(active, recordedFounder, 5))))
	s.awaitPhase(t, "shop", "checkout", "Open")
	s.awaitPhase(t, loadNamespace, "deleted", "Open")
	s.awaitPhase(t, loadNamespace, "halted", "Open")
	s.promote(t, recordedFounder, "shop/checkout --to "+recordedMember)
	s.kubectl(t, recordedFounder, "delete", "routingpolicy", "deleted", "-n", loadNamespace)
	s.kubectl(t, recordedFounder, "patch", "routingpolicy", "halted", "-n", loadNamespace, "--type=merge", "-p", "spec: {active: {paused: true}}")
	s.awaitPhase(t, loadNamespace, "halted", "Paused")
}

// awaitKeptTable waits until the member's gateway has written down the routes and the drains.
func awaitKeptTable(t *testing.T, dir string) {
	keeper := lasttable.New(dir, lasttable.Owner{Federation: mesh.Federation, Cluster: recordedMember}, slog.New(slog.DiscardHandler))
	eventually(t, time.Minute, func() string {
		kept, _, err := keeper.Load()
		routed := 0
		for _, route := range kept.Routes {
			routed += min(len(route.HTTPRules), 1)
		}
		if err != nil || routed != 3 || len(kept.Peers[recordedFounder].Drained) == 0 || !kept.Replicas["causeway-gateway-2"].Drained {
			return fmt.Sprintf("the kept table has %d ports with routes, the peers %+v and the replicas %+v (error: %v)", routed, kept.Peers, kept.Replicas, err)
		}
		return ""
	})
}
