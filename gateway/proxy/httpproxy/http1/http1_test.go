package http1

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

// frame returns the length of the message with which b begins, fed to the scanner in pieces of step bytes.
// An empty method reads a request.
func frame(b []byte, method string, step int) (h *Head, n int, err error) {
	if n = HeadLen(b, 0); n == 0 {
		return nil, 0, io.ErrUnexpectedEOF
	}
	if method == "" {
		h, err = ParseRequest(string(b[:n]))
	} else {
		h, err = ParseResponse(string(b[:n]), method)
	}
	if err != nil {
		return nil, 0, err
	}
	body := NewBody(h.Length)
	for !body.Done() && n < len(b) {
		some, err := body.Scan(b[n:min(n+step, len(b))])
		if err != nil {
			return nil, 0, err
		}
		n += some
	}
	if !body.Done() && !body.EndsWithConnection() {
		return nil, 0, io.ErrUnexpectedEOF
	}
	return h, n, nil
}

const (
	post    = "POST / HTTP/1.1\r\nHost: x\r\n"
	chunked = post + "Transfer-Encoding: chunked\r\n\r\n"
	ok      = "HTTP/1.1 200 OK\r\n"
)

var requests = map[string]error{
	"GET /50%off HTTP/1.1\r\n\r\n":                                         nil,
	"get http://a/\xff HTTP/1.0\r\nX[y]:\r\n\r\n":                          nil,
	post + "content-LENGTH: \t02 \r\n\r\nab":                               nil,
	post + "Content-Length: 1\r\nContent-Length: 1\r\n\r\na":               nil,
	chunked + "A;x=\"y z\"\r\n0123456789\r\n1 \r\na\r\n0\r\nT: v\r\n\r\n":  nil,
	"GET / HTTP/1.2\r\n\r\n":                                               ErrStartLine,
	"GET /a b HTTP/1.1\r\n\r\n":                                            ErrStartLine,
	"GET /\ta HTTP/1.1\r\n\r\n":                                            ErrStartLine,
	"GET / HTTP/1.1\n\n":                                                   ErrLineEnd,
	post + "\n":                                                            ErrLineEnd,
	post + "A: b\rContent-Length: 1\r\n\r\n":                               ErrControl,
	post + "A: \x00\r\n\r\n":                                               ErrControl,
	post + "A: b\r\n c\r\n\r\n":                                            ErrFolded,
	post + "Content-Length : 1\r\n\r\n":                                    ErrFieldName,
	post + "Transfer-Encoding\x0b: chunked\r\n\r\n":                        ErrFieldName,
	post + "no colon\r\n\r\n":                                              ErrFieldName,
	post + "Content-Length: +1\r\n\r\n":                                    ErrLength,
	post + "Content-Length: 1, 1\r\n\r\n":                                  ErrLength,
	post + "Content-Length:\r\n\r\n":                                       ErrLength,
	post + "Content-Length: 9223372036854775808\r\n\r\n":                   ErrLength,
	post + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n":                ErrLengthsDiffer,
	post + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n":       ErrLengthAndTE,
	post + "Transfer-Encoding: gzip, chunked\r\n\r\n":                      ErrEncoding,
	post + "Transfer-Encoding: chun\u212aed\r\n\r\n":                       ErrEncoding,
	post + strings.Repeat("Transfer-Encoding: chunked\r\n", 2) + "\r\n":    ErrEncoding,
	"POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n":                ErrEncodingIn10,
	post + "Connection: " + strings.Repeat("a,", maxOptions) + "a\r\n\r\n": ErrOptions,
	chunked + "0x1\r\n":                                                    ErrChunkSize,
	chunked + " 1\r\n":                                                     ErrChunkSize,
	chunked + "1 1\r\n":                                                    ErrChunkSize,
	chunked + "1;a\nb\r\n":                                                 ErrChunkSize,
	chunked + "10000000000000001\r\n":                                      ErrChunkSize,
	chunked + "1;" + strings.Repeat("x", maxChunkLine):                     ErrChunkSize,
	chunked + "1\r\nab\r\n":                                                ErrChunkEnd,
	chunked + "1\r\na\n":                                                   ErrChunkEnd,
	chunked + "0\r\nGET / HTTP/1.1\r\n\r\n":                                ErrTrailer,
	chunked + "0\r\nA: b\n\r\n":                                            ErrTrailer,
}

func TestRequestsEndWhereTheySayOrAreRefused(t *testing.T) {
	for message, want := range requests {
		for _, step := range []int{1, 1 << 20} {
			_, n, err := frame([]byte(message+"NEXT"), "", step)
			if !errors.Is(err, want) || err == nil && n != len(message) {
				t.Errorf("%.100q: %d bytes, %v; want %d, %v", message, n, err, len(message), want)
			}
		}
	}
}

