package watchdog

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestABusyOrStarvedProcessIsNotStuck(t *testing.T) {
	for name, c := range map[string]struct {
		checkTakes, cpuWait time.Duration
		stuck               bool
	}{
		"stuck":   {checkTakes: 32 * time.Second, stuck: true},
		"busy":    {checkTakes: 25 * time.Second},
		"starved": {checkTakes: 5 * time.Minute, cpuWait: 500 * time.Millisecond},
		"frozen":  {checkTakes: time.Hour, cpuWait: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			var log bytes.Buffer
			w := Watchdog{yield: func() { time.Sleep(c.cpuWait) }}
			w.Run(ctx, time.Second, slog.New(slog.NewTextHandler(&log, nil)), Check{"a part", func() {
				if time.Sleep(c.checkTakes); (w.Err() != nil) != c.stuck {
					t.Errorf("%s: the verdict is %v", name, w.Err())
				}
			}})
			if w.Err() != nil || strings.Contains(log.String(), "watchdog_test.go") != c.stuck {
				t.Errorf("%s: afterwards the verdict is %v, and the log %q", name, w.Err(), log.String())
			}
		})
	}
}
