package tunnel

import "time"

// delayWindow is how long the fastest frame counts as the tunnel's floor. Two
// monotonic clocks drift apart (50 ppm make 180 ms in an hour), so an old floor
// would make punctual frames look late.
const delayWindow = time.Minute

// delayFloor keeps the smallest (received − sent) seen in this window and the one
// before. The two clocks have unrelated zeros; only differences between samples
// mean anything. The zero value has no samples.
type delayFloor struct {
	start     time.Duration // of the current window, on the receiver's clock
	cur, prev time.Duration
	have      uint8 // bit 0: cur is set, bit 1: prev is set
	// doubt is how long the first sample, HELLO, may have lain unread. It is written before any OPEN is read.
	doubt time.Duration
}

// sample takes a frame that was sent at sent (their clock) and received at now (ours).
func (f *delayFloor) sample(now, sent time.Duration) {
	f.roll(now)
	if d := now - sent; f.have&1 == 0 || d < f.cur {
		f.cur = d
		f.have |= 1
	}
}

// late says how much longer a frame took than the fastest one lately; 0 when
// nothing is known (fail static: a frame is never dropped for want of a sample).
func (f *delayFloor) late(now, sent time.Duration) time.Duration {
	f.roll(now)
	if f.have == 0 {
		return 0
	}
	return max(0, now-sent-f.floor())
}

// floor is the least of the samples, of which there is one.
func (f *delayFloor) floor() time.Duration {
	switch f.have {
	case 1:
		return f.cur
	case 2:
		return f.prev
	}
	return min(f.cur, f.prev)
}

// driftPart of the time that passes is what two clocks drift apart at most: NTP slews each by up
// to 500 ppm (RFC 5905).
const driftPart = 1000

func (f *delayFloor) roll(now time.Duration) {
	switch age := now - f.start; {
	case age < delayWindow:
	case f.have == 0:
		f.start = now
	case age < 2*delayWindow && f.have&1 != 0:
		f.prev, f.have, f.start = f.cur, 2, f.start+delayWindow
	default: // nothing has been read for a whole window: we may have hung, and all that comes now be stale
		f.prev, f.have, f.start = f.floor()+age/driftPart, 2, now
	}
}
