package socket

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/internal/testneed"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func listen(t *testing.T) *Listener {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	ours, err := Listen(l)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ours.Close() })
	return ours
}

func at(l net.Listener) netip.AddrPort { return l.Addr().(*net.TCPAddr).AddrPort() }

// pair is both ends of a connection: one dialled, one accepted.
func pair(t *testing.T) (near, far *Conn) {
	t.Helper()
	l := listen(t)
	near, err := Dial(t.Context(), at(l), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	far = c.(*Conn)
	t.Cleanup(func() { _ = near.Close(); _ = far.Close() })
	return near, far
}

// Whatever the pieces and the pauses: a read that was short and a wait that followed it may lose
// neither a byte nor the end.
func TestAllThatIsSaidArrivesAndThenTheEnd(t *testing.T) {
	var work sync.WaitGroup
	for range 32 {
		near, far := pair(t)
		said := make([]byte, rand.IntN(128<<10))
		for i := range said {
			said[i] = byte(rand.Uint32())
		}
		work.Go(func() {
			for rest := said; len(rest) > 0; {
				n := min(len(rest), 1+rand.IntN(1<<(6+rand.IntN(10))))
				if _, err := near.Write(rest[:n]); err != nil {
					t.Error(err)
				}
				rest = rest[n:]
			}
			if err := near.CloseWrite(); err != nil {
				t.Error(err)
			}
		})
		work.Go(func() {
			var heard []byte
			for {
				p := make([]byte, 1+rand.IntN(4<<10))
				n, err := far.Read(p)
				heard = append(heard, p[:n]...)
				if errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
			if !bytes.Equal(heard, said) {
				t.Errorf("%d bytes arrived of %d, or other ones", len(heard), len(said))
			}
		})
	}
	work.Wait()
}

// The kernel tells of both in one event, and never again.
func TestAnEndThatComesWithTheLastBytesIsSeen(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		for name, end := range map[string]struct {
			how  func(*Conn)
			want error
		}{
			"end":   {func(c *Conn) { _ = c.Close() }, io.EOF},
			"reset": {func(c *Conn) { _ = c.SetLinger(0); _ = c.Close() }, unix.ECONNRESET},
		} {
			t.Run(name, func(t *testing.T) {
				for range 100 {
					near, far := pair(t)
					go func() { _, _ = near.Write([]byte("last")); end.how(near) }()
					_ = far.SetReadDeadline(time.Now().Add(time.Minute))
					_, err := io.Copy(io.Discard, struct{ io.Reader }{far})
					if end.want == io.EOF && err != nil || end.want != io.EOF && !errors.Is(err, end.want) {
						t.Fatalf("it ended with %v, want %v", err, end.want)
					}
				}
			})
		}
	})
}

// A read stops in front of an urgent byte, though more lies behind it.
func TestUrgentBytesHideNothing(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, far := pair(t)
		if _, err := near.Write([]byte("before")); err != nil {
			t.Fatal(err)
		}
		if err := near.do(func(fd int) error { return unix.Sendto(fd, []byte("!"), unix.MSG_OOB, nil) }); err != nil {
			t.Fatal(err)
		}
		if _, err := near.Write([]byte("behind")); err != nil {
			t.Fatal(err)
		}
		_ = far.SetReadDeadline(time.Now().Add(time.Minute))
		got := make([]byte, len("beforebehind"))
		if _, err := io.ReadFull(far, got); err != nil || string(got) != "beforebehind" {
			t.Errorf("%q: %v", got, err)
		}
	})
}

func TestAWriterWaitsForAReaderThatIsSlow(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, far := pair(t)
		pieces := make([][]byte, 20)
		for i := range pieces {
			pieces[i] = bytes.Repeat([]byte{byte(i)}, 1<<20)
		}
		want := bytes.Join(pieces, nil)
		var work sync.WaitGroup
		work.Go(func() {
			if n, err := near.WriteAll(pieces); n != int64(len(want)) || err != nil {
				t.Errorf("%d bytes written of %d: %v", n, len(want), err)
			}
		})
		got := make([]byte, len(want))
		if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, want) {
			t.Errorf("other bytes arrived: %v", err)
		}
		work.Wait()
	})
}

