package udp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// fixture is an egress's table with its metrics.
type fixture struct {
	*Table[int]
	t        *testing.T
	registry *prometheus.Registry
	metrics  *telemetry.UDP
}

func newFixture(t *testing.T, cfg Config) fixture {
	reg := prometheus.NewRegistry()
	metrics := telemetry.New(reg, slog.New(slog.DiscardHandler)).UDP(telemetry.Egress, federation.ServicePort{})
	return fixture{NewTable[int](cfg, telemetry.Egress, func() bool { return false }), t, reg, metrics}
}

// open makes a flow that has seen so many requests and answers.
func (x fixture) open(key, requests, answers int) *Flow {
	f := x.Open(x.t.Context(), key, x.metrics)
	if f != nil {
		x.t.Cleanup(f.End)
		for i := range requests + answers {
			f.count(i < requests)
		}
	}
	return f
}

func (x fixture) wantDropped(want map[string]int) {
	x.t.Helper()
	got := map[string]int{}
	families, _ := x.registry.Gather()
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "causeway_gateway_udp_dropped_datagrams_total" {
				got[m.GetLabel()[0].GetValue()] = int(m.GetCounter().GetValue())
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		x.t.Errorf("dropped datagrams (-want +got):\n%s", diff)
	}
}

func elapse(d time.Duration) {
	<-time.After(d) // synctest's clock
	synctest.Wait()
}

func TestIdleTimes(t *testing.T) {
	cfg := DefaultConfig()
	for _, tc := range []struct {
		requests, answers int
		idle              time.Duration
	}{{1, 1, cfg.AnsweredIdle}, {2, 2, cfg.AnsweredIdle}, {1, 0, cfg.Idle}, {2, 1, cfg.Idle}, {1, 2, cfg.Idle}, {3, 3, cfg.Idle}} {
		synctest.Test(t, func(t *testing.T) {
			x := newFixture(t, cfg)
			f := x.open(1, tc.requests, tc.answers)
			if elapse(tc.idle - time.Millisecond); x.Get(1) != f {
				t.Errorf("%+v: forgotten early", tc)
			}
			if elapse(sweepEvery); x.Get(1) != nil || f.Put(nil) || f.Context().Err() == nil || x.sweeper != nil {
				t.Errorf("%+v: not forgotten", tc)
			}
		})
	}
}

func TestAnAnsweredFlowStaysForHalfAMinuteUnlessTheTableIsCrowded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		x := newFixture(t, cfg)
		f := x.open(0, 1, 1)
		if elapse(29 * time.Second); !f.Put([]byte("again")) {
			t.Error("a server that speaks again is not heard")
		}
		for key := 1; key <= cfg.MaxFlows/8; key++ {
			x.open(key, 1, 1)
		}
		if elapse(cfg.CrowdedIdle + sweepEvery); x.Get(1) != nil {
			t.Error("a resolver's lookups stay")
		}
	})
}

func TestAFullTableEvictsLookupsThenTheOldestAndSparesFlowsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.MaxFlows = 3
		x := newFixture(t, cfg)
		x.open(0, 9, 9)
		elapse(time.Second)
		x.open(1, 9, 9)
		elapse(time.Second)
		for key := 100; key < 200; key++ {
			if x.open(key, 1, 1) == nil || x.Get(0) == nil || x.Get(1) == nil || len(x.flows) != 3 {
				t.Fatalf("after lookup %d the table has %v", key, x.flows)
			}
		}
		x.open(2, 1, 0)
		if x.open(3, 1, 0); x.Get(0) != nil || x.Get(1) == nil {
			t.Errorf("the oldest flow was not the one to go: %v", x.flows)
		}
		if x.open(4, 1, 0) == nil || x.open(5, 1, 0) != nil {
			t.Errorf("want a place for one more flow, and then none: %v", x.flows)
		}
	})
}

// stalled is a link whose writes wait until the test takes them.
type stalled struct {
	writes  chan []byte
	aborted context.Context
	cancel  context.CancelFunc
}

func (s stalled) send(frames []byte) error {
	select {
	case s.writes <- frames:
		return nil
	case <-s.aborted.Done():
		return io.ErrClosedPipe
	}
}

