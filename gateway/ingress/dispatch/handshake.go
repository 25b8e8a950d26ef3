package dispatch

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission"
)

// A relayed TLS handshake costs the backend, an operator or a member of the store, its public-key work. Any
// client could use up the backend's CPU that way. So until the handshake is over, each flight of the client
// holds a turn until the backend has answered it.
const (
	// handshakeAnswers is how often a TLS 1.3 server answers: with its own flight, and after the client's
	// certificate with encrypted data or an alert.
	handshakeAnswers = 2
	// answerWithin bounds a turn: the backend does no work on a flight that has only partly arrived.
	answerWithin = 100 * time.Millisecond
	// unknownPause times the backend's work for an unknown source is the pause after it. Unknown sources
	// together thus get a quarter of a core for each turn.
	unknownPause = 3
	// unknownFlights bounds the flights of one unknown source that wait for a turn or hold one.
	unknownFlights = 4
	// gossipProves is the age at which a gossip stream makes its source known: the operator ends an
	// unauthenticated one sooner.
	gossipProves = 10 * time.Second
	// gossipProvesAgain is how often the stream renews that. A source is forgotten after ten minutes.
	gossipProvesAgain = 5 * time.Minute
)

// backendLimits bounds the backends' handshakes with all peers.
type backendLimits struct {
	turns   *admission.Turns
	unknown *admission.Limit[netip.Addr]
}

func newBackendLimits(width, total int) *backendLimits {
	return &backendLimits{turns: admission.NewTurns(width), unknown: admission.NewLimit[netip.Addr](total, unknownFlights)}
}

// backend is the connection to which a peer's is relayed. One goroutine writes, another one reads.
type backend struct {
	net.Conn
	all    *backendLimits
	source netip.Addr
	known  bool
	until  time.Time // when the handshake must be over
	prove  func()
	proves time.Time // when prove is due; only the writer uses it

	asked   atomic.Bool // the backend has something to answer
	answers atomic.Int32

	mu    sync.Mutex
	began time.Time // when its turn began; zero is that it holds none
	late  *time.Timer
}

// Write passes on what the peer sends.
func (i *backend) Write(p []byte) (int, error) {
	if i.answers.Load() < handshakeAnswers {
		if err := i.begin(); err != nil {
			return 0, err
		}
		i.asked.Store(true)
	} else if i.prove != nil && time.Now().After(i.proves) {
		i.prove()
		i.proves = time.Now().Add(gossipProvesAgain)
	}
	return i.Conn.Write(p)
}

// Read takes what the backend answers.
func (i *backend) Read(p []byte) (int, error) {
	n, err := i.Conn.Read(p)
	if i.answers.Load() < handshakeAnswers {
		i.end(unknownPause)
		if i.asked.Swap(false) && !asksAgain(p[:n]) {
			i.answers.Add(1)
		}
	}
	return n, err
}

// CloseWrite half-closes the connection.
func (i *backend) CloseWrite() error { return closeWrite(i.Conn) }

// begin waits for a turn, unless this is the rest of a flight that has one.
func (i *backend) begin() error {
	i.mu.Lock()
	working := !i.began.IsZero()
	i.mu.Unlock()
	if working {
		return nil
	}
	if !i.known && !i.all.unknown.Take(i.source) {
		return errNoTurn
	}
	if !i.all.turns.Take(i.known, time.Until(i.until)) {
		i.leave()
		return errNoTurn
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.began = time.Now()
	i.late = time.AfterFunc(answerWithin, func() { i.end(0) })
	return nil
}

// end passes the turn on, if one is held. For an unknown source it first waits pause times the turn's length.
func (i *backend) end(pause time.Duration) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.began.IsZero() {
		return
	}
	took := time.Since(i.began)
	i.began = time.Time{}
	i.late.Stop()
	i.leave()
	if i.known {
		pause = 0
	}
	time.AfterFunc(pause*took, i.all.turns.Give)
}

func (i *backend) leave() {
	if !i.known {
		i.all.unknown.Give(i.source)
	}
}

// againRandom stands in a ServerHello that only asks for another ClientHello (RFC 8446, 4.1.3).
const againRandom = "\xCF\x21\xAD\x74\xE5\x9A\x61\x11\xBE\x1D\x8C\x02\x1E\x65\xB8\x91\xC2\xA2\x11\x16\x7A\xBB\x8C\x5E\x07\x9E\x09\xE2\xC8\xA8\x33\x9C"

// asksAgain says whether an answer is a HelloRetryRequest, which any client can bring about.
func asksAgain(answer []byte) bool {
	const at = 5 + 4 + 2 // heads of the record and the message, version
	return len(answer) >= at+len(againRandom) && string(answer[at:at+len(againRandom)]) == againRandom
}
