package callerfeed

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/callerfeed/callerpb"
)

var (
	web    = access.Caller{Namespace: "shop", ServiceAccount: "web"}
	job    = access.Caller{Namespace: "jobs", ServiceAccount: "default"}
	nobody = access.Caller{}
	first  = netip.MustParseAddr("10.0.0.1")
	second = netip.MustParseAddr("fd00::2")
)

// connect has r follow a gRPC server in memory. The returned function ends both, as the test's end does.
func connect(t *testing.T, r *Registry, register func(grpc.ServiceRegistrar)) (stop func()) {
	t.Helper()
	listener, server := bufconn.Listen(1<<16), grpc.NewServer()
	register(server)
	conn, err := grpc.NewClient("passthrough:///operator", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(listener) })
	wg.Go(func() { r.Follow(ctx, conn, slog.New(slog.DiscardHandler)) })
	stop = sync.OnceFunc(func() { cancel(); _ = conn.Close(); server.Stop(); wg.Wait() })
	t.Cleanup(stop)
	synctest.Wait()
	return stop
}

// operator returns a Publisher in which web has the first address, as confirmed just now.
func operator() *Publisher {
	p := NewPublisher(nil)
	p.Replace(map[netip.Addr]access.Caller{first: web}, 1)
	p.Confirm(time.Now())
	return p
}

func wanting() *Registry {
	r := NewRegistry(nil)
	r.Want(true)
	return r
}

// confirmFor lets time pass while the operators' API server answers.
func confirmFor(d time.Duration, operators ...*Publisher) {
	for range d / time.Second {
		time.Sleep(time.Second)
		for _, p := range operators {
			p.Confirm(time.Now())
		}
	}
}

func expect(t *testing.T, r *Registry, address netip.Addr, want access.Caller) {
	t.Helper()
	synctest.Wait()
	if got, ok := r.Lookup(address); got != want || ok != want.Known() {
		t.Errorf("Lookup(%s) = %v, %t; want %v", address, got, ok, want)
	}
}

func TestAGatewayGetsTheSnapshotAndThenChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r, all := operator(), wanting(), map[netip.Addr]access.Caller{}
		for address := first; len(all) < 2*maxPerUpdate+1; address = address.Next() {
			all[address] = web
		}
		p.Replace(all, 2)
		connect(t, r, p.Register)
		for address := range all {
			expect(t, r, address, web)
		}
		expect(t, r, netip.MustParseAddr("::ffff:10.0.0.1"), web)

		p.Update([]Change{{Address: first, Removed: true}, {Address: second, Caller: job}, {Address: first.Next()}}, 3)
		expect(t, r, first, nobody)
		expect(t, r, first.Next(), nobody)
		expect(t, r, second.WithZone("eth0"), job)

		p.Replace(map[netip.Addr]access.Caller{first: job}, 4)
		expect(t, r, first, job)
		expect(t, r, second, nobody)
	})
}

func TestCallersExpireWhenTheOperatorsWatchIsStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := operator(), wanting()
		connect(t, r, p.Register)
		confirmFor(3*Lease, p)
		time.Sleep(Lease - 2*renewEvery)
		expect(t, r, first, web)
		time.Sleep(2 * renewEvery)
		expect(t, r, first, nobody)
		confirmFor(2*renewEvery, p)
		expect(t, r, first, web)
	})
}

func TestALapsedLeaseHasTheWatchesErrorForItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := operator()
		connect(t, wanting(), p.Register)
		confirmFor(time.Second, p)
		p.Fail(errors.New("too many requests"))
		if why := p.Lapse(); why != "" {
			t.Errorf("while the lease runs: %s", why)
		}
		time.Sleep(Lease)
		if why := p.Lapse(); why != "too many requests" {
			t.Errorf("after it: %q", why)
		}
		if confirmFor(time.Second, p); p.Lapse() != "" {
			t.Error("it stays")
		}
	})
}

func TestCallersExpireWithoutAnOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := wanting()
		connect(t, r, operator().Register)()
		time.Sleep(Lease - time.Millisecond)
		expect(t, r, first, web)
		time.Sleep(time.Millisecond)
		expect(t, r, first, nobody)
		r.mu.RLock()
		defer r.mu.RUnlock()
		if len(r.sources) != 0 {
			t.Errorf("%d expired sources are kept", len(r.sources))
		}
	})
}

func TestALaggingOperatorIsOverruledAndALostOneIsNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lagging, current, r := operator(), operator(), wanting()
		connect(t, r, lagging.Register)
		stop := connect(t, r, current.Register)
		reused := []Change{{Address: first, Caller: job}}
		current.Update(reused, 2)
		confirmFor(2*renewEvery, lagging, current)
		expect(t, r, first, job)

		lagging.Update(reused, 2)
		stop()
		for range 2 * Lease / time.Second {
			confirmFor(time.Second, lagging)
			expect(t, r, first, job)
		}
	})
}

// scripted answers the first Renewal after a delay.
type scripted struct {
	pb.UnimplementedCallerFeedServer
	delay  time.Duration
	update *pb.Update
}

func (s scripted) register(server grpc.ServiceRegistrar) { pb.RegisterCallerFeedServer(server, s) }

func (s scripted) Watch(stream pb.CallerFeed_WatchServer) error {
	if _, err := stream.Recv(); err != nil {
		return err
	}
	time.Sleep(s.delay)
	err := stream.Send(s.update)
	<-stream.Context().Done()
	return err
}

func TestALeaseCountsFromItsRequestAndIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, update := wanting(), changesToPB([]Change{{Address: first, Caller: web}})
		update.Revision, update.LeaseMs = 1, 3_600_000
		connect(t, r, scripted{delay: Lease - time.Second, update: update}.register)
		time.Sleep(Lease - time.Second)
		expect(t, r, first, web)
		time.Sleep(time.Second)
		expect(t, r, first, nobody)
	})
}

func TestAMalformedUpdateIdentifiesNobody(t *testing.T) {
	good := &pb.Pod{Address: first.AsSlice(), Namespace: "shop", ServiceAccount: "web"}
	for name, bad := range map[string]*pb.Pod{
		"short address":      {Address: []byte{10, 0}, Namespace: "shop", ServiceAccount: "web"},
		"no service account": {Address: second.AsSlice(), Namespace: "shop"},
		"long namespace":     {Address: second.AsSlice(), Namespace: strings.Repeat("n", 64), ServiceAccount: "web"},
		"a quote":            {Address: second.AsSlice(), Namespace: "shop", ServiceAccount: `a"b`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := wanting()
				connect(t, r, scripted{update: &pb.Update{Pods: []*pb.Pod{good, bad}, Revision: 1, LeaseMs: 1000}}.register)
				expect(t, r, first, nobody)
			})
		})
	}
}

func TestTheLargestUpdateFitsAMessage(t *testing.T) {
	changes := make([]Change, maxPerUpdate)
	for i := range changes {
		changes[i] = Change{Address: second, Caller: access.Caller{Namespace: strings.Repeat("n", 63), ServiceAccount: strings.Repeat("s", 253)}}
	}
	if size := proto.Size(changesToPB(changes)); size > maxUpdate-100 {
		t.Errorf("an update takes %d bytes, of at most %d", size, maxUpdate)
	}
}

func TestAnOperatorWithoutTheFeedIdentifiesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := wanting()
		connect(t, r, func(grpc.ServiceRegistrar) {})
		expect(t, r, first, nobody)
		connect(t, r, operator().Register)
		expect(t, r, first, web)
	})
}

func TestPodsAreWatchedOnlyWhileAGatewayWantsCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := NewPublisher(nil), NewRegistry(nil)
		var watching atomic.Bool
		go p.Run(t.Context(), func(ctx context.Context) {
			watching.Store(true)
			defer watching.Store(false)
			p.Replace(map[netip.Addr]access.Caller{first: web}, 1)
			p.Confirm(time.Now())
			<-ctx.Done()
		})
		connect(t, r, p.Register)
		for range 2 {
			if synctest.Wait(); watching.Load() {
				t.Fatal("pods are watched although no gateway wants callers")
			}
			r.Want(true)
			expect(t, r, first, web)
			r.Want(false)
			if time.Sleep(linger - time.Second); !watching.Load() {
				t.Error("the watch has not outlived the last subscription")
			}
			time.Sleep(2 * time.Second)
		}
	})
}

func TestAnOperatorThatStopsTakesNoCallerBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stopping, r := operator(), wanting()
		ctx, cancel := context.WithCancel(t.Context())
		go stopping.Run(ctx, func(ctx context.Context) { <-ctx.Done() })
		disconnect := connect(t, r, stopping.Register)
		connect(t, r, operator().Register)
		cancel()
		expect(t, r, first, web)
		disconnect()
		expect(t, r, first, web)
	})
}

func TestANewPodsFirstConnectionWaitsForItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, r := operator(), wanting()
		node, masquerading := netip.MustParseAddr("192.168.0.1"), netip.MustParseAddr("192.168.0.2")
		p.Update([]Change{{Address: node}}, 2)
		connect(t, r, p.Register)
		await := func(address netip.Addr, want access.Caller, wait time.Duration) {
			t.Helper()
			began := time.Now()
			if got, ok := r.Await(t.Context(), address); got != want || ok != want.Known() || time.Since(began) != wait {
				t.Errorf("Await(%s) = %v, %t after %s; want %v after %s", address, got, ok, time.Since(began), want, wait)
			}
		}
		await(first, web, 0)
		await(node, nobody, 0)
		time.AfterFunc(time.Second, func() { p.Update([]Change{{Address: second, Caller: job}}, 3) })
		await(second, job, time.Second)
		await(masquerading, nobody, AwaitTimeout)
		await(masquerading, nobody, 0)
		time.Sleep(forgetMiss)
		await(masquerading, nobody, AwaitTimeout)
	})
}

func TestUnknownAddressesAreBoundedInNumber(t *testing.T) {
	r, address := NewRegistry(nil), first
	for range maxMisses {
		r.missed(address)
		address = address.Next()
	}
	if wait := r.missed(address); wait != 0 || len(r.misses) != maxMisses {
		t.Errorf("beyond the limit an address waits %s, and %d are remembered", wait, len(r.misses))
	}
}

func FuzzUpdate(f *testing.F) {
	seed, err := proto.Marshal(changesToPB([]Change{{Address: first, Caller: web}, {Address: second, Removed: true}}))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, raw []byte) {
		var update pb.Update
		if proto.Unmarshal(raw, &update) != nil {
			return
		}
		changes, _ := changesFromPB(&update)
		for _, c := range changes {
			if c.Address != Canonical(c.Address) || c.Caller != nobody && !c.Caller.Valid() {
				t.Errorf("accepted %+v", c)
			}
		}
	})
}
