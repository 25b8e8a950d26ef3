package fault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// rig is an injector with one connection to a gateway of us-east that echoes.
type rig struct {
	*Injector
	conn  net.Conn
	peer  string
	mu    sync.Mutex
	ended error // what visit wanted the connection to be closed with
	// mended is told by the injector; buffer 8, more faults than a test has.
	mended chan struct{}
}

func newRig(t *testing.T, means ...federation.FaultMeans) *rig {
	if runtime.GOOS != "linux" {
		t.Skip("socket filters are Linux's")
	}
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
	r := &rig{peer: l.Addr().String(), mended: make(chan struct{}, 8)}
	if r.conn, err = net.Dial("tcp", r.peer); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	r.Injector = New(Deps{
		Instance: "own", Means: means, Now: func() time.Duration { return time.Since(start) }, Log: slog.New(slog.DiscardHandler),
		Connections: func(visit func(federation.ClusterName, string, net.Conn) error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if err := visit("us-east", "gw-1", r.conn); err != nil {
				r.ended = err
			}
		},
		Mended: func() { r.mended <- struct{}{} },
		Table:  func() *table.Table { return &table.Table{} },
		States: func() map[federation.ClusterName]table.PathState { return nil },
	})
	ctx, cancel := context.WithCancel(context.Background())
	wg.Go(func() { _ = r.Run(ctx) })
	t.Cleanup(func() { cancel(); _ = r.conn.Close(); _ = l.Close(); wg.Wait() })
	return r
}

// answers says whether a byte comes back within a time.
func (r *rig) answers(t *testing.T, within time.Duration) bool {
	t.Helper()
	_ = r.conn.SetDeadline(time.Now().Add(within))
	if _, err := r.conn.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	_, err := r.conn.Read(make([]byte, 1))
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal(err)
	}
	return err == nil
}

// awaitEnd waits until nothing is broken any more.
func (r *rig) awaitEnd(t *testing.T) {
	t.Helper()
	polltest.AwaitFor(t, 20*time.Second, "the end of the fault", func() bool {
		r.Injector.mu.Lock()
		defer r.Injector.mu.Unlock()
		return !r.book.isBroken(toEast)
	})
}

func TestABlackHoleSwallowsWhatComesAndEndsByItself(t *testing.T) {
	r := newRig(t)
	if !r.answers(t, 20*time.Second) {
		t.Fatal("no answer without a fault")
	}
	orders := []federation.Order{breaking("1")}
	r.Order(orders)
	for r.answers(t, 200*time.Millisecond) { //nolint:revive // until the filter is there
	}
	r.Order(orders) // lasts for its whole time again
	short, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if c, err := r.Dial(short, r.peer, "us-east", "gw-1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a new connection in a black hole: %v, %v", c, err)
	}
	// Nobody renews the order; who dials meanwhile is let through as soon as it is over.
	c, err := r.Dial(t.Context(), r.peer, "us-east", "gw-1")
	if err != nil {
		t.Fatalf("a dial that was under way when the fault ended: %v", err)
	}
	_ = c.Close()
	r.awaitEnd(t)
	<-r.mended
	if !r.answers(t, 20*time.Second) {
		t.Error("no answer after the fault")
	}
}

func TestExpiryEndsWhatStandsAndEndsByItself(t *testing.T) {
	r := newRig(t)
	order := breaking("1")
	order.Fault.Kind = federation.FaultExpired
	r.Order([]federation.Order{order})
	if !r.Expired("us-east") || r.Expired("us-west") {
		t.Error("others than the target have expired")
	}
	r.awaitReset(t, identity.ErrUntrusted)
	<-r.mended
	if r.Expired("us-east") {
		t.Error("it is still expired after the drill")
	}
}

func TestRefusalIsWhatAHostWithoutAGatewayDoes(t *testing.T) {
	r := newRig(t)
	order := breaking("1")
	order.Fault.Kind = federation.FaultRefuse
	r.Order([]federation.Order{order})
	if _, err := r.Dial(t.Context(), r.peer, "us-east", "gw-1"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a dial gives %v", err)
	}
	r.awaitReset(t, syscall.ECONNRESET)
}

// awaitReset waits until what stands is ended, and why.
func (r *rig) awaitReset(t *testing.T, want error) {
	t.Helper()
	polltest.Eventually(t, 20*time.Second, func() string {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !errors.Is(r.ended, want) {
			return fmt.Sprintf("what stands is not ended: %v", r.ended)
		}
		return ""
	})
}

func TestABlackHoleThatFailsOnOneConnectionIsToldToBeNone(t *testing.T) {
	r := newRig(t, federation.MeansHeldBytes) // which the rig's plain connection cannot do
	r.Order([]federation.Order{breaking("1")})
	r.Injector.mu.Lock()
	r.meters[r.book.runs[0]] = map[federation.ServicePort]*meter{{}: {}}
	r.Injector.mu.Unlock()
	<-r.mended
	if statuses := r.Statuses(); r.Readings()[0].Injected || len(statuses) != 1 || statuses[0].Failure == "" {
		t.Errorf("it is told to be there: %+v", statuses)
	}
	if c, err := r.Dial(t.Context(), r.peer, "us-east", "gw-1"); err != nil || c.Close() != nil {
		t.Errorf("half of the fault is left: %v", err)
	}
}

// A recovery is known no better than a service is asked often.
func TestEachOfManyServicesIsAskedTenTimesASecond(t *testing.T) {
	i := New(Deps{
		Now: func() time.Duration { return 0 }, Table: func() *table.Table { return &table.Table{} },
		States: func() map[federation.ClusterName]table.PathState { return nil },
		Probe:  func(context.Context, federation.ServicePort) Probed { return Probed{Cluster: "us-east"} },
	})
	order := breaking("1")
	order.Measure = true
	i.Order([]federation.Order{order})
	meters := map[federation.ServicePort]*meter{}
	for n := range federation.BasicDrillPorts {
		port := federation.ServicePort{Port: uint16(n)} //nolint:gosec // a few
		meters[port] = &meter{port: port}
	}
	i.meters[i.book.runs[0]] = meters
	var probes sync.WaitGroup
	for now := time.Duration(0); now < 2*time.Second; now += look {
		i.measure(t.Context(), now, &probes)
	}
	probes.Wait()
	for port, m := range meters {
		if len(m.samples) < 19 || len(m.samples) > 21 {
			t.Errorf("port %d was asked %d times in 2 s", port.Port, len(m.samples))
		}
	}
}
