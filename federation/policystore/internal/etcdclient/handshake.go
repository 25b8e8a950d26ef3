package etcdclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// handshake dials the endpoints the way the client does and returns an error only
// if one answers but trust fails, or a proxy refuses. gRPC reports such failures as text alone; the TLS
// library's own errors have types.
func (c Config) handshake() error {
	if c.TLS == nil {
		return nil
	}
	for _, e := range c.Endpoints {
		if err := c.handshakeWith(e, min(c.RequestTimeout, time.Second)); isTrustError(err) || errors.Is(err, hostdial.ErrProxy) {
			return fmt.Errorf("%s: %w", e, err)
		}
	}
	return nil
}

func (c Config) handshakeWith(endpoint string, timeout time.Duration) error {
	host := endpoint
	if strings.Contains(endpoint, "://") {
		u, err := url.Parse(endpoint)
		if err != nil {
			return err
		}
		host = u.Host
	}
	cfg, dial := c.TLS.Clone(), c.Dial
	cfg.NextProtos = []string{"h2"}
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(host)
	}
	if dial == nil {
		dial = func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	raw, err := dial(ctx, host)
	if err != nil {
		return err
	}
	defer func() { _ = raw.Close() }()
	conn := tls.Client(raw, cfg)
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	// TLS 1.3 servers judge the client's certificate after the client believes to be
	// done: their refusal is the first thing to be read.
	if err := conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	return err
}

// isTrustError reports whether either side refused the other in the TLS handshake.
func isTrustError(err error) bool {
	var (
		verification *tls.CertificateVerificationError
		authority    x509.UnknownAuthorityError
		invalid      x509.CertificateInvalidError
		host         x509.HostnameError
		alert        tls.AlertError
		op           *net.OpError
		plain        tls.RecordHeaderError
	)
	switch {
	case errors.As(err, &verification), errors.As(err, &authority), errors.As(err, &invalid),
		errors.As(err, &host), errors.As(err, &alert), errors.As(err, &plain):
		return true
	case errors.As(err, &op):
		return op.Op == "remote error" // an alert from the other side
	}
	return false
}

// Probe connects once to an endpoint, a URL, and returns ErrUntrusted or ErrUnreachable with the
// cause. gRPC would retry until the timeout, and then report only the timeout.
func Probe(ctx context.Context, endpoint string, trust *tls.Config) error {
	u, err := url.Parse(endpoint)
	if err != nil {
		return err
	}
	var dialer interface {
		DialContext(context.Context, string, string) (net.Conn, error)
	} = &net.Dialer{}
	if trust != nil {
		trust = trust.Clone()
		trust.NextProtos = []string{"h2"}
		dialer = &tls.Dialer{Config: trust}
	}
	conn, err := dialer.DialContext(ctx, "tcp", u.Host)
	switch {
	case isTrustError(err):
		return fmt.Errorf("%w: %w", ErrUntrusted, err)
	case err != nil:
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return conn.Close()
}
