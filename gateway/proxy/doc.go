// Package proxy groups the protocols that a gateway reads and forwards: HTTP/1, HTTP/2 and gRPC, and UDP flows.
//
// Its packages may import pods, tunnel and what lies below those. They do not choose a cluster.
package proxy
