package egress

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/proxyproto"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// dialEndpoint connects to an endpoint of our own cluster, and tells it of the client if it wants to
// know.
func (e *Egress) dialEndpoint(ctx context.Context, served table.Served, s *search) (*socket.Conn, error) {
	c, err := e.deps.Pods.Connect(ctx, served, e.endpointRequest(s), e.endpointWait(ctx))
	if err != nil {
		return nil, err
	}
	if e.deps.Room.Reserved(c) {
		tunnel.Reset(c)
		return nil, errNoRoom
	}
	if served.ProxyProtocol {
		if _, err := c.Write(proxyproto.Header(s.client, c.RemoteAddr())); err != nil {
			tunnel.Reset(c)
			return nil, err
		}
	}
	return c, nil
}

func (e *Egress) endpointRequest(s *search) endpoint.Request {
	return endpoint.Request{Pod: s.route.Pod, Cluster: s.table.Self, Client: s.client.Addr(), Budget: e.cfg.ConnectBudget}
}

func (e *Egress) endpointWait(ctx context.Context) endpoint.Wait {
	return endpoint.Wait{Patience: e.cfg.EndpointTimeout, Over: func(err error) bool { return ctx.Err() != nil || admission.Scarce(err) }}
}

// pickPod is dialEndpoint for a request.
func (e *Egress) pickPod(ctx context.Context, s *search) (upstream, error) {
	avoid := s.request.Avoid
	x, err := e.front.pods.Open(ctx, s.route.Port, httpproxy.Want{Served: e.deps.Table().Served[s.route.Port], From: e.endpointRequest(s),
		Wait: e.endpointWait(ctx), HTTP2: s.request.Version == 2, Repeatable: s.request.Repeatable, Avoid: avoid[:]})
	if errors.Is(err, httpproxy.ErrNoCapacity) {
		e.deps.Paths.Shrink()
		err = errNoRoom
	}
	return upstream{pooled: x}, err
}

const (
	// maxPipes bounds how many directions of local clients are copied by the kernel alone. Each holds a
	// pipe, two descriptors, from its first byte to its last; no idle client shall.
	maxPipes = 16
	// piped is how many bytes go through a pipe until another one may have it.
	piped = 8 << 20
)

// carry copies what src gives until its end.
func (e *Egress) carry(dst, src *socket.Conn) (int64, error) {
	n, bulk, err := tunnel.Copy(dst, src)
	for bulk {
		var more int64
		select {
		case e.pipes <- struct{}{}:
			more, err = socket.Move(dst, src, piped)
			<-e.pipes
			if n += more; err != nil {
				if errors.Is(err, io.EOF) {
					err = nil
				}
				return n, err
			}
		default:
		}
		more, bulk, err = tunnel.Copy(dst, src)
		n += more
	}
	return n, err
}

// splice carries bytes between a client and an endpoint of our own cluster, first
// those that were read early. A failure resets both.
func (e *Egress) splice(client, endpoint *socket.Conn, first []byte) (tunnel.Result, error) {
	var wg sync.WaitGroup
	var sent int64
	var outErr error
	wg.Go(func() {
		n, err := endpoint.Write(first)
		sent = int64(n)
		if err == nil {
			var more int64
			more, err = e.carry(endpoint, client)
			sent += more
		}
		outErr = halfClose(endpoint, client, err)
	})
	received, inErr := e.carry(client, endpoint)
	inErr = halfClose(client, endpoint, inErr)
	wg.Wait()
	_ = client.Close()
	_ = endpoint.Close()
	return spliced(sent, received, outErr, inErr)
}

// spliced is the result of both directions of a splice. It is the pod that has failed if a write to it or a read from it
// has, other than by our own reset.
func spliced(sent, received int64, outErr, inErr error) (tunnel.Result, error) {
	failed := func(err error, op string) bool {
		e, ok := errors.AsType[*net.OpError](err)
		return ok && e.Op == op && !errors.Is(err, net.ErrClosed)
	}
	return tunnel.Result{Sent: sent, Received: received, LocalFailed: !failed(outErr, "write") && !failed(inErr, "read")}, errors.Join(outErr, inErr)
}

// halfClose passes on the end of src to dst, or resets both after a failure.
func halfClose(dst, src *socket.Conn, err error) error {
	if err == nil {
		_ = dst.CloseWrite() // fails only when dst is gone, which its reader sees
		return nil
	}
	tunnel.Reset(dst)
	tunnel.Reset(src)
	return err
}
