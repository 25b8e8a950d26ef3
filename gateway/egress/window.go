package egress

import (
	"context"
	"encoding/binary"
	"errors"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// heldPart of the memory budget is what all HTTP/2 connections together may hold of bodies that nobody
// has taken yet; then each gets no more than heldEach. Clients that read slowly fill their own windows, and
// not the gateway.
const heldPart, heldEach = 4, 64 << 10

// maxFrame is the largest frame that peers may send, the protocol's default (RFC 9113, section 4.2) instead of
// net/http's 1 MiB. It must be well below heldEach: a frame counts from its header on, and is taken only whole.
const maxFrame = 16 << 10

// heldPause is how long a connection that holds too much is left alone before it is looked at again, and
// heldPatience how long none of that may be taken until it is given up, so that there is room for others.
const heldPause, heldPatience = 20 * time.Millisecond, 10 * time.Second

var errHeld = errors.New("memory is short, and nobody takes what was sent")

// held is what all HTTP/2 connections hold.
type held struct{ bytes atomic.Int64 }

// full says whether that is all they may. There is half as much again for connections that carry much
// in both directions: the allowance for our answers lies behind their DATA, and what is held of them
// may be waiting for just those answers to be read.
func (h *held) full(duplex bool) bool {
	most := debug.SetMemoryLimit(-1) / heldPart
	if duplex {
		most += most / 2
	}
	return h.bytes.Load() >= most
}

// firstWindow is what may be sent before the peer has allowed anything (RFC 9113, section 6.9.2).
const firstWindow = 1<<16 - 1

// window knows how much of what an HTTP/2 peer has sent is still held here: its DATA, less what net/http has
// allowed it anew since. Every byte of the connection has to go through it.
type window struct {
	all *held

	mu      sync.Mutex
	in, out frames
	open    bool // the first allowance has gone out: it is the window itself
	over    bool
	held    int64
	said    int64 // our own DATA
}

// newWindow is for a connection whose preface we send, or the peer does.
func newWindow(all *held, ours bool) *window {
	w := &window{all: all}
	if ours {
		w.out.skip = len(preface)
	} else {
		w.in.skip = len(preface)
	}
	return w
}

// received takes what the peer has sent. A nil window is HTTP/1's, which holds next to nothing.
func (w *window) received(p []byte) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for kind, _, n := w.in.next(&p); kind != noFrame; kind, _, n = w.in.next(&p) {
		if kind == dataFrame {
			w.add(n)
		}
	}
}

// sent takes what is sent to it.
func (w *window) sent(p []byte) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for kind, stream, n := w.out.next(&p); kind != noFrame; kind, stream, n = w.out.next(&p) {
		if kind == dataFrame {
			w.said += n
		}
		if kind != windowUpdate || stream != 0 {
			continue
		}
		if w.open {
			w.add(-n)
		}
		w.open = true
	}
}

func (w *window) add(n int64) {
	if !w.over {
		w.held += n
		w.all.bytes.Add(n)
	}
}

// wait returns when the peer may send more, or life has ended.
func (w *window) wait(life context.Context) error {
	if w == nil {
		return nil
	}
	last, since := w.now(), time.Now()
	for n := last; n >= heldEach && w.all.full(w.duplex()) && life.Err() == nil; n = w.now() {
		if n != last {
			last, since = n, time.Now()
		}
		if time.Since(since) >= heldPatience {
			return errHeld
		}
		pause(life, heldPause)
	}
	return nil
}

// duplex says whether we have sent so much that we may be waiting for the peer's allowance.
func (w *window) duplex() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.said >= firstWindow
}

func (w *window) now() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.held
}

// end is called when the connection has ended.
func (w *window) end() {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.add(-w.held)
	w.over = true
}

// The types of frames that matter here (RFC 9113, section 6).
const dataFrame, windowUpdate, noFrame = 0, 8, -1

// frames finds the frames in one direction of a connection, however it is cut.
type frames struct {
	skip int      // bytes until the next header
	head [13]byte // that one, and the increment of a WINDOW_UPDATE
	have int
}

// next takes the next header from p: n is the payload's length, or the increment. At the end of p there is
// noFrame.
func (f *frames) next(p *[]byte) (kind int, stream uint32, n int64) {
	for len(*p) > 0 {
		if f.skip > 0 {
			k := min(f.skip, len(*p))
			f.skip, *p = f.skip-k, (*p)[k:]
			continue
		}
		want := 9
		if f.have >= 9 {
			want = len(f.head)
		}
		k := copy(f.head[f.have:want], *p)
		f.have, *p = f.have+k, (*p)[k:]
		if f.have < want || want == 9 && f.head[3] == windowUpdate {
			continue
		}
		length := int(f.head[0])<<16 | int(f.head[1])<<8 | int(f.head[2])
		f.skip, f.have, n = length-(want-9), 0, int64(length)
		if want > 9 {
			n = int64(binary.BigEndian.Uint32(f.head[9:]) & 0x7fffffff)
		}
		return int(f.head[3]), binary.BigEndian.Uint32(f.head[5:]) & 0x7fffffff, n
	}
	return noFrame, 0, 0
}
