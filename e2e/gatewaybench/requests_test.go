//go:build bench

package gatewaybench

import (
	"errors"
	"math"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// exchange is the sizes of a request and of its answer in bytes. Each fits into a new socket's buffer.
type exchange struct{ request, answer int }

// serve is an endpoint's loop that answers each whole request.
func (x exchange) serve(listener int) error {
	clients, err := newSockets()
	if err != nil {
		return err
	}
	defer clients.close()
	if err := clients.add(listener); err != nil {
		return err
	}
	buf, heard := make([]byte, max(x.request, x.answer)), map[int]int{}
	for {
		ready, err := clients.wait(time.Hour)
		if err != nil {
			return err
		}
		for _, e := range ready {
			fd := int(e.Fd)
			if fd == listener {
				if err := clients.accept(listener); err != nil {
					return err
				}
				continue
			}
			n, _ := hear(fd, buf)
			if heard[fd] += n; n == 0 {
				delete(heard, fd)
				hangUp(fd)
			} else if heard[fd] == x.request {
				_ = say(fd, buf[:x.answer]) // a client that is gone is read next
			}
		}
	}
}

// load is a number of clients, each of which makes one exchange on a new connection.
type load struct {
	exchange
	clients int
	// every is the interval at which clients are due, whether earlier ones have their answers or not. Each is
	// timed from then, and leaves with its answer. 0 is a burst: clients connect as fast as one thread can, are
	// timed from their connect(), and leave when all have an answer.
	every time.Duration
	// ramp is the time in which the rate of clients rises evenly from nothing to that of every.
	ramp time.Duration
	// timeout is how long answers are waited for after the last client has begun.
	timeout time.Duration
}

// due is when client i starts, from the load's beginning.
func (l load) due(i int) time.Duration {
	unramped := time.Duration(i) * l.every
	if unramped < l.ramp/2 {
		return time.Duration(math.Sqrt(2 * float64(unramped) * float64(l.ramp)))
	}
	return unramped + l.ramp/2
}

// result is what became of a load's clients.
type result struct {
	took    []time.Duration // by each client, in the order of their start, to its answer's last byte; never if it failed
	offered time.Duration   // from the first client's start to the last one's
}

func (r result) failed() (n int) {
	for _, took := range r.took {
		if took == never {
			n++
		}
	}
	return n
}

func (r result) percentile(p int) time.Duration {
	return slices.Sorted(slices.Values(r.took))[len(r.took)*p/100]
}

// offer runs a load against an address, from the west.
func (w *world) offer(address string, l load) result {
	w.t.Helper()
	poll, err := newSockets()
	if err != nil {
		w.t.Fatal(err)
	}
	d := &driver{sockets: poll, load: l, to: sockaddr(address), open: map[int]*request{}, buf: make([]byte, max(l.request, l.answer))}
	defer d.leave()
	if err := w.west.do(d.run); err != nil {
		w.t.Fatal(err)
	}
	return d.result
}

// driver is the loop of a load's clients.
type driver struct {
	*sockets
	load
	result
	to      *unix.SockaddrInet4
	open    map[int]*request // by socket
	waiting int              // clients that have neither an answer nor an error
	buf     []byte
}

type request struct {
	index int
	since time.Time
	heard int // bytes of the answer
}

func (d *driver) run() error {
	began := time.Now()
	due := func() time.Time { return began.Add(d.due(len(d.took))) }
	for {
		for len(d.took) < d.clients && time.Until(due()) <= 0 {
			if err := d.begin(due()); err != nil {
				return err
			}
			d.offered = time.Since(began)
		}
		until := due()
		if len(d.took) == d.clients {
			if until = began.Add(d.offered + d.timeout); d.waiting == 0 || time.Until(until) <= 0 {
				return nil
			}
		}
		ready, err := d.wait(time.Until(until))
		if err != nil {
			return err
		}
		for _, e := range ready {
			if err := d.advance(e); err != nil {
				return err
			}
		}
	}
}

func (d *driver) begin(due time.Time) error {
	if d.every == 0 {
		due = time.Now()
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	d.open[fd] = &request{index: len(d.took), since: due}
	d.took, d.waiting = append(d.took, never), d.waiting+1
	if err := connect(fd, d.to); err != nil {
		return err
	}
	return d.ask(unix.EPOLL_CTL_ADD, fd)
}

// ask sends the request and watches for the answer, or for being connected if the client is not yet.
func (d *driver) ask(how, fd int) error {
	if errors.Is(say(fd, d.buf[:d.request]), unix.EAGAIN) {
		return d.watch(how, fd, unix.EPOLLOUT)
	}
	return d.watch(how, fd, unix.EPOLLIN) // another error is read there
}

// advance goes on with a client whose socket is ready.
func (d *driver) advance(e unix.EpollEvent) error {
	fd := int(e.Fd)
	if e.Events&unix.EPOLLOUT != 0 {
		return d.ask(unix.EPOLL_CTL_MOD, fd)
	}
	r := d.open[fd]
	n, _ := hear(fd, d.buf)
	if r.heard += n; n > 0 && r.heard < d.answer {
		return nil
	}
	if r.heard == d.answer {
		d.took[r.index] = time.Since(r.since)
	}
	d.waiting--
	if d.every == 0 {
		return d.watch(unix.EPOLL_CTL_DEL, fd, 0)
	}
	delete(d.open, fd)
	hangUp(fd)
	return nil
}

func (d *driver) leave() {
	for fd := range d.open {
		hangUp(fd)
	}
	d.close()
}
