package handover

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func offer(t *testing.T, n int) (path string, ls []*net.TCPListener, left, ended chan struct{}) {
	t.Helper()
	path, left, ended = filepath.Join(t.TempDir(), "s"), make(chan struct{}), make(chan struct{})
	for range n {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		ls = append(ls, l)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(func() { cancel(); <-ended })
	o := Offer{Path: path, Sockets: func() []*net.TCPListener { return ls }, Leave: func() { close(left) }, Log: slog.New(slog.DiscardHandler)}
	go func() {
		defer close(ended)
		if err := o.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	return path, ls, left, ended
}

func take(t *testing.T, path string) (h *Heritage) {
	t.Helper()
	polltest.Await(t, "an offer", func() bool { // the offer opens its socket in its own time
		var err error
		if h, err = Take(path); err != nil {
			t.Fatal(err)
		}
		return h != nil
	})
	return h
}

func at(l net.Listener) netip.AddrPort { return l.Addr().(*net.TCPAddr).AddrPort() }

// Clients that the old process has not accepted yet are what SO_REUSEPORT would lose.
func TestClientsInTheQueueAreServedByTheSuccessor(t *testing.T) {
	path, old, left, _ := offer(t, 300)
	waiting, err := net.Dial("tcp", old[7].Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = waiting.Close() }()
	h := take(t, path)
	l, err := h.Listen(at(old[7]))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	select {
	case <-left:
		t.Fatal("the old process leaves before the new one serves")
	default:
	}
	if err := h.Done(); err != nil {
		t.Fatal(err)
	}
	<-left
	for _, o := range old {
		_ = o.Close()
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if c.RemoteAddr().String() != waiting.LocalAddr().String() {
		t.Errorf("accepted %s, want %s", c.RemoteAddr(), waiting.LocalAddr())
	}
	if c, err := net.Dial("tcp", old[8].Addr().String()); err == nil {
		_ = c.Close()
		t.Error("a socket that nobody claimed is still open")
	}
}

func TestPredecessorGoesOnWhenTheSuccessorEnds(t *testing.T) {
	path, old, left, ended := offer(t, 1)
	take(t, path).Refuse()
	h := take(t, path) // it offers again
	select {
	case <-left:
		t.Fatal("it has left")
	case <-ended:
		t.Fatal("it offers no more")
	default:
	}
	l, err := h.Listen(at(old[0]))
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	if err := h.Done(); err != nil {
		t.Fatal(err)
	}
	<-left
}

func TestWithoutPredecessorSocketsAreOpened(t *testing.T) {
	h, err := Take(filepath.Join(t.TempDir(), "s"))
	if h != nil || err != nil {
		t.Fatal(h, err)
	}
	l, err := h.Listen(netip.MustParseAddrPort("127.0.0.1:0"))
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	if err := h.Done(); err != nil {
		t.Error(err)
	}
}

func TestAddressesAreComparedAsTheyListen(t *testing.T) {
	for _, same := range [][2]string{{"0.0.0.0:1", "[::]:1"}, {"127.0.0.1:1", "[::ffff:127.0.0.1]:1"}} {
		if key(netip.MustParseAddrPort(same[0])) != key(netip.MustParseAddrPort(same[1])) {
			t.Errorf("%s is not %s", same[0], same[1])
		}
	}
	if key(netip.MustParseAddrPort("127.0.0.1:1")) == key(netip.MustParseAddrPort("127.0.0.2:1")) {
		t.Error("two hosts are one")
	}
}
