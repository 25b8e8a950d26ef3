package destination

import (
	"cmp"
	"fmt"
	"math"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

const (
	// FewAnswers is the minimum number of calls on each side of a comparison.
	FewAnswers = 5
	// MinRise is by how much the share of a class of answers must grow, unless the owner allows fewer errors.
	MinRise = 0.05
	// Clearly is a G-test threshold that chance reaches once in 4,000 tests.
	Clearly = 12
	// Surely is the stricter threshold for a test that repeats every second.
	Surely = 18
	// minBad answers are the least that count as a rise.
	minBad = 3
)

// Answers counts the responses that callers received, by class. Writes is a subset of All.
type Answers struct {
	All, Writes federation.AnswerCounts
	Late        uint32
}

// Plus adds two counts.
func (a Answers) Plus(o Answers) Answers {
	return Answers{a.All.Plus(o.All), a.Writes.Plus(o.Writes), a.Late + o.Late}
}

// Read is the number of calls whose answers the gateway could read.
func (a Answers) Read() uint32 { return a.All.Total() - a.All[federation.AnswerConnected] }

func (a Answers) reads() federation.AnswerCounts {
	for i := range a.All {
		a.All[i] -= min(a.All[i], a.Writes[i])
	}
	return a.All
}

// AtMost scales the reads and the writes down to n each.
func (a Answers) AtMost(n uint32) Answers {
	scaled := func(c federation.AnswerCounts) federation.AnswerCounts {
		factor := min(1, share(n, c.Total()))
		for i := range c {
			c[i] = uint32(math.Round(float64(c[i]) * factor))
		}
		return c
	}
	return Answers{All: scaled(a.reads()).Plus(scaled(a.Writes)), Writes: scaled(a.Writes)}
}

// Allowed returns the tolerated increase in the share of bad responses: MinRise, or maxErrors if that is set and lower.
func Allowed(maxErrors federation.Measure) float64 {
	if !maxErrors.Known {
		return MinRise
	}
	return min(MinRise, float64(maxErrors.PerMille)/1000)
}

// Rise is a class of bad or unusual answers that has grown. The zero value is none.
type Rise struct {
	// Text is such as "9 of 9 real writes failed, against 0 of 12".
	Text string
	// Share is the increase in the class's share of calls, from 0 to 1. If Writes is true, it is a share of writes only, and reads are no
	// worse.
	Share  float64
	Writes bool
}

// Above finds a class whose share has grown by more than rise, with a G statistic of at least proof.
func (a Answers) Above(usual Answers, rise, proof float64) Rise {
	all := comparison{"calls", a.All, usual.All, rise, proof}
	if a.Writes.Total() == 0 || a.Writes == a.All {
		return cmp.Or(all.find(), all.test("were answered after latencyP99", a.Late, usual.Late))
	}
	// A limit below MinRise applies to all calls together, not to reads and writes separately.
	reads, writes := comparison{"reads", a.reads(), usual.reads(), max(rise, MinRise), proof}, comparison{"writes", a.Writes, usual.Writes, max(rise, MinRise), proof}
	ofWrites := cmp.Or(writes.find(), writes.allFail())
	ofWrites.Writes = ofWrites.Text != ""
	return cmp.Or(reads.find(), ofWrites, all.find(), all.test("were answered after latencyP99", a.Late, usual.Late))
}

// Within says whether no class of bad or unusual answers has grown by more than rise, however few the calls are.
func (a Answers) Within(usual Answers, rise float64) bool {
	within := func(got, usual federation.AnswerCounts, rise float64) bool {
		for class := federation.AnswerRedirected; class <= federation.AnswerAbandoned; class++ {
			if share(got[class], got.Total()) > share(usual[class], usual.Total())+rise {
				return false
			}
		}
		return true
	}
	return within(a.All, usual.All, rise) && within(a.Writes, usual.Writes, max(rise, MinRise))
}

// Clears says whether good answers show that the cause of earlier, worse ones is gone. Only writes clear a rise in writes.
func (a Answers) Clears(earlier Answers, worse Rise) bool {
	if worse.Writes {
		a, earlier = Answers{All: a.Writes}, Answers{All: earlier.Writes}
	}
	return a.All.Total() >= FewAnswers && earlier.Above(a, 0, Clearly).Text != ""
}

// comparison compares the responses to reads, writes or all calls with their baseline.
type comparison struct {
	kind        string
	got, usual  federation.AnswerCounts
	rise, proof float64
}

func (c comparison) find() Rise {
	failed := c.got[federation.AnswerFailed]
	if c.usual.Total() < FewAnswers && failed >= FewAnswers && share(failed, c.got.Total()) > max(0.5, c.rise) { // that is usual for no service
		return c.describe("failed", failed, c.usual[federation.AnswerFailed])
	}
	for class := federation.AnswerRedirected; class <= federation.AnswerAbandoned; class++ {
		if r := c.test(fate(class), c.got[class], c.usual[class]); r.Text != "" {
			return r
		}
	}
	return Rise{}
}

// allFail returns a Rise if every call failed and none did in the baseline. It covers calls that are too rare for the G-test.
func (c comparison) allFail() Rise {
	failed := c.got[federation.AnswerFailed]
	if isNew := c.usual[federation.AnswerFailed] == 0; isNew && failed >= max(minBad, c.got.Total()) && c.rise < 1 {
		return c.describe("failed", failed, 0)
	}
	return Rise{}
}

func (c comparison) test(what string, n, usualN uint32) Rise {
	all, usualAll := c.got.Total(), c.usual.Total()
	if n < minBad || share(n, all) <= share(usualN, usualAll)+c.rise || ratio(n, all).Exceeds(ratio(usualN, usualAll)) < c.proof {
		return Rise{}
	}
	return c.describe(what, n, usualN)
}

func (c comparison) describe(what string, n, usualN uint32) Rise {
	all, usualAll := c.got.Total(), c.usual.Total()
	return Rise{Text: fmt.Sprintf("%d of %d real %s %s, against %d of %d", n, all, c.kind, what, usualN, usualAll), Share: max(0, share(n, all)-share(usualN, usualAll))}
}

func fate(class federation.AnswerClass) string {
	switch class {
	case federation.AnswerFailed:
		return "failed"
	case federation.AnswerAbandoned:
		return "were given up without an answer"
	default:
		return "got " + class.String()
	}
}

func share(n, all uint32) float64 { return float64(n) / float64(max(all, 1)) }

func ratio(n, all uint32) stat.Ratio { return stat.Ratio{Bad: float64(n), All: float64(all)} }
