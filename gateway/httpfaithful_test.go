package gateway_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/interop"
	"google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/status"
)

func TestHTTPGRPCStreamWhosePodDiesIsUnavailable(t *testing.T) {
	t.Parallel()
	inParallel(t, []placement{"direct", throughPair, ownCluster}, func(t *testing.T, at placement) {
		l, pod := listen(t), grpc.NewServer()
		grpc_testing.RegisterTestServiceServer(pod, interop.NewTestServer())
		go func() { _ = pod.Serve(l) }()
		defer pod.Stop()
		s := &httpImport{address: l.Addr().String()}
		if at != "direct" {
			s = at.imports(t, httpExport{pods: []string{s.address}, appProtocol: "grpc"})
		}
		ctx, cancel := context.WithTimeout(t.Context(), httpTimeout)
		defer cancel()
		stream, err := grpc_testing.NewTestServiceClient(s.grpcClient(t)).FullDuplexCall(ctx)
		if err == nil {
			err = stream.Send(&grpc_testing.StreamingOutputCallRequest{ResponseParameters: []*grpc_testing.ResponseParameters{{Size: 1}}})
		}
		if err == nil {
			_, err = stream.Recv()
		}
		if err != nil {
			t.Fatal(err)
		}
		pod.Stop()
		if _, err := stream.Recv(); status.Code(err) != codes.Unavailable {
			t.Errorf("got %v", err)
		}
	})
}

// answeringPod answers each request on a connection, and tells how the connection has ended.
func answeringPod(t *testing.T, answer string, ended chan<- error) string {
	t.Helper()
	return rawPod(t, func(c net.Conn) {
		for r := bufio.NewReader(c); ; {
			if _, err := readRawHead(r); err != nil {
				select {
				case ended <- err:
				default:
				}
				return
			}
			_, _ = io.WriteString(c, answer)
		}
	})
}

// A connection that is carried as plain TCP would stay with its first pod.
func TestHTTPClientsThatOfferTLSOrBeginSilentFollowTheirPods(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		inParallel(t, []string{"Upgrade: TLS/1.2", "Silent: 1"}, func(t *testing.T, header string) {
			pod := func(name string) string {
				return answeringPod(t, rawHead("HTTP/1.1 200 OK", "Content-Length: 0", "Pod: "+name), nil)
			}
			s := at.imports(t, httpExport{pods: []string{pod("first")}})
			c := dialRaw(t, s.address)
			if strings.HasPrefix(header, "Silent") {
				await(t, "the connection to a pod that might speak first", func() bool { return s.consumer.gw.Report().Calls[port].Outcomes > 0 })
			}
			request := rawHead("GET / HTTP/1.1", "Host: shop", "Connection: Upgrade", header)
			first := c.exchange(t, request).pod()
			s.setPods(t, pod("second"))
			if second := c.exchange(t, request).pod(); first != "first" || second != "second" {
				t.Errorf("answered by %q, then by %q", first, second)
			}
		})
	})
}

// A connection that the gateway closes first would keep its port for a minute.
func TestHTTPConnectionThatAHEADHasSpoiledKeepsNoPort(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		ended := make(chan error, 1)
		s := at.imports(t, httpExport{pods: []string{answeringPod(t, rawHead("HTTP/1.1 200 OK", "Content-Length: 5"), ended)}})
		s.once(t, http1, http.MethodHead, "/").wantStatus(t, http.StatusOK)
		if err := <-ended; !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the pod's connection has ended with %v, want a reset", err)
		}
	})
}

func TestHTTP2UploadThatAPodRefusesUnreadIsRefusedToItsClient(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.imports(t, httpExport{pods: []string{rawPod(t, func(c net.Conn) {
			_, _ = io.CopyN(io.Discard, c, int64(len(http2.ClientPreface)))
			framer, got := http2.NewFramer(c, c), 0
			_ = framer.WriteSettings()
			for f, err := framer.ReadFrame(); err == nil; f, err = framer.ReadFrame() {
				if data, ok := f.(*http2.DataFrame); ok {
					if got += len(data.Data()); got > 60<<10 { // more than the gateway keeps
						_ = framer.WriteRSTStream(data.StreamID, http2.ErrCodeRefusedStream)
					}
				}
			}
		})}})
		c := s.client(t, h2c)
		body := io.NopCloser(bytes.NewReader(make([]byte, 100<<10))) // so that the client cannot send it again
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, c.url, body)
		if err != nil {
			t.Fatal(err)
		}
		response, err := c.Do(request)
		if err == nil {
			defer func() { _ = response.Body.Close() }()
			t.Fatalf("got %+v", replyOf(response))
		}
		if !strings.Contains(err.Error(), "REFUSED_STREAM") {
			t.Errorf("got %v", err)
		}
	})
}
