package stopwatch

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestStartComparesWithTimeNowOnARealAndOnAVirtualClock(t *testing.T) {
	check := func(t *testing.T) {
		before, began := time.Now(), Start()
		time.Sleep(time.Millisecond)
		if took, outer := time.Since(began), time.Since(before); began.Before(before) || took < time.Millisecond || took > outer {
			t.Errorf("it began %s after time.Now, and has measured %s of %s", began.Sub(before), took, outer)
		}
	}
	check(t)
	synctest.Test(t, check)
}
