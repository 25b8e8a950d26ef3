package prober

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
)

type peerConn struct {
	socket  net.Conn
	unheard bool
}

func (c peerConn) Socket() net.Conn   { return c.socket }
func (peerConn) Heard() time.Duration { return 0 }
func (c peerConn) Unheard() bool      { return c.unheard }

// The peer has given its heartbeats up, because nothing of ours arrives there.
func TestPeerWhoseKernelRepeatsItselfDoesNotHearUs(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	near, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	p := newProber("a", time.Minute)
	p.Heard(time.Second)
	p.AddPeer(peerConn{socket: near})
	raw, err := far.SyscallConn()
	if err == nil {
		err = sever.Lose(raw, sever.All)
	}
	_, wrote := far.Write([]byte("x"))
	_, read := near.Read(make([]byte, 1))
	if err := errors.Join(err, wrote, read, far.Close()); err != nil {
		t.Fatal(err)
	}
	if p.peerOutlivesItsAnswers() {
		t.Fatal("what had come before the first look counts")
	}
	for began := time.Now(); !p.peerOutlivesItsAnswers(); <-time.After(10 * time.Millisecond) {
		if time.Since(began) > 30*time.Second {
			t.Fatal("its retransmissions are not noticed")
		}
	}
}

func TestPeerThatGivesUpWithoutOurAnswersDoesNotHearUs(t *testing.T) {
	for _, unheard := range []bool{false, true} {
		p := newProber("a", time.Second+1)
		p.Heard(time.Second)
		if p.RemovePeer(peerConn{unheard: unheard}); p.peerOutlivesItsAnswers() != unheard {
			t.Errorf("unheard is %t, want %t", !unheard, unheard)
		}
	}
}
