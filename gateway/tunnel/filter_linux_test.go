package tunnel

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/socket"
)

// opaqueFilter is a Filter that never becomes transparent.
type opaqueFilter struct {
	*sink
	conn *socket.Conn
}

func (f opaqueFilter) Socket() *socket.Conn { return f.conn }
func (opaqueFilter) Transparent() bool      { return false }

func TestABulkStreamLimitsTheUnsentBytesOfAFilteredSocket(t *testing.T) {
	conn, _ := loopback(t)
	offer(t, func(s *Stream, _ *Incoming, _ chan struct{}, _ *taker) {
		if err := s.attach(opaqueFilter{newSink(), conn}); err != nil {
			t.Error(err)
		}
		if err := s.t.onCredit(Header{Type: TypeBlocked, Stream: s.id}, nil); err != nil {
			t.Error(err)
		}
	})
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var limit int
	_ = raw.Control(func(fd uintptr) { limit, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT) })
	if err != nil || limit != maxUnsentLocal {
		t.Errorf("the limit is %d (%v), want %d", limit, err, maxUnsentLocal)
	}
}
