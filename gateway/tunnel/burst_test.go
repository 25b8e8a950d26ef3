package tunnel

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/dialer"
)

// busyHost is a peer gateway with one processor, which each handshake takes for cost, and
// which refuses a source that has begun most handshakes at once.
func busyHost(cost time.Duration, most int64) func(context.Context) error {
	processor := make(chan struct{}, 1) // holds who computes; a full one makes others wait
	var pending atomic.Int64
	return func(ctx context.Context) error {
		defer pending.Add(-1)
		if pending.Add(1) > most {
			return errRefused
		}
		select {
		case processor <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		defer func() { <-processor }()
		if !wait(ctx, cost) {
			return ctx.Err()
		}
		return nil
	}
}

// A thousand clients at once cost more handshakes than a peer bears at once, and more
// time than one dial may take. All of them are served all the same, about as fast as the
// peer can compute.
func TestBurstOntoAColdPoolIsServedWhole(t *testing.T) {
	for name, cost := range map[string]time.Duration{"fast peer": 2 * time.Millisecond, "slow peer": 18 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(x *fabric) {
				const clients = 1000
				x.handshake = busyHost(cost, 512)
				began := x.now()
				if failed := x.burst(clients); failed != 0 {
					t.Errorf("%d of %d clients were turned away", failed, clients)
				}
				if took := x.now() - began; took > clients*cost*3/2 {
					t.Errorf("the last one was served after %s", took)
				}
			})
		})
	}
}

// burst opens streams for clients at once, and returns how many have got none.
func (x *fabric) burst(clients int) int64 {
	var failed atomic.Int64
	var wg sync.WaitGroup
	for range clients {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(x.t.Context(), 20*time.Second)
			defer cancel()
			s, _, err := x.path.Open(ctx, Open{Port: sampleOpen.Port, Budget: time.Second})
			if err == nil {
				err = s.Await(ctx)
			}
			if err != nil {
				failed.Add(1)
				return
			}
			x.working.Go(func() { _, _ = s.Relay(newSink()) })
		})
	}
	wg.Wait()
	return failed.Load()
}

func TestFailedDialSpeaksForAllWhoWaited(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.setRefuse(errRefused)
		began := x.now()
		var wg sync.WaitGroup
		for range 500 {
			wg.Go(func() {
				for { // until the two warm ones are taken
					s, warm, err := x.path.Open(x.t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second})
					if !warm {
						if !errors.Is(err, errRefused) {
							t.Errorf("got %v", err)
						}
						return
					}
					x.working.Go(func() { _, _ = s.Relay(newSink()) })
				}
			})
		}
		wg.Wait()
		if took := x.now() - began; took > 4*oneWay {
			t.Errorf("they were told after %s", took)
		}
	})
}

func TestWaitersShareTheTunnelThatIsReadyFirst(t *testing.T) {
	inBubble(t, func(x *fabric) {
		var dials atomic.Int32
		x.handshake = func(ctx context.Context) error {
			if dials.Add(1) > 1 {
				wait(ctx, time.Hour)
			}
			return ctx.Err()
		}
		x.loseTunnels()
		var streams [5]*Stream
		var waiters sync.WaitGroup
		for i := range streams {
			waiters.Go(func() { streams[i], _, _ = x.path.Open(x.t.Context(), plainOpen) })
		}
		waiters.Wait()
		for _, s := range streams {
			if s == nil || s.t != streams[0].t {
				t.Fatalf("the streams %v are not on one tunnel", streams)
			}
			s.Abort()
		}
	})
}

// The balancer has to see them, or they queue at a cold gateway while a warm one idles.
func TestClientsThatWaitForATunnelAreLoad(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.handshake = func(ctx context.Context) error { wait(ctx, time.Hour); return ctx.Err() }
		ctx, cancel := context.WithCancel(x.t.Context())
		x.loseTunnels()
		for range 12 {
			x.working.Go(func() {
				if s, _, err := x.path.Open(ctx, Open{Port: sampleOpen.Port, Budget: time.Second}); err == nil {
					<-ctx.Done()
					s.Abort()
				}
			})
		}
		synctest.Wait()
		if v := x.path.View(); v.Waiting != 12 || v.Load() != 12 {
			t.Errorf("%d clients wait, and the load is %d, want 12 and 12", v.Waiting, v.Load())
		}
		cancel()
		synctest.Wait()
	})
}

