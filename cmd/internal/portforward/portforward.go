// Package portforward connects to a port on a pod's loopback interface through the API server, as
// `kubectl port-forward` does. The caller's RBAC permissions on pods/portforward decide who may.
//
// Unlike client-go's PortForwarder it opens no local port, and returns errors instead of logging them.
package portforward

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

// maxErrorBytes is how much of the kubelet's error message is read.
const maxErrorBytes = 4 << 10

// Target is one port of one pod. It is an http.RoundTripper that makes a connection for each request.
type Target struct {
	Config *rest.Config
	// URL is that of the pod's portforward subresource.
	URL  *url.URL
	Port string
}

// Dial opens a connection, which ends with ctx at the latest. If nothing listens on the port, the first Read says so.
func (t Target) Dial(ctx context.Context) (io.ReadWriteCloser, error) {
	session, err := t.upgrade(ctx)
	if err != nil {
		return nil, fmt.Errorf("opening a port-forward: %w", err)
	}
	c := &conn{session: session, stop: context.AfterFunc(ctx, func() { _ = session.Close() })}
	if err := c.open(t.Port); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("opening a port-forward: %w", err)
	}
	return c, nil
}

// upgrade prefers WebSockets, which pass through more proxies, and falls back to SPDY.
func (t Target) upgrade(ctx context.Context) (httpstream.Connection, error) {
	websocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(t.URL, t.Config)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdy.RoundTripperFor(t.Config)
	if err != nil {
		return nil, err
	}
	fallback := &statusRecorder{RoundTripper: transport}
	dialer := portforward.NewFallbackDialerForStreaming(websocket, spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: fallback}, http.MethodPost, t.URL),
		func(err error) bool { return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err) })

	// client-go's dialers take no context.
	type result struct {
		session httpstream.Connection
		err     error
	}
	done := make(chan result)
	go func() {
		session, _, err := dialer.Dial(portforward.PortForwardProtocolV1Name)
		if err != nil && fallback.code >= http.StatusBadRequest {
			err = &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: fallback.code, Message: err.Error()}}
		}
		select {
		case done <- result{session, err}:
		case <-ctx.Done():
			if err == nil {
				_ = session.Close()
			}
		}
	}()
	select {
	case r := <-done:
		return r.session, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// statusRecorder keeps the status code of a response. Of a refused SPDY upgrade, client-go returns only the text.
type statusRecorder struct {
	http.RoundTripper
	code int32
}

func (r *statusRecorder) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.RoundTripper.RoundTrip(request)
	if err == nil {
		r.code = int32(response.StatusCode) //nolint:gosec // three digits
	}
	return response, err
}

// RoundTrip sends one request to the port.
func (t Target) RoundTrip(request *http.Request) (*http.Response, error) {
	c, err := t.Dial(request.Context())
	if err != nil {
		return nil, err
	}
	// If the write fails, the read has the better error: the server's refusal, or the kubelet's message.
	_ = request.Write(c)
	response, err := http.ReadResponse(bufio.NewReader(c), request)
	if err != nil {
		_ = c.Close()
		return nil, errors.Join(err, request.Context().Err())
	}
	response.Body = struct {
		io.Reader
		io.Closer
	}{response.Body, c}
	return response, nil
}

// conn is a session with the protocol's two streams: one for the data, and one for the kubelet's error.
type conn struct {
	session httpstream.Connection
	data    httpstream.Stream
	failure func() error // waits for the end of the error stream
	stop    func() bool
}

func (c *conn) open(port string) error {
	create := func(kind string) (httpstream.Stream, error) {
		headers := http.Header{}
		headers.Set(corev1.StreamType, kind)
		headers.Set(corev1.PortHeader, port)
		headers.Set(corev1.PortForwardRequestIDHeader, "0")
		return c.session.CreateStream(headers)
	}
	errs, err := create(corev1.StreamTypeError)
	if err != nil {
		return err
	}
	_ = errs.Close() // for writing only
	// Read at once: an unread stream blocks the session.
	message := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(io.LimitReader(errs, maxErrorBytes)) // what has arrived will do
		message <- text
	}()
	c.failure = sync.OnceValue(func() error {
		if text := <-message; len(text) > 0 {
			return errors.New(string(text))
		}
		return io.EOF
	})
	c.data, err = create(corev1.StreamTypeData)
	return err
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.data.Read(p)
	if errors.Is(err, io.EOF) {
		_ = c.data.Reset() // the kubelet ends the error stream only after both directions have ended
		err = c.failure()
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) { return c.data.Write(p) }

func (c *conn) Close() error {
	c.stop()
	return c.session.Close()
}
