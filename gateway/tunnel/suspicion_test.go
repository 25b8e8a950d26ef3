package tunnel

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const floor = 75 * time.Millisecond

// silence stalls all connections at once.
func (x *fabric) silence() {
	synctest.Wait()
	for _, c := range append(x.live(ForBeats), x.live(ForData)...) {
		c.stall()
	}
}

// untilSuspect is how long clients whose answers are overdue, one every 5 ms, wait for the path to become suspect.
func (x *fabric) untilSuspect() time.Duration {
	began := time.Now()
	for !x.path.Suspect() && time.Since(began) < time.Second {
		x.path.Question(floor)
		time.Sleep(5 * time.Millisecond)
	}
	return time.Since(began)
}

func TestSlowAnswersDelayASuspicionOnlyOnce(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.Answered(time.Second, false)
		x.silence()
		overdue := x.path.Overdue(floor)
		time.Sleep(overdue)
		if took := overdue + x.untilSuspect(); took < 3*floor || took > 3*floor+10*time.Millisecond {
			t.Errorf("the path is suspect %s after an OPEN", took)
		}
	})
}

func TestAnAnsweredQuestionDoesNotHoldUpTheNext(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.Answered(time.Second, false)
		for !x.path.Question(floor) {
			time.Sleep(time.Millisecond)
		}
		x.silence()
		if took := x.untilSuspect(); took > 3*floor {
			t.Errorf("the path is suspect %s after its last answer", took)
		}
	})
}

func TestTimersThatAreAlwaysLateStillJudge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var readings atomic.Int64 // the process loses 15 ms before each
		p := NewPath(Key{}, DefaultPathConfig(), PathDeps{Now: func() time.Duration {
			return time.Since(began) + time.Duration(readings.Add(1))*15*time.Millisecond
		}})
		p.awaitAnswer(1, floor, ownDelay)
		if time.Sleep(floor + time.Millisecond); p.Suspect() {
			t.Error("the answer has got no more time")
		}
		if time.Sleep(floor); !p.Suspect() {
			t.Error("the path is not judged")
		}
		p.suspicion.heard.Store(1) // ends the timers
		time.Sleep(time.Second)
	})
}

type anywhere struct{}

func (anywhere) Elsewhere() bool { return true }

func TestAStreamThatOpensJustAfterTheSuspicionIsMovedToo(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.silence()
		x.untilSuspect()
		time.Sleep(20 * time.Millisecond)
		s, _, err := x.path.Open(t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second, Movable: anywhere{}})
		if err != nil {
			t.Fatal(err)
		}
		if time.Sleep(20 * time.Millisecond); !errors.Is(s.Cut(), ErrSuspect) {
			t.Errorf("the stream has ended with %v", s.Cut())
		}
	})
}
