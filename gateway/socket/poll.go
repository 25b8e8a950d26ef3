package socket

import (
	"errors"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// all are this process's connections.
var all poll

// poll waits for connections. It has an epoll of its own, which Go's poller takes for one more file.
type poll struct {
	mu      sync.RWMutex
	epoll   int
	file    *os.File // is epoll; nil before the first connection
	conns   []*Conn  // by descriptor
	n       int      // how many
	running bool
	aging   bool                 // somebody will look after those that are young
	got     [128]unix.EpollEvent // run's
}

// What is watched of a connection: whether it can be written to only once it could not, for a new one
// always can, and saying so would wake somebody up.
const incoming = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLPRI | unix.EPOLLET

// add makes a connection of a socket that does not block.
func (p *poll) add(c *Conn) error {
	c.in.init()
	c.out.init()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.file == nil {
		if err := p.open(); err != nil {
			return err
		}
	}
	for c.fd >= len(p.conns) {
		p.conns = append(p.conns, make([]*Conn, max(64, len(p.conns)))...)
	}
	p.conns[c.fd], c.watched = c, incoming
	if err := watch(p.epoll, unix.EPOLL_CTL_ADD, c.fd, incoming); err != nil {
		p.conns[c.fd] = nil
		return err
	}
	if c.age == young && !p.aging {
		p.aging = true
		time.AfterFunc(quiet, p.grow)
	}
	if p.n++; !p.running {
		p.running = true
		go p.run()
	}
	return nil
}

func (p *poll) open() error {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, true); err != nil { // what os.NewFile goes by
		return errors.Join(os.NewSyscallError("fcntl", err), unix.Close(fd))
	}
	widen(fd)
	p.epoll, p.file = fd, os.NewFile(uintptr(fd), "epoll")
	return nil
}

// widen has the kernel make room for 16,384 descriptors now, 128 KiB, by a copy of one. Each time that
// its table doubles, every thread that wants a descriptor waits for some 10 ms (synchronize_rcu):
// six times in a first burst of clients.
func widen(fd int) {
	for last := 1<<14 - 1; last > fd; last /= 2 { // the process may not have as many
		if copied, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, last); err == nil {
			shut(copied)
			return
		}
	}
}

// drop closes a connection's descriptor.
func (p *poll) drop(c *Conn) {
	p.mu.Lock()
	p.conns[c.fd] = nil
	p.n--
	if p.n == 0 {
		_ = p.file.SetReadDeadline(time.Unix(1, 0))
	}
	p.mu.Unlock()
	c.endInOrder()
	if c.lasts {
		unwatch(p.epoll, c.fd) // else the kernel does, with the last descriptor
	}
	if c.file != nil {
		_ = c.file.Close() // which ends the wait of its reader
		return
	}
	shut(c.fd)
}

// run tells connections of what happens, until there are none.
func (p *poll) run() {
	raw, err := p.file.SyscallConn()
	for err == nil && p.goesOn() {
		_ = raw.Read(func(uintptr) bool { p.look(); return false })
	}
}

func (p *poll) goesOn() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.file.SetReadDeadline(time.Time{})
	p.running = p.n > 0
	return p.running
}

// clogged has a writer told once its connection takes more.
func (p *poll) clogged(c *Conn) error {
	if c.clogged {
		return nil
	}
	c.clogged = true
	return p.rewatch(c, unix.EPOLLOUT, 0)
}

// rewatch changes what is watched of a connection, whose descriptor the caller holds.
func (p *poll) rewatch(c *Conn, more, less uint32) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.watched = c.watched&^less | more
	return watch(p.epoll, unix.EPOLL_CTL_MOD, c.fd, c.watched) // which tells at once of what is so already
}

// look tells of all that has happened.
func (p *poll) look() {
	for n := len(p.got); n == len(p.got); {
		n = happened(p.epoll, p.got[:])
		p.mu.RLock()
		for _, e := range p.got[:n] {
			c := p.conns[e.Fd]
			if c == nil {
				continue
			}
			odd := e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR|unix.EPOLLPRI) != 0
			if odd || e.Events&unix.EPOLLIN != 0 {
				c.in.tell(odd)
			}
			if odd || e.Events&unix.EPOLLOUT != 0 {
				c.out.tell(odd)
			}
		}
		p.mu.RUnlock()
	}
}

// age is how long a connection has lasted that needs more options if it does: most have ended by then.
type age uint8

const (
	grown age = iota // it has them
	young
	older
)

// grow sets the options of those that have lasted since the last time.
func (p *poll) grow() {
	var lasting []*Conn
	p.mu.Lock()
	p.aging = false
	for _, c := range p.conns {
		switch {
		case c == nil || c.age == grown:
		case c.age == young:
			c.age, p.aging = older, true
		default:
			c.age = grown
			lasting = append(lasting, c)
		}
	}
	if p.aging {
		time.AfterFunc(quiet, p.grow)
	}
	p.mu.Unlock()
	for _, c := range lasting {
		_ = c.do(keepAlive)
	}
}
