//go:build bench

package gatewaybench

import (
	"fmt"
	"strings"
)

// The HAProxies of the overload benchmark. The second holds requests beyond 32 for each service in a queue, for 700 ms at most.
const (
	plainHaproxy    contender = "haproxy"
	queueingHaproxy contender = "haproxy_queue"
)

// protocol is what the clients of the overload benchmark speak.
type protocol uint8

const (
	overHTTP1 protocol = iota
	overHTTP2
	overGRPC
	overTCP // HTTP/1.1 on a new connection for each call, which the proxies carry unread
)

func (p protocol) version() httpVersion {
	if p == overHTTP2 || p == overGRPC {
		return http2
	}
	return http1
}

func (w *world) caller(p protocol, address, request string) caller {
	if p.version() == http2 {
		return w.http2Caller(address, p == overGRPC)
	}
	return w.http1Caller(address, request, p == overHTTP1)
}

// webExports are n services with the world's endpoint.
func (w *world) webExports(p protocol, n int) []export {
	exports := make([]export, n)
	for i := range exports {
		exports[i] = w.export(fmt.Sprint("web", i), w.endpoint)
		exports[i].appProtocol = [...]string{overHTTP1: "http", overHTTP2: "kubernetes.io/h2c", overGRPC: "grpc", overTCP: ""}[p]
	}
	return exports
}

// carry starts a pair that has all the exports.
func (w *world) carry(c contender, p protocol, exports []export) *pair {
	w.t.Helper()
	if c != plainHaproxy && c != queueingHaproxy {
		return w.gateways(c, eastOnly, exports...)
	}
	mode, mutual, queue := "mode http\n  http-reuse always", "ssl verify required ca-file %s crt %s alpn h2", ""
	if p == overTCP {
		mode, mutual = "mode tcp", strings.TrimSuffix(mutual, " alpn h2")
	}
	if c == queueingHaproxy {
		queue = " maxconn 32"
	}
	const listen = "listen %s\n  %s\n  timeout queue 700ms\n  bind %s %s\n  server next %s %s\n"
	from, to, cleartext := w.credentials(west), w.credentials(east), map[httpVersion]string{http2: "proto h2"}[p.version()]
	common := strings.Replace(haproxyCommon, "nbthread 2", "nbthread 1", 1)
	_, ingress := w.addresses()
	near, far := []byte(common), fmt.Appendf([]byte(common), listen, "all", mode, ingress, fmt.Sprintf(mutual, to.root, to.both), w.endpoint, cleartext)
	for _, e := range exports {
		near = fmt.Appendf(near, listen, e.port.Service.Name, mode, e.egress, cleartext, ingress, fmt.Sprintf(mutual, from.root, from.both)+queue)
	}
	started := &pair{name: string(c)}
	started.receive = w.run(w.east, w.find("haproxy"), "-db", "-f", w.file("far.cfg", far))
	w.awaitListening(w.east, ingress)
	started.egress = w.run(w.west, w.find("haproxy"), "-db", "-f", w.file("near.cfg", near))
	w.awaitListening(w.west, exports[len(exports)-1].egress)
	return started
}
