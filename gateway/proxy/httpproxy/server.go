package httpproxy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/watchdog"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
)

// Memory counts what all HTTP/2 connections hold. Like the memory limit that bounds it, it is the process's.
var Memory h2.Memory

// ClientConn is a client's TCP connection.
type ClientConn interface {
	Transport
	SetReadDeadline(time.Time) error
	SetLinger(seconds int) error
}

// Server reads the requests of clients.
type Server struct {
	// MaxHeader bounds a request's head in bytes, and HeaderTimeout the time from its first byte to its last.
	MaxHeader     int
	HeaderTimeout time.Duration
	// Go runs the handler of an HTTP/2 request in another goroutine.
	Go func(func())

	leaving, stopped atomic.Bool

	mu    sync.Mutex
	conns map[stopper]struct{}
}

// stopper is a client's connection, which Shutdown ends after the requests that are under way.
type stopper interface{ Shutdown() }

// Leave asks each client, with its next response, to connect again: by Connection: close, or by GOAWAY.
func (s *Server) Leave() { s.leaving.Store(true) }

// Leaving says whether Leave has been called.
func (s *Server) Leaving() bool { return s.leaving.Load() }

// Shutdown is Leave, and ends idle connections, also those that come later.
func (s *Server) Shutdown() {
	s.Leave()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped.Store(true)
	for c := range s.conns {
		c.Shutdown()
	}
}

func (s *Server) track(c stopper) (untrack func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		s.conns = map[stopper]struct{}{}
	}
	if s.conns[c] = struct{}{}; s.stopped.Load() {
		c.Shutdown()
	}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.conns, c)
	}
}

// Serve calls handle for each request of a client, of which Sniff has read head and found p. It returns
// when all handlers have, and has closed the connection then.
//
// Where an HTTP/1 client goes on with something that needs a connection of its own, Serve returns what it
// has read of that instead, and leaves the connection open.
//
// Requests pass the gate, which may be nil, before their handler runs.
func (s *Server) Serve(ctx context.Context, c ClientConn, head []byte, p Protocol, gate Gate, handle func(*Request)) (unread []byte) {
	if p == HTTP2 {
		defer context.AfterFunc(ctx, func() { _ = c.Close() })()
		s.serveHTTP2(c, head[len(preface):], gate, handle)
		return nil
	}
	conn := &http1Client{server: s, gate: gate, conn: c, in: input{from: c, unread: head}}
	defer s.track(conn)()
	return conn.serve(ctx, handle)
}

// Refuse answers what Serve has given back, where no connection was found for it, and closes the client's.
// It returns false and does nothing if unread is no request.
func Refuse(c ClientConn, unread []byte, e *Error) bool {
	if classify(unread) != HTTP1 {
		return false
	}
	(&http1Client{conn: c, in: input{from: c}}).refuse(nil, e)
	return true
}

// Ping returns unless a lock that all calls pass is stuck.
func (s *Server) Ping() { watchdog.Pass(&s.mu) }
