package endpoint

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
	"github.com/causeway-mesh/causeway/internal/testport"
)

func nthClient(i int) rendezvous.Client {
	return rendezvous.Client{Cluster: "eu-west", Addr: netip.AddrFrom4([4]byte{10, 0, byte(i >> 8 & 0xff), byte(i & 0xff)})}
}

func podAddresses(n, port int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprintf("10.1.0.%d:%d", i, port))
	}
	return out
}

func TestClientsSpreadEvenlyAndOnlyThoseOfAPodThatGoesMove(t *testing.T) {
	const clients = 20000
	ten, nine, otherPort := podAddresses(10, 80), podAddresses(9, 80), podAddresses(10, 443)
	counts, elsewhere := map[string]int{}, 0
	for i := range clients {
		client := nthClient(i)
		order := rank(ten, client)
		counts[order[0]]++
		if slices.Index(ten, order[0]) != slices.Index(otherPort, rank(otherPort, client)[0]) {
			t.Fatalf("client %d has another pod on another port", i)
		}
		if client.Cluster = "us-east"; rank(ten, client)[0] != order[0] {
			elsewhere++
		}
		if want := slices.DeleteFunc(order, func(a string) bool { return a == ten[9] }); !slices.Equal(rank(nine, nthClient(i)), want) {
			t.Fatalf("client %d: the order of the pods that stay has changed", i)
		}
	}
	for _, pod := range ten {
		if n := counts[pod]; n < 1800 || n > 2200 {
			t.Errorf("%s has %d of %d clients", pod, n, clients)
		}
	}
	if elsewhere < clients*8/10 {
		t.Errorf("the same address in another cluster has another pod only %d of %d times", elsewhere, clients)
	}
}

// requestOf finds a client whose own endpoint is the first.
func requestOf(endpoints []string) Request {
	for i := 0; ; i++ {
		if c := nthClient(i); rank(endpoints, c)[0] == endpoints[0] {
			return Request{Cluster: c.Cluster, Client: c.Addr, Budget: time.Minute}
		}
	}
}

func wantConnected(t *testing.T, endpoints []string, over func(error) bool, want string) {
	t.Helper()
	c, err := Connect(t.Context(), table.Served{Endpoints: endpoints, Affinity: true}, requestOf(endpoints), Wait{Patience: time.Second, Over: over})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if got := c.RemoteAddr().String(); got != want {
		t.Errorf("connected to %s, want %s of %v", got, want, endpoints)
	}
}

func TestClientWaitsForItsOwnPodThatIsBrieflySlow(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	setBacklog := func(n int) {
		raw, err := l.SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		var inner error
		err = raw.Control(func(fd uintptr) { inner = unix.Listen(int(fd), n) }) //nolint:gosec // a descriptor
		if err := errors.Join(err, inner); err != nil {
			t.Fatal(err)
		}
	}
	setBacklog(0)
	queued, err := net.Dial("tcp", l.Addr().String()) // further SYNs are dropped
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = queued.Close() }()
	tries := 0
	recovers := func(error) bool {
		if tries++; tries == 3 {
			setBacklog(16)
		}
		return false
	}
	wantConnected(t, []string{l.Addr().String(), well(t)}, recovers, l.Addr().String())
	if tries < 3 {
		t.Errorf("the pod was slow for only %d tries", tries)
	}
}

func TestClientLeavesItsOwnPodThatIsDeadOrRefuses(t *testing.T) {
	other, dead := well(t), full(t)
	for _, own := range []string{testport.Reserve(t), dead} {
		wantConnected(t, []string{own, other}, never, other)
	}
}
