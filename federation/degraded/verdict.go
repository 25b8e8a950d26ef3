package degraded

// verdict compares what calls get at a target, here, with what they get at the others, there.
type verdict struct {
	// symptoms is what is unusual here, and anomalies what is unusual on either side.
	symptoms, anomalies signals
	here, there         cost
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
func (c *class) weigh(here, there *tally) (v verdict) {
	n, countedSignals := c.expectation(c.limit), c.group.countedSignals()
	v.symptoms = n.unusual(here, countedSignals, likely)
	v.here = n.cost(here, v.symptoms)

	counted := countedSignals
	if !c.group.Replicas {
		counted = ^signals(1 << Reached)
		n.allowFor(here)
	}
	v.anomalies = v.symptoms | n.unusual(there, counted, likely)
	v.there = n.cost(there, v.anomalies)
	v.dominantThere = there.showing(1 << v.there.dominant).share()
	v.shared = there.all == 0 || 2*there.showing(v.symptoms).share() >= here.showing(v.symptoms).share()
	v.failsOnlyHere = here.showing(failures).share() >= minSlow && there.showing(failures).bad == 0 && v.there.wrong == 0
	proven := n.cost(there, n.unusual(there, counted, conclusive))
	if v.here.wrong == 0 { // to stay costs only time
		proven.wrong = n.cost(there, n.unusual(there, counted, certain)).wrong
	}
	v.hanging = v.symptoms&unanswered != 0 && there.by[pending] > 0 && there.slow[Served] == 0
	var (
		worse       = nearlyAll*proven.wrong > v.here.wrong+minWrong/2 || nearlyAll*proven.bad > v.here.bad+minWrong/2
		queuesThere = v.there.dominant == pending || v.there.dominant == Abandoned && (there.slow[Served] > 0 || v.there.bad >= nearlyAll)
		fewerBad    = v.there.bad < helpful*v.here.bad && v.there.wrong <= v.here.wrong+minWrong/2
		fewerWrong  = v.there.wrong < helpful*v.here.wrong && nearlyAll*v.there.bad <= v.here.bad
	)
	switch {
	case worse:
		v.harms, v.broken = true, !queuesThere
	case fewerBad:
		v.improves = v.symptoms
	case fewerWrong && there.ended() > 0 && !v.hanging:
		v.improves = v.symptoms &^ slowness
	}
	if c.group.policy.FailuresOnly {
		c.narrow(&v, &n, here, there)
	}
	return v
}

// proof is how unlikely it is that the others do better by chance.
func (v *verdict) proof(here, there *tally) float64 {
	wrong := v.improves &^ slowness
	if v.hanging {
		return here.showing(v.improves).exceeds(there.showing(v.improves | slowness))
	}
	return max(here.showing(v.improves).exceeds(there.showing(v.improves)), here.showing(wrong).exceeds(there.showing(wrong)))
}

// allowFor raises the usual shares of the outcomes that are no degradation to what the calls here have. More of them is still
// another answer: a quota that only the others have, or a default page in place of the service's own 404.
func (n *expectation) allowFor(here *tally) {
	allow := func(o Outcome, share float64) { n.of[o].bad = max(n.of[o].bad, share*n.of[o].all) }
	for _, o := range [...]Outcome{Throttled, Canceled, Declined} {
		allow(o, here.showing(1<<o).share())
	}
	const own = statuses &^ (1 << Throttled)
	allow(Served, 1-min(n.showing(own).share(), here.showing(own).share())/2)
}
