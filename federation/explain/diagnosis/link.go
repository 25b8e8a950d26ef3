package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// lossyFrom is the part of the recent segments that a lossy link has had to send again.
const lossyFrom = 0.03

// link is what the heartbeats say of the way to another cluster.
type link struct {
	usual   times
	learned time.Duration
	// rtt, lag and loss are of the latest reading, and formerLag of the one before: a smoothed round trip falls late.
	rtt, lag, formerLag time.Duration
	loss                float64
	degraded            bool
	// slowAt and lossyAt are when it last was so, and downAt when one of its paths last was down; 0 is never.
	slowAt, lossyAt, downAt time.Duration
	// lossBegan is when the latest period of loss began. A pause shorter than a window does not end a period.
	lossBegan time.Duration
}

// observe takes the paths to the cluster that are up.
func (l *link) observe(paths []*table.PathReport, now time.Duration) {
	l.formerLag, l.rtt, l.lag, l.loss, l.degraded = l.lag, 0, 0, 0, false
	if len(paths) == 0 {
		return
	}
	rtts := make([]time.Duration, 0, len(paths))
	for _, p := range paths {
		rtts, l.lag, l.degraded = append(rtts, p.RTT), max(l.lag, p.Lag), l.degraded || !p.Degraded.IsZero()
		l.loss += p.RecentLoss / float64(len(paths))
	}
	slices.Sort(rtts)
	l.rtt = rtts[len(rtts)/2]
	if l.lossy() {
		if !lately(l.lossyAt, now) {
			l.lossBegan = now
		}
		l.lossyAt = now
	}
	if l.slow() && now-l.learned >= newUsual {
		l.usual = times{}
	}
	if l.slow() {
		l.slowAt = now
		return
	}
	var one table.Times
	one.Observe(l.rtt)
	l.usual.learn(&one, keepWeight, 1)
	l.learned = now
}

func (l *link) lossy() bool { return l.loss >= lossyFrom }

// newlyLossy says whether the present window has packet loss that began after since, and has lasted for less than newUsual.
func (l *link) newlyLossy(since, now time.Duration) bool {
	return lately(l.lossyAt, now) && l.lossBegan > since && now-l.lossBegan < newUsual
}

// slow says whether the round trip is half again the usual one, even without what the gateways may have added.
func (l *link) slow() bool {
	usual := l.usual.median(0)
	return usual > 0 && l.rtt-max(l.lag, l.formerLag) >= usual+max(usual/2, slowMargin)
}

// lately says whether something that last held at a time has left its mark in the tries of the present window.
func lately(at, now time.Duration) bool { return at > 0 && now-at <= table.UseWindow+Interval }
