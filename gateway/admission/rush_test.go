package admission

import (
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheCollectorIsHeldBackDuringARushAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var percent atomic.Int64
		room := NewRoom()
		room.Memory.look, room.Memory.relax = func() memory { return memory{} }, func(p int) { percent.Store(int64(p)) }
		go room.Memory.Run(t.Context())
		come := func(every time.Duration) int64 {
			for range 4 * rushOf {
				time.Sleep(every)
				room.Take()
			}
			synctest.Wait()
			return percent.Load()
		}
		if got := come(10 * time.Millisecond); got != 0 {
			t.Errorf("GOGC is %d at 100 clients a second", got)
		}
		if got := come(0); got <= 100 {
			t.Errorf("GOGC is %d in a rush", got)
		}
		if got := come(10 * time.Millisecond); got != 0 {
			t.Errorf("GOGC is %d after it", got)
		}
	})
}

func TestARushSpendsOnlyMemoryThatIsPlenty(t *testing.T) {
	for name, c := range map[string]struct {
		memory
		want int
	}{
		"a small heap":        {memory{}, 1200},
		"a large heap":        {memory{scanned: 100 << 20}, 0},
		"a small budget":      {memory{needed: 16 << 20, limit: 64 << 20}, 400},
		"half of it is taken": {memory{needed: 512 << 20, limit: 1 << 30}, 0},
	} {
		if got := c.rushPercent(); got != c.want {
			t.Errorf("%s: GOGC %d, want %d", name, got, c.want)
		}
	}
}

func TestWhatGOGCSaysIsNeverLowered(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	for configured, want := range map[int][2]int{100: {400, 100}, 800: {800, 800}, -1: {-1, -1}} {
		debug.SetGCPercent(configured)
		relax := collector()
		for i, asked := range []int{400, 0} {
			relax(asked)
			if got := debug.SetGCPercent(want[i]); got != want[i] {
				t.Errorf("GOGC=%d is %d where %d is asked for, want %d", configured, got, asked, want[i])
			}
		}
	}
}

func TestTheCollectorIsHeldBackWhileCallsWaitForTheCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := NewRoom()
		room.TryStart(Call{})
		if room.Memory.rush.on() {
			t.Error("a call that starts at once is a rush")
		}
		for range 2 * rushLasts / rushWithin {
			room.Enqueue(Call{}, func(time.Duration, bool) {})
			if time.Sleep(rushWithin); !room.Memory.rush.on() {
				t.Fatal("calls wait, and that is no rush")
			}
		}
		if time.Sleep(rushLasts); room.Memory.rush.on() {
			t.Error("the rush has outlasted the waiting calls")
		}
	})
}
