package gateway_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
)

// smuggled is a body to one parser and a request to another.
const smuggled = "GET /smuggled HTTP/1.1\r\nHost: shop\r\n\r\n"

func ambiguousRequests() map[string]string {
	post := func(lines ...string) string {
		return rawHead(append([]string{"POST / HTTP/1.1", hostLine}, lines...)...)
	}
	length := func(format string) string { return fmt.Sprintf(format, len(smuggled)) }
	const end = "0\r\n\r\n"
	chunks := func(text string) string { return post(chunkedLine) + text + end }
	return map[string]string{
		"length and chunked":      post(fmt.Sprint("Content-Length: ", len(end+smuggled)), chunkedLine) + end,
		"chunked and length":      post(chunkedLine, "Content-Length: 0") + end,
		"differing lengths":       post("Content-Length: 0", length("Content-Length: %d")),
		"list of lengths":         post(length("Content-Length: 0, %d")),
		"length with a plus":      post("Content-Length: +5") + "hello",
		"negative length":         post("Content-Length: -1"),
		"hexadecimal length":      post(length("Content-Length: %#x")),
		"empty length":            post("Content-Length:"),
		"length overflows":        post("Content-Length: 18446744073709551616"),
		"space after length":      post(length("Content-Length : %d")),
		"space after encoding":    post("Transfer-Encoding : chunked") + end,
		"folded encoding":         post("Transfer-Encoding:", " chunked") + end,
		"folded over a length":    post("X: a", length("\tContent-Length: %d")),
		"space before first line": rawHead("POST / HTTP/1.1", length(" Content-Length: %d"), hostLine),
		"bare LF in a header":     post(length("X: a\nContent-Length: %d")),
		"bare LF ends the head":   "POST / HTTP/1.1\r\nHost: shop\r\n\n",
		"bare LF everywhere":      "POST / HTTP/1.1\nHost: shop\n\n",
		"bare CR in a header":     post(length("X: a\rContent-Length: %d")),
		"chunked in HTTP 1.0":     rawHead("POST / HTTP/1.0", "Connection: keep-alive", chunkedLine) + end,
		"chunked is not last":     post("Transfer-Encoding: chunked, identity") + end,
		"chunked twice":           post(chunkedLine, chunkedLine) + end,
		"unknown encoding":        post("Transfer-Encoding: xchunked") + end,
		"chunk size with 0x":      chunks("0x5\r\nhello\r\n"),
		"chunk size with a plus":  chunks("+5\r\nhello\r\n"),
		"negative chunk size":     chunks("-5\r\nhello\r\n"),
		"empty chunk size":        chunks("\r\n"),
		"chunk size overflows":    chunks("10000000000000005\r\nhello\r\n"),
		"chunk is too long":       chunks("3\r\nhello\r\n"),
		"bare LF after a size":    chunks("5\nhello\r\n"),
		"bare LF in an extension": chunks("5;a\nb\r\nhello\r\n"),
		"bare LF after a chunk":   chunks("5\r\nhello\n"),
	}
}

// tappedPod answers each complete request like an ordinary one, and keeps all bytes that it gets.
type tappedPod struct {
	mu    sync.Mutex
	bytes strings.Builder
}

func (p *tappedPod) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes.Write(b)
}

func (p *tappedPod) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes.String()
}

func (p *tappedPod) serve(c net.Conn) {
	for r := bufio.NewReader(io.TeeReader(c, p)); ; {
		request, err := http.ReadRequest(r)
		if err != nil {
			return
		}
		if _, err := io.Copy(io.Discard, request.Body); err != nil {
			return
		}
		_, _ = io.WriteString(c, ordinaryResponse)
	}
}

func TestHTTPAmbiguousFramingIsRefused(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.imports(t, httpExport{})
		for name, request := range ambiguousRequests() {
			for position, before := range positions {
				t.Run(name+"/"+position, func(t *testing.T) {
					pod := new(tappedPod)
					s.setPods(t, rawPod(t, pod.serve))
					c := dialRaw(t, s.address)
					c.ordinary(t, before)
					r := c.exchange(t, request+smuggled)
					if r.status/100 != 4 && r.status != http.StatusNotImplemented {
						t.Fatalf("status %d, want 4xx or 501; the pod got %q", r.status, strings.ReplaceAll(pod.String(), ordinaryRequest, ""))
					}
					r.wantOwnError(t)
					if rest, err := io.ReadAll(c.r); len(rest) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
						t.Errorf("the connection goes on after the refusal: %q, %v", rest, err)
					}
					dialRaw(t, s.address).ordinary(t, 3) // nothing was left on a pooled connection
					if got := pod.String(); strings.Contains(got, "smuggled") {
						t.Errorf("the pod got %q", got)
					}
				})
			}
		}
	})
}
