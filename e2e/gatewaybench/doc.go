// Package gatewaybench measures a pair of gateways beside pairs of other proxies.
//
// It owns the comparison: each pair is an egress, which takes plain connections, and an
// ingress, which takes the egress's over mutual TLS 1.3 and passes them on in plain to
// one endpoint. All have the same certificates, clients and endpoint, and take turns
// within a run. haproxy and nginx are Debian's, at their best: they resume TLS sessions.
// For HTTP the peer is a pair of haproxies that pool their connections, nginx is the
// endpoint and h2load the client. The previous version's gateways and a bare TLS relay in
// Go take their turns there too.
//
// The benchmarks of packet loss and of bursts with a payload compare with the first
// release's gateways instead, and those of a long link and of UDP with no proxy at all.
//
// The figures that are compared are processor time and memory per unit of work, which a
// busy machine hardly changes; rates and times by the clock are reported beside them. It
// is run by `make bench-gateway`, and has nothing to import.
package gatewaybench
