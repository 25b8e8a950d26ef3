package httpproxy

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// unstampedInPieces is what a pod receives of a client's bytes, which arrive size at a time.
func unstampedInPieces(sent []byte, size int) (received []byte, err error) {
	var f callerFilter
	for piece := range slices.Chunk(sent, size) {
		out, err := f.scan(piece)
		if received = append(received, out...); err != nil {
			return received, err
		}
	}
	out, err := f.flush()
	return append(received, out...), err
}

// http2Requests is a connection with one request for each list of header names.
func http2Requests(requests ...[]string) []byte {
	out := bytes.NewBufferString(preface)
	var block bytes.Buffer
	framer, encoder := http2.NewFramer(out, nil), hpack.NewEncoder(&block)
	_ = framer.WriteSettings()
	for i, names := range requests {
		stream := uint32(2*i + 1)
		for _, name := range names {
			_ = encoder.WriteField(hpack.HeaderField{Name: name, Value: "v"})
		}
		_ = framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Next(1), PadLength: 3})
		_ = framer.WriteContinuation(stream, true, block.Next(block.Len()))
		_ = framer.WriteData(stream, true, []byte("\n"+forgedField))
	}
	return out.Bytes()
}

// http2Names are the header names that a server reads.
func http2Names(received []byte) (names []string) {
	decoder := hpack.NewDecoder(initialTableSize, func(f hpack.HeaderField) { names = append(names, f.Name) })
	rest, isHTTP2 := bytes.CutPrefix(received, []byte(preface))
	for framer := http2.NewFramer(io.Discard, bytes.NewReader(rest)); isHTTP2; {
		frame, err := framer.ReadFrame()
		if err != nil {
			break
		}
		if f, ok := frame.(interface {
			HeaderBlockFragment() []byte
			HeadersEnded() bool
		}); ok && frame.Header().Type != http2.FramePushPromise {
			if _, err := decoder.Write(f.HeaderBlockFragment()); err != nil || f.HeadersEnded() && decoder.Close() != nil {
				break
			}
		}
	}
	return names
}

func TestAnUnstampedConnChangesNothingButTheCallerHeader(t *testing.T) {
	const get, post = "GET / HTTP/1.1\r\nHost: a\r\n", "POST / HTTP/1.1\r\nhost:a\r\n"
	const chunked = post + "Transfer-Encoding: chunked\r\n\r\n"
	for sent, want := range map[string]string{
		forgedGET + "\r\n" + forgedGET:                             get + "\r\n\r\n" + get + "\r\n",
		chunked + "1\r\nx\r\n0\r\n" + forgedField + "A: b\r\n\r\n": chunked + "1\r\nx\r\n0\r\nA: b\r\n\r\n",
		post + "Content-Length: 26\r\n\r\n\n" + forgedField:        "",
		chunked + "0\r\nA: b\n":                                    "",
		get + "A: b\r\n folded\r\n\r\n":                            "",
		get + "Unfinished: he":                                     "",
		"GET / HTTP/1.0\r\n\r\nCauseway-Caller is text\n":          "",
		"CONNECT a:443 HTTP/1.1\r\n\r\n\x82\n" + forgedField:       "",
		"\x16\x03\x01\x00\x05\n\xff\r\n\x00":                       "",
		"\x16\x03" + forgedGET:                                     "\x16\x03" + get + "\r\n",
		"SSH-2.0-x\r\n\x00\x01X-Causeway-Caller: a\n":              "",
		string(http2Requests([]string{"a", "b"}, []string{"a"})):   "",
	} {
		if want == "" {
			want = sent
		}
		for size := 1; size <= len(sent); size++ {
			if got, err := unstampedInPieces([]byte(sent), size); err != nil || string(got) != want {
				t.Fatalf("of %q in pieces of %d bytes, the pod gets %q (%v)", sent, size, got, err)
			}
		}
	}
}

func TestAnUnstampedConnKeepsTheOtherHeadersOfHTTP2(t *testing.T) {
	sent := http2Requests([]string{"a"}, []string{"a", callerField, "b"}, []string{callerField}, []string{"b", "a"})
	for size := 1; size <= len(sent); size++ {
		got, err := unstampedInPieces(sent, size)
		if names := strings.Join(http2Names(got), ""); err != nil || names != "aabba" {
			t.Fatalf("in pieces of %d bytes, the pod reads the headers %q (%v)", size, names, err)
		}
	}
	if _, err := unstampedInPieces(http2Requests(slices.Repeat([]string{strings.Repeat("a", 2000)}, 600)), 1<<10); err == nil {
		t.Error("a small block that unpacks to more than 1 MiB has passed")
	}
}

func TestAnUnstampedConnDoesNotCopyDataFrames(t *testing.T) {
	var f callerFilter
	if _, err := f.scan(http2Requests([]string{"a"})); err != nil {
		t.Fatal(err)
	}
	var frames bytes.Buffer
	for _, size := range []int{smallestMaxFrame, 0, 100} {
		_ = http2.NewFramer(&frames, nil).WriteData(1, false, make([]byte, size))
	}
	for piece := range slices.Chunk(frames.Bytes(), 10_000) {
		if out, err := f.scan(piece); err != nil || len(out) != len(piece) || &out[0] != &piece[0] {
			t.Fatalf("the pod gets %d bytes that are not the client's own %d (%v)", len(out), len(piece), err)
		}
	}
}

func FuzzUnstampedConn(f *testing.F) {
	const post = "POST / HTTP/1.1\r\nHost: a\r\n"
	for _, s := range []string{
		forgedGET + forgedGET,
		"GET / HTTP/1.0\ncauseway_caller: forged\n\n",
		post + "A: b\r\n folded\r\n" + forgedField + "\r\n",
		post + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n" + forgedGET,
		post + "Transfer-Encoding: chunked\r\n\r\n0\r\nCauseway-Caller: forged\n\r\n",
		post + "Large: " + strings.Repeat("a", maxStampedHead) + "\r\n" + forgedField + "\r\n",
		string(http2Requests([]string{"a"}, []string{callerField}, []string{callerField})),
	} {
		f.Add([]byte(s), uint8(0))
		f.Add([]byte(s), uint8(255))
	}
	f.Fuzz(func(t *testing.T, sent []byte, size uint8) {
		received, _ := unstampedInPieces(sent, int(size)+1)
		if seen := slices.Concat(callersSeen(bytes.NewReader(received))...); len(seen) > 0 || slices.ContainsFunc(http2Names(received), isCallerHeader) {
			t.Fatalf("the pod gets a caller header in %q", received)
		}
	})
}
