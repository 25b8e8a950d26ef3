package egress

import (
	"io"
	"net/http"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
)

// flood is an endpoint that answers GET without end, and how much it could write.
func flood(t *testing.T, enough int64) (address string, written *atomic.Int64) {
	t.Helper()
	written = new(atomic.Int64)
	return says(t, "a", func(w http.ResponseWriter, r *http.Request) {
		for chunk := make([]byte, 64<<10); r.Method == http.MethodGet && written.Load() <= enough; {
			n, err := w.Write(chunk)
			if written.Add(int64(n)); err != nil {
				return
			}
		}
	}), written
}

// neglect opens streams on one connection of HTTP/2 and reads none of them.
func neglect(t *testing.T, address string, streams int) *http.Client {
	t.Helper()
	c := browser(t, true)
	c.Transport.(*http.Transport).HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerConnection: 1 << 20, MaxReceiveBufferPerStream: 64 << 10}
	for range streams {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address, nil)
		if err != nil {
			t.Fatal(err)
		}
		res, err := c.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = res.Body.Close() })
	}
	return c
}

// settled waits until nothing more goes in.
func settled(n *atomic.Int64) int64 {
	for last := int64(-1); last != n.Load(); {
		last = n.Load()
		<-time.After(300 * time.Millisecond)
	}
	return n.Load()
}

func TestASlowClientOfHTTP2HoldsABoundedPartOfItsAnswers(t *testing.T) {
	const bound = 40 << 20 // a link's window, and what sockets and the client take
	endpoint, written := flood(t, bound)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: endpoint})
	neglect(t, r.address, 50)
	if got := settled(written); got > bound {
		t.Errorf("the endpoint could write more than %d MiB to nobody", got>>20)
	}
}

// A few such clients would fill the memory, and take all other clients of the gateway along.
func TestSlowClientsOfHTTP2TogetherHoldABoundedPartOfTheMemory(t *testing.T) {
	const heldPart, heldEach = 4, 64 << 10
	const limit, clients = 64 << 20, 24 // each with a window of 1 MiB
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	endpoint, written := flood(t, 1<<30)
	r := newRig(t, httpRoute, nil, &far{name: "a", dedicated: true, endpoint: endpoint})
	for range clients {
		neglect(t, r.address, 1)
	}
	eventually(t, "answers to pile up", func() bool { return httpproxy.Memory.Held() >= limit/heldPart/2 })
	settled(written)
	if got := httpproxy.Memory.Held(); got < limit/heldPart/2 || got > limit/heldPart+clients*2*heldEach {
		t.Errorf("%d KiB are held, want at most %d, and a little for each client", got>>10, limit/heldPart>>10)
	}
	if _, got := ask(t, browser(t, true), http.MethodPost, "http://"+r.address, "x"); got != "a" {
		t.Errorf("another client gets %q", got)
	}
}

// An error in the count would add up.
func TestNothingIsHeldOfWhatWasTaken(t *testing.T) {
	long := strings.Repeat("long ", 100_000)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, long, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })})
	c := browser(t, true)
	for range 20 {
		if _, got := ask(t, c, http.MethodPost, "http://"+r.address, long); got != long+long {
			t.Fatalf("%d bytes came back", len(got))
		}
	}
	eventually(t, "empty count", func() bool { return httpproxy.Memory.Held() == 0 })
}

// They share the ingress's connection to the pod.
func TestClientsThatReadNothingStallNoOther(t *testing.T) {
	const streams = 300
	endpoint, written := flood(t, 1<<30)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: endpoint})
	neglect(t, r.address, streams)
	settled(written)
	if got := httpproxy.Memory.Held(); got > streams*64<<10 {
		t.Errorf("%d KiB are held, want at most 64 for each stream", got>>10)
	}
	if _, got := ask(t, browser(t, true), http.MethodPost, "http://"+r.address, "x"); got != "a" {
		t.Errorf("another client gets %q", got)
	}
}
