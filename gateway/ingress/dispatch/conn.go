package dispatch

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

var errTooManyBytes = fmt.Errorf("the client has sent more than %d bytes without authenticating", federation.MaxHandshakeBytes)

var errNoTurn = errors.New("timed out in the queue of TLS handshakes")

// Conn is an accepted connection. Until Admitted it counts as a handshake, and it holds a turn at public-key
// work whenever it does not wait for the network. One goroutine at a time uses it.
type Conn struct {
	net.Conn
	d      *Dispatcher
	source netip.Addr   // whose limits it counts against; see sourceOf
	client *net.TCPAddr // the address in a load balancer's PROXY header; nil is none
	known  bool         // a member has lately authenticated from the source
	until  time.Time    // the handshake's deadline
	head   []byte       // bytes that were peeked at, and are read once more
	heard  int          // bytes after head, until it is admitted
	turn   bool         // it holds a turn
	owed   bool         // it held one when the latest Read began
	in     bool         // it has been admitted
	leave  func()       // gives its handshake slot back; nil is that it has none
	rest   func()       // see Then; nil is nothing
}

// Stage is a part of a connection's life. It returns the next one, or nil at the end. While a stage waits for an
// unauthenticated client, no earlier one lies on the stack, whose size is what an attacker can make us hold.
type Stage func() Stage

// Then leaves the long life of an authenticated connection to a new goroutine, whose stack no handshake has grown.
func (a *Conn) Then(rest func()) { a.rest = rest }

// run goes through the stages, and closes the connection after the last.
func (a *Conn) run(next Stage) {
	for next != nil {
		next = next()
	}
	a.Admitted()
	if a.rest == nil {
		a.end()
		return
	}
	a.d.work.Go(a.runRest)
}

func (a *Conn) runRest() {
	defer a.end()
	a.rest()
}

func (a *Conn) end() {
	_ = a.Close()
	a.d.track(a.Conn, false)
}

// Read returns the peeked bytes first, and takes no more than a handshake needs from an unauthenticated client.
// Slow clients wait in it, and one more word in its frame doubles their stacks: see
// TestSlowlorisIsClosedInTimeAndCostsLittle.
func (a *Conn) Read(p []byte) (int, error) {
	if len(a.head) > 0 {
		n := copy(p, a.head)
		if a.head = a.head[n:]; len(a.head) == 0 {
			a.head = nil
		}
		return n, nil
	}
	a.owed = a.turn
	a.give()
	n, err := a.Conn.Read(p)
	if !a.in {
		if a.heard += n; a.heard > federation.MaxHandshakeBytes {
			return 0, errTooManyBytes
		}
	}
	if err == nil && a.owed {
		err = a.take()
	}
	return n, err
}

// NetConn is the connection below.
func (a *Conn) NetConn() net.Conn { return a.Conn }

// modest is a few more handshakes than a starting gateway begins at once with each peer.
const modest = 8

// queued makes an unknown source wait for a handshake slot before next.
func (a *Conn) queued(next Stage) Stage {
	begun := a.d.handshakes.Of(a.source)
	if a.known && begun <= a.d.cfg.MaxHandshakesPerSource { // beyond that it waits as an unknown one does
		return next
	}
	return func() Stage {
		if a.leave = a.d.slots.Take(a.Conn, begun <= modest, time.Until(a.until)); a.leave == nil {
			a.d.deps.Recorder.Refused("handshake_queue")
			return nil
		}
		return next
	}
}

func (a *Conn) take() error {
	a.turn = a.d.turns.Take(a.known, time.Until(a.until))
	if !a.turn {
		return errNoTurn
	}
	return nil
}

func (a *Conn) give() {
	if a.turn {
		a.turn = false
		a.d.turns.Give()
	}
}

// Admitted stops counting the connection as a handshake. It may be called twice.
func (a *Conn) Admitted() {
	if !a.in {
		a.in = true
		a.d.handshakes.Give(a.source)
		if a.leave != nil {
			a.leave()
			a.leave = nil
		}
	}
}

// Authenticate runs the handshake of conn, which lies on a, in its turn and within its deadline. It calls next
// with the identity of a member.
func (a *Conn) Authenticate(conn *tls.Conn, next func(identity.ID)) Stage {
	_ = a.SetDeadline(a.until)
	err := a.take()
	var done Stage = func() Stage {
		if id, ok := a.authenticated(conn, err); ok {
			next(id)
		}
		return nil
	}
	if err != nil {
		return done
	}
	return func() Stage { err = conn.Handshake(); return done }
}

// authenticated ends a handshake, which has failed unless err is nil. It counts and logs a refusal.
func (a *Conn) authenticated(conn *tls.Conn, err error) (id identity.ID, ok bool) {
	a.give()
	if err == nil {
		_ = a.SetDeadline(time.Time{})
		id, err = peerID(conn)
	}
	if err == nil {
		a.d.proven.Note(a.source, a.d.deps.Now())
		return id, true
	}
	reason := "handshake"
	if errors.Is(err, errNoTurn) {
		reason = "handshake_queue"
	}
	a.d.deps.Recorder.Refused(reason)
	a.logRefusal(err)
	return id, false
}

func peerID(conn *tls.Conn) (identity.ID, error) { return identity.PeerID(conn.ConnectionState()) }

func (a *Conn) logRefusal(err error) {
	a.d.deps.Log.Debug("peer refused", "remote", a.RemoteAddr().String(), "error", err)
}
