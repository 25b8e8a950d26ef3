package mesh_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/causeway-mesh/causeway/e2e/mesh"
)

const catalogService = `
apiVersion: v1
kind: Service
metadata: {name: catalog, namespace: shop}
spec:
  ports: [{name: http, port: 80, targetPort: 8080, appProtocol: http}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: catalog, namespace: shop, labels: {kubernetes.io/service-name: catalog}}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints: [{addresses: ["%s"], conditions: {ready: true}}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: catalog, namespace: shop}
`

const catalogPolicy = `
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: catalog, namespace: shop}
spec:
  targetRefs: [{name: catalog}]
  objectives: {availability: 90%, latencyP99: 5s}
`

// catalog is a client in eu-west of a service in us-east that speaks HTTP and gRPC, and has objectives.
type catalog struct {
	http *http.Client
	grpc healthpb.HealthClient
}

// newCatalog exports the service until the test ends, and waits until it answers.
func (s *scene) newCatalog(t *testing.T) *catalog {
	east, west := s.world.Clusters["us-east"], s.world.Clusters["eu-west"]
	address := east.Site.PodAddr(50)
	l, err := east.Site.Listen("tcp", netip.AddrPortFrom(address, 8080).String())
	if err != nil {
		t.Fatal(err)
	}
	serveCatalog(t, l)
	if err := east.Apply(t.Context(), fmt.Sprintf(catalogService, address)); err != nil {
		t.Fatal(err)
	}
	if err := west.Apply(t.Context(), catalogPolicy); err != nil {
		t.Fatal(err)
	}
	return s.callCatalog(t)
}

// callCatalog waits until the service answers eu-west.
func (s *scene) callCatalog(t *testing.T) *catalog {
	client := mesh.NewClient(s.world.Clusters["eu-west"], "shop", "catalog")
	go client.Run(t.Context())
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return client.Dial(ctx) }}
	t.Cleanup(transport.CloseIdleConnections)
	conn, err := grpc.NewClient("passthrough:///catalog", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return client.Dial(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	c := &catalog{&http.Client{Transport: transport, Timeout: 10 * time.Second}, healthpb.NewHealthClient(conn)}
	eventually(t, time.Minute, func() string {
		if err := c.post(t.Context(), "/ready", http.StatusNotFound); err != nil {
			return err.Error()
		}
		return ""
	})
	return c
}

func serveCatalog(t *testing.T, l net.Listener) {
	rpc := grpc.NewServer()
	healthpb.RegisterHealthServer(rpc, health.NewServer())
	mux := http.NewServeMux()
	mux.Handle("/grpc.health.v1.Health/", rpc)
	mux.HandleFunc("/good", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/bad", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	server := &http.Server{Handler: mux, Protocols: new(http.Protocols), ReadHeaderTimeout: time.Minute}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	done := make(chan struct{}) // closed once Serve has returned
	go func() { defer close(done); _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close(); <-done })
}

func (c *catalog) post(ctx context.Context, path string, want int) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://catalog.shop"+path, strings.NewReader("x"))
	if err != nil {
		return err
	}
	answer, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != want {
		err = fmt.Errorf("%s gets %s, want %d: %s", path, answer.Status, want, body)
	}
	return err
}

// round makes four requests, of which one fails: 200, 500, and with gRPC OK and NotFound.
func (c *catalog) round(ctx context.Context) error {
	for path, want := range map[string]int{"/good": http.StatusOK, "/bad": http.StatusInternalServerError} {
		if err := c.post(ctx, path, want); err != nil {
			return err
		}
	}
	for service, want := range map[string]codes.Code{"": codes.OK, "unknown": codes.NotFound} {
		if _, err := c.grpc.Check(ctx, &healthpb.HealthCheckRequest{Service: service}); status.Code(err) != want {
			return fmt.Errorf("a gRPC call ends with %s, want %s", status.Convert(err), want)
		}
	}
	return nil
}
