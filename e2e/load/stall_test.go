package load_test

import (
	"errors"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

func TestStallCountsAFailedRequestUntilItsRetrySucceeds(t *testing.T) {
	const ms = time.Millisecond
	fault, refused := time.Unix(100, 0), errors.New("refused")
	at := func(due, took time.Duration, err error) load.Result {
		return load.Result{Scheduled: fault.Add(due), Latency: took, Err: err}
	}
	for name, c := range map[string]struct {
		results []load.Result
		want    time.Duration
	}{
		"nothing is slow":       {[]load.Result{at(0, 90*ms, nil)}, 0},
		"slow before the fault": {[]load.Result{at(-ms, time.Second, nil), at(0, 300*ms, nil)}, 200 * ms},
		"failed twice":          {[]load.Result{at(0, 400*ms, refused), at(10*ms, 100*ms, nil), at(400*ms, 400*ms, refused), at(800*ms, 100*ms, nil)}, 800 * ms},
		"never served":          {[]load.Result{at(0, ms, refused), at(900*ms, ms, refused)}, 801 * ms},
	} {
		if got := load.Stall(c.results, fault, fault.Add(time.Second), 100*ms); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
