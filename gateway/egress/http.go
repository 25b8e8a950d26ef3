package egress

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// front serves the clients that speak HTTP: each request finds its own way. Parsing and
// writing is net/http's alone, so that nobody reads a message otherwise than we do.
type front struct {
	e       *Egress
	server  *http.Server
	proxy   *httputil.ReverseProxy
	h1, h2  *http.Transport // that make connections of what they are given
	clients handover
	leaving atomic.Bool // clients are asked to come again elsewhere
}

// flushWithin is how long bytes of an answer whose length is known may wait for more of them;
// others, and event streams, do not wait.
const flushWithin = 5 * time.Millisecond

func newFront(e *Egress) *front {
	f := &front{e: e, clients: handover{next: make(chan net.Conn), closed: make(chan struct{})}}
	f.h1, f.h2 = upstreamTransport(e.cfg, false), upstreamTransport(e.cfg, true)
	f.proxy = &httputil.ReverseProxy{
		Rewrite: rewrite, Transport: f, FlushInterval: flushWithin, ErrorHandler: f.fail, BufferPool: buffers{},
		ErrorLog: slog.NewLogLogger(e.deps.Log.Handler(), slog.LevelDebug),
	}
	var both http.Protocols
	both.SetHTTP1(true)
	both.SetUnencryptedHTTP2(true)
	f.server = &http.Server{
		Handler: f, DisableGeneralOptionsHandler: true, Protocols: &both, MaxHeaderBytes: e.cfg.MaxHeader, ReadHeaderTimeout: e.cfg.HeaderTimeout,
		HTTP2:    &http.HTTP2Config{MaxConcurrentStreams: 1000, MaxReadFrameSize: maxFrame, MaxReceiveBufferPerConnection: maxUnsent, MaxReceiveBufferPerStream: maxUnsentStream},
		ErrorLog: f.proxy.ErrorLog,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, sessionKey{}, c.(*client).session)
		},
	}
	return f
}

// run serves until stop.
func (f *front) run() { _ = f.server.Serve(&f.clients) }

// farewell is how long clients that keep a connection have for one more request, whose answer tells them to come
// again elsewhere, and those that have just come for their first. Whoever ends an idle connection may meet a request
// on its way.
const farewell = 2 * time.Second

// stop ends idle connections after farewell, and the others after what is under way on them (HTTP/2 by
// GOAWAY, HTTP/1 by `Connection: close`), until ctx ends.
func (f *front) stop(ctx context.Context) {
	f.leaving.Store(true)
	for end := time.Now().Add(farewell); f.e.serves() && ctx.Err() == nil && time.Now().Before(end); {
		pause(ctx, farewell/100)
	}
	_ = f.server.Shutdown(ctx)
}

// serves says whether there is any client.
func (e *Egress) serves() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.clients) > 0
}

// ServeHTTP implements http.Handler.
func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodConnect {
		http.Error(w, "CONNECT is carried only as a connection's first request", http.StatusNotImplemented)
		return
	}
	ctx, cancel := withDeadline(r)
	defer cancel()
	if r.ProtoMajor == 1 {
		_ = http.NewResponseController(w).EnableFullDuplex() // an answer may begin before the request has ended
	}
	if r.ProtoMajor == 2 { // in HTTP/1 closing waits for reading
		ctx = context.WithValue(ctx, requestBody{}, r.Body)
	}
	f.proxy.ServeHTTP(&answer{ResponseWriter: w, last: f.leaving.Load() && !upgrades(r.Header)}, r.WithContext(ctx))
}

// answer is what an endpoint says, and nothing that is made up. httputil forgets all headers after each
// 1xx, so that ours are set last.
type answer struct {
	http.ResponseWriter
	last  bool // the client shall come again elsewhere
	whole bool // the header is all there is; set before anybody flushes
}

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) {
	if h := a.Header(); status >= 200 {
		for _, name := range []string{"Content-Type", "Date"} {
			if _, said := h[name]; !said {
				h[name] = nil
			}
		}
		a.whole = h.Get("Grpc-Status") != ""
		if a.last {
			h.Set("Connection", "close") // in HTTP/2 it makes the server send GOAWAY
		}
	}
	a.ResponseWriter.WriteHeader(status)
}

