package httpproxy

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/httprule"
)

// DeclareRead makes the request idempotent if it is among a service's reads, as its pod will get it. It follows Filter, and comes
// before the first try.
func (r *Request) DeclareRead(reads []federation.HTTPRead) bool {
	h := cmp.Or(r.filtered, r.Head)
	r.read = httprule.IsRead(reads, h.Method, h.Target, strings.HasPrefix(h.Get("content-type"), "application/grpc"))
	return r.read
}

// IsRead says what DeclareRead has found.
func (r *Request) IsRead() bool { return r.read }

// IsWrite says whether the request may change something: its method is not safe, and it is no declared read.
func (r *Request) IsWrite() bool { return !r.read && !r.Head.Safe() }

// Movable says whether the request loses nothing if its stream ends now. Any goroutine may call it.
func (r *Request) Movable() bool { return !r.hasTry() || r.Repeatable() }

// RetryStatus is the status by which a response is retried. For a declared read, gRPC's Unavailable stands for 503, if it
// comes before anything else.
func (r *Request) RetryStatus(response *Head) int {
	if r.read && response.Status == http.StatusOK && response.Get("grpc-status") == grpcUnavailable {
		return http.StatusServiceUnavailable
	}
	return response.Status
}
