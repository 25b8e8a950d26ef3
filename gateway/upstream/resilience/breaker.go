package resilience

import "time"

// Use is what one gateway has at one target.
type Use struct{ Connections, Pending, Requests int }

// breaker bounds a Use, by what is configured and by what the target has taught us.
type breaker struct {
	use Use
	// learned is how many connections there were when the target said Overloaded, at
	// learnedAt; 0 is never, or long ago.
	learned   int
	learnedAt time.Duration
	// window bounds the pending attempts until windowEnds, because the target's gateways are short of CPU.
	window     float64
	windowEnds time.Duration
	// excessAt is when the window was last set or has refused a call.
	excessAt time.Duration
	turns    turns
	// acceptances counts the accepted attempts.
	acceptances uint64
}

const limitPending, limitCPU = "pending", "gateway_cpu"

// full names the limit that leaves no room for another connection; "" is none.
func (b *breaker) full(c Config) string {
	switch {
	case b.use.Connections+b.use.Pending >= c.MaxConnections:
		return "connections"
	case b.use.Pending >= c.MaxPending:
		return limitPending
	}
	return ""
}

// overloaded notes that the target has no room for what we brought beyond our use.
func (b *breaker) overloaded(now time.Duration) {
	b.learned, b.learnedAt = max(1, b.use.Connections), now
}

// limit is how many connections the target is believed to bear. What it has taught us
// doubles with time, until it is forgotten.
func (b *breaker) limit(now time.Duration, c Config) int {
	if b.learned == 0 {
		return c.MaxConnections
	}
	doublings := (now - b.learnedAt) / c.LearnDouble
	if doublings > 16 || b.learned<<doublings >= c.MaxConnections {
		b.learned = 0
		return c.MaxConnections
	}
	return b.learned << doublings
}

// saturated says whether another connection would most likely be refused.
func (b *breaker) saturated(now time.Duration, c Config) bool {
	return b.learned != 0 && b.use.Connections+b.use.Pending >= b.limit(now, c)
}

// A refusal costs a gateway a good part of a call, so one that is short of CPU is sent little more than it accepts. After a
// refusal the window is windowPart of what it has accepted while that attempt waited. Each acceptance adds windowGrowth.
const minWindow, windowPart, windowGrowth = 32, 0.6, 0.1

// calmSpan without an excess ends the window early, so that it does not cut the next burst.
const calmSpan = 500 * time.Millisecond

// backlogged notes that the target's gateways have refused or delayed an attempt for want of CPU, which began after so many acceptances.
func (b *breaker) backlogged(now time.Duration, began uint64, c Config) {
	b.window, b.windowEnds = max(minWindow, windowPart*float64(b.acceptances-began)), now+3*c.LearnDouble
	b.excessAt = now
}

func (b *breaker) hasWindow(now time.Duration) bool {
	return b.window > 0 && now < min(b.windowEnds, b.excessAt+calmSpan)
}

// refuses says whether another attempt would only lengthen the queue at the target's gateways, or overtake calls that wait.
func (b *breaker) refuses(now time.Duration) bool {
	if !b.hasWindow(now) || float64(b.use.Pending) < b.window && b.turns.waiting == 0 {
		return false
	}
	b.excessAt = now
	return true
}

// accepted counts a pending attempt as a connection.
func (b *breaker) accepted(now func() time.Duration) {
	if b.use.Pending >= minAhead/2 { // which spares most calls the clock
		b.turns.accepted.add(now(), acceptanceSpan, 1, 0)
	}
	b.answered()
	b.use.Connections++
	if b.acceptances++; b.window > 0 {
		b.window += windowGrowth
	}
}
