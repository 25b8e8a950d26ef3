package prober

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// A lost segment in either direction and a queue both make a probe late. So one count finds both, also behind a proxy
// that hides the loss from our kernel.

const (
	// lateMargin is how much longer than two of the path's shortest round trips a probe may take. A retransmission
	// takes 200 ms more than those, and a full buffer of the usual size no more than one round trip.
	lateMargin = 150 * time.Millisecond
	// baseWindow is how long the shortest round trip counts, at least. A path that stays longer has another route.
	baseWindow = 5 * time.Minute

	// The score is Page's cumulative sum. It rises while more than 13 % of the probes are late, which is a loss of
	// about 7 % each way. With a loss of 20 % it reaches degradedAt in about 4 s, and with 2 % about once a day.
	lateScore, punctualScore = 2.0, 0.3
	compareAt, degradedAt    = 7.0, 12.0
	// A degraded path has to work off holdScore, which takes 10 s of fast heartbeats. One that is degraded again
	// within relapseWithin may have been cured only by losing its traffic, and has relapseScore.
	holdScore, relapseScore = 30.0, 90.0
	relapseWithin           = time.Minute

	// halfLife is that of a probe's weight in the share of late ones, and minProbes the least weight that makes
	// a share. Only fast heartbeats reach it.
	halfLife  = 4 * time.Second
	minProbes = 15
	// clearly is how many times fewer late probes a clearly better path has.
	clearly = 2.5
	// barDecay is how slowly that bar sinks with each late probe: a few lucky seconds must not bring traffic back.
	barDecay = 0.99

	// namedLoss is the share of resent segments from which late probes are put down to loss, and heavyLoss the
	// share that no bulk transfer explains.
	namedLoss, heavyLoss = 0.04, 0.1
	// maxBulkDelay is how much queueing is put down to our own bulk transfer.
	maxBulkDelay = time.Second

	// stallHold is how long a path stays degraded after its tunnels have stalled. Only traffic can show the cure.
	stallHold = 45 * time.Second
	// stallLate is the share of late probes, in thousandths, up to which a path is better than one that stalls.
	stallLate = 100
)

// Quality is how a path carries.
type Quality struct {
	// Late is the part of its probes that may be late, in thousandths: one more than were.
	Late uint16
	RTT  time.Duration
}

// Unmeasured is the quality of a path with too few recent probes.
var Unmeasured = Quality{Late: 1000}

// LastLate is a path's latest late probe. The zero value is none.
type LastLate struct {
	// Share is the part of the path's probes that were late at that time, in thousandths.
	Share uint16
	// Weight is how much that probe still counts. It starts at 1, and fades.
	Weight float64
}

// grade turns probes into the verdict whether a path is degraded. It has no clock and no lock.
type grade struct {
	base, formerBase time.Duration // the shortest round trips of this window and the one before; 0 is none
	baseSince        time.Duration

	at           time.Duration // of the latest probe
	probes, late float64       // weights
	rtt, lateRTT time.Duration // smoothed, of the punctual probes and of the late ones
	loss         lossMeter
	last         LastLate

	score, hold float64       // hold is the score's bound while the path is degraded, and else 0
	recovered   time.Duration // when it last did; 0 is never
	slow        finding       // as of the latest late probe, while the path is degraded

	stalled    float64 // weight of the tunnels that have stalled lately
	stall      finding
	stallUntil time.Duration
}

// finding is evidence against a path, and what a path must be within to be clearly better. Zero is none.
type finding struct {
	evidence federation.Degradation
	better   Quality
}

// shortest is the path's round trip without queues; 0 is unknown.
func (g *grade) shortest() time.Duration {
	if g.formerBase == 0 {
		return g.base
	}
	return min(g.base, g.formerBase)
}

func (g *grade) limit() time.Duration { return 2*g.shortest() + lateMargin }

// isLate takes a round trip, and says whether it is too long for this path.
func (g *grade) isLate(now, rtt time.Duration) bool {
	rtt = max(rtt, 1)
	if g.base == 0 || now-g.baseSince >= baseWindow {
		g.formerBase, g.base, g.baseSince = g.base, rtt, now
	}
	g.base = min(g.base, rtt)
	return rtt > g.limit()
}

