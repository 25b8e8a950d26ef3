package h2

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

type pipe struct{ net.Conn }

func (pipe) CloseWrite() error { return nil }

var (
	get     = Fields{{Name: ":method", Value: "GET"}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: "/"}}
	success = Fields{{Name: ":status", Value: "200"}}
)

// pair is a client and a server of ours, in a bubble.
type pair struct {
	client, server *Conn
	requests       chan *Stream
	memory         Memory
}

func (p *pair) config() Config {
	return Config{MaxStreams: 4, MaxHeader: 64 << 10, StreamWindow: 64 << 10, ConnWindow: 1 << 20, Memory: &p.memory}
}

// serve starts the server, and returns the client's end.
func (p *pair) serve(t *testing.T, preface bool) net.Conn {
	near, far := net.Pipe()
	p.requests = make(chan *Stream, 100)
	cfg := p.config()
	cfg.OnStream = func(s *Stream) { p.requests <- s }
	p.server = New(pipe{far}, cfg)
	go func() {
		if preface {
			io.CopyN(io.Discard, far, int64(len(http2.ClientPreface)))
		}
		p.server.Run()
	}()
	t.Cleanup(func() { near.Close(); time.Sleep(2 * closeWait) })
	return near
}

func newPair(t *testing.T) *pair {
	p := new(pair)
	cfg := p.config()
	cfg.Shared = true
	p.client = New(pipe{p.serve(t, true)}, cfg)
	go p.client.Run()
	synctest.Wait()
	return p
}

// open begins a request whose body is still to come.
func (p *pair) open(t *testing.T) (client, server *Stream) {
	t.Helper()
	client = p.client.NewStream()
	if err := client.Write(Part{Head: get}); err != nil {
		t.Fatal(err)
	}
	return client, <-p.requests
}

func readAll(s *Stream) (all Part, err error) {
	for !all.End && err == nil {
		var p Part
		p, err = s.Read()
		all = Part{append(all.Head, p.Head...), append(all.Data, p.Data...), p.Trailer, p.End}
	}
	return all, err
}

func TestLongMessagesArriveWholeAndNothingStaysHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		client, server := p.open(t)
		long := Fields{{Name: "long", Value: strings.Repeat("\x7e", 3*maxFrame), Sensitive: true}}
		body := bytes.Repeat([]byte("0123456789"), 300_000)
		go server.Write(Part{Head: success, Data: body, Trailer: long, End: true})
		got, err := readAll(client)
		if err != nil || !bytes.Equal(got.Data, body) || len(got.Trailer) != 1 || got.Trailer[0] != long[0] {
			t.Errorf("%d bytes, %d trailers, %v", len(got.Data), len(got.Trailer), err)
		}
		client.Close(http2.ErrCodeCancel)
		server.Close(http2.ErrCodeNo)
		if held := p.memory.Held(); held != 0 {
			t.Errorf("%d bytes are held", held)
		}
	})
}

func TestAResponseSurvivesTheResetThatEndsItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := newPair(t).open(t)
		server.Write(Part{Head: success, Data: []byte("early"), End: true})
		server.Close(http2.ErrCodeNo)
		synctest.Wait()
		if got, err := readAll(client); err != nil || string(got.Data) != "early" {
			t.Errorf("%q, %v", got.Data, err)
		}
		if client.Write(Part{Data: []byte("more")}) == nil {
			t.Error("the request goes on")
		}
	})
}

// Invariant 3.
func TestStreamsThatThePeerResetsCountUntilTheyAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		for range p.config().MaxStreams {
			client, _ := p.open(t)
			client.Close(http2.ErrCodeCancel)
		}
		s := p.client.NewStream()
		s.Write(Part{Head: get, End: true})
		if _, err := s.Read(); !errors.Is(err, ErrUnprocessed) {
			t.Errorf("one more stream ends with %v", err)
		}
	})
}

func TestShutdownLetsOpenStreamsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		client, server := p.open(t)
		reserved := p.client.NewStream()
		p.server.Shutdown()
		synctest.Wait()
		if err := reserved.Write(Part{Head: get}); !errors.Is(err, ErrUnprocessed) || p.client.Available() {
			t.Errorf("a new stream gets %v", err)
		}
		server.Write(Part{Head: success, End: true})
		server.Close(http2.ErrCodeNo)
		if got, err := readAll(client); err != nil || got.Head.Get(":status") != "200" {
			t.Errorf("%v, %v", got, err)
		}
	})
}

// shortOfMemory makes all that the test holds too much.
func (p *pair) shortOfMemory(duplex bool) {
	most := debug.SetMemoryLimit(-1) / memoryPart
	if duplex {
		most += most / 2
	}
	p.memory.held.Add(most)
}

func TestOnlyStalledStreamsOfASharedConnectionAreShed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.shortOfMemory(true)
		stalled, first := p.open(t)
		reading, second := p.open(t)
		for _, s := range []*Stream{first, second} {
			go s.Write(Part{Head: success, Data: make([]byte, 1<<20), End: true})
		}
		for range 3 {
			time.Sleep(memoryTimeout / 2)
			p.client.ShedStalled()
			reading.Read()
		}
		if _, err := readAll(stalled); !errors.Is(err, errMemory) {
			t.Errorf("the stalled stream ends with %v", err)
		}
		if _, err := readAll(reading); err != nil {
			t.Errorf("the other one ends with %v", err)
		}
	})
}

