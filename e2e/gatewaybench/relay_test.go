//go:build bench

package gatewaybench

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
)

// relayCommand is the first argument that makes the test binary one end of a bare relay.
const relayCommand = "bare-relay"

// bareRelay is the least that a pair of proxies in Go can do: each client has a mutual TLS connection of its own
// between them, and two goroutines in each copy its bytes without looking at them.
func (w *world) bareRelay() *pair {
	w.t.Helper()
	self, err := os.Executable()
	if err != nil {
		w.t.Fatal(err)
	}
	client, ingress := w.addresses()
	from, to := w.credentials(west), w.credentials(east)
	p := &pair{name: "relay", address: client, ingress: ingress}
	p.receive = w.run(w.east, self, relayCommand, "ingress", ingress, w.endpoint, to.both, to.root)
	w.awaitListening(w.east, ingress)
	p.egress = w.run(w.west, self, relayCommand, "egress", client, ingress, from.both, from.root)
	w.awaitListening(w.west, client)
	return p
}

// runRelay serves until the process is ended.
func runRelay(side, listen, next, certificate, root string) error {
	config, err := relayTLS(certificate, root)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return err
	}
	for {
		in, err := l.Accept()
		if err != nil {
			return err
		}
		out, err := net.Dial("tcp", next)
		if err != nil {
			return err
		}
		if side == "egress" {
			out = tls.Client(out, config)
		} else {
			in = tls.Server(in, config)
		}
		go copyAndClose(in, out)
		go copyAndClose(out, in)
	}
}

func copyAndClose(to, from net.Conn) {
	_, _ = io.Copy(to, from) // the client reports what fails
	_ = to.Close()
}

func relayTLS(certificate, root string) (*tls.Config, error) {
	own, err := tls.LoadX509KeyPair(certificate, certificate)
	if err != nil {
		return nil, err
	}
	pem, err := os.ReadFile(root)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, errors.New(root + " has no certificate")
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}, DynamicRecordSizingDisabled: true,
		CurvePreferences: []tls.CurveID{tls.X25519}, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: roots,
		InsecureSkipVerify: true, //nolint:gosec // the certificates name no host; the handshake is not what is measured
	}, nil
}
