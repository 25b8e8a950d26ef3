package degraded

import (
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// verdict compares what calls get at a target, here, with what they get at the others, there.
type verdict struct {
	// symptoms is what is unusual here, and anomalies what is unusual on either side.
	symptoms, anomalies signals
	here, there         sample.Cost
	// dominantThere is the share of the calls there that have the dominant anomaly.
	dominantThere float64
	// improves is the signals of the degradation that are clearly rarer there, while nothing is worse. Zero says that a move does not help.
	improves signals
	// harms says that there are more wrong calls there, or more bad ones. Speed never makes up for a wrong answer.
	// broken says that overload does not explain the harm, so a smaller share would not help.
	harms, broken bool
	// shared says that the others have the degradation too, or have had no calls.
	shared bool
	// failsOnlyHere says that many calls have failed here, and none has gone wrong there.
	failsOnlyHere bool
	// hanging says that the slow calls there may yet be abandoned, as they are here.
	hanging bool
}

// weigh is the one comparison behind each move, and behind each step of it.
func weigh(q *evaluation, here, there *sample.Tally) (v verdict) {
	n, counted := q.expectation(q.limit), q.group.rules.counted
	v.symptoms = n.Unusual(here, counted, likely)
	v.here = n.Cost(here, v.symptoms)

	if !q.group.Replicas {
		counted = ^signals(1 << Reached)
		allowFor(&n, here)
	}
	v.anomalies = v.symptoms | n.Unusual(there, counted, likely)
	v.there = n.Cost(there, v.anomalies)
	v.dominantThere = there.Showing(1 << v.there.Dominant).Share()
	v.shared = there.All == 0 || 2*there.Showing(v.symptoms).Share() >= here.Showing(v.symptoms).Share()
	v.failsOnlyHere = here.Showing(failures).Share() >= minSlow && there.Showing(failures).Bad == 0 && v.there.Wrong == 0
	proven := n.Cost(there, n.Unusual(there, counted, conclusive))
	if v.here.Wrong == 0 { // to stay costs only time
		proven.Wrong = n.Cost(there, n.Unusual(there, counted, certain)).Wrong
	}
	v.hanging = v.symptoms&unanswered != 0 && there.By[pending] > 0 && there.Slow[Served] == 0
	var (
		worse       = nearlyAll*proven.Wrong > v.here.Wrong+minWrong/2 || nearlyAll*proven.Bad > v.here.Bad+minWrong/2
		queuesThere = v.there.Dominant == pending || v.there.Dominant == Abandoned && (there.Slow[Served] > 0 || v.there.Bad >= nearlyAll)
		fewerBad    = v.there.Bad < helpful*v.here.Bad && v.there.Wrong <= v.here.Wrong+minWrong/2
		fewerWrong  = v.there.Wrong < helpful*v.here.Wrong && nearlyAll*v.there.Bad <= v.here.Bad
	)
	switch {
	case worse:
		v.harms, v.broken = true, !queuesThere
	case fewerBad:
		v.improves = v.symptoms
	case fewerWrong && there.Ended() > 0 && !v.hanging:
		v.improves = v.symptoms &^ slowness
	}
	if q.group.rules.failuresOnly {
		narrow(q, &v, &n, here, there)
	}
	return v
}

// proof is how unlikely it is that the others do better by chance.
func (v *verdict) proof(here, there *sample.Tally) float64 {
	wrong := v.improves &^ slowness
	if v.hanging {
		return here.Showing(v.improves).Exceeds(there.Showing(v.improves | slowness))
	}
	return max(here.Showing(v.improves).Exceeds(there.Showing(v.improves)), here.Showing(wrong).Exceeds(there.Showing(wrong)))
}

// allowFor raises the usual shares of the outcomes that are no degradation to what the calls here have. More of them is still
// another answer: a quota that only the others have, or a default page in place of the service's own 404.
func allowFor(n *sample.Expectation, here *sample.Tally) {
	allow := func(o Outcome, share float64) { n.Of[o].Bad = max(n.Of[o].Bad, share*n.Of[o].All) }
	for _, o := range [...]Outcome{Throttled, Canceled, Declined} {
		allow(o, here.Showing(1<<o).Share())
	}
	const own = statuses &^ (1 << Throttled)
	allow(Served, 1-min(n.Showing(own).Share(), here.Showing(own).Share())/2)
}
