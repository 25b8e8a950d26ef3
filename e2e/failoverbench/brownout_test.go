package failoverbench

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// callsOf has a call each second from the zero time on, served by the letters of pattern.
func callsOf(pattern string) (calls []load.Result) {
	for i, letter := range pattern {
		calls = append(calls, load.Result{Scheduled: atSecond(i), Served: string(letter)})
	}
	return calls
}

func atSecond(n int) time.Time { return time.Time{}.Add(time.Duration(n) * time.Second) }

func servedByW(r load.Result) bool { return r.Served == "w" }

func TestTrafficHasSettledWhenMostOfAWindowIsServedAsWanted(t *testing.T) {
	for _, c := range []struct {
		name, pattern string
		after         time.Duration
		settled       bool
	}{
		{"calls before the event do not count", "wwwwwww", 0, true},
		{"a trial is no move", "eeweeewwwww", 4 * time.Second, true},
		{"a trial does not undo a move", "eeewweww", time.Second, true},
		{"a window begins with a wanted call", "eeewwwww", time.Second, true},
		{"a part of a window is not enough", "eeeeeewww", 7 * time.Second, false},
	} {
		after, settled := settledAfter(callsOf(c.pattern), atSecond(2), atSecond(len(c.pattern)), 5*time.Second, 80, servedByW)
		if after != c.after || settled != c.settled {
			t.Errorf("%s: got %s, %t, want %s, %t", c.name, after, settled, c.after, c.settled)
		}
	}
}

func TestSharesAreOfWholeWindows(t *testing.T) {
	got := percentsByWindow(callsOf("weeewwwwww"), atSecond(0), atSecond(10), 4*time.Second, servedByW)
	if want := []float64{25, 100}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheMedianOfAnEvenNumberIsTheWorseOne(t *testing.T) {
	if got := median([]float64{9, 1, 3, 2}); got != 3 {
		t.Errorf("got %v, want 3", got)
	}
}
