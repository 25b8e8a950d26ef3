package gateway_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// pausable is a link that holds all bytes back while it is locked, and loses none.
type pausable struct{ sync.RWMutex }

type pausedWriter struct {
	link *pausable
	to   net.Conn
}

func (w pausedWriter) Write(p []byte) (int, error) {
	w.link.RLock()
	defer w.link.RUnlock()
	return w.to.Write(p)
}

func (p *pausable) before(t *testing.T, target string) string {
	t.Helper()
	return endpoint(t, func(c net.Conn) {
		up, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer context.AfterFunc(t.Context(), func() { _ = up.Close() })()
		var wg sync.WaitGroup
		for from, to := range map[net.Conn]net.Conn{c: up, up: c} {
			wg.Go(func() {
				_, _ = io.Copy(pausedWriter{p, to}, from)
				_ = to.Close()
			})
		}
		wg.Wait()
	})
}

// pausedSession opens a session to us-east, pauses the link, and returns once the path is down. New connections
// have been served by us-west meanwhile.
func pausedSession(t *testing.T, timeout time.Duration) (session net.Conn, resume func()) {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	consumer, east, west := startWith(t, ca, "eu-west", hasty), start(t, ca, "us-east"), start(t, ca, "us-west")
	var between pausable
	link(t, consumer, east, between.before(t, east.address))
	link(t, consumer, west, west.address)
	egress := consumer.route(t, "us-east", "us-west")
	consumer.publish(t, func(x *table.Table) {
		route := x.Routes[port]
		route.SilenceTimeout = timeout
		x.Routes[port] = route
	})
	consumer.up(t, 2)
	east.serve(t, endpoint(t, named("east")))
	west.serve(t, endpoint(t, named("west")))
	session, err := net.Dial("tcp", egress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Close() })
	if got, err := talk(session); err != nil || got != "east hello" {
		t.Fatalf("%q, %v", got, err)
	}
	between.Lock()
	resume = sync.OnceFunc(between.Unlock)
	t.Cleanup(resume)
	if got, err := ask(egress); err != nil || got != "west hello" {
		t.Fatalf("a new connection: %q, %v", got, err)
	}
	consumer.up(t, 1)
	return session, resume
}

func TestASessionOutlivesAPauseWhileNewConnectionsGoElsewhere(t *testing.T) {
	t.Parallel()
	session, resume := pausedSession(t, time.Minute)
	resume()
	_ = session.SetDeadline(time.Now().Add(time.Minute))
	if got, err := talk(session); err != nil || got != "east hello" {
		t.Fatalf("after the pause: %q, %v", got, err)
	}
}

func TestThePolicySaysWhenASessionOnASilentPathIsReset(t *testing.T) {
	t.Parallel()
	session, _ := pausedSession(t, 100*time.Millisecond)
	_ = session.SetDeadline(time.Now().Add(federation.DefaultSilenceTimeout / 2))
	if _, err := session.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the session was not reset: %v", err)
	}
}