// bulkExplains says whether a late probe may only have waited behind a bulk transfer.
func (g *grade) bulkExplains(rtt time.Duration) bool {
	return rtt < g.shortest()+maxBulkDelay && g.loss.ratio() < heavyLoss
}

// probe takes one that is independent of the one before.
func (g *grade) probe(now, rtt time.Duration, late bool) {
	left := math.Exp2(-float64(now-g.at) / float64(halfLife))
	g.at, g.probes, g.late, g.last.Weight = now, g.probes*left+1, g.late*left, g.last.Weight*left
	if now >= g.stallUntil {
		g.stall = finding{}
	}
	if !late {
		g.rtt, g.score = smooth(g.rtt, rtt), max(0, g.score-punctualScore)
		if g.hold > 0 && g.score == 0 {
			g.hold, g.slow, g.recovered = 0, finding{}, now
		}
		return
	}
	g.late, g.lateRTT, g.score = g.late+1, smooth(g.lateRTT, rtt), g.score+lateScore
	if g.hold == 0 && g.score >= degradedAt {
		if g.hold = holdScore; g.recovered != 0 && now-g.recovered < relapseWithin {
			g.hold = relapseScore
		}
		g.score = g.hold
	}
	if g.hold > 0 {
		g.score, g.slow = min(g.score, g.hold), g.describe()
	}
	g.last = LastLate{Share: max(thousandths(g.late/max(g.probes, minProbes)), g.floor()), Weight: 1}
}

func (g *grade) describe() finding {
	share := thousandths(g.late / g.probes)
	bar := uint16(max(float64(share)/clearly, float64(g.slow.better.Late)*barDecay))
	if loss := g.loss.ratio(); loss >= namedLoss {
		return finding{federation.Degradation{Symptom: federation.SymptomLoss, Here: thousandths(loss)}, Quality{bar, g.lateRTT}}
	}
	delay := (g.limit() - g.shortest()).Round(10 * time.Millisecond)
	return finding{federation.Degradation{Symptom: federation.SymptomQueueing, Limit: delay, Here: share}, Quality{bar, g.lateRTT / 2}}
}

// progress takes how many data tunnels were in use, and how many of them have carried nothing for wait while
// heartbeats went through. A single one is only replaced.
func (g *grade) progress(now time.Duration, used, stalled int, wait time.Duration) {
	const decay, several, leastShare = 0.75, 1.5, 0.25
	g.stalled = g.stalled*decay + float64(stalled)
	if stalled == 0 || g.stalled < several || float64(stalled) < leastShare*float64(used) {
		return
	}
	evidence := federation.Degradation{Symptom: federation.SymptomQueueing, Limit: wait, Here: thousandths(float64(stalled) / float64(used))}
	g.stall, g.stallUntil = finding{evidence, Quality{stallLate, wait}}, now+stallHold
}

func (g *grade) degraded() bool { return g.hold > 0 || g.stall != finding{} }

// inDoubt says whether the path is degraded, or may soon be.
func (g *grade) inDoubt() bool { return g.degraded() || g.score >= compareAt }

// result is the evidence against the path, its quality, and what is clearly better.
func (g *grade) result() (evidence federation.Degradation, is, better Quality) {
	switch {
	case g.stall != finding{}:
		return g.stall.evidence, Unmeasured, g.stall.better
	case g.probes < minProbes:
		return g.slow.evidence, Unmeasured, g.slow.better
	}
	is = Quality{Late: max(thousandths((g.late+1)/g.probes), g.floor()), RTT: g.rtt}
	return g.slow.evidence, is, g.slow.better
}

// floor is the least share of late probes that a degraded path counts with, and 0 for another.
func (g *grade) floor() uint16 { return uint16(clearly * float64(g.slow.better.Late)) }

// lastLate counts tunnels that have stalled as a probe that is late now: punctual heartbeats do not show their cure.
func (g *grade) lastLate() LastLate {
	if g.stall != (finding{}) {
		return LastLate{Share: Unmeasured.Late, Weight: 1}
	}
	return g.last
}

func smooth(old, sample time.Duration) time.Duration {
	if old == 0 {
		return sample
	}
	return old + (sample-old)/4
}

func thousandths(share float64) uint16 { return uint16(math.Round(1000 * min(share, 1))) }
