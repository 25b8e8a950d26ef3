package worker

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// linger is how long a goroutine waits for more work at least.
	linger = 2 * time.Second
	// maxIdle bounds how many wait, with 8 KiB each: as many as a path keeps idle tunnels.
	maxIdle = 1024
)

// Pool is the goroutines that wait for work. The zero value is ready; nil keeps none.
type Pool struct {
	mu sync.Mutex
	// idle has the one last that has worked last. Whoever takes a channel out sends to it once, or
	// closes it; buffer 1.
	idle   []chan func()
	unused int         // how many of them have waited since the timer was set
	timer  *time.Timer // of trim; nil is none
	closed bool
}

// Go calls f on another goroutine, as the go statement does.
func (p *Pool) Go(f func()) {
	if next := p.take(); next != nil {
		next <- f
		return
	}
	go p.work(f)
}

func (p *Pool) take() chan func() {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 {
		return nil
	}
	next := p.idle[last]
	p.idle, p.unused = p.idle[:last], min(p.unused, last)
	return next
}

func (p *Pool) work(f func()) {
	for next := make(chan func(), 1); f != nil; f = <-next {
		Deepen() // each time: the collector shrinks the stacks of those who wait
		f()
		if !p.keep(next) {
			return
		}
	}
}

// keep says whether a goroutine shall wait at next.
func (p *Pool) keep(next chan func()) bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.idle) == maxIdle {
		return false
	}
	p.idle = append(p.idle, next)
	if p.timer == nil {
		p.watch()
	}
	return true
}

func (p *Pool) watch() { p.unused, p.timer = len(p.idle), time.AfterFunc(linger, p.trim) }

// trim ends those that nobody has needed.
func (p *Pool) trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dismiss(p.unused)
	if p.timer = nil; len(p.idle) > 0 {
		p.watch()
	}
}

func (p *Pool) dismiss(n int) {
	for _, next := range p.idle[:n] {
		close(next)
	}
	p.idle, p.unused = slices.Delete(p.idle, 0, n), 0
}

// Close ends the goroutines that wait, and all others with their work. Go still works.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.dismiss(len(p.idle))
}

// Deepen makes a goroutine's stack as large as a write will need, 8 KiB, while nothing lies on
// it: to move it with the frames of half a write costs several times as much as to begin one.
func Deepen() { frame(false) }

// frame has room on the stack whether it is used or not; unused, it need not be cleared.
//
//go:noinline
func frame(used bool) {
	if used {
		var room [4 << 10]byte
		runtime.KeepAlive(&room)
	}
}