func TestAClientWhoseDataNobodyTakesIsGivenUpWhenMemoryIsShort(t *testing.T) {
	for _, short := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t)
			if short {
				p.shortOfMemory(false)
			}
			client, server := p.open(t)
			go client.Write(Part{Data: make([]byte, 1<<20), End: true})
			time.Sleep(2 * memoryTimeout)
			if _, err := readAll(server); errors.Is(err, errMemory) != short {
				t.Errorf("memory is short: %t; the request ends with %v", short, err)
			}
		})
	}
}

// Its window for the response lies behind what it sends, which waits for that response to be read.
func TestAnEchoGoesOnWhileOthersHoldAllThatTheyMay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.shortOfMemory(false)
		client, server := p.open(t)
		go client.Write(Part{Data: make([]byte, 4<<20), End: true})
		go func() {
			server.Write(Part{Head: success})
			for part, err := server.Read(); err == nil && server.Write(Part{Data: part.Data, End: part.End}) == nil && !part.End; {
				part, err = server.Read()
			}
		}()
		if got, err := readAll(client); err != nil || len(got.Data) != 4<<20 {
			t.Errorf("%d bytes came back, %v", len(got.Data), err)
		}
	})
}

func headers(w *http2.Framer, id uint32) {
	var block bytes.Buffer
	for _, f := range get {
		hpack.NewEncoder(&block).WriteField(f)
	}
	w.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block.Bytes(), EndHeaders: true})
}

func TestAPeerThatBreaksTheRulesIsToldHow(t *testing.T) {
	for name, c := range map[string]struct {
		say  func(*http2.Framer)
		want http2.ErrCode
	}{
		"data on an idle stream": {func(w *http2.Framer) { w.WriteData(1, false, nil) }, http2.ErrCodeProtocol},
		"an even stream":         {func(w *http2.Framer) { headers(w, 2) }, http2.ErrCodeProtocol},
		"a frame too large":      {func(w *http2.Framer) { w.WriteData(1, false, make([]byte, maxFrame+1)) }, http2.ErrCodeFrameSize},
		"a window too large":     {func(w *http2.Framer) { w.WriteWindowUpdate(0, math.MaxInt32) }, http2.ErrCodeFlowControl},
		"a second head":          {func(w *http2.Framer) { headers(w, 1); headers(w, 1) }, http2.ErrCodeProtocol},
		"data beyond the window": {func(w *http2.Framer) {
			headers(w, 1)
			for range 5 {
				w.WriteData(1, false, make([]byte, maxFrame))
			}
		}, http2.ErrCodeFlowControl},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn := new(pair).serve(t, false)
				go c.say(http2.NewFramer(conn, nil))
				if got := firstComplaint(t, conn); got != c.want {
					t.Errorf("%v, want %v", got, c.want)
				}
			})
		})
	}
}

func firstComplaint(t *testing.T, conn net.Conn) http2.ErrCode {
	for r := http2.NewFramer(nil, conn); ; {
		switch f, err := r.ReadFrame(); f := f.(type) {
		case nil:
			t.Fatal(err)
		case *http2.GoAwayFrame:
			return f.ErrCode
		case *http2.RSTStreamFrame:
			return f.ErrCode
		}
	}
}

// Invariant 4.
func TestAPeerThatPingsAndNeverReadsLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := http2.NewFramer(new(pair).serve(t, false), nil)
		for sent := 0; w.WritePing(false, [8]byte{}) == nil; sent += 17 {
			if sent > 2*maxQueue {
				t.Fatal("it is still read")
			}
		}
	})
}

type script struct {
	io.Reader
	io.Writer
}

func (script) Close() error      { return nil }
func (script) CloseWrite() error { return nil }

// FuzzServer reads any bytes as a client's frames: nothing may panic, hang or stay held.
func FuzzServer(f *testing.F) {
	var seed bytes.Buffer
	w := http2.NewFramer(&seed, nil)
	w.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1})
	headers(w, 1)
	w.WriteDataPadded(1, false, []byte("data"), make([]byte, 3))
	w.WriteWindowUpdate(1, 5)
	headers(w, 3)
	w.WriteRSTStream(3, http2.ErrCodeCancel)
	w.WriteData(1, true, nil)
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, frames []byte) {
		var p pair
		var streams []*Stream
		cfg := p.config()
		cfg.OnStream = func(s *Stream) { streams = append(streams, s) }
		New(script{bytes.NewReader(frames), io.Discard}, cfg).Run()
		for _, s := range streams {
			if got, _ := readAll(s); len(got.Head) == 0 {
				t.Error("a stream has no head")
			}
			s.Close(http2.ErrCodeCancel)
		}
		if held := p.memory.Held(); held != 0 || len(streams) > cfg.MaxStreams {
			t.Errorf("%d bytes are held, of %d streams", held, len(streams))
		}
	})
}
