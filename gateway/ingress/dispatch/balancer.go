package dispatch

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/pires/go-proxyproto"

	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// maxProxyHeader bounds a PROXY protocol header with its extensions, in bytes.
const maxProxyHeader = 1 << 10

// errHealthCheck is a connection that has ended before its first byte.
var errHealthCheck = errors.New("the connection has ended without a byte")

// fromBalancer says whether a connection comes from where a PROXY protocol header is believed.
func (d *Dispatcher) fromBalancer(c net.Conn) bool {
	if len(d.cfg.ProxyProtocolFrom) == 0 {
		return false
	}
	from, ok := c.RemoteAddr().(*net.TCPAddr)
	return ok && slices.ContainsFunc(d.cfg.ProxyProtocolFrom, func(p netip.Prefix) bool {
		return p.Contains(from.AddrPort().Addr().Unmap().WithZone(""))
	})
}

// unwrap is the first stage of a load balancer's connection. From its header on, the connection counts for
// the client that the header names. The header is optional, because operators dial gateways directly from what
// may be the same network; it decides about limits, never about access.
func (d *Dispatcher) unwrap(a *Conn, next Stage) Stage {
	_ = a.SetReadDeadline(time.Now().Add(d.cfg.HelloTimeout))
	client, rest, err := readProxyHeader(a.Conn)
	if err != nil {
		d.refuseHello(a, "bad_proxy_header", err)
		return nil
	}
	a.head, a.client = rest, client
	source := sourceOf(a)
	a.known = d.proven.Has(source, d.deps.Now())
	d.handshakes.Give(a.source)
	if a.source = source; !d.takeHandshake(source, a.known) {
		a.in = true // it is no longer counted
		d.deps.Recorder.Refused("handshake_limit")
		tunnel.Reset(a.Conn)
		return nil
	}
	return next
}

// readProxyHeader reads a header of version 1 or 2, if there is one. client is nil if it names none; rest
// are the bytes that were read beyond the header.
func readProxyHeader(conn io.Reader) (client *net.TCPAddr, rest []byte, err error) {
	defer panics.Recover(panics.Handshake, &err)
	r := bufio.NewReaderSize(io.LimitReader(conn, maxProxyHeader), maxProxyHeader)
	if _, err := r.Peek(1); err != nil {
		return nil, nil, silentEnd(err)
	}
	header, err := proxyproto.Read(r)
	switch {
	case errors.Is(err, proxyproto.ErrNoProxyProtocol):
	case err != nil:
		return nil, nil, err
	case header.Command.IsProxy():
		client, _ = header.SourceAddr.(*net.TCPAddr)
	}
	rest, _ = r.Peek(r.Buffered())
	return client, rest, nil
}

// silentEnd is what the error of a connection's first read means.
func silentEnd(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return errHealthCheck
}

// refuseHello ends a connection whose first bytes are of no use. A load balancer's TCP health check is no refusal.
func (d *Dispatcher) refuseHello(a *Conn, reason string, err error) {
	if errors.Is(err, errHealthCheck) {
		return
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		reason = "slow_hello"
	}
	d.refuse(a.Conn, reason)
}

// RemoteAddr is the client's, also behind a load balancer that names it.
func (a *Conn) RemoteAddr() net.Addr {
	if a.client != nil {
		return a.client
	}
	return a.Conn.RemoteAddr()
}

// takeGossip counts a gossip stream in. A source at which a member has authenticated may have three quarters of
// all: behind a load balancer that hides addresses it stands for every peer. The operator bounds each cluster's share.
func (d *Dispatcher) takeGossip(a *Conn) bool {
	reserve := d.cfg.MaxGossip / 4
	if a.known {
		return d.gossip.TakeMore(a.source, max(0, d.cfg.MaxGossip-reserve-d.cfg.MaxGossipPerSource))
	}
	return d.gossip.TakeOf(a.source, reserve)
}
