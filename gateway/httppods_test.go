package gateway_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// slowAnswer is how long a pod takes for a slow path. It is far above the timeouts that tests set.
const slowAnswer = 8 * time.Second

// webPods are the pods of a service in one region. They speak HTTP/1.1 and h2c, and name themselves in the header Pod.
//
//	/status/N      answers N
//	/busy          answers 503 with Retry-After
//	/slow          answers after slowAnswer
//	/slow-once     does so only for the first request that any of the pods gets
//	/pause/D       sends its head at once, and ends its body after the duration D
//	/private       answers 401 unless a request of the same connection had an Authorization
//	anything else  answers 200, with the client's address as the body
type webPods struct {
	addresses []string
	status    []atomic.Int32 // of each pod's every answer; 0 goes by the path

	mu  sync.Mutex
	log []podRequest
}

// podRequest is a request that has reached a pod.
type podRequest struct {
	pod string
	at  time.Time
}

// loginKey is the context's key of a connection's *atomic.Bool that says whether it has logged in.
type loginKey struct{}

// startWebPods starts pods named region-0, region-1 and so on.
func startWebPods(t *testing.T, region string, n int) *webPods {
	t.Helper()
	return startWebPodsOn(t, region, n, listen)
}

func startWebPodsOn(t *testing.T, region string, n int, listener func(*testing.T) net.Listener) *webPods {
	t.Helper()
	p := &webPods{status: make([]atomic.Int32, n)}
	for i := range n {
		name, l := fmt.Sprintf("%s-%d", region, i), listener(t)
		server := &http.Server{
			Protocols: new(http.Protocols),
			Handler:   http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.answer(w, r, name, int(p.status[i].Load())) }),
			ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
				return context.WithValue(ctx, loginKey{}, new(atomic.Bool))
			},
		}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = server.Serve(l) }()
		t.Cleanup(func() { _ = server.Close() })
		p.addresses = append(p.addresses, l.Addr().String())
	}
	return p
}

func (p *webPods) answer(w http.ResponseWriter, r *http.Request, name string, status int) {
	p.mu.Lock()
	p.log = append(p.log, podRequest{pod: name, at: time.Now()})
	first := len(p.log) == 1
	p.mu.Unlock()
	wait := func(d time.Duration) {
		select {
		case <-time.After(d):
		case <-r.Context().Done():
		}
	}
	loggedIn := r.Context().Value(loginKey{}).(*atomic.Bool)
	if r.Header.Get("Authorization") != "" {
		loggedIn.Store(true)
	}
	w.Header().Set("Pod", name)
	switch path, argument, _ := strings.Cut(r.URL.Path[1:], "/"); {
	case status != 0:
		w.WriteHeader(status)
	case path == "status":
		status, _ = strconv.Atoi(argument)
		w.WriteHeader(status)
	case path == "busy":
		w.Header().Set("Retry-After", "120")
		w.WriteHeader(http.StatusServiceUnavailable)
	case path == "slow", path == "slow-once" && first:
		wait(slowAnswer)
	case path == "pause":
		d, _ := time.ParseDuration(argument)
		_ = http.NewResponseController(w).Flush()
		wait(d)
	case path == "private" && !loggedIn.Load():
		w.Header().Set("WWW-Authenticate", "NTLM")
		w.WriteHeader(http.StatusUnauthorized)
	}
	_, _ = io.WriteString(w, r.RemoteAddr)
}

// answerAll makes every pod answer with a status; 0 ends that.
func (p *webPods) answerAll(status int32) {
	for i := range p.status {
		p.status[i].Store(status)
	}
}

func (p *webPods) requests() []podRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.log)
}

// counts are the requests that each pod has got, if it got any.
func (p *webPods) counts() map[string]int {
	counts := map[string]int{}
	for _, r := range p.requests() {
		counts[r.pod]++
	}
	return counts
}

// wantSpread checks that each of three pods got at least a tenth of the requests.
func wantSpread(t *testing.T, counts map[string]int, requests int) {
	t.Helper()
	busy := 0
	for _, n := range counts {
		if n >= requests/10 {
			busy++
		}
	}
	if busy != 3 {
		t.Errorf("%d requests of one connection reached %v, want at least a tenth at each of three pods", requests, counts)
	}
}

// proxiedListener takes each connection's remote address from its PROXY protocol header (version 2, IPv4).
type proxiedListener struct{ net.Listener }

type proxiedConn struct {
	net.Conn
	client net.Addr
}

func (c proxiedConn) RemoteAddr() net.Addr { return c.client }

func (l proxiedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		var h [28]byte
		_ = c.SetReadDeadline(time.Now().Add(httpTimeout))
		if _, err := io.ReadFull(c, h[:]); err != nil || string(h[:12]) != "\r\n\r\n\x00\r\nQUIT\n" {
			_ = c.Close()
			continue
		}
		_ = c.SetReadDeadline(time.Time{})
		return proxiedConn{c, &net.TCPAddr{IP: h[16:20], Port: int(h[24])<<8 | int(h[25])}}, nil
	}
}
