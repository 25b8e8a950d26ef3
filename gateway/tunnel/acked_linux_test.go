package tunnel

import (
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation/sever"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

func TestKernelCountsTheSegmentsOfAConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if got, known := countSegments(c); !known || got.sent != 1 || got.resent != 0 {
		t.Errorf("after one write: %+v, %t", got, known)
	}
	if _, known := countSegments(nil); known {
		t.Error("segments of something that is no TCP connection are known")
	}
}

// A client whose download is stalled speaks after a pause, while a PING waits behind the data.
func TestBytesOnTheirWayAreNoDeadConnection(t *testing.T) {
	for name, c := range map[string]struct {
		info unix.TCPInfo
		want time.Duration
	}{
		"nothing is on its way":            {unix.TCPInfo{Last_ack_recv: 5000}, 0},
		"the first bytes after a pause":    {unix.TCPInfo{Last_ack_recv: 5000, Unacked: 1}, 0},
		"they were lost once":              {unix.TCPInfo{Last_ack_recv: 5000, Unacked: 1, Retransmits: 1}, 0},
		"nobody has answered again either": {unix.TCPInfo{Last_ack_recv: 5000, Unacked: 1, Retransmits: 2}, 5 * time.Second},
	} {
		if got := unanswered(&c.info); got != c.want {
			t.Errorf("%s: unacknowledged for %s, want %s", name, got, c.want)
		}
	}
}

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
		if in.Accept() == nil {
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
	for unacknowledged(endpoint) == 0 {
		serves.Probe(time.Hour)
		time.Sleep(10 * time.Millisecond)
	}
	serves.Probe(time.Hour)
	if err := serves.Err(); err != nil {
		t.Fatalf("the stream was given up after a second: %v", err)
	}
	for writing := true; writing; runtime.Gosched() { // RESET is not said while a probe's PING is being written
		serves.wmu.Lock()
		serves.mu.Lock()
		writing = serves.flushing
		serves.mu.Unlock()
		serves.wmu.Unlock()
	}
	later.Store(int64(deadAfter))
	serves.Probe(time.Hour)
	<-s.Done()
	if !errors.Is(s.Err(), ErrReset) {
		t.Errorf("the opener hears of %v", s.Err())
	}
}

// The peer has given its beats up, as nothing of ours arrives there.
func TestPeerWhoseKernelRepeatsItselfDoesNotHearUs(t *testing.T) {
	near, far := loopback(t)
	p := NewPath(Key{}, DefaultPathConfig(), PathDeps{Now: func() time.Duration { return time.Minute }})
	p.sign(time.Second)
	p.PeerBeats(&Tunnel{conn: near})
	raw, err := far.SyscallConn()
	if err == nil {
		err = sever.Lose(raw, 1000)
	}
	_, wrote := far.Write([]byte("x"))
	_, read := near.Read(make([]byte, 1))
	if err := errors.Join(err, wrote, read, far.Close()); err != nil {
		t.Fatal(err)
	}
	if p.heardSince() {
		t.Fatal("what had come before the first look counts")
	}
	for began := time.Now(); !p.heardSince(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > 30*time.Second {
			t.Fatal("its retransmissions are not noticed")
		}
	}
}

func TestPeerThatGivesUpWithoutOurAnswersDoesNotHearUs(t *testing.T) {
	for lost, want := range map[uint16]bool{0: false, 1000: true} {
		near, far := loopback(t)
		raw, err := far.SyscallConn()
		if err == nil && lost > 0 {
			err = sever.Lose(raw, lost)
		}
		if _, wrote := near.Write([]byte("x")); errors.Join(err, wrote) != nil {
			t.Fatal(err, wrote)
		}
		for !acknowledged(near) && unacknowledged(near) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		now := func() time.Duration { return time.Second + 1 }
		p, beat := NewPath(Key{}, DefaultPathConfig(), PathDeps{Now: now}), New(near, Config{}, Hooks{}, now)
		p.sign(time.Second)
		beat.peer.Store(&Hello{Purpose: ForBeats})
		beat.ended(io.EOF)
		if p.PeerBeatsEnd(beat); p.heardSince() != want {
			t.Errorf("%d of 1,000 lost: unheard is %t", lost, !want)
		}
	}
}
