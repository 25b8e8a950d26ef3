package pace

import "time"

const (
	// period is that of a CPU quota, and span for how long a limit holds.
	period = 100 * time.Millisecond
	span   = 2 * period
	// minStall is the least delay of a round that counts. Go may take 10 ms to poll the network on busy threads.
	minStall = 15 * time.Millisecond
	// A process is starved after two spans in a row with stalls for starvedPart of the time.
	starvedPart = 0.2
	// usedPart is how much of its capacity a process may use after a stall.
	usedPart = 0.8
	// From nearPart of the capacity on, one stall is enough for that. Stalls further below have another cause. After
	// manyHiccups of those a lone stall says nothing, or they would keep the limit low for ever.
	nearPart, manyHiccups = 0.9, 2
	// The limit then grows by firstGrowth, and by growthFactor more with each span. It is back at the capacity after 3 s, and
	// at ten times that after 5 s.
	firstGrowth, growthFactor, maxGrowth = 0.002, 1.25, 1
	// Stalls that less work does not end would cut the limit again and again. So the capacity never counts as less than
	// leastPart of its highest value. If it really is less, stalls go on, and the limit is found anew after endAfter.
	leastPart = 0.5
	// endAfter is for how long the limit has been of no use when pacing ends.
	endAfter = 2 * time.Second
	// maxRateExcess is how much faster than the limit allows on average pieces may move while there is CPU time left.
	maxRateExcess = 1.4
	// Transfers keep a piece for each cpuPerPiece that the process uses, an eighth to a quarter of its time, and minRate
	// pieces a second. A flood of calls would otherwise stop them.
	cpuPerPiece, minRate = 500 * time.Microsecond, 16
)

// sample is what has happened in one span.
type sample struct {
	elapsed, stalled, cpu time.Duration
	pieces                int
	waited                bool // some transfer has
}

// limit finds how much CPU time the process can use without stalls. The zero value is no bound.
type limit struct {
	// cores is the bound, and capacity what the process had got at the latest stall that counted.
	cores, capacity, highest, growth float64
	// rate is how many pieces a second may move while the process is within the bound, and floor how many otherwise.
	rate, floor float64
	// usedStalling is the cores that the previous span has used, if it had stalls for starvedPart of its time; else 0.
	usedStalling float64
	hiccups      int           // since the latest cut
	unused       time.Duration // since the limit was last of use
}

func (l *limit) adjust(s sample) {
	used, moved := s.cpu.Seconds()/s.elapsed.Seconds(), float64(s.pieces)/s.elapsed.Seconds()
	before := l.usedStalling
	if l.usedStalling = 0; s.stalled.Seconds() >= starvedPart*s.elapsed.Seconds() {
		l.usedStalling = used
	}
	starved := before > 0 && l.usedStalling > 0 && s.pieces > 0
	if l.cores == 0 && !starved {
		return
	}
	tooHigh := s.stalled > 0 && l.capacity <= leastPart*l.highest
	if l.unused += s.elapsed; s.waited && used >= nearPart*l.cores && !tooHigh {
		l.unused = 0
	}
	switch {
	case l.unused >= endAfter:
		l.lift()
		return
	case starved: // once there is a limit, that may have kept the process from using its capacity in a part of this span
		l.cut(max(used, min(before, l.capacity)))
	case s.stalled > 0 && max(used, l.cores) >= nearPart*l.capacity && l.hiccups < manyHiccups:
		l.cut(max(used, l.capacity))
	case s.waited:
		if s.stalled > 0 {
			l.hiccups++
		}
		l.cores, l.growth = l.cores*(1+l.growth), min(l.growth*growthFactor, maxGrowth)
	}
	l.floor = max(minRate, used/cpuPerPiece.Seconds())
	if (s.waited || starved) && used > 0 {
		l.rate = moved * maxRateExcess * l.cores / used
	}
	l.rate = max(l.rate, l.floor)
}

func (l *limit) cut(capacity float64) {
	l.capacity, l.highest = max(capacity, leastPart*l.highest), max(capacity, l.highest)
	l.cores, l.growth, l.hiccups = usedPart*l.capacity, firstGrowth, 0
}

func (l *limit) lift() { *l = limit{usedStalling: l.usedStalling} }
