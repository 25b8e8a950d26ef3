package tunnel

import (
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// lane is one direction of a connection: in order, and never lost but late, since a lost
// segment waits for its retransmission timer (RFC 6298 with Linux's least of 200 ms),
// which doubles.
type lane struct {
	mu     sync.Mutex
	rng    *rand.Rand
	loss   float64
	oneWay time.Duration
	last   time.Time
	in     []byte
	closed bool
	more   chan struct{} // buffer 1, full = already told
}

func newLane(seed uint64, loss float64, oneWay time.Duration) *lane {
	return &lane{rng: rand.New(rand.NewPCG(seed, 7)), loss: loss, oneWay: oneWay, more: make(chan struct{}, 1)} //nolint:gosec // a simulation
}

func (l *lane) send(p []byte, end bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := time.Now().Add(l.oneWay)
	for rto := 2*l.oneWay + 200*time.Millisecond; l.rng.Float64() < l.loss; rto *= 2 {
		at = at.Add(rto)
	}
	if !at.After(l.last) {
		at = l.last.Add(1)
	}
	l.last = at
	time.AfterFunc(time.Until(at), func() {
		l.mu.Lock()
		l.in, l.closed = append(l.in, p...), l.closed || end
		l.mu.Unlock()
		select {
		case l.more <- struct{}{}:
		default:
		}
	})
}

// lossy is one end of a connection of two lanes.
type lossy struct {
	net.Conn // nil: addresses are not asked for
	in, out  *lane
	once     sync.Once
	done     chan struct{}
}

func (c *lossy) Read(p []byte) (int, error) {
	for {
		c.in.mu.Lock()
		n := copy(p, c.in.in)
		c.in.in = c.in.in[n:]
		closed := c.in.closed
		c.in.mu.Unlock()
		switch {
		case n > 0:
			return n, nil
		case closed:
			return 0, io.EOF
		}
		select {
		case <-c.in.more:
		case <-c.done:
			return 0, net.ErrClosed
		}
	}
}

func (c *lossy) Write(p []byte) (int, error) {
	c.out.send(append([]byte(nil), p...), false)
	return len(p), nil
}

func (c *lossy) Close() error {
	c.once.Do(func() { close(c.done); c.out.send(nil, true) })
	return nil
}

func (c *lossy) SetReadDeadline(time.Time) error  { return nil } // nobody is silent for ever here
func (c *lossy) SetWriteDeadline(time.Time) error { return nil }
