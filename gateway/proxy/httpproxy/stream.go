package httpproxy

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/stopwatch"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// StreamExchange is an exchange with a pod of another cluster, through the gateway there.
type StreamExchange struct {
	conn     *tunnel.Conn
	response recordReader
	complete bool
}

// Begin gives an unused exchange a stream that was opened for the request with that head, and returns x.
func (x *StreamExchange) Begin(conn *tunnel.Conn, request *Head) *StreamExchange {
	x.conn, x.response.in.from, x.response.http2, x.response.method = conn, conn, request.HTTP2(), request.Method
	return x
}

// Write implements Exchange.
func (x *StreamExchange) Write(p Part) error {
	for ; len(p.Data) > maxJoined; p.Head, p.Data = nil, p.Data[maxJoined:] {
		if err := x.write(Part{Head: p.Head, Data: p.Data[:maxJoined]}); err != nil {
			return err
		}
	}
	return x.write(p)
}

// maxJoined bounds the copy that a write makes. A body that is sent again may have megabytes.
const maxJoined = 64 << 10

func (x *StreamExchange) write(p Part) error {
	_, err := writeJoined(x.conn, func(b []byte) []byte { return appendPart(b, p) })
	return err
}

// Read implements Exchange.
func (x *StreamExchange) Read() (Part, error) {
	p, err := x.response.read()
	x.complete = p.End
	return p, err
}

// Choice is the peer's, once Read has returned.
func (x *StreamExchange) Choice() Choice { return x.response.pod }

// Timing is the peer's, once Read has returned the final head.
func (x *StreamExchange) Timing() Timing { return x.response.timing }

// CloseWrite implements Exchange.
func (x *StreamExchange) CloseWrite() { _ = x.conn.CloseWrite() } // Read tells of a stream that has ended

// Abort implements Exchange.
func (x *StreamExchange) Abort() { x.conn.Stream().Abort() }

// Close implements Exchange.
func (x *StreamExchange) Close(Result) {
	x.response.in.release()
	if !x.complete {
		x.Abort()
		return
	}
	if !x.conn.Stream().Complete() {
		x.CloseWrite()
	}
	select {
	case <-x.conn.Stream().Done():
	default:
		_ = x.conn.Close() // which waits for the peer's FIN in the background
	}
}

// streamClient is a peer gateway's stream, as the client of a request.
type streamClient struct {
	conn    *tunnel.Conn
	request recordReader
	pod     *PodExchange
	told    bool // the peer knows which pod has the request, and the timing if there is one
	timing  Timing
	// served is the request once it has arrived, which was at arrived.
	served  Request
	arrived time.Time
}

func (c *streamClient) read() (Part, error) { return c.request.read() }

func (c *streamClient) write(p Part) error {
	if p.Head != nil && !p.Head.informational() {
		c.timing, c.told = c.pod.Timing(c.pod.Dialed+time.Since(c.arrived)-c.served.Uploading()), false
		c.timing.Gateway += c.pod.Queued
	}
	build := func(b []byte) []byte { return appendPart(b, p) }
	if !p.End || !c.conn.Stream().Complete() {
		return c.send(c.conn, build)
	}
	err := c.send(corked{c.conn}, build)
	_ = c.conn.CloseWrite() // the stream's end tells of a failure
	return err
}

// corked writes what shares its segment with the next write.
type corked struct{ conn *tunnel.Conn }

func (c corked) Write(p []byte) (int, error) { return c.conn.WriteMore(p) }

func (c *streamClient) send(to io.Writer, build func([]byte) []byte) error {
	_, err := writeJoined(to, func(b []byte) []byte {
		if !c.told {
			b = appendRecord(b, recordPod, false, func(b []byte) []byte {
				return appendPod(b, c.pod.Choice, c.timing, c.pod.Note())
			})
			c.told = true
		}
		return build(b)
	})
	return err
}

// recheckAfter is how long a request may take to follow its acceptance before the pod's connection is checked
// again. A POST that waits for the acceptance takes a round trip.
const recheckAfter = 10 * time.Millisecond

// fairAtPod is Limits.Fair where there is no other cluster between us and the pod.
const fairAtPod = 100 * time.Millisecond

// ServeStream forwards the request on a stream that has been accepted, and its response. It closes x. An
// error is why the response is missing or incomplete; the peer has been told, unless it has gone.
//
// The peer keeps the request's timeout, and resets the stream. Here it only tells whether the pod was late.
// begin sees the request before the pod does; it is not called if none arrives.
func ServeStream(conn *tunnel.Conn, request tunnel.HTTPRequest, x *PodExchange, begin func(*Request)) error {
	c := &streamClient{conn: conn, request: recordReader{in: input{from: conn}, http2: request.Version == 2}, pod: x}
	if request.Timeout > 0 { // the peer has to know whom to avoid, even if the pod never answers
		_ = c.send(corked{conn}, func(b []byte) []byte { return b }) // the read tells of a stream that has ended
	}
	accepted := stopwatch.Start()
	first, err := c.read()
	if err != nil {
		x.Close(Result{})
		conn.Stream().Abort()
		return err
	}
	r := c.served.begin(c, first, c.request.length)
	c.request.in.release() // the request has its own copy
	c.arrived = stopwatch.Start()
	begin(r)
	conn.Notify(func(err error) {
		if errors.Is(err, io.EOF) {
			r.halfClose()
		} else {
			r.cancel(errClientGone)
		}
	})
	if c.arrived.Sub(accepted) > recheckAfter && x.conn.h2 == nil && !x.conn.quiet() {
		x.Close(Result{})
		err = ErrUnprocessed
	} else {
		err = forward(r, x, Limits{Deadline: request.Timeout, Fair: fairAtPod + x.pods.Room.InboundLag(), Pod: x})
	}
	conn.Notify(nil)
	if err != nil && !r.responded {
		_ = c.send(conn, func(b []byte) []byte { // the peer may have gone
			return appendRecord(b, recordFailure, false, func(b []byte) []byte { return appendFailure(b, err) })
		})
	}
	_ = conn.CloseWrite()
	defer c.request.in.release()
	// The rest of the request is dropped. A reset instead would take away what the peer's client has not read yet.
	for r.uploads.Wait(); !first.End && c.request.in.fill() == nil; {
		c.request.in.take(len(c.request.in.unread))
	}
	return err
}

func forward(r *Request, x Exchange, limits Limits) error {
	if r.ctx.Err() != nil {
		x.Close(Result{})
		return context.Cause(r.ctx)
	}
	t := r.Send(r.ctx, x, limits)
	defer t.Close()
	p, err := t.Response()
	if err != nil {
		return err
	}
	return t.Relay(p)
}
