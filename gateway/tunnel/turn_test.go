package tunnel

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// pongs are those of each beat that stands.
func (x *fabric) pongs() (n [2]int64) {
	synctest.Wait()
	for i, c := range x.live(ForBeats) {
		n[i] = c.pings.Load()
	}
	return n
}

func TestBeatsOfAnUnusedPathTakeTurnsAndItIsHeardInEveryInterval(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.Heat(Cold)
		time.Sleep(time.Minute)
		before := x.pongs()
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			if silence := x.path.View().Silence; silence > DefaultPathConfig().IdleBeat {
				t.Fatalf("nothing was heard for %s", silence)
			}
		}
		after := x.pongs()
		for i := range after {
			if n := after[i] - before[i]; n < 29 || n > 31 {
				t.Errorf("beat %d was answered %d times in a minute, want 30", i, n)
			}
		}
	})
}

func TestAmongManyPathsUnusedOnesLeaveBeatsOutAndStayWarm(t *testing.T) {
	for heat, want := range map[Heat]int64{Cold: 30, Spare: 30, Hot: 30} {
		inBubble(t, func(x *fabric) {
			x.path.usage.crowded.Store(true)
			x.path.Heat(heat)
			time.Sleep(time.Minute)
			before := x.pongs()
			time.Sleep(time.Minute)
			after := x.pongs()
			if got := after[0] + after[1] - before[0] - before[1]; got != want {
				t.Errorf("heat %d: answered %d times in a minute, want %d", heat, got, want)
			}
			if n := x.path.View().Idle; heat != Cold && n != DefaultPathConfig().Warm {
				t.Errorf("heat %d: %d warm tunnels", heat, n)
			}
			x.live(ForBeats)[0].stall()
			time.Sleep(10 * time.Second)
			synctest.Wait()
			if n := len(x.live(ForBeats)); n != 2 || len(x.changes) != 1 {
				t.Errorf("heat %d, after one has stalled: %d beats live, the path has changed: %v", heat, n, x.changes)
			}
		})
	}
}

// Whenever it dies, a path whose beats take turns is down once nothing has been heard for as
// long as one on which both beat all the time.
func TestPathWhoseBeatsTakeTurnsIsFoundDeadNoLater(t *testing.T) {
	for moment := range 64 {
		inBubble(t, func(x *fabric) {
			x.path.usage.crowded.Store(moment >= 16)
			x.path.Heat([]Heat{Cold, Cold, Spare, Hot}[moment/16])
			time.Sleep(time.Minute + time.Duration(moment)*DefaultPathConfig().IdleBeat/4)
			x.stallAll()
			silence, patience := x.path.View().Silence, x.path.prober.Timeout()
			time.Sleep(patience - silence - 2*oneWay)
			synctest.Wait()
			if v := x.path.View(); v.State != table.PathUp {
				t.Errorf("moment %d: it is %s already after %s, want %s", moment, v.State, v.Silence, patience)
			}
			time.Sleep(4 * oneWay)
			synctest.Wait()
			if v := x.path.View(); v.State != table.PathDown {
				t.Errorf("moment %d: it is still %s after %s, want %s", moment, v.State, v.Silence, patience)
			}
		})
	}
}

func TestAmongManyPathsAFirstStreamIsWatchedCloselyAtOnce(t *testing.T) {
	for moment := range 16 {
		inBubble(t, func(x *fabric) {
			x.path.usage.crowded.Store(true)
			time.Sleep(time.Minute + time.Duration(moment)*DefaultPathConfig().IdleBeat/4)
			x.open(newSink())
			x.stallAll()
			time.Sleep(800 * time.Millisecond)
			synctest.Wait()
			if state := x.path.State(); state != table.PathDown {
				t.Errorf("moment %d: 0.8 s after the peer fell silent its path is %s", moment, state)
			}
		})
	}
}

// One connection that dies by itself is replaced; the other one vouches for the path alone.
func TestBeatThatFallsSilentCallsTheOther(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.Heat(Cold)
		time.Sleep(time.Minute)
		before, beats := x.pongs(), x.live(ForBeats)
		beats[0].stall()
		time.Sleep(3 * time.Second)
		if n := beats[1].pings.Load() - before[1]; n < 3 || n > 4 {
			t.Errorf("the other one was answered %d times in 3 s, want once in each at least", n)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if n := len(x.live(ForBeats)); n != 2 || len(x.changes) != 1 {
			t.Errorf("%d beats live, the path has changed: %v", n, x.changes)
		}
	})
}
