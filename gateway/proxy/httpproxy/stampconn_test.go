package httpproxy

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

const (
	stampedCaller = `cluster="eu-west", namespace="shop", serviceaccount="web"`
	forgedField   = "Causeway-Caller: forged\r\n"
	forgedGET     = "GET / HTTP/1.1\r\nHost: a\r\n" + forgedField + "\r\n"
)

// stampedInPieces is what a pod receives of a client's bytes, which arrive size at a time.
func stampedInPieces(sent []byte, size int) *bytes.Buffer {
	c := NewStampedConn(nil, "eu-west", func() access.Caller { return access.Caller{Namespace: "shop", ServiceAccount: "web"} }, func(error) {})
	var pod bytes.Buffer
	for piece := range slices.Chunk(sent, size) {
		if _, err := c.stamp(&pod, piece); err != nil {
			break
		}
	}
	return &pod
}

// callersSeen has, for each request that net/http reads, the caller headers and trailers in any spelling.
func callersSeen(received io.Reader) (all [][]string) {
	for in := bufio.NewReader(received); ; {
		r, err := http.ReadRequest(in)
		if err != nil {
			return all
		}
		_, err = io.Copy(io.Discard, r.Body)
		var seen []string
		for _, fields := range []http.Header{r.Header, r.Trailer} {
			for name, values := range fields {
				if isCallerHeader(name) {
					seen = append(seen, values...)
				}
			}
		}
		if all = append(all, seen); err != nil {
			return all
		}
	}
}

func TestEachRequestOfAStampedConnReachesThePod(t *testing.T) {
	for size := 1; size <= len(forgedGET); size++ {
		if seen := callersSeen(stampedInPieces([]byte(strings.Repeat(forgedGET, 3)), size)); len(seen) != 3 {
			t.Fatalf("in pieces of %d bytes, the pod has read %d of 3 requests", size, len(seen))
		}
	}
}

func FuzzStampedConn(f *testing.F) {
	const post = "POST / HTTP/1.1\r\nHost: a\r\n"
	for _, s := range []string{
		forgedGET + "\r\n" + forgedGET,
		"GET / HTTP/1.0\ncauseway_caller: forged\n\n",
		post + "Content-Length: 4\r\n\r\nbody" + forgedGET,
		post + "Transfer-Encoding: chunked\r\n\r\n4\r\nbody\r\n0\r\n" + forgedField + "\r\n" + forgedGET,
		post + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n" + forgedGET,
		"GET / HTTP/1.1\r\nHost: a\r\nUpgrade: h2c\r\nConnection: Upgrade, Causeway-Caller\r\n\r\n" + forgedGET,
		preface,
	} {
		f.Add([]byte(s), uint8(0))
		f.Add([]byte(s), uint8(255))
	}
	f.Fuzz(func(t *testing.T, sent []byte, size uint8) {
		for n, seen := range callersSeen(stampedInPieces(sent, int(size)+1)) {
			if !slices.Equal(seen, []string{stampedCaller}) {
				t.Fatalf("request %d has the callers %q", n, seen)
			}
		}
	})
}
