package egress

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
)

// upload is a request's body on its way. What has been read of it is kept, if it is little, until
// there is an answer: an endpoint may say instead that it has not looked at the request.
type upload struct {
	open   *atomic.Bool // until its end has been read
	unread io.Closer    // ends what still comes from the client; nil is nothing can

	mu      sync.Mutex
	body    io.ReadCloser
	kept    []byte
	room    int  // for more of it; less than 0 is that some is lost
	reading bool // a Read waits for the client
	closed  bool
	broken  bool // by the client
	starved bool // it was closed while a Read waited for the client
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	u.mu.Lock()
	if u.closed {
		u.mu.Unlock()
		return 0, http.ErrBodyReadAfterClose
	}
	u.reading = true
	u.mu.Unlock()
	n, err := u.body.Read(p)
	if err != nil {
		u.open.Store(false)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reading = false
	u.broken = u.broken || err != nil && !errors.Is(err, io.EOF) && !u.closed
	if u.room -= n; u.room >= 0 {
		u.kept = append(u.kept, p[:n]...)
	} else {
		u.kept = nil
	}
	return n, err
}

// Close implements io.Closer. What may be read once more stays open, unless a Read waits for a client
// that may itself wait for an answer: net/http does not return before that Read does.
func (u *upload) Close() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.closed, u.starved = true, u.starved || u.reading
	if u.reading && u.unread != nil {
		u.kept, u.room = nil, -1
		return u.unread.Close()
	}
	if u.room >= 0 {
		return nil
	}
	return u.body.Close()
}

// faulty says whether the client has broken the body off or sent a malformed one, or, if it has given
// up, whether the endpoint was still waiting for more of it. Nil has none.
func (u *upload) faulty(givenUp bool) bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.broken || givenUp && (u.reading || u.starved)
}

// answered says that the body will not be wanted again.
func (u *upload) answered() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.kept, u.room = nil, -1
}

// again gives the body from its beginning, once nobody reads u any more; nil is that some is lost.
func (u *upload) again() io.ReadCloser {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.room < 0:
		return nil
	case len(u.kept) == 0:
		return u.body
	}
	return behind(u.kept, u.body)
}

// behind is a body from its beginning, of which head has been read.
func behind(head []byte, rest io.ReadCloser) io.ReadCloser {
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), rest), rest}
}

// streamReset is what net/http's HTTP/2 says when the endpoint has reset a stream: errors.As fills in
// any struct with these fields.
type streamReset struct {
	StreamID uint32
	Code     uint32
	Cause    error
}

func (e streamReset) Error() string { return fmt.Sprintf("stream %d: code %d", e.StreamID, e.Code) }

const (
	internalError = 2 // INTERNAL_ERROR
	refusedStream = 7 // REFUSED_STREAM
	// goneAway is what net/http says of a request that came after an endpoint's GOAWAY. There is no
	// value or type to know it by.
	goneAway = "http2: Transport received Server's graceful shutdown GOAWAY"
)

// unprocessed says whether an HTTP/2 endpoint has told that it has not looked at a request and will
// not (RFC 9113, section 8.7): that is a refusal, and the request may be sent again whatever it is.
func unprocessed(err error) bool {
	var reset streamReset
	return err != nil && (err.Error() == goneAway || errors.As(err, &reset) && reset.Code == refusedStream)
}
