package tunnel

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// loopback is both ends of a connection.
func loopback(t *testing.T) (near *socket.Conn, far *net.TCPConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	other, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	near, err = socket.Adopt(c.(*net.TCPConn))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = near.Close(), other.Close() })
	return near, other.(*net.TCPConn)
}

// An endpoint's machine loses its power: both gateways and the tunnel live on.
func TestAStreamIsResetWhenItsNearEndIsDead(t *testing.T) {
	start := time.Now()
	var later atomic.Int64
	now := func() time.Duration { return time.Since(start) + time.Second + time.Duration(later.Load()) }
	endpoint, machine := loopback(t)
	ours, theirs := net.Pipe()
	opener := New(ours, Config{Dialer: true, Instance: "gw", Cluster: "us", Peer: "eu"}, Hooks{}, now)
	serves := New(theirs, Config{Instance: "gw", Cluster: "eu", Peer: "us"}, Hooks{OnOpen: func(in *Incoming) {
		if in.Accept(0) == nil {
			_, _ = in.Relay(endpoint)
		}
	}}, now)
	var work sync.WaitGroup
	work.Go(func() { _ = opener.Run(t.Context()) })
	work.Go(func() { _ = serves.Run(t.Context()) })
	defer work.Wait()
	defer opener.Close(ErrClosed)
	s, err := opener.Open(plainOpen)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Await(t.Context()); err != nil {
		t.Fatal(err)
	}
	say := func() {
		if err := s.Early([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	say()
	if _, err := machine.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	raw, err := machine.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := sever.Lose(raw, 1000); err != nil {
		t.Fatal(err)
	}
	say()
	for tcpinfo.Unacknowledged(endpoint) == 0 {
		serves.Probe(time.Hour)
		time.Sleep(10 * time.Millisecond)
	}
	serves.Probe(time.Hour)
	if err := serves.Err(); err != nil {
		t.Fatalf("the stream was given up after a second: %v", err)
	}
	// A PONG that meets the closed pipe would end the stream before the RESET is read.
	for asking := true; asking; time.Sleep(time.Millisecond) {
		serves.mu.Lock()
		asking = serves.probe.sent != 0
		serves.mu.Unlock()
	}
	later.Store(int64(deadAfter))
	serves.Probe(time.Hour)
	<-s.Done()
	if !errors.Is(s.Err(), ErrReset) {
		t.Errorf("the opener hears of %v", s.Err())
	}
}

func TestABeatThatEndsWithoutOurAnswersSaysSo(t *testing.T) {
	for lost, want := range map[uint16]bool{0: false, 1000: true} {
		near, far := loopback(t)
		raw, err := far.SyscallConn()
		if err == nil && lost > 0 {
			err = sever.Lose(raw, lost)
		}
		if _, wrote := near.Write([]byte("x")); errors.Join(err, wrote) != nil {
			t.Fatal(err, wrote)
		}
		for !tcpinfo.Acknowledged(near) && tcpinfo.Unacknowledged(near) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		beat := New(near, Config{}, Hooks{}, func() time.Duration { return time.Second })
		beat.peer.Store(&Hello{Purpose: ForBeats})
		if beat.ended(io.EOF); (*probed)(beat).Unheard() != want {
			t.Errorf("%d of 1,000 lost: unheard is %t", lost, !want)
		}
	}
}
