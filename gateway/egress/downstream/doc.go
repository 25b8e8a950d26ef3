// Package downstream serves the connections of local clients that speak HTTP. It takes each request to an import,
// and the response back.
//
// A request passes through these files, in this order:
//
//	server.go   a client's connection becomes a session
//	gate.go     the request waits until there is CPU time for it
//	session.go  the request gets a backend: an import's port, with its own connections (backend.go)
//	route.go    if the port has rules, they pick that backend or answer; mirror.go sends copies, upgrade.go routes WebSockets
//	request.go  gateway/egress/forward takes the request through its tries, and the answer is relayed
//	send.go     one try goes on a tunnel stream or a pooled connection, or else on a link (link.go)
//	try.go      the try waits for its response, and gives back what it has taken
//	split.go    the try's time and its failure are put down to the gateways, the link or the pod
//
// The package leaves the choice of a cluster to gateway/upstream, HTTP's messages to
// gateway/proxy/httpproxy, and the review of open requests to gateway/inflight.
//
// A Server may be used from any goroutine. The requests of an HTTP/2 client share their session and its backends.
//
// Invariants:
//  1. A connection's first request waits until an endpoint has accepted, unless it may be sent twice.
//  2. A request that follows its OPEN at once is kept until it is accepted.
//  3. All that is checked, counted or reused for a request is its backend's. Backends share no link.
//  4. A request is matched once. The rules of its backend are not applied, and it never falls back to another backend.
//  5. The parent's residency holds for a routed request and its copies, beside the backend's, until they end.
//     The parent's fence and access rules do not.
//  6. A copy is sent once, never to a port with a fence, and its client does not wait for it.
package downstream
