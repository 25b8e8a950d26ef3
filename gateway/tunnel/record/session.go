package record

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"sync"
)

// SessionID names a Session on the wire. It is no secret.
type SessionID [16]byte

// exporterLabel is of the kind that needs no registration (RFC 5705, section 4).
const exporterLabel = "EXPERIMENTAL causeway tunnel session"

// exported is a session's name and, behind it, its secret.
type exported [len(SessionID{}) + hashLen]byte

func export(state *tls.ConnectionState) (*exported, error) {
	material, err := state.ExportKeyingMaterial(exporterLabel, nil, len(exported{}))
	if err != nil {
		return nil, err
	}
	return (*exported)(material), nil
}

// Session is what a full handshake has proved, for more connections between the same two
// processes. Each of them has a number, and by that a pre-shared key of its own. Any goroutine may
// use it.
type Session struct {
	material *exported
	state    *tls.ConnectionState

	mu   sync.Mutex
	last uint64                     // the highest number that was given out, or taken
	seen *[replayWindow / 64]uint64 // the server's: a bit for each number up to last; nil before the first
}

// replayWindow is by how many later connections one may be overtaken: four times as many as a
// gateway dials at once.
const replayWindow = 4096

var errReplayed = errors.New("pre-shared key has been used before")

// Session is the one that the connection's handshake has begun; nil if it has resumed another one.
func (c *Conn) Session() *Session { return c.session }

// ID is the same at both ends.
func (s *Session) ID() SessionID { return SessionID(s.material[:]) }

// next is a number that the client has not used.
func (s *Session) next() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last++
	return s.last
}

// spend lets the server take each number once (RFC 8446, section 8.1), by a window as that of
// RFC 4303, section 3.4.3. Only numbers that are authenticated may move it.
func (s *Session) spend(n uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen == nil {
		s.seen = new([replayWindow / 64]uint64)
	}
	place := func(n uint64) (*uint64, uint64) { return &s.seen[n%replayWindow/64], 1 << (n % 64) }
	if n > s.last {
		for back := range min(n-s.last, replayWindow) {
			word, bit := place(n - back)
			*word &^= bit
		}
		s.last = n
	}
	word, bit := place(n)
	if s.last-n >= replayWindow || *word&bit != 0 {
		return errReplayed
	}
	*word |= bit
	return nil
}

// key is the pre-shared key of connection n.
func (s *Session) key(n uint64) []byte {
	return resuming.expand(s.material[len(SessionID{}):], "causeway psk", binary.BigEndian.AppendUint64(nil, n), hashLen)
}

// vouched is the state of a connection that resumes s, if config would still admit who has begun it.
func (s *Session) vouched(config *tls.Config) (tls.ConnectionState, error) {
	state := *s.state
	state.DidResume, state.CipherSuite = true, tls.TLS_AES_128_GCM_SHA256
	if config.VerifyConnection == nil {
		return state, errors.New("nobody verifies resumed connections")
	}
	return state, config.VerifyConnection(state)
}