func TestDeadlinesEndWaitsAndCanBeTakenBack(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, far := pair(t)
		for _, d := range []time.Duration{-time.Second, 10 * time.Millisecond} {
			_ = far.SetReadDeadline(time.Now().Add(d))
			if _, err := far.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("reading with %s left: %v", d, err)
			}
		}
		much := make([]byte, 64<<20)
		if _, err := near.Write(much[:1]); err != nil { // the deadline may pass before the next write begins
			t.Fatal(err)
		}
		_ = near.SetWriteDeadline(time.Now().Add(10 * time.Millisecond))
		if _, err := near.Write(much); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("writing to who does not read: %v", err)
		}
		_ = far.SetReadDeadline(time.Time{})
		if _, err := far.Read(make([]byte, 1)); err != nil {
			t.Errorf("without a deadline: %v", err)
		}
	})
}

func TestCloseEndsWhoWaits(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, _ := pair(t)
		l := listen(t)
		ended := make(chan error)
		go func() { _, err := near.Read(make([]byte, 1)); ended <- err }()
		go func() { _, err := l.Accept(); ended <- err }()
		_ = near.Close()
		_ = l.Close()
		for range 2 {
			if err := <-ended; !errors.Is(err, net.ErrClosed) {
				t.Errorf("it waited until %v", err)
			}
		}
		if err := near.Close(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("closed twice: %v", err)
		}
	})
}

// A descriptor's number is given again at once: whoever still used the old one would speak to strangers.
func TestNobodySpeaksOnADescriptorThatIsAnothersNow(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		var work sync.WaitGroup
		for i := range byte(8) {
			work.Go(func() {
				for range 50 {
					near, far := pair(t)
					go func() {
						for range 20 {
							if _, err := near.Write([]byte{i}); err != nil {
								return
							}
						}
					}()
					p := make([]byte, 1<<10)
					n, _ := far.Read(p)
					if bytes.Count(p[:n], []byte{i}) != n {
						t.Errorf("%d has heard somebody else", i)
					}
					_ = near.Close()
					_ = far.Close()
				}
			})
		}
		work.Wait()
	})
}

// The kernel has told of it, and does not do so again.
func TestWhatADeadlineLeavesIsReadAfterIt(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, far := pair(t)
		if _, err := near.Write([]byte("ab")); err != nil {
			t.Fatal(err)
		}
		p := make([]byte, 1)
		if _, err := far.Read(p); err != nil {
			t.Fatal(err)
		}
		_ = far.SetReadDeadline(time.Unix(1, 0))
		if _, err := far.Read(p); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("after the deadline: %v", err)
		}
		_ = far.SetReadDeadline(time.Now().Add(10 * time.Second))
		if _, err := far.Read(p); err != nil || p[0] != 'b' {
			t.Errorf("%q, %v, want the rest", p, err)
		}
	})
}

func TestMoveCarriesBytesAndSaysTheEnd(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, in := pair(t)
		out, far := pair(t)
		want := bytes.Repeat([]byte("0123456789"), 500_000)
		var work sync.WaitGroup
		work.Go(func() { _, _ = near.Write(want); _ = near.CloseWrite() })
		work.Go(func() {
			defer func() { _ = out.CloseWrite() }()
			if n, err := Move(out, in, 1<<20); n != 1<<20 || err != nil {
				t.Errorf("%d bytes: %v, want a MiB and no more", n, err)
			}
			if n, err := Move(out, in, 1<<40); n != int64(len(want))-1<<20 || !errors.Is(err, io.EOF) {
				t.Errorf("%d bytes: %v, want the rest and its end", n, err)
			}
		})
		if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d bytes of %d, or other ones: %v", len(got), len(want), err)
		}
		work.Wait()
	})
}