// FlushError implements http.ResponseController's Flush. Where gRPC's status stands in the header the stream must
// end with that frame: httputil flushes it after a while, and the client would miss its trailer.
func (a *answer) FlushError() error {
	if a.whole {
		return nil
	}
	return http.NewResponseController(a.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// requestBody is the context's key of the client's own request body: httputil passes on one
// that cannot be closed.
type requestBody struct{}

// upgrades says whether a request asks to go on with another protocol. One to HTTP/2 is asked for with the first
// request of each connection of Java's client, and has been withdrawn (RFC 9113): nobody answers it.
func upgrades(h http.Header) bool {
	to := h.Get("Upgrade")
	return to != "" && !strings.EqualFold(to, "h2c")
}

// rewrite passes a request on as it came, but for what concerns a single hop.
func rewrite(r *httputil.ProxyRequest) {
	out := r.Out
	service := r.In.Context().Value(sessionKey{}).(*session).port.Service
	// The URL's host is never looked up. An endpoint sees it if the client has named none.
	out.URL.Scheme, out.URL.Host, out.Host = "http", service.Name+"."+service.Namespace+".svc.clusterset.local", r.In.Host
	out.URL.RawQuery = r.In.URL.RawQuery
	out.Trailer = r.In.Trailer // not a copy: it is filled in behind the body
	if path, _, _ := strings.Cut(r.In.RequestURI, "?"); strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "//") {
		out.URL.Opaque = path // in the client's own escaping
	}
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} {
		if v, has := r.In.Header[name]; has {
			out.Header[name] = v
		}
	}
	if !upgrades(out.Header) { // an endpoint that knows h2c refuses a request with half of what belongs to it
		for _, name := range []string{"Connection", "Upgrade", "Http2-Settings"} {
			out.Header.Del(name)
		}
	}
}

// withDeadline bounds a gRPC call by the time that its client gives it.
func withDeadline(r *http.Request) (context.Context, context.CancelFunc) {
	if d, ok := grpcTimeout(r.Header.Get("Grpc-Timeout")); ok && isGRPC(r.Header) {
		return context.WithTimeout(r.Context(), d)
	}
	return r.Context(), func() {}
}

// expired says whether ctx's deadline has passed, and ctx has ended then. On a busy gateway the reset of an
// endpoint that keeps the same deadline comes sooner than our timer, and would be taken for its failure.
func expired(ctx context.Context) bool {
	deadline, bounded := ctx.Deadline()
	if !bounded || time.Now().Before(deadline) {
		return false
	}
	<-ctx.Done()
	return true
}

// fail answers a request that has got no answer.
func (f *front) fail(w http.ResponseWriter, r *http.Request, err error) {
	f.e.deps.Log.Debug("request without an answer", "error", err)
	status, code := http.StatusBadGateway, grpcUnavailable
	var lost *lostError
	switch {
	case errors.Is(err, context.Canceled):
		panic(http.ErrAbortHandler) // its client has gone
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &lost) && os.IsTimeout(lost.cause):
		status, code = http.StatusGatewayTimeout, grpcDeadlineExceeded
	case !errors.As(err, &lost):
		status = http.StatusServiceUnavailable // nobody has seen it
	}
	h := w.Header()
	if isGRPC(r.Header) {
		h["Content-Type"] = []string{"application/grpc"}
		h.Set("Grpc-Status", strconv.Itoa(code))
		h.Set("Grpc-Message", "causeway: no answer from any cluster")
		w.WriteHeader(http.StatusOK)
		return
	}
	h["Content-Type"] = []string{"text/plain; charset=utf-8"}
	w.WriteHeader(status)
	_, _ = w.Write([]byte("causeway: no answer from any cluster\n"))
}

