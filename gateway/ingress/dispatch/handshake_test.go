package dispatch

import (
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// thinker is an operator that computes for a while on each word, and then answers.
type thinker struct {
	each time.Duration

	mu         sync.Mutex
	busy       time.Duration
	now, atOne int // words it works at, and most of them at a time
}

func (w *thinker) dial() net.Conn {
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for word := make([]byte, 64); ; {
			if _, err := far.Read(word); err != nil {
				return
			}
			w.work()
			if _, err := far.Write(word[:1]); err != nil {
				return
			}
		}
	}()
	return near
}

func (w *thinker) work() {
	w.mu.Lock()
	w.now++
	w.atOne = max(w.atOne, w.now)
	w.mu.Unlock()
	time.Sleep(w.each)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now--
	w.busy += w.each
}

// greets says the words of a handshake over a connection to the operator, and how long that took.
func greets(up net.Conn, all *backendLimits, source string, known bool) (time.Duration, error) {
	began := time.Now()
	i := &backend{Conn: up, all: all, source: netip.MustParseAddr(source), known: known, until: began.Add(2 * time.Second)}
	defer i.Close()
	for range handshakeAnswers {
		if _, err := i.Write([]byte("word")); err != nil {
			return 0, err
		}
		if _, err := i.Read(make([]byte, 64)); err != nil {
			return 0, err
		}
	}
	return time.Since(began), nil
}

func TestStrangersGetAPartOfTheOperatorsProcessorAndKnownOnesGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 20 * time.Second
		w, all := &thinker{each: 20 * time.Millisecond}, newBackendLimits(1, 1024)
		began := time.Now()
		var wg sync.WaitGroup
		for _, source := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"} {
			for range 40 {
				wg.Go(func() {
					for time.Since(began) < length {
						if _, err := greets(w.dial(), all, source, false); err != nil {
							time.Sleep(10 * time.Millisecond)
						}
					}
				})
			}
		}
		for range 20 {
			time.Sleep(length / 25)
			if took, err := greets(w.dial(), all, "198.51.100.1", true); err != nil || took > 250*time.Millisecond {
				t.Errorf("a known source waited for %s: %v", took, err)
			}
		}
		wg.Wait()
		part := float64(w.busy) / float64(time.Since(began))
		if w.atOne != 1 || part > 0.35 || part < 0.2 {
			t.Errorf("the operator worked at %d handshakes at a time, for %.2f of the time", w.atOne, part)
		}
	})
}

// Who says half a word keeps a turn for a moment, and not the others out.
func TestHalfAWordKeepsNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newBackendLimits(1, 1024)
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		slow := &backend{Conn: near, all: all, source: netip.MustParseAddr("192.0.2.1"), until: time.Now().Add(time.Minute)}
		defer slow.Close()
		if _, err := slow.Write([]byte("half")); err != nil {
			t.Fatal(err)
		}
		if took, err := greets((&thinker{}).dial(), all, "192.0.2.2", false); err != nil || took != answerWithin {
			t.Errorf("the next one waited for %s: %v", took, err)
		}
	})
}

// A stranger may have the operator ask for another ClientHello, and would else be through before
// it shows its certificates.
func TestARetriedHelloIsNoHandshake(t *testing.T) {
	source := identitytest.NewCA(t, "d").Source(identity.ID{TrustDomain: "d", Federation: "prod", Cluster: "us-east", Role: identity.RoleOperator})
	server := source.ServerConfig(func(identity.ID) error { return nil }, "x")
	server.CurvePreferences = []tls.CurveID{tls.CurveP384}
	for curve, again := range map[tls.CurveID]bool{tls.CurveP384: false, tls.X25519MLKEM768: true} {
		near, far := net.Pipe()
		go func() { _ = tls.Server(far, server).Handshake(); _ = far.Close() }()
		client := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"x"}, CurvePreferences: []tls.CurveID{curve, tls.CurveP384}} //nolint:gosec // nothing is said
		first := make(chan []byte, 1)
		go func() { _ = tls.Client(&firstRead{Conn: near, got: first}, client).Handshake(); _ = near.Close() }()
		if got := asksAgain(<-first); got != again {
			t.Errorf("a hello with %s: asked again %t, want %t", curve, got, again)
		}
	}
}

// firstRead shows what comes first.
type firstRead struct {
	net.Conn
	got chan []byte
}

func (f *firstRead) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	select {
	case f.got <- append([]byte(nil), p[:n]...):
	default:
	}
	return n, err
}
