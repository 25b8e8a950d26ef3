package admission_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/admission"
)

// running returns a Room whose process needs catchUp for the work that is ready, until stop is called.
func running(t *testing.T, catchUp func()) (room *admission.Room, stop func()) {
	t.Helper()
	room = &admission.Room{CPU: admission.NewCPU()}
	room.CPU.CatchUp = catchUp
	ctx, cancel := context.WithCancel(t.Context())
	var run sync.WaitGroup
	run.Go(func() {
		if err := room.CPU.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	stop = func() { cancel(); run.Wait() }
	t.Cleanup(stop)
	return room, stop
}

func TestLagFollowsTheDelayAndEndsWithIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		room, _ := running(t, func() {
			if age := time.Since(began); age > 2*time.Second && age < 6*time.Second {
				time.Sleep(100 * time.Millisecond)
			}
		})
		for _, step := range []struct{ after, lag time.Duration }{{1500 * time.Millisecond, 0}, {3 * time.Second, 200 * time.Millisecond}, {5 * time.Second, 0}} {
			if time.Sleep(step.after); room.Lag() != step.lag {
				t.Errorf("after %s the lag is %s, want %s", time.Since(began), room.Lag(), step.lag)
			}
		}
		if waited := room.CPU.Waited(); waited != 300*time.Millisecond {
			t.Errorf("the process has waited for %s in three late rounds", waited)
		}
	})
}

func TestCallsThatWaitStartWhenTheGatewayStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room, stop := running(t, func() { time.Sleep(time.Second) })
		synctest.Wait()
		var calls sync.WaitGroup
		for range 1000 {
			calls.Go(func() {
				if !room.Start(admission.Call{}) {
					t.Error("a call was refused")
				}
			})
		}
		synctest.Wait()
		stop()
		calls.Wait()
	})
}

// Each round of the real process starts 32 calls, so these need many.
func TestCallsThatNeedNoCPUAllStart(t *testing.T) {
	room, _ := running(t, nil)
	for i := range 10_000 {
		if !room.Start(admission.Call{}) {
			t.Fatalf("call %d was refused", i)
		}
	}
}
