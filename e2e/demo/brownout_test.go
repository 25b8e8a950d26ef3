package main

import (
	"context"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

func TestTrafficHasLeftWhenOnlyTrialsFail(t *testing.T) {
	fault := time.Now()
	var results []load.Result
	for i := range 200 {
		r := load.Result{Scheduled: fault.Add(time.Duration(i) * rate), Served: backup + "/checkout-1"}
		if comparison, trial := i%10 == 0, i%40 == 0; i < 100 && !comparison || i >= 100 && trial {
			r.Err = context.DeadlineExceeded
		}
		results = append(results, r)
	}
	if got := leaveTime(results, fault); got != 100*rate {
		t.Errorf("traffic has left after %s, want %s", got, 100*rate)
	}
	if got := leaveTime(results[:100], fault); got != 0 {
		t.Errorf("traffic that stayed has left after %s", got)
	}
}
