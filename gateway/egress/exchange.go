package egress

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/gateway/resilience"
)

var errWireGone = errors.New("the upstream connection has ended")

// exchange is a request on a link until its answer has ended. A stream whose client says
// no more, and does not end either, would keep net/http waiting for the rest of the request
// though its answer has ended, or its connection: unblock ends that.
type exchange struct {
	forward   *forward
	link      *link
	request   *resilience.Request
	uploading atomic.Bool // the client may still send
	followed  atomic.Bool // the answer has begun
	cancel    context.CancelFunc
	// unread ends what still comes of the client's request; nil is not needed.
	unread io.Closer
	stop   func() bool // the watch over the connection
	forget func() bool // the one over the client's request
}

func (x *exchange) unblock() {
	if x.uploading.Load() {
		x.cancel()
	}
}

// lost ends the exchange with its connection. net/http does not look at a request that has
// its answer before it has sent all of it, so the rest has to end first. The body of one without
// an answer may be wanted elsewhere.
func (x *exchange) lost() {
	x.unblock()
	if x.unread != nil && x.followed.Load() && x.uploading.Load() {
		_ = x.unread.Close()
	}
}

// end is called when nothing more is wanted of the exchange, and may be again. httputil does not close the body of
// every answer that it refuses: the end of the client's request calls it then.
func (x *exchange) end() {
	x.forget()
	x.release()
}

func (x *exchange) release() {
	x.stop()
	x.cancel()
	x.request.Done()
}

// follow judges an answer, now or by its trailer, and ends the exchange with its body. What
// a connection was upgraded to stays writable.
func (x *exchange) follow(res *http.Response) {
	if x.followed.Store(true); x.link.wire.life.Err() != nil {
		x.lost() // once more
	}
	v, known := x.forward.conclude(x.link, res, nil)
	if known {
		x.request.Answered(v)
	}
	b := &answered{ReadCloser: res.Body, res: res, x: x, judged: known}
	if rw, ok := res.Body.(io.ReadWriteCloser); ok && res.StatusCode == http.StatusSwitchingProtocols {
		x.stop() // from here on both ends see what becomes of the connection
		res.Body = &upgraded{answered: b, Writer: rw}
		return
	}
	res.Body = b
}

// answered is an answer's body.
type answered struct {
	io.ReadCloser
	res    *http.Response
	x      *exchange
	judged bool                  // by its header, which httputil may be replacing during Close
	begun  bool                  // a byte of it has been read
	broken atomic.Pointer[error] // what has ended it before that; an upgraded one is closed by another goroutine
}

// Read implements io.Reader.
func (a *answered) Read(p []byte) (int, error) {
	n, err := a.ReadCloser.Read(p)
	if a.begun = a.begun || n > 0; !a.begun && err != nil && !errors.Is(err, io.EOF) {
		a.broken.Store(new(err))
	}
	return n, err
}

// Close implements io.Closer.
func (a *answered) Close() error {
	a.x.unblock()
	err := a.ReadCloser.Close()
	var broken error
	if p := a.broken.Load(); p != nil {
		broken = *p
	}
	if !a.judged {
		v, _ := a.x.forward.conclude(a.x.link, a.res, broken)
		a.x.request.Answered(v)
	}
	a.x.end()
	return err
}

type upgraded struct {
	*answered
	io.Writer
}

// CloseWrite passes on the client's end of output.
func (u *upgraded) CloseWrite() error {
	if w, ok := u.Writer.(interface{ CloseWrite() error }); ok {
		return w.CloseWrite()
	}
	return errors.ErrUnsupported
}
