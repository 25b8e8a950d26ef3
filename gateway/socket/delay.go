package socket

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// delayedRead is the most that a delay line takes from the kernel at once.
	delayedRead = 16 << 10
	// chunkOverhead is what a chunk counts for beside its bytes, so that tiny ones are bounded too.
	chunkOverhead = 64
)

// delayLine holds what has arrived on a connection until it is due.
type delayLine struct {
	conn  *Conn
	by    func() time.Duration
	limit int

	mu      sync.Mutex
	changed sync.Cond
	chunks  []chunk
	size    int
	filling bool // fill is the connection's reader
	closed  bool
}

// chunk is the result of one read: data or an error.
type chunk struct {
	data []byte
	err  error
	due  time.Time
}

func (l *delayLine) read(p []byte) (int, error) {
	if !l.start() {
		l.conn.delayed.Store(nil)
		return l.conn.Read(p)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && (len(l.chunks) == 0 || time.Now().Before(l.chunks[0].due)) {
		l.wait()
	}
	if l.closed {
		return 0, fail("read", net.ErrClosed)
	}
	first := &l.chunks[0]
	n, err := copy(p, first.data), first.err
	first.data, l.size = first.data[n:], l.size-n
	if len(first.data) == 0 {
		*first = chunk{}
		l.chunks, l.size = l.chunks[1:], l.size-chunkOverhead
	}
	l.changed.Broadcast()
	return n, err
}

// start sees to it that a chunk will come. It returns false if the delay is over and nothing is under way.
func (l *delayLine) start() bool {
	lasts := l.by() > 0
	l.mu.Lock()
	defer l.mu.Unlock()
	if lasts && !l.filling && len(l.chunks) == 0 {
		l.filling = true
		go l.fill()
	}
	return l.filling || len(l.chunks) > 0
}

// wait waits for a change, or until the first chunk is due. The caller holds the lock.
func (l *delayLine) wait() {
	if len(l.chunks) > 0 {
		defer time.AfterFunc(time.Until(l.chunks[0].due), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.changed.Broadcast()
		}).Stop()
	}
	l.changed.Wait()
}

// fill reads the connection until that fails, or the delay is over.
func (l *delayLine) fill() {
	buf := make([]byte, delayedRead)
	for more := true; more; {
		n, err := 0, l.conn.Await()
		if err == nil {
			n, err = l.conn.Take(buf)
		}
		if errors.Is(err, unix.EAGAIN) {
			continue
		}
		var delay time.Duration
		if !errors.Is(err, net.ErrClosed) && !errors.Is(err, os.ErrDeadlineExceeded) { // those have not crossed the network
			delay = l.by()
		}
		more = err == nil && delay > 0
		l.add(chunk{data: slices.Clone(buf[:n]), err: err, due: time.Now().Add(delay)}, more)
	}
}

// add queues a chunk and, if more are to follow, waits until the line has capacity for them.
func (l *delayLine) add(c chunk, more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.chunks, l.size, l.filling = append(l.chunks, c), l.size+len(c.data)+chunkOverhead, more
	l.changed.Broadcast()
	for more && l.size >= l.limit && !l.closed {
		l.changed.Wait()
	}
}

func (l *delayLine) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.changed.Broadcast()
}
