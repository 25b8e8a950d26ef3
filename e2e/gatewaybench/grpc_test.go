//go:build bench

package gatewaybench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
)

// grpcService is long so that each request has a message of some size.
var grpcService = kibibyte[:256]

// grpcServer starts grpc-go's health service, and returns its address.
func (w *world) grpcServer() string {
	w.t.Helper()
	l, err := w.east.listen()
	if err != nil {
		w.t.Fatal(err)
	}
	server, service := grpc.NewServer(), health.NewServer()
	service.SetServingStatus(grpcService, healthpb.HealthCheckResponse_SERVING)
	healthpb.RegisterHealthServer(server, service)
	w.work.Go(func() { _ = server.Serve(l) }) // until Stop
	w.t.Cleanup(server.Stop)
	return l.Addr().String()
}

// grpcCalls makes n unary calls through a pair, on 4 connections with 16 at a time each.
func (w *world) grpcCalls(p *pair, n int) {
	w.t.Helper()
	const connections, streams = 4, 16
	var begun atomic.Int64
	callers, ctx := errgroup.WithContext(w.t.Context())
	dial := func(ctx context.Context, address string) (net.Conn, error) { return w.west.dial(ctx, address) }
	for range connections {
		conn, err := grpc.NewClient("passthrough:///"+p.address, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(dial))
		if err != nil {
			w.t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		client := healthpb.NewHealthClient(conn)
		for range streams {
			callers.Go(func() (err error) {
				for err == nil && begun.Add(1) <= int64(n) {
					err = grpcCall(ctx, client)
				}
				return err
			})
		}
	}
	if err := callers.Wait(); err != nil {
		w.explain(p)
		w.t.Fatalf("a call through %s has failed: %v", p.name, err)
	}
}

// grpcCall has a deadline and three keys of metadata, of which one differs with each call.
func grpcCall(ctx context.Context, client healthpb.HealthClient) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	id := fmt.Sprintf("%016x", rand.Uint64()) //nolint:gosec // no secret
	ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+kibibyte[:128], "x-tenant", "shop", "x-request-id", id)
	_, err := client.Check(ctx, &healthpb.HealthCheckRequest{Service: grpcService})
	return err
}