// It closes what is too many after the handshake, which costs it as much as a tunnel would.
func TestFullPeerIsNotHammeredWithHandshakes(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.mu.Lock()
		x.full = true
		before := x.dials
		x.mu.Unlock()
		x.open(newSink()) // and one more is wanted ahead of demand
		time.Sleep(time.Second)
		synctest.Wait()
		x.mu.Lock()
		dials := x.dials - before
		x.full = false
		x.mu.Unlock()
		if dials == 0 || dials > 12 {
			t.Errorf("%d dials within a second", dials)
		}
		time.Sleep(2 * DefaultPathConfig().BackoffMax)
		synctest.Wait()
		if v := x.path.View(); v.Idle != 2 {
			t.Errorf("%d tunnels are warm once the peer takes them again, want 2", v.Idle)
		}
	})
}

// Beats go through, and nothing new does: a firewall has changed, say.
func TestLivePeerThatTakesNoDialsIsGivenUpAfterAWhile(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.handshake = func(ctx context.Context) error { wait(ctx, time.Hour); return ctx.Err() }
		x.loseTunnels()
		began := x.now()
		_, _, err := x.path.Open(x.t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second})
		var late *dialer.TimeoutError
		if took := x.now() - began; !errors.As(err, &late) || took > dialer.MaxStretch*time.Second+100*time.Millisecond {
			t.Errorf("%v after %s", err, took)
		}
	})
}

// A peer that drains says so on each new tunnel: its clients go elsewhere at once.
func TestDrainingPeerKeepsNobodyWaiting(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.drains = true
		for _, c := range x.live(ForData) {
			c.far.Drain()
		}
		synctest.Wait()
		began, dials := x.now(), x.dials
		s, _, err := x.path.Open(x.t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second})
		if took := x.now() - began; took > 3*oneWay || x.dials != dials+1 || err != nil && !errors.Is(err, errDraining) {
			t.Errorf("%v after %s and %d dials", err, took, x.dials-dials)
		}
		if err == nil { // it was faster than the peer's word, and gets its answer by itself
			s.Abort()
		}
	})
}

// quickEnd says nothing, and ends at once.
type quickEnd struct{}

func (*quickEnd) Read([]byte) (int, error)    { return 0, io.EOF }
func (*quickEnd) Write(p []byte) (int, error) { return len(p), nil }
func (*quickEnd) CloseWrite() error           { return nil }
func (*quickEnd) Close() error                { return nil }

// Else a gateway that begins anew would make a silence that stands look like a new one.
func TestWhoHasNeverAnsweredIsSilentSinceWeLookOut(t *testing.T) {
	now := time.Minute
	p := NewPath(Key{}, DefaultPathConfig(), PathDeps{Now: func() time.Duration { return now }})
	now += time.Second
	if got := p.View().Silence; got != time.Second {
		t.Errorf("silent for %s after a second", got)
	}
	p.prober.Heard(now)
	if got := p.View().Silence; got != 0 {
		t.Errorf("silent for %s as it speaks", got)
	}
}

func TestWaitForAnAnswerFollowsWhatOthersTook(t *testing.T) {
	now := time.Minute
	p := NewPath(Key{}, DefaultPathConfig(), PathDeps{Now: func() time.Duration { return now }})
	now += time.Second
	p.Answered(time.Second, true)
	if p.View().Silence == 0 {
		t.Error("an answer that has not come is a sign of life")
	}
	p.answers.took.Store(0)
	p.Answered(time.Second, false)
	if p.View().Silence != 0 {
		t.Error("an answer is no sign of life")
	}
	p.Answered(10*time.Millisecond, false)
	if got := p.AnswerTime(); got != 875*time.Millisecond {
		t.Errorf("one slow answer and a fast one: %s", got)
	}
	for range 50 {
		p.Answered(10*time.Millisecond, false)
	}
	if got := p.AnswerTime(); got != 10*time.Millisecond {
		t.Errorf("the slow one is long ago: %s", got)
	}
	p.Answered(200*time.Millisecond, true)
	if got := p.AnswerTime(); got != 400*time.Millisecond {
		t.Errorf("an answer that did not come: %s", got)
	}
}