func TestDialSaysWhyNobodyIsThere(t *testing.T) {
	l := listen(t)
	gone := at(l)
	_ = l.Close()
	if _, err := Dial(t.Context(), gone, time.Minute); !errors.Is(err, unix.ECONNREFUSED) {
		t.Errorf("nobody listens: %v", err)
	}
	full := silent(t)
	if _, err := Dial(t.Context(), full, 20*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("nobody answers: %v", err)
	}
	cause := errors.New("nobody waits")
	ctx, cancel := context.WithCancelCause(t.Context())
	time.AfterFunc(20*time.Millisecond, func() { cancel(cause) })
	if _, err := Dial(ctx, full, time.Hour); !errors.Is(err, cause) {
		t.Errorf("who dials has gone: %v", err)
	}
}

// The kernel gives even ports in turn: sooner or later it gives the one that is dialled.
func TestDialNeverReachesItself(t *testing.T) {
	l := listen(t)
	gone := netip.AddrPortFrom(at(l).Addr(), at(l).Port()&^1)
	_ = l.Close()
	for range 1 << 14 {
		c, err := Dial(t.Context(), gone, time.Minute)
		if err != nil {
			continue
		}
		if c.LocalAddr().String() == gone.String() {
			t.Fatal("it hears what it says")
		}
		_ = c.Close() // another process has the port
	}
}

// silent is a port whose queue is full: SYNs to it get no answer.
func silent(t *testing.T) netip.AddrPort {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	name, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	to := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(name.(*unix.SockaddrInet4).Port)) //nolint:gosec // a port
	for range 16 {
		c, err := Dial(t.Context(), to, 200*time.Millisecond)
		if err != nil {
			return to
		}
		t.Cleanup(func() { _ = c.Close() })
	}
	t.Fatal("it takes all that comes")
	return to
}

// As the Internet's: options, both families, and what is known of the other end.
func TestAConnKnowsItsEnds(t *testing.T) {
	for _, on := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := net.Listen("tcp", on)
		if err != nil {
			testneed.Require(t, testneed.IPv6())
			t.Fatal(err)
		}
		ours, err := Listen(l.(*net.TCPListener))
		if err != nil {
			t.Fatal(err)
		}
		near, err := Dial(t.Context(), at(ours), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		far, err := ours.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if near.LocalAddr().String() != far.RemoteAddr().String() || near.RemoteAddr().String() != far.LocalAddr().String() || near.Remote() != at(ours) {
			t.Errorf("%s: %s to %s, and %s to %s", on, near.LocalAddr(), near.RemoteAddr(), far.LocalAddr(), far.RemoteAddr())
		}
		for _, c := range []*Conn{near, far.(*Conn)} {
			for range 2 {
				if _, err := c.Write([]byte("x")); err != nil {
					t.Error(err)
				}
			}
			err := c.do(func(fd int) error {
				if on, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY); err != nil || on == 0 {
					t.Errorf("small writes wait for acknowledgements: %v", err)
				}
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		}
		_, _, _ = near.Close(), far.Close(), ours.Close()
	}
}

// An endpoint's node may die without a word.
func TestADialledConnThatLastsIsLookedAfter(t *testing.T) {
	near, _ := pair(t)
	all.grow()
	all.grow()
	err := near.do(func(fd int) error {
		if on, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE); err != nil || on == 0 {
			t.Errorf("nobody would notice: %v", err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestClientsAreAskedForLifeAsOnAnyListenerOfGos(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	options := func(l net.Listener) (values [5]int) {
		near, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _, _, _ = near.Close(), c.Close(), l.Close() }()
		raw, err := c.(syscall.Conn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		_ = raw.Control(func(fd uintptr) {
			values[0], _ = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_KEEPALIVE)
			for i, name := range []int{unix.TCP_KEEPIDLE, unix.TCP_KEEPINTVL, unix.TCP_KEEPCNT, unix.TCP_NODELAY} {
				values[i+1], _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, name)
			}
		})
		return values
	}
	if got, want := options(listen(t)), options(plain); got != want || want[0] != 1 {
		t.Errorf("keepalive, its idle time, interval and count, and no delay: %v, want %v", got, want)
	}
}
