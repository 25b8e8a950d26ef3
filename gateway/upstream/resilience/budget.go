package resilience

import "time"

// budget says how often the same may be tried again: retries of the last window are at
// most a part of its first attempts, and a few more, so that quiet services have some.
type budget struct{ window window }

// first counts an attempt that is no retry.
func (b *budget) first(now time.Duration, c Config) { b.window.add(now, c.Window, 1, 0) }

// take says whether there is a retry left, and counts it.
func (b *budget) take(now time.Duration, c Config) bool {
	if b.left(now, c) < 1 {
		return false
	}
	b.window.add(now, c.Window, 0, 1)
	return true
}

func (b *budget) left(now time.Duration, c Config) int {
	firsts, retries := b.window.sum(now, c.Window)
	return firsts*c.RetryPercent/100 + int(c.Window.Seconds()*float64(c.RetryMin)) - retries
}
