package engine

import (
	"fmt"
	"runtime/debug"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
)

// panicReports counts contained panics, and spaces their stacks in the log: most recur in every round.
type panicReports struct {
	total  prometheus.Counter
	logged rate.Sometimes
}

func newPanicReports() *panicReports {
	return &panicReports{logged: rate.Sometimes{First: 3, Interval: 10 * time.Second}, total: prometheus.NewCounter(prometheus.CounterOpts{
		Name: "causeway_engine_panics_total", Help: "Panics from which the operator recovered, each affecting only one service or one route. The log has the stack trace.",
	})}
}

func (s *shared) reportPanic(subject string, value any) {
	s.metrics.panics.total.Inc()
	s.metrics.panics.logged.Do(func() {
		s.deps.Log.Error("contained a panic: report this bug", "subject", subject, "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
	})
}
