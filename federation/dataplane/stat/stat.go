// Package stat tests whether one sample of calls has a larger share of bad ones than another.
//
// It owns the arithmetic, and leaves the thresholds to its callers. Plain values; any goroutine.
package stat

import "math"

// Ratio is some bad calls among all. The counts may be weighted.
type Ratio struct{ Bad, All float64 }

// Share is the part of the calls that is bad, 0 to 1.
func (r Ratio) Share() float64 { return r.Bad / max(r.All, 1) }

// Plus joins two samples.
func (r Ratio) Plus(o Ratio) Ratio { return Ratio{r.Bad + o.Bad, r.All + o.All} }

// PlusOne adds a good call. Beyond a number of calls all are halved, so that old ones fade.
func (r Ratio) PlusOne(most float64) Ratio {
	if r.All++; r.All > most {
		return Ratio{r.Bad / 2, r.All / 2}
	}
	return r
}

// Exactly is a share that is no estimate, and weighs as much as a large sample.
func Exactly(share float64) Ratio {
	const calls = 512
	return Ratio{share * calls, calls}
}

// AtMost caps the share.
func (r Ratio) AtMost(share float64) Ratio {
	if r.Share() <= share {
		return r
	}
	return Exactly(share)
}

// Exceeds is the G-test's statistic for r having a larger share than o; 0 if it has not.
func (r Ratio) Exceeds(o Ratio) float64 {
	if r.Share() <= o.Share() {
		return 0
	}
	return 2 * (r.logLikelihood() + o.logLikelihood() - r.Plus(o).logLikelihood())
}

// Above is Exceeds for a share that is no estimate.
func (r Ratio) Above(share float64) float64 {
	if r.Share() <= share {
		return 0
	}
	return 2 * (r.logLikelihood() - r.Bad*math.Log(share) - (r.All-r.Bad)*math.Log(1-share))
}

// Favors is twice the log-likelihood ratio that the calls come from a source with the share a of bad ones, and not b.
func (r Ratio) Favors(a, b float64) float64 {
	return 2 * (r.Bad*math.Log(a/b) + (r.All-r.Bad)*math.Log((1-a)/(1-b)))
}

func (r Ratio) logLikelihood() float64 {
	if r.Bad <= 0 || r.Bad >= r.All {
		return 0
	}
	return r.Bad*math.Log(r.Share()) + (r.All-r.Bad)*math.Log(1-r.Share())
}
