package record

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"math"
	"net"
	"slices"
	"testing"
)

// tape is a connection whose other end is the test.
type tape struct {
	net.Conn
	in, out bytes.Buffer
	crumbs  bool // each read brings one byte
}

func (c *tape) Write(p []byte) (int, error) { return c.out.Write(p) }

func (c *tape) Read(p []byte) (int, error) {
	if c.crumbs {
		p = p[:1]
	}
	return c.in.Read(p)
}

func admitting(verdict error) *tls.Config {
	return &tls.Config{ServerName: "gateway.example.org", VerifyConnection: func(tls.ConnectionState) error { return verdict }}
}

// sessions are the two ends of one.
func sessions(t testing.TB) (dialler, acceptor *Session) {
	t.Helper()
	near, far := connect(t, Client, server, nil)
	return near.(*Conn).Session(), far.(*Conn).Session()
}

// says has a connection on a tape write, and returns what goes out.
func says(t testing.TB, c *Conn, text string) []byte {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	return slices.Clone(c.Conn.(*tape).out.Next(math.MaxInt))
}

// hears gives it bytes, and returns the first n of what it makes of them.
func hears(c *Conn, wire []byte, n int) (string, error) {
	c.Conn.(*tape).in.Write(wire)
	text := make([]byte, n)
	n, err := io.ReadFull(c, text)
	return string(text[:n]), err
}

func resumed(t testing.TB, s *Session) (c *Conn, firstFlight []byte) {
	t.Helper()
	c, err := s.Resume(&tape{}, admitting(nil))
	if err != nil {
		t.Fatal(err)
	}
	return c, says(t, c, "early")
}

var errNoOffer = errors.New("no offer of this session")

func accept(s *Session, first []byte, verdict error) (*Conn, error) {
	config := admitting(verdict)
	o := ReadOffer(first, config.ServerName, "test")
	if o == nil || o.Session != s.ID() {
		return nil, errNoOffer
	}
	return s.Accept(&tape{}, o, config)
}

// converse plays a connection's three flights, each through way, and stops at the first error.
func converse(t testing.TB, dialler, acceptor *Session, way func(flight int, wire []byte) []byte) (near, far *Conn, err error) {
	t.Helper()
	hear := func(c *Conn, wire []byte, want string) bool {
		var got string
		if got, err = hears(c, wire, len(want)); got != "" && got != want {
			t.Fatalf("heard %q in the place of %q", got, want)
		}
		return err == nil
	}
	near, first := resumed(t, dialler)
	near.Conn.(*tape).crumbs = true
	far, err = accept(acceptor, way(0, first), nil)
	_ = err == nil && hear(far, nil, "early") && hear(near, way(1, says(t, far, "answer")), "answer") && hear(far, way(2, says(t, near, "late")), "late")
	return near, far, err
}

func TestResumedConnectionCarriesDataFromItsFirstFlightOn(t *testing.T) {
	dialler, acceptor := sessions(t)
	near, far, err := converse(t, dialler, acceptor, func(_ int, wire []byte) []byte { return wire })
	if err != nil {
		t.Fatal(err)
	}
	for c, s := range map[*Conn]*Session{near: dialler, far: acceptor} {
		if state := c.ConnectionState(); !state.DidResume || !state.PeerCertificates[0].Equal(s.state.PeerCertificates[0]) {
			t.Errorf("its state is %+v", state)
		}
		if c.Session() != nil || c.resumption != nil {
			t.Error("it has a session of its own, or its handshake goes on")
		}
	}
	if _, err := hears(near, nil, 1); err != io.EOF { //nolint:errorlint // itself
		t.Errorf("its end is %v", err)
	}
}

func TestNoByteOfAResumptionCanBeChanged(t *testing.T) {
	dialler, acceptor := sessions(t)
	for flight := range 3 {
		for at, length := 0, 1; at < length; at++ {
			_, _, err := converse(t, dialler, acceptor, func(f int, wire []byte) []byte {
				if f == flight {
					length = len(wire)
					wire[at] ^= 1
				}
				return wire
			})
			if err == nil {
				t.Errorf("byte %d of flight %d was changed, and nobody noticed", at, flight)
			}
		}
	}
}

