package httpproxy

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
)

const (
	// maxStreams bounds the streams of one HTTP/2 connection.
	maxStreams = 1000
	// requestWindow bounds the data of one request that waits for its pod, and clientWindow that of all
	// requests of a client's connection.
	requestWindow, clientWindow = 256 << 10, 16 << 20
)

func (s *Server) serveHTTP2(c ClientConn, unread []byte, gate Gate, handle func(*Request)) {
	var handlers sync.WaitGroup
	defer handlers.Wait()
	var conn *h2.Conn
	queued := false // the latest stream had to wait; only the connection's reader uses it
	start := func(stream *h2.Stream, a Admission) {
		s.Go(func() {
			defer handlers.Done()
			if s.Leaving() {
				conn.Shutdown()
			}
			s.serveStream(stream, func(r *Request) {
				r.Admission = a
				r.Admission.Reset = a.Waited > 0 && stream.Failed()
				if handle(r); r.last {
					conn.Shutdown()
				}
			})
		})
	}
	conn = h2.New(&buffered{c, input{from: c, unread: unread}}, h2.Config{
		MaxStreams: maxStreams, HeaderTimeout: s.HeaderTimeout, MaxHeader: uint32(s.MaxHeader), StreamWindow: requestWindow, ConnWindow: clientWindow, Memory: &Memory, //nolint:gosec // small
		TurnAway: func() bool { return queued && gate.TurnAway() },
		OnStream: func(stream *h2.Stream) {
			handlers.Add(1)
			if queued = gate != nil && !gate.TryStart(); !queued {
				start(stream, Admission{})
				return
			}
			head := Head{fields: stream.RequestHead()}
			gate.Enqueue(head.GRPCTimeout(), func(waited time.Duration, ok bool) { start(stream, Admission{Waited: waited, Refused: !ok}) })
		},
	})
	defer s.track(conn)()
	_ = conn.Run() // each request learns of the end by itself
}

func (s *Server) serveStream(stream *h2.Stream, handle func(*Request)) {
	first, _ := stream.Read() // the head is there
	c := &http2Client{stream: stream}
	head := &c.head
	length, err := head.setRequest(first.Head)
	if errors.Is(err, panics.ErrPanic) {
		stream.Close(http2.ErrCodeInternal)
		return
	}
	if stream.Truncated {
		err = headerTooLarge(s.MaxHeader)
	}
	if err != nil {
		e := clientError(err)
		_ = stream.Write(e.http2(head).http2()) // the client may have gone
		stream.Close(e.closingCode())
		return
	}
	r := c.request.begin(c, Part{Head: head, Data: first.Data, Trailer: first.Trailer, End: first.End}, length)
	stream.FreeData() // the request has its own copy
	stream.OnFail(func(error) { r.cancel(errClientGone) })
	r.serve(handle)
	if trailer := grpcFailure(r); trailer != nil {
		_ = r.write(Part{Trailer: trailer, End: true}) // the client may have gone
	}
	stream.Close(resetCode(r))
}

// grpcFailure is the status of a gRPC response that has broken off; nil where a reset says the same. Clients
// take INTERNAL_ERROR for Internal, which they do not retry, and a lost connection for Unavailable.
func grpcFailure(r *Request) h2.Fields {
	_, byPod := errors.AsType[http2.StreamError](r.failure)
	if !r.begun || r.responded || r.failure == nil || byPod || !r.GRPC() || errors.Is(r.failure, context.DeadlineExceeded) || errors.Is(r.failure, errClientGone) {
		return nil
	}
	e, ours := errors.AsType[*Error](r.failure)
	if !ours {
		e = Lost(r.failure)
	}
	return e.grpcFields()
}

// resetCode tells the client why a stream ends that is not complete. A pod's own code is passed on.
func resetCode(r *Request) http2.ErrCode {
	reset, byPod := errors.AsType[http2.StreamError](r.failure)
	switch {
	case r.responded && r.written.own != nil:
		return r.written.own.closingCode()
	case r.responded:
		return http2.ErrCodeNo // the rest of the request is not needed
	case r.refused:
		return http2.ErrCodeRefusedStream
	case byPod && reset.Code != http2.ErrCodeRefusedStream:
		return reset.Code
	case errors.Is(r.failure, context.DeadlineExceeded):
		return http2.ErrCodeCancel // which a gRPC client takes for its deadline
	}
	return http2.ErrCodeInternal
}

// closingCode follows a whole response of our own. A malformed request is a stream error (RFC 9113, section 8.1.1).
func (e *Error) closingCode() http2.ErrCode {
	if e.Status == http.StatusBadRequest {
		return http2.ErrCodeProtocol
	}
	return http2.ErrCodeNo
}

// http2Client is the stream of an HTTP/2 client, with its request.
type http2Client struct {
	stream  *h2.Stream
	head    Head
	request Request
}

func (c *http2Client) read() (Part, error) {
	p, err := c.stream.Read()
	return Part{Data: p.Data, Trailer: p.Trailer, End: p.End}, err
}

func (c *http2Client) write(p Part) error { return c.stream.Write(p.http2()) }
