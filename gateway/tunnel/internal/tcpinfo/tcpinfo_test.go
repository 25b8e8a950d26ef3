package tcpinfo

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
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
	if got, known := Count(c); !known || got.Sent != 1 || got.Resent != 0 {
		t.Errorf("after one write: %+v, %t", got, known)
	}
	if _, known := Count(nil); known {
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

func TestOnlyACongestionControlOfTheKernelPassesTheCheck(t *testing.T) {
	if known, unknown := CheckCongestion("reno"), CheckCongestion("brr"); known != nil || unknown == nil {
		t.Errorf("reno: %v; brr: %v", known, unknown)
	}
}
