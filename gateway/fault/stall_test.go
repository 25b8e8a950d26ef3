package fault

import (
	"errors"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestTheStallIsTheLongestWaitBeyondTheUsualOne(t *testing.T) {
	const usual, every = 150 * time.Millisecond, 50 * time.Millisecond
	for name, c := range map[string]struct {
		first sample
		want  time.Duration
	}{
		"a slow connection":             {sample{Probed: Probed{Attempts: 2}, took: usual + 200*time.Millisecond}, 200 * time.Millisecond},
		"a failed one, until its retry": {sample{Probed: Probed{Err: errors.New("refused")}, took: 500 * time.Millisecond}, 500 * time.Millisecond},
	} {
		c.first.began = time.Second
		during := []sample{c.first}
		for at := time.Second + every; at < 3*time.Second; at += every {
			during = append(during, sample{Probed: Probed{Attempts: 1}, began: at, took: usual})
		}
		r := &run{began: time.Second}
		r.Slow = time.Second
		got := federation.DrillReading{During: make([]uint32, federation.DrillBuckets)}
		if new(meter).fault(&got, during, r); got.Stall != c.want {
			t.Errorf("%s: a stall of %s, want %s", name, got.Stall, c.want)
		}
	}
}
