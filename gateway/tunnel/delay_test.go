package tunnel

import (
	"testing"
	"time"
)

func TestWhatWaitedWhileWeHungIsLateHoweverLongThatWas(t *testing.T) {
	for _, hung := range []time.Duration{10 * time.Second, 90 * time.Second, time.Hour} {
		var f delayFloor
		const then, theirs = 50 * time.Second, 7 * time.Hour
		f.sample(then, theirs)
		f.sample(then+hung, theirs) // a PING that has waited too
		if got := f.late(then+hung, theirs); got < hung*99/100 {
			t.Errorf("after %s an OPEN of then is %s late", hung, got)
		}
	}
}

func TestClocksThatDriftApartMakeNothingLate(t *testing.T) {
	for _, every := range []time.Duration{3 * time.Second, 100 * time.Second, time.Hour} {
		var f delayFloor
		for now := every; now < 24*time.Hour; now += every {
			theirs := now - now/10_000 // 100 ppm
			if got := f.late(now, theirs); got > 20*time.Millisecond {
				t.Fatalf("with a sample each %s a punctual frame is %s late after %s", every, got, now)
			}
			f.sample(now, theirs)
		}
	}
}
