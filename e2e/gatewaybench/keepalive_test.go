//go:build bench

package gatewaybench

import (
	"cmp"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// What stays connected, and how much it says.
const talkers, talkRate, talkLen = 64, 2000, 1 << 10

// TestBenchKeepalive: 64 connections that stay, 1 KiB there and back at 2,000 a second in
// all, whether the last answer has come or not.
//
// A tail is a matter of few requests, and the machine has bad seconds. So the pairs change
// every tenth of a second, and a round is 10,000 requests of each.
func TestBenchKeepalive(t *testing.T) { keptConnections(t, loopback, "keepalive") }

// TestBenchKeepaliveSame is the same with all on one core.
func TestBenchKeepaliveSame(t *testing.T) {
	stayOn(t, 1)
	keptConnections(t, place{ip: loopback.ip, core: "1"}, "keepalive_same")
}

func keptConnections(t *testing.T, proxies place, name string) {
	w := newWorld(t, proxies, proxies)
	w.endpoint = w.answering()
	cpu, p50, p999 := w.keepalive([]*pair{w.causeway(), w.haproxy(), w.nginx(), w.direct()})
	cpu.print(name+"_cpu", "us")
	p50.print(name+"_p50", "us")
	p999.print(name+"_p999", "us")
	cpu.compare(name+"_cpu_ratio", lessIsBetter)
	p999.compare(name+"_p999_ratio", lessIsBetter)
}

func (w *world) keepalive(pairs []*pair) (cpu, p50, p999 costs) {
	cpu, p50, p999 = costs{}, costs{}, costs{}
	var talks []*talk
	for _, p := range pairs {
		talks = append(talks, w.newTalk(p))
	}
	for range *rounds {
		for range 50 {
			for _, i := range rand.Perm(len(talks)) { // in step with nobody's timers
				if err := talks[i].ask(talkRate / 10); err != nil {
					w.t.Fatalf("%s: %v", pairs[i].name, err)
				}
			}
		}
		for _, k := range talks {
			slices.Sort(k.took)
			n := len(k.took)
			cpu.add(k.pair, float64(k.cpu.Microseconds())/float64(n))
			p50.add(k.pair, float64(k.took[n/2].Microseconds()))
			p999.add(k.pair, float64(k.took[n*999/1000].Microseconds()))
			k.took, k.cpu = k.took[:0], 0
		}
	}
	return cpu, p50, p999
}

// talk is the clients that stay on one pair.
type talk struct {
	*sockets
	pair    *pair
	fds     []int
	clients map[int]*talker
	next    int // counts requests, which go round the clients
	buf     [talkLen]byte

	took []time.Duration // by each request, from the moment when it was due
	cpu  time.Duration   // the pair's, for these
}

type talker struct {
	due   []time.Time // of the requests that have no whole answer yet
	heard int         // bytes of the first one's
}

// newTalk returns once each client has been served a byte.
func (w *world) newTalk(p *pair) *talk {
	w.t.Helper()
	c := w.newCrowd(p.address, talkers)
	w.t.Cleanup(c.leave)
	if took, err := c.answers(); len(took) < talkers {
		w.t.Fatalf("%s: %d of %d clients are served: %v", p.name, len(took), talkers, err)
	}
	k := &talk{sockets: c.sockets, pair: p, clients: map[int]*talker{}}
	for fd := range c.began {
		if err := k.watch(unix.EPOLL_CTL_MOD, fd, unix.EPOLLIN); err != nil {
			w.t.Fatal(err)
		}
		k.fds, k.clients[fd] = append(k.fds, fd), &talker{}
	}
	return k
}

// ask sends n requests at talkRate, and returns when all are answered.
func (k *talk) ask(n int) error {
	before, want := k.pair.cpu(), len(k.took)+n
	for due := time.Now(); len(k.took) < want; {
		for ; n > 0 && time.Until(due) <= 0; n, due = n-1, due.Add(time.Second/talkRate) {
			fd := k.fds[k.next%talkers]
			k.next++
			k.clients[fd].due = append(k.clients[fd].due, due)
			if err := say(fd, k.buf[:]); err != nil {
				return err
			}
		}
		patience := burstPatience
		if n > 0 {
			patience = time.Until(due)
		}
		ready, err := k.wait(patience)
		if err != nil || len(ready) == 0 && n == 0 {
			return cmp.Or(err, os.ErrDeadlineExceeded)
		}
		for _, e := range ready {
			if err := k.listen(int(e.Fd)); err != nil {
				return err
			}
		}
	}
	k.cpu += k.pair.cpu() - before
	return nil
}

func (k *talk) listen(fd int) error {
	c := k.clients[fd]
	n, err := hear(fd, k.buf[c.heard:])
	if n == 0 {
		return cmp.Or(err, io.EOF)
	}
	if c.heard += n; c.heard == talkLen {
		k.took = append(k.took, time.Since(c.due[0]))
		c.due, c.heard = slices.Delete(c.due, 0, 1), 0
	}
	return nil
}