func TestReplayedFirstFlightIsRefused(t *testing.T) {
	dialler, acceptor := sessions(t)
	_, first := resumed(t, dialler)
	for _, want := range []error{nil, errReplayed} {
		if _, err := accept(acceptor, first, nil); !errors.Is(err, want) {
			t.Fatalf("%v, want %v", err, want)
		}
	}
}

func TestEachNumberIsSpentOnceInAnyOrder(t *testing.T) {
	var s Session
	for i, c := range []struct {
		n     uint64
		taken bool
	}{
		{5, true}, {3, true}, {5, false}, {3, false},
		{replayWindow + 4, true}, {5, false}, {6, true}, {replayWindow + 3, true}, {2, false},
		{math.MaxUint64, true}, {math.MaxUint64 - 1, true}, {math.MaxUint64, false}, {7, false},
	} {
		if err := s.spend(c.n); (err == nil) != c.taken {
			t.Errorf("step %d, number %d: %v", i, c.n, err)
		}
	}
}

// A session's name and its numbers are on the wire for all to see.
func TestOfferWithoutTheSecretIsRefusedAndSpendsNothing(t *testing.T) {
	dialler, acceptor := sessions(t)
	forger := &Session{material: &exported{}, state: dialler.state, last: 1 << 40}
	copy(forger.material[:len(SessionID{})], dialler.material[:])
	_, forged := resumed(t, forger)
	if _, err := accept(acceptor, forged, nil); !errors.Is(err, errBinder) {
		t.Errorf("the forger: %v", err)
	}
	_, first := resumed(t, dialler)
	if _, err := accept(acceptor, first, nil); err != nil {
		t.Errorf("the owner: %v", err)
	}
}

func TestRevokedPeerResumesNothing(t *testing.T) {
	dialler, acceptor := sessions(t)
	revoked := errors.New("revoked")
	_, first := resumed(t, dialler)
	if _, err := accept(acceptor, first, revoked); !errors.Is(err, revoked) {
		t.Errorf("the server: %v", err)
	}
	if _, err := dialler.Resume(&tape{}, admitting(revoked)); !errors.Is(err, revoked) {
		t.Errorf("the client: %v", err)
	}
}

func TestServerThatDoesNotFinishHasNotResumed(t *testing.T) {
	dialler, acceptor := sessions(t)
	spoiled := func(spoil func(*flight)) func([]byte) []byte {
		return func(first []byte) []byte {
			far, err := accept(acceptor, first, nil)
			if err != nil {
				t.Fatal(err)
			}
			spoil(far.flight.Load())
			return says(t, far, "answer")
		}
	}
	for name, answer := range map[string]func(first []byte) []byte{
		"an end":               func([]byte) []byte { return nil },
		"an alert":             func([]byte) []byte { return []byte{typeAlert, 3, 3, 0, 2, 2, 40} },
		"our own words":        func(first []byte) []byte { return first },
		"data before Finished": spoiled(func(f *flight) { f.steps = f.steps[:1] }),
		"a wrong Finished":     spoiled(func(f *flight) { f.steps[1].message[9]++ }),
	} {
		near, first := resumed(t, dialler)
		if got, err := hears(near, answer(first), 1); !errors.Is(err, ErrNotResumed) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// Whoever lacks the secret gets nothing through at either end.
func FuzzResumption(f *testing.F) {
	ours := &Session{material: &exported{20: 1}, state: &tls.ConnectionState{NegotiatedProtocol: "test"}}
	_, forged := resumed(f, &Session{material: &exported{}, state: ours.state})
	f.Add(forged)
	f.Add(append(inClear(serverHello(random())), forged[recordLen(forged):]...))
	near, _ := resumed(f, ours)
	f.Fuzz(func(t *testing.T, wire []byte) {
		if _, err := accept(ours, wire, nil); err == nil {
			t.Fatal("the server has accepted it")
		}
		waiting := *near.resumption
		if got, err := hears(&Conn{Conn: &tape{}, resumption: &waiting}, wire, 1); err == nil {
			t.Fatalf("the client has heard %q", got)
		}
	})
}