func (s stalled) Receive(func([]byte)) error { <-s.aborted.Done(); return io.ErrClosedPipe }
func (s stalled) closeWrite()                {}
func (s stalled) abort()                     { s.cancel() }
func (s stalled) Close()                     { s.cancel() }

func TestAStalledLinkLosesLateDatagramsGetsTheRestInOneWriteAndCanBeLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newFixture(t, DefaultConfig())
		f, link := x.open(1, 0, 0), stalled{writes: make(chan []byte)}
		link.aborted, link.cancel = context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := f.Carry(f.Context(), Relay{Link: link, Check: func() error { return nil }})
			done <- err
		}()
		f.Put([]byte("first"))
		synctest.Wait()
		f.Put([]byte("late"))
		elapse(x.cfg.MaxDelay)
		f.Put([]byte("a"))
		f.Put([]byte("b"))
		if got, want := []string{string(<-link.writes), string(<-link.writes)}, []string{"\x00\x05first", "\x00\x01a\x00\x01b"}; !slices.Equal(got, want) {
			t.Errorf("writes %q, want %q", got, want)
		}
		f.Put([]byte("stuck"))
		synctest.Wait()
		f.End()
		if err := <-done; err != nil {
			t.Error(err)
		}
		x.wantDropped(map[string]int{"late": 1, "flow_ended": 1})
	})
}

func TestQueuesAreBoundedAndStalledFlowsLeaveRoomForALookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultConfig()
		cfg.QueueBytes, cfg.TotalQueueBytes = 2*batchBytes, 3*batchBytes
		x := newFixture(t, cfg)
		flows := []*Flow{x.open(0, 0, 0), x.open(1, 0, 0), x.open(2, 0, 0)}
		for _, f := range flows {
			for i := range byte(5) {
				f.Put(bytes.Repeat([]byte{i}, batchBytes-prefixLen))
			}
		}
		flows[2].Put([]byte("A?"))
		for i, want := range [][]byte{{3, 4}, {4}, {'A'}} {
			var got []byte
			_ = readFrames(bytes.NewReader(flows[i].Early(1<<20)), func(d []byte) { got = append(got, d[0]) })
			if !bytes.Equal(got, want) {
				t.Errorf("flow %d kept %v, want %v", i, got, want)
			}
		}
		if left := x.queued.Load(); left != 0 {
			t.Errorf("empty queues count as %d bytes", left)
		}
		x.wantDropped(map[string]int{"queue_full": 3 + 4 + 5})
	})
}

// FuzzReadFrames checks that any bytes are whole datagrams followed by an end or an error, never a part of one.
func FuzzReadFrames(f *testing.F) {
	for _, seed := range []string{"", "\x00", "\x00\x00", "\x00\x01", "\x00\x02a", "\x00\x01a\x00\x00", "\xff\xffab"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		var again []byte
		err := readFrames(iotest.OneByteReader(bytes.NewReader(input)), func(d []byte) { again = appendFrame(again, d) })
		if !bytes.HasPrefix(input, again) || (err == nil) != (len(again) == len(input)) || errors.Is(err, io.EOF) {
			t.Errorf("%q was read as %q, %v", input, again, err)
		}
	})
}

func TestAPortThatStopsReceivingStillAnswers(t *testing.T) {
	for _, local := range []string{"127.9.9.9:0", "0.0.0.0:0"} {
		port, err := Listen(t.Context(), netip.MustParseAddrPort(local))
		if err != nil {
			t.Fatal(err)
		}
		defer port.Close()
		conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: net.IPv4(127, 9, 9, 9), Port: port.conn.LocalAddr().(*net.UDPAddr).Port})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		clients := make(chan Client, 1)
		go port.Serve(newFixture(t, DefaultConfig()).metrics, func(c Client, _ []byte) { clients <- c })
		conn.SetDeadline(time.Now().Add(time.Minute))
		conn.Write([]byte("question"))
		client := <-clients
		if err := errors.Join(port.StopReceiving(), port.Sender(client)([]byte("answer"))); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 16)
		if n, err := conn.Read(buf); string(buf[:n]) != "answer" {
			t.Errorf("%s: got %q, %v", local, buf[:n], err)
		}
		conn.Write([]byte("another"))
		if _, err := conn.Read(buf); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%s: got %v, want a refusal", local, err)
		}
	}
}
