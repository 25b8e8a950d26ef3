package backlog

import "time"

// rateSpan is over how long a rate is measured: several periods of a CPU quota.
const rateSpan = 500 * time.Millisecond

// meter measures the rate of calls. The zero value is ready.
type meter struct {
	count     int // since measuredAt
	perSecond float64

	measuredAt time.Duration
}

func (m *meter) add(now time.Duration, calls int) {
	m.count += calls
	if span := now - m.measuredAt; span >= rateSpan {
		*m = meter{perSecond: float64(m.count) / span.Seconds(), measuredAt: now}
	}
}

// in is the calls of a span, at the latest rate.
func (m *meter) in(span time.Duration) float64 { return m.perSecond * span.Seconds() }
