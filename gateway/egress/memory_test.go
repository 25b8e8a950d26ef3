package egress

import (
	"errors"
	"io"
	"math"
	"net/http"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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
	const bound = 40 << 20 // maxUnread, and what sockets and the client take
	endpoint, written := flood(t, bound)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: endpoint})
	neglect(t, r.address, 50)
	if got := settled(written); got > bound {
		t.Errorf("the endpoint could write more than %d MiB to nobody", got>>20)
	}
}

// A few such clients would fill the memory, and take all other clients of the gateway along.
func TestSlowClientsOfHTTP2TogetherHoldABoundedPartOfTheMemory(t *testing.T) {
	const limit, clients = 64 << 20, 24 // each with a window of 1 MiB
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	endpoint, written := flood(t, 1<<30)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: endpoint})
	for range clients {
		neglect(t, r.address, 1)
	}
	settled(written)
	if got := r.egress.held.bytes.Load(); got < limit/heldPart/2 || got > limit/heldPart+clients*2*heldEach {
		t.Errorf("%d KiB are held, want at most %d, and a little for each client", got>>10, limit/heldPart>>10)
	}
	if _, got := ask(t, browser(t, true), http.MethodPost, "http://"+r.address, "x"); got != "a" {
		t.Errorf("another client gets %q", got)
	}
}

func TestWhoTakesNothingWhileMemoryIsShortIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWindow(new(held), true)
		w.add(heldEach)
		if err := w.wait(t.Context()); err != nil {
			t.Errorf("with room for all: %v", err)
		}
		w.add(math.MaxInt64 / 2)
		began := time.Now()
		time.AfterFunc(heldPatience-time.Second, func() { w.mu.Lock(); defer w.mu.Unlock(); w.add(-1) })
		if err := w.wait(t.Context()); !errors.Is(err, errHeld) || time.Since(began) < 2*heldPatience-time.Second {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

// What is held is counted from the frames alone: an error would add up.
func TestNothingIsHeldOfWhatWasTaken(t *testing.T) {
	long := strings.Repeat("long ", 100_000)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, long, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })})
	c := browser(t, true)
	for range 20 {
		if _, got := ask(t, c, http.MethodPost, "http://"+r.address, long); got != long+long {
			t.Fatalf("%d bytes came back", len(got))
		}
	}
	const unsaid = 4 << 10 // net/http allows anew what has added up to that
	eventually(t, "end of what is held", func() bool { return r.egress.held.bytes.Load() <= 2*unsaid })
	c.CloseIdleConnections()
	eventually(t, "empty count", func() bool { return r.egress.held.bytes.Load() == 0 })
}

// Its allowance for the answer lies behind what it sends, which waits for that answer to be read.
func TestAClientThatSendsAndReadsMuchGoesOnWhileOthersHoldAllThatTheyMay(t *testing.T) {
	const limit = 256 << 20
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "", func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })})
	r.egress.held.bytes.Add(limit / heldPart)
	long := strings.Repeat("long", 4<<20)
	if _, got := ask(t, neglect(t, r.address, 0), http.MethodPost, "http://"+r.address, long); got != long {
		t.Errorf("%d bytes came back", len(got))
	}
}

// Nobody can take a part of a frame: a connection that was stopped within one would stand for ever.
func TestAClientThatLikesLargeFramesGoesOnWhileOthersHoldAllThatTheyMay(t *testing.T) {
	const limit = 256 << 20
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(limit))
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })})
	c := browser(t, true)
	ask(t, c, http.MethodGet, "http://"+r.address, "") // it has our SETTINGS now
	r.egress.held.bytes.Add(limit / heldPart)
	if _, got := ask(t, c, http.MethodPost, "http://"+r.address, strings.Repeat("long", 128<<10)); got != "a" {
		t.Errorf("the answer is %q", got)
	}
}
