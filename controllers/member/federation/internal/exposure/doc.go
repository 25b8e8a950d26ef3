// Package exposure finds the addresses at which other clusters reach this cluster's gateways.
//
// It owns the Services and ports of replicas that scaling has added, the EndpointSlices of a shared load
// balancer, status.gateways, and the conditions GatewaysReady and GatewaysReachable. It leaves the other
// Services to the chart, and advertising the addresses to the engine.
//
// Gateways.Reconcile must be called from one goroutine.
//
// Invariants:
//  1. Only Gateways.Reconcile writes to the API server.
//  2. If Services expose the gateways, a gateway without a Service is not advertised at its pod IP.
package exposure