// handover is the listener through which the egress ports hand over clients.
type handover struct {
	next   chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (h *handover) Accept() (net.Conn, error) {
	select {
	case c := <-h.next:
		return c, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// give says whether the server has taken c.
func (h *handover) give(c net.Conn) bool {
	select {
	case h.next <- c:
		return true
	case <-h.closed:
		return false
	}
}

// Close implements net.Listener.
func (h *handover) Close() error { h.once.Do(func() { close(h.closed) }); return nil }

// Addr implements net.Listener.
func (h *handover) Addr() net.Addr { return &net.TCPAddr{} }

// buffers lends the proxy what it copies bodies with.
type buffers struct{}

var copyBuffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// Get implements httputil.BufferPool.
func (buffers) Get() []byte { return copyBuffers.Get().(*[32 << 10]byte)[:] }

// Put implements httputil.BufferPool.
func (buffers) Put(b []byte) { copyBuffers.Put((*[32 << 10]byte)(b)) }

// connKey is the context's key of the connection that a transport shall use.
type connKey struct{}

const (
	// maxUnread bounds the bytes of answers that wait for a client of HTTP/2 to read them, for
	// one upstream connection, and maxUnreadStream those of one answer: what may be on its way
	// within a round trip. net/http's own bounds are 1 GiB and 4 MiB. Once all that a connection may
	// hold waits, nothing else gets through on it: it takes 32 answers that nobody reads.
	maxUnread, maxUnreadStream = 32 << 20, 1 << 20
	// maxUnsent and maxUnsentStream are the same for requests whose endpoints do not read them. From
	// clients of our own cluster a round trip brings less.
	maxUnsent, maxUnsentStream = 16 << 20, 256 << 10
)

// upstreamTransport speaks HTTP/1, or HTTP/2 with prior knowledge, on connections that
// others make.
func upstreamTransport(cfg Config, h2 bool) *http.Transport {
	var p http.Protocols
	p.SetHTTP1(!h2)
	p.SetUnencryptedHTTP2(h2)
	return &http.Transport{
		Protocols: &p, DisableCompression: true, MaxResponseHeaderBytes: 1 << 20, ExpectContinueTimeout: cfg.Continue,
		ResponseHeaderTimeout: cfg.ResponseTimeout,
		HTTP2:                 &http.HTTP2Config{MaxReadFrameSize: maxFrame, MaxReceiveBufferPerConnection: maxUnread, MaxReceiveBufferPerStream: maxUnreadStream},
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return ctx.Value(connKey{}).(net.Conn), nil
		},
	}
}

// serveHTTP hands a client over to the HTTP server; no goroutine waits for its end.
func (e *Egress) serveHTTP(ctx context.Context, c *socket.Conn, head []byte, p protocol, v *visit) {
	s := e.front.session(ctx, v.port, p == http2)
	s.client = v.rec.Client
	in := &client{Conn: c, head: head, session: s}
	if p == http2 {
		in.window = newWindow(&e.held, false)
	}
	still := e.flows(&flow{client: c, port: v.port, target: s.leads})
	in.end = func() {
		still()
		v.rec.Outcome, v.rec.Sent, v.rec.Received = "ok", in.sent.Load(), in.received.Load()
		s.tell(&v.rec)
		v.end()
	}
	if !e.front.clients.give(in) {
		tunnel.Reset(in) // not an end: that would be an empty answer
	}
}

// verdict of a whole answer, as far as its status tells: known is false where it stands
// in the trailer.
func verdict(r *http.Response) (v resilience.Verdict, known bool) {
	if isGRPC(r.Header) && r.StatusCode == http.StatusOK {
		code := grpcStatus(r)
		return grpcVerdict(code), code != ""
	}
	if r.StatusCode >= 500 && r.StatusCode != http.StatusNotImplemented && r.StatusCode != http.StatusHTTPVersionNotSupported {
		return resilience.Services, true
	}
	return resilience.NoFailure, true
}

// The gRPC status codes that we say ourselves.
const (
	grpcDeadlineExceeded = 4
	grpcUnavailable      = 14
)

func isGRPC(h http.Header) bool { return strings.HasPrefix(h.Get("Content-Type"), "application/grpc") }

// grpcStatus is an answer's code; "" until that has come.
func grpcStatus(r *http.Response) string {
	if code := r.Header.Get("Grpc-Status"); code != "" {
		return code
	}
	return r.Trailer.Get("Grpc-Status")
}

// grpcVerdict blames the service for Unknown, DeadlineExceeded, Internal, Unavailable and
// DataLoss; the others are about the call.
func grpcVerdict(code string) resilience.Verdict {
	switch code {
	case "2", "4", "13", "14", "15":
		return resilience.Services
	}
	return resilience.NoFailure
}

// grpcTimeout reads a grpc-timeout: at most eight digits and a unit.
func grpcTimeout(s string) (time.Duration, bool) {
	units := map[byte]time.Duration{'H': time.Hour, 'M': time.Minute, 'S': time.Second, 'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond}
	if len(s) < 2 || len(s) > 9 {
		return 0, false
	}
	n, err := strconv.ParseUint(s[:len(s)-1], 10, 32)
	unit, ok := units[s[len(s)-1]]
	if err != nil || !ok {
		return 0, false
	}
	return min(time.Duration(n), 1<<62/unit) * unit, true
}
