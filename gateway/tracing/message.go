package tracing

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/code"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
)

// Bounds of text from clients and peers, in bytes.
const maxPath, maxDetail = 256, 400

// otherMethod stands for an HTTP method that the semantic conventions do not know.
const otherMethod = "_OTHER"

// message is what is recorded of a request's head. It shares no memory with the head, which may be large.
type message struct {
	method, path, version string
	grpc                  bool
}

func messageOf(r *httpproxy.Request) message {
	h := r.Head
	m := message{method: otherMethod, path: pathOf(h.Target), version: h.Version(), grpc: r.GRPC()}
	switch h.Method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete,
		http.MethodConnect, http.MethodOptions, http.MethodTrace, "QUERY":
		m.method = strings.Clone(h.Method)
	}
	return m
}

// pathOf cuts from a request's target whatever commonly holds credentials: the query, a fragment, path
// parameters such as ;jsessionid=, and the authority of a target in absolute form.
func pathOf(target string) string {
	if i := strings.IndexAny(target, "?#"); i >= 0 {
		target = target[:i]
	}
	if target != "*" && !strings.HasPrefix(target, "/") {
		_, rest, _ := strings.Cut(target, "://")
		_, path, _ := strings.Cut(rest, "/")
		target = "/" + path
	}
	target, _, _ = strings.Cut(target, ";")
	return bounded(target, maxPath)
}

// bounded returns a copy of at most limit bytes. It is valid UTF-8, or the whole OTLP batch would be refused.
func bounded(s string, limit int) string {
	return strings.Clone(strings.ToValidUTF8(s[:min(len(s), limit)], "?"))
}

// Failures that are none of the proxy error types of RFC 9209.
const (
	// FailureCanceled is the end of a call whose client has left.
	FailureCanceled    = "canceled"
	failureReset       = "reset"
	failureUnreachable = "unreachable"
)

// result is how a call or an attempt has ended.
type result struct {
	status     int    // of the response; 0 if there is none
	grpcStatus string // its name, such as UNAVAILABLE
	own        bool   // the response is the gateway's own
	// failure names why a pod's response is missing or incomplete, and detail says it in words.
	failure, detail             string
	requestBytes, responseBytes int64
}

// outcome is "ok" where a pod's response has been passed on in full, whatever its status.
func (r result) outcome() string { return cmp.Or(r.failure, "ok") }

func resultOf(s httpproxy.Summary) result {
	r := result{status: s.Status, grpcStatus: grpcStatusName(s.GRPCStatus), requestBytes: s.RequestBytes, responseBytes: s.ResponseBytes}
	switch {
	case s.Own != nil:
		r.own, r.failure, r.detail = true, s.Own.Type, bounded(s.Own.Detail, maxDetail)
	case s.ClientGone:
		r.failure = FailureCanceled
	case s.Failure != nil:
		r.failure, r.detail = failureReset, bounded(s.Failure.Error(), maxDetail)
	case !s.Complete:
		r.failure = failureReset
	}
	return r
}

func grpcStatusName(value string) string {
	if value == "" {
		return ""
	}
	n, err := strconv.ParseInt(value, 10, 32)
	if name, known := code.Code_name[int32(n)]; err == nil && known {
		return name
	}
	return code.Code_UNKNOWN.String()
}
