// Package fleetbench measures one real operator and gateway, with a real API server and policy store, in a
// federation of hundreds of clusters: `make bench-fleet`. `make bench-large-cluster` measures the operator beside
// thousands of Services that are not federated. Its tests have the build tag bench.
//
// The other clusters are peers in the test's process. A peer is made of the production store client, gossip member,
// gateway ingress and tunnel set. It has no API server, computes no routes and does not follow the store. It talks
// only to the measured cluster: 250 clusters in a full mesh have 62,000 gossip connections. Each peer is paced so
// that the measured cluster gets as many probes, digests and heartbeats as in a full mesh.
//
// It leaves the control plane and the network to e2e/testbed, and the installation to e2e/mesh.
package fleetbench
