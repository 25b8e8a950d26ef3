package gateway_test

import (
	"bufio"
	"bytes"
	"io"
	"math"
	"net"
	"testing"

	"golang.org/x/net/http2"
)

// The clients and the pods allocate nothing, so all that is counted is the gateways'.
func TestARequestWithoutRoutesKeepsToItsAllocations(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector empties pools")
	}
	for name, version := range map[string]struct {
		pod    func(net.Conn)
		client func(*testing.T, net.Conn) (exchange func())
		most   map[placement]float64
	}{
		"http":              {frugalHTTP1Pod, frugalHTTP1Client, map[placement]float64{ownCluster: 13, throughPair: 28}},
		"kubernetes.io/h2c": {frugalHTTP2Pod, frugalHTTP2Client, map[placement]float64{ownCluster: 18, throughPair: 35}},
	} {
		for at, most := range version.most {
			s := at.imports(t, httpExport{appProtocol: name, pods: []string{rawPod(t, version.pod)}})
			exchange := version.client(t, dialFrom(t, "127.0.0.1", s.address))
			allocations := math.Inf(1)
			for range 20 { // heartbeats and reports allocate too, and more of them fall into a slow run
				allocations = min(allocations, testing.AllocsPerRun(50, exchange))
			}
			if allocations > most {
				t.Errorf("%s, %s: %v allocations for each request, want at most %v", name, at, allocations, most)
			}
		}
	}
}

var frugalRequest, frugalResponse = []byte("GET / HTTP/1.1\r\nHost: shop\r\n\r\n"), []byte("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")

func frugalHTTP1Pod(c net.Conn) {
	for got := make([]byte, len(frugalRequest)); ; {
		if _, err := io.ReadFull(c, got); err != nil {
			return
		}
		_, _ = c.Write(frugalResponse)
	}
}

func frugalHTTP1Client(t *testing.T, c net.Conn) (exchange func()) {
	got := make([]byte, len(frugalResponse))
	return func() {
		_, _ = c.Write(frugalRequest)
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, frugalResponse) {
			t.Fatalf("%q, %v", got, err)
		}
	}
}

// frugalFramer writes frames in batches, and reads only their headers.
type frugalFramer struct {
	*http2.Framer
	buffer *bufio.ReadWriter
}

func newFrugalFramer(c net.Conn) frugalFramer {
	buffer := bufio.NewReadWriter(bufio.NewReader(c), bufio.NewWriter(c))
	return frugalFramer{http2.NewFramer(buffer, buffer), buffer}
}

// awaitEnd sends what has been written, and returns the next frame that ends a stream.
func (f frugalFramer) awaitEnd() (h http2.FrameHeader, err error) {
	for err = f.buffer.Flush(); err == nil; {
		if h, err = http2.ReadFrameHeader(f.buffer); err == nil {
			_, err = f.buffer.Discard(int(h.Length))
		}
		if h.StreamID != 0 && h.Flags.Has(http2.FlagDataEndStream) || h.Type == http2.FrameRSTStream {
			break
		}
	}
	return h, err
}

func frugalHTTP2Pod(c net.Conn) {
	f, status200, body := newFrugalFramer(c), []byte{0x88}, []byte("ok") // HPACK's static table has the field
	_, _ = f.buffer.Discard(len(http2.ClientPreface))
	_ = f.WriteSettings()
	for h, err := f.awaitEnd(); err == nil; h, err = f.awaitEnd() {
		_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: h.StreamID, BlockFragment: status200, EndHeaders: true})
		_ = f.WriteData(h.StreamID, true, body)
	}
}

func frugalHTTP2Client(t *testing.T, c net.Conn) (exchange func()) {
	f, getRoot, id := newFrugalFramer(c), []byte{0x82, 0x86, 0x84}, uint32(1) // :method, :scheme and :path from the static table
	_, _ = f.buffer.WriteString(http2.ClientPreface)
	_ = f.WriteSettings()
	return func() {
		_ = f.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: getRoot, EndHeaders: true, EndStream: true})
		if h, err := f.awaitEnd(); err != nil || h.Type != http2.FrameData || h.StreamID != id || int(h.Length) != len("ok") {
			t.Fatalf("stream %d: %v, %v", id, h.String(), err)
		}
		id += 2
	}
}