func TestResponsesEndWhereTheySay(t *testing.T) {
	for _, c := range []struct {
		method, head string
		length       int64
		reusable     bool
	}{
		{"GET", ok + "Content-Length: 5\r\n\r\n", 5, true},
		{"GET", "HTTP/1.1 200\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", Chunked, true},
		{"GET", ok + "Transfer-Encoding: gzip\r\n\r\n", UntilClose, false},
		{"GET", ok + "\r\n", UntilClose, false},
		{"GET", ok + "Content-Length: 5\r\nConnection: foo, Close\r\n\r\n", 5, false},
		{"GET", "HTTP/1.0 200 OK\r\nContent-Length: 5\r\n\r\n", 5, false},
		{"GET", "HTTP/1.0 200 OK\r\nContent-Length: 5\r\nConnection: Keep-Alive\r\n\r\n", 5, true},
		{"GET", "HTTP/1.1 200 OK\nContent-Length: 5\r\n\r\n", 5, false},
		{"GET", ok + "A: b\r\n c\r\nContent-Length: 5\r\n\r\n", 5, false},
		{"GET", "HTTP/1.1 204 No Content\r\nContent-Length: 0\r\n\r\n", 0, true},
		{"GET", "HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n", 0, false},
		{"HEAD", ok + "Content-Length: 5\r\n\r\n", 0, false},
	} {
		h, err := ParseResponse(c.head, c.method)
		if err != nil || h.Length != c.length || (h.Persistent && !h.Irregular) != c.reusable {
			t.Errorf("%s, %q: %+v, %v", c.method, c.head, h, err)
		}
	}
	for head, want := range map[string]error{
		"HTTP/1.1 099 Early\r\n\r\n":                                      ErrStartLine,
		"HTTP/1.1 +20 OK\r\n\r\n":                                         ErrStartLine,
		ok + "Content-Length: 1\r\n 2\r\n\r\n":                            ErrFolded,
		ok + "Transfer-Encoding: chunked, chunked\r\n\r\n":                ErrEncoding,
		ok + "Transfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n":    ErrLengthAndTE,
		ok + strings.Repeat("Transfer-Encoding: chunked\r\n", 2) + "\r\n": ErrEncoding,
	} {
		if _, err := ParseResponse(head, "GET"); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", head, err, want)
		}
	}
}

func TestOnlyHopByHopLinesAreLeftOut(t *testing.T) {
	h, err := ParseRequest("POST / HTTP/1.1\r\nconnection: X-Hop, Content-Length, TE\r\nSOAPAction:b \r\nx-hop: 1\r\nKeep-Alive: 5\r\nTE: trailers\r\nContent-Length: 0\r\n\r\n")
	if err != nil {
		t.Fatal(err)
	}
	const want = "POST / HTTP/1.1\r\nSOAPAction:b \r\nTE: trailers\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
	if got := string(h.AppendTo(nil, "close")); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// frameByNetHTTP is frame by another parser.
func frameByNetHTTP(b []byte, method string) (int, error) {
	rest := bytes.NewReader(b)
	in := bufio.NewReader(rest)
	var body io.ReadCloser
	if method == "" {
		r, err := http.ReadRequest(in)
		if err != nil {
			return 0, err
		}
		body = r.Body
	} else {
		r, err := http.ReadResponse(in, &http.Request{Method: method})
		if err != nil {
			return 0, err
		}
		defer r.Body.Close()
		body = r.Body
	}
	_, err := io.Copy(io.Discard, body)
	return len(b) - rest.Len() - in.Buffered(), err
}

// FuzzFraming holds our framing against net/http's, for a message as it came and as it is forwarded.
func FuzzFraming(f *testing.F) {
	for message := range requests {
		f.Add([]byte(message+"NEXT"), uint8(0), uint8(3))
		_, fields, _ := strings.Cut(message, "\n")
		f.Add([]byte(ok+fields+"NEXT"), uint8(1), uint8(3))
	}
	f.Fuzz(func(t *testing.T, b []byte, kind, step uint8) {
		method := []string{"", "GET", "HEAD"}[kind%3]
		h, n, err := frame(b, method, int(step)+1)
		if _, whole, wholeErr := frame(b, method, len(b)); whole != n || (err == nil) != (wholeErr == nil) {
			t.Fatalf("in pieces %d bytes, %v; whole %d, %v", n, err, whole, wholeErr)
		}
		if err != nil {
			return
		}
		forwarded := append(h.AppendTo(nil, ""), b[len(h.Raw):]...)
		for _, message := range [][]byte{b, forwarded} {
			if theirs, err := frameByNetHTTP(message, method); err == nil && len(message)-theirs != len(b)-n {
				t.Fatalf("%q: net/http leaves %d bytes, and we %d", message, len(message)-theirs, len(b)-n)
			}
		}
	})
}
