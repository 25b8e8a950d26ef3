package httpproxy

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// Part is the next piece of a message. Any of its members may be missing.
type Part struct {
	Head *Head
	// Data is valid until the next read. In HTTP/1 it includes chunk lines and trailers.
	Data []byte
	// Trailer is HTTP/2's, and implies End.
	Trailer h2.Fields
	End     bool
}

// Head is the head of a request or a response, in either version.
type Head struct {
	// Method and Target are set for a request, Status for a response.
	Method, Target string
	Status         int

	v1     *http1.Head // nil in HTTP/2
	fields h2.Fields
}

func headOf(h *http1.Head) *Head {
	return &Head{Method: h.Method, Target: h.Target, Status: h.Status, v1: h}
}

// headSlot is memory for one head. Its owner saves an allocation by containing it.
type headSlot struct {
	head Head
	v1   http1.Head
}

// parseHTTP1 reads a request's head or, if method is not empty, that of the response to such a request.
// The result is valid until the slot is filled again.
func (s *headSlot) parseHTTP1(raw, method string) (_ *Head, err error) {
	s.v1 = http1.Head{}
	if method == "" {
		err = s.v1.ParseRequest(raw)
	} else {
		err = s.v1.ParseResponse(raw, method)
	}
	if err != nil {
		return nil, err
	}
	s.head = *headOf(&s.v1)
	return &s.head, nil
}

// HTTP2 says which version the message has.
func (h *Head) HTTP2() bool { return h.v1 == nil }

// Get returns the first value of a field, whose name is given in lower case, or "".
func (h *Head) Get(name string) string {
	if h.v1 != nil {
		return h.v1.Get(name)
	}
	return h.fields.Get(name)
}

// size is an upper bound of the head's length on a tunnel stream.
func (h *Head) size() (n int) {
	if h.v1 != nil {
		return len(h.v1.Raw)
	}
	for _, f := range h.fields {
		n += int(f.Size())
	}
	return n
}

// Path is the target without its query.
func (h *Head) Path() string {
	path, _, _ := strings.Cut(h.Target, "?")
	return path
}

// idempotent says whether a request may be processed twice, by its method or by the client's own key.
func (h *Head) idempotent() bool {
	switch h.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace, http.MethodPut, http.MethodDelete:
		return true
	}
	return h.Get("idempotency-key") != ""
}

// Safe says whether a request's method only reads.
func (h *Head) Safe() bool {
	return h.Method == http.MethodGet || h.Method == http.MethodHead || h.Method == http.MethodOptions || h.Method == http.MethodTrace
}

// AsksToWait says whether a response has a Retry-After or a gRPC pushback other than 0.
func (h *Head) AsksToWait() bool {
	return strings.Trim(h.Get("retry-after")+h.Get("grpc-retry-pushback-ms"), "0") != ""
}

func (h *Head) informational() bool { return h.Status >= 100 && h.Status < 200 }

func (h *Head) isGRPC() bool {
	return h.HTTP2() && strings.HasPrefix(h.Get("content-type"), "application/grpc")
}

// needsOwnConnection says whether an HTTP/1 request changes what its connection is, or who speaks on it.
// Java's client offers an upgrade to h2c on every new connection; that offer is dropped instead. So is
// Apache HttpClient's offer of TLS. A client that insists on TLS asks with OPTIONS * (RFC 2817, section 3.2).
func (h *Head) needsOwnConnection() bool {
	for to := range h.v1.Values("upgrade") {
		offersTLS := len(to) == len("TLS/1.2") && strings.EqualFold(to[:4], "TLS/") && h.Target != "*"
		if to != "" && !strings.EqualFold(to, "h2c") && !offersTLS {
			return true
		}
	}
	return h.logsInConnection() || h.Method == http.MethodConnect
}

// logsInConnection says whether an HTTP/1 request has credentials that hold for its connection.
func (h *Head) logsInConnection() bool {
	for _, name := range []string{"authorization", "proxy-authorization"} {
		for credentials := range h.v1.Values(name) {
			scheme, _, _ := strings.Cut(credentials, " ")
			if slices.ContainsFunc(connectionLogins, func(s string) bool { return strings.EqualFold(s, scheme) }) {
				return true
			}
		}
	}
	return false
}

// connectionLogins are the authentication schemes whose login holds for a connection.
var connectionLogins = []string{"NTLM", "Negotiate", "Nego2", "Kerberos"}

// GRPCTimeout is the time that a gRPC call's client gives it; 0 is no deadline.
func (h *Head) GRPCTimeout() time.Duration {
	if !h.isGRPC() {
		return 0
	}
	text := h.Get("grpc-timeout") // at most eight digits, and a unit
	if len(text) < 2 || len(text) > 9 {
		return 0
	}
	n, err := strconv.ParseUint(text[:len(text)-1], 10, 32)
	at := strings.IndexByte("numSMH", text[len(text)-1])
	if err != nil || at < 0 {
		return 0
	}
	unit := [...]time.Duration{time.Nanosecond, time.Microsecond, time.Millisecond, time.Second, time.Minute, time.Hour}[at]
	return max(min(time.Duration(n), math.MaxInt64/2/unit)*unit, 1)
}

// setRequest makes h the head of an HTTP/2 request, and checks it (RFC 9113, sections 8.2.2 and 8.3.1): some servers
// answer a malformed one by ending the connection, which other clients share. length is what it declares of its body, or -1.
func (h *Head) setRequest(fields h2.Fields) (length int64, err error) {
	defer panics.Recover(panics.HTTP2, &err)
	panics.Failpoint(panics.HTTP2)
	*h, length = Head{Method: fields.Get(":method"), Target: fields.Get(":path"), fields: fields}, -1
	if h.Method == "" || h.Method != http.MethodConnect && (h.Target == "" || fields.Get(":scheme") == "") {
		return 0, badRequest("the request lacks :method, :scheme or :path")
	}
	for _, f := range fields {
		switch f.Name {
		case "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade", ":status", ":protocol":
			return 0, badRequest("an HTTP/2 request must not have the field " + f.Name)
		case "te":
			if !strings.EqualFold(f.Value, "trailers") {
				return 0, badRequest("in HTTP/2 the field te may only say trailers")
			}
		case "content-length":
			n, err := strconv.ParseInt(f.Value, 10, 64)
			if err != nil || n < 0 || length >= 0 && n != length {
				return 0, badRequest(http1.ErrLength.Error())
			}
			length = n
		}
	}
	return length, nil
}

// setResponse makes h the head of an HTTP/2 response.
func (h *Head) setResponse(fields h2.Fields) (err error) {
	defer panics.Recover(panics.HTTP2, &err)
	panics.Failpoint(panics.HTTP2)
	text := fields.Get(":status")
	status, err := strconv.Atoi(text)
	if err != nil || len(text) != 3 || status < 100 || status == http.StatusSwitchingProtocols {
		return MalformedError("the response has no valid :status")
	}
	*h = Head{Status: status, fields: fields}
	return nil
}

func (p Part) http2() h2.Part {
	out := h2.Part{Data: p.Data, Trailer: p.Trailer, End: p.End}
	if p.Head != nil {
		out.Head = p.Head.fields
	}
	return out
}
