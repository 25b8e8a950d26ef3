// Command xds-endpoints connects to istiod as a proxy would, and prints where that proxy would send the calls to port 80 of some hosts.
//
//	xds-endpoints sidecar|ambient ISTIOD CALLER_IP HOST…
//
// After each response it prints one line of JSON, which maps each host to its sorted addresses. It ends when the stream does.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/structpb"
	"istio.io/istio/pkg/workloadapi"
)

const (
	servicePort = 80
	// namespace is the caller's.
	namespace     = "default"
	clusterPrefix = "outbound|80||"
	endpointsType = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
	addressType   = "type.googleapis.com/istio.workload.Address"
)

func main() {
	fmt.Fprintln(os.Stderr, run(context.Background(), os.Args[1:]))
	os.Exit(1)
}

func run(ctx context.Context, args []string) error {
	if len(args) < 4 || args[0] != "sidecar" && args[0] != "ambient" {
		return errors.New("usage: xds-endpoints sidecar|ambient ISTIOD CALLER_IP HOST…")
	}
	conn, err := grpc.NewClient("passthrough:///"+args[1], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	ads := discoveryv3.NewAggregatedDiscoveryServiceClient(conn)
	if args[0] == "sidecar" {
		return followSidecar(ctx, ads, node("sidecar", args[2]), args[3:])
	}
	return followAmbient(ctx, ads, node("ztunnel", args[2]), args[3:])
}

func node(kind, ip string) *corev3.Node {
	return &corev3.Node{
		Id:       fmt.Sprintf("%s~%s~%[1]s.%[3]s~%[3]s.svc.cluster.local", kind, ip, namespace),
		Metadata: &structpb.Struct{Fields: map[string]*structpb.Value{"NAMESPACE": structpb.NewStringValue(namespace)}},
	}
}

// followSidecar subscribes to the hosts' endpoints, as Envoy does.
func followSidecar(ctx context.Context, ads discoveryv3.AggregatedDiscoveryServiceClient, node *corev3.Node, hosts []string) error {
	stream, err := ads.StreamAggregatedResources(ctx, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	request := &discoveryv3.DiscoveryRequest{Node: node, TypeUrl: endpointsType}
	for _, host := range hosts {
		request.ResourceNames = append(request.ResourceNames, clusterPrefix+host)
	}
	served := map[string][]string{}
	for {
		if err := stream.Send(request); err != nil {
			return err
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, resource := range response.GetResources() {
			var assignment endpointv3.ClusterLoadAssignment
			if err := resource.UnmarshalTo(&assignment); err != nil {
				return err
			}
			served[strings.TrimPrefix(assignment.GetClusterName(), clusterPrefix)] = healthyEndpoints(&assignment)
		}
		if err := json.NewEncoder(os.Stdout).Encode(served); err != nil {
			return err
		}
		request.VersionInfo, request.ResponseNonce = response.GetVersionInfo(), response.GetNonce()
	}
}

func healthyEndpoints(assignment *endpointv3.ClusterLoadAssignment) (out []string) {
	for _, locality := range assignment.GetEndpoints() {
		for _, e := range locality.GetLbEndpoints() {
			if health := e.GetHealthStatus(); health == corev3.HealthStatus_HEALTHY || health == corev3.HealthStatus_UNKNOWN {
				address := e.GetEndpoint().GetAddress().GetSocketAddress()
				out = append(out, join(address.GetAddress(), address.GetPortValue()))
			}
		}
	}
	slices.Sort(out)
	return out
}

// followAmbient subscribes to all addresses of the workload API, as ztunnel does.
func followAmbient(ctx context.Context, ads discoveryv3.AggregatedDiscoveryServiceClient, node *corev3.Node, hosts []string) error {
	stream, err := ads.DeltaAggregatedResources(ctx, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	request := &discoveryv3.DeltaDiscoveryRequest{Node: node, TypeUrl: addressType}
	workloads := map[string]*workloadapi.Workload{}
	for {
		if err := stream.Send(request); err != nil {
			return err
		}
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, resource := range response.GetResources() {
			var address workloadapi.Address
			if err := resource.GetResource().UnmarshalTo(&address); err != nil {
				return err
			}
			workloads[resource.GetName()] = address.GetWorkload() // nil for a Service
		}
		for _, name := range response.GetRemovedResources() {
			delete(workloads, name)
		}
		served := map[string][]string{}
		for _, host := range hosts {
			served[host] = healthyWorkloads(workloads, host)
		}
		if err := json.NewEncoder(os.Stdout).Encode(served); err != nil {
			return err
		}
		request.ResponseNonce = response.GetNonce()
	}
}

func healthyWorkloads(workloads map[string]*workloadapi.Workload, host string) (out []string) {
	key := strings.Split(host, ".")[1] + "/" + host
	for _, w := range workloads {
		if len(w.GetAddresses()) == 0 || w.GetStatus() != workloadapi.WorkloadStatus_HEALTHY {
			continue
		}
		ip, _ := netip.AddrFromSlice(w.GetAddresses()[0])
		for _, port := range w.GetServices()[key].GetPorts() {
			if port.GetServicePort() == servicePort {
				out = append(out, join(ip.String(), port.GetTargetPort()))
			}
		}
	}
	slices.Sort(out)
	return out
}

func join(ip string, port uint32) string {
	return net.JoinHostPort(ip, strconv.FormatUint(uint64(port), 10))
}
