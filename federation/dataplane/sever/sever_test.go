package sever

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestLossLosesItsShare(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("socket filters are Linux's")
	}
	receiver, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer receiver.Close()
	raw, err := receiver.(*net.UDPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := Lose(raw, 300); err != nil {
		t.Fatal(err)
	}
	sender, err := net.Dial("udp", receiver.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	const all = 2000
	got := 0
	for range all { // one at a time: the socket's buffer loses nothing of its own
		if _, err := sender.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		_ = receiver.SetReadDeadline(time.Now().Add(time.Millisecond))
		if _, _, err := receiver.ReadFrom(make([]byte, 1)); err == nil {
			got++
		}
	}
	if got < all*60/100 || got > all*80/100 {
		t.Errorf("%d of %d came through a loss of 30 %%", got, all)
	}
}

func TestALineThatIsCutEndsItsCutByItself(t *testing.T) {
	for _, kind := range []federation.FaultKind{federation.FaultBlackHole, federation.FaultRefuse} {
		t.Run(string(kind), func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			var wg sync.WaitGroup
			wg.Go(func() {
				for {
					c, err := l.Accept()
					if err != nil {
						return
					}
					wg.Go(func() { _, _ = io.Copy(c, c); _ = c.Close() })
				}
			})
			t.Cleanup(func() { _ = l.Close(); wg.Wait() })
			line := New()
			dial := func(within time.Duration) error {
				ctx, cancel := context.WithTimeout(t.Context(), within)
				defer cancel()
				c, err := line.Dial(ctx, "tcp", l.Addr().String())
				if err == nil {
					err = c.Close()
				}
				return err
			}
			before, err := line.Dial(t.Context(), "tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer before.Close()
			line.Cut(federation.Fault{Kind: kind}, time.Minute)
			if dial(200*time.Millisecond) == nil {
				t.Error("a new connection is made")
			}
			_ = before.SetDeadline(time.Now().Add(200 * time.Millisecond))
			_, _ = before.Write([]byte{1})
			if n, err := before.Read(make([]byte, 1)); n != 0 || err == nil {
				t.Error("what stands goes on")
			}
			// The last word counts.
			line.Cut(federation.Fault{Kind: kind}, time.Second)
			if kind == federation.FaultBlackHole { // who dials meanwhile is let through at its end
				if err := dial(20 * time.Second); err != nil {
					t.Error(err)
				}
			}
			polltest.AwaitFor(t, 20*time.Second, "the end of the cut", func() bool { return dial(time.Second) == nil })
		})
	}
}

func TestALineCutsWhatComesInToo(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	line := New()
	l := line.Listener(plain)
	defer l.Close()
	meet := func() (near, far net.Conn) {
		near, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if far, err = l.Accept(); err != nil {
			t.Fatal(err)
		}
		return near, far
	}
	before, served := meet()
	defer before.Close()
	defer served.Close()
	line.Cut(federation.Fault{Kind: federation.FaultRefuse}, time.Minute)
	during, refused := meet()
	defer during.Close()
	defer refused.Close()
	for name, c := range map[string]net.Conn{"what stood": before, "what is new": during} {
		_ = c.SetDeadline(time.Now().Add(20 * time.Second))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s ends with %v", name, err)
		}
	}
	line.Cut(federation.Fault{}, 0)
	after, echo := meet()
	defer after.Close()
	defer echo.Close()
	if _, err := after.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	_ = echo.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := echo.Read(make([]byte, 1)); err != nil {
		t.Errorf("after the cut: %v", err)
	}
}
