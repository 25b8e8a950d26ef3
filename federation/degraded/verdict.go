package degraded

// verdict compares what calls get at a target, here, with what they get at the others, there.
type verdict struct {
	// illness is what is unusual here, and flaws what is unusual on either side.
	illness, flaws signs
	here, there    cost
	// chiefThere is the share of the calls there that have the chief flaw.
	chiefThere float64
	// cures is the signs of the illness that are clearly rarer there, while nothing is worse. Zero says that a move does not help.
	cures signs
	// harms says that there are more wrong calls there, or more bad ones. Speed never makes up for a wrong answer.
	// spoils says that no queue explains that.
	harms, spoils bool
	// shared says that the others have the illness too, or have had no calls.
	shared bool
	// failsOnlyHere says that many calls have failed here, and none has gone wrong there.
	failsOnlyHere bool
	// hanging says that the slow calls there may yet be abandoned, as they are here.
	hanging bool
}

// weigh is the one comparison behind each move, and behind each step of it.
func (c *class) weigh(here, there *tally) (v verdict) {
	n, ills := c.norm(c.limit), c.group.ills()
	v.illness = n.unusual(here, ills, likely)
	v.here = n.cost(here, v.illness)

	counted := ills
	if !c.group.Replicas {
		counted = ^signs(1 << Reached)
		n.allowFor(here)
	}
	v.flaws = v.illness | n.unusual(there, counted, likely)
	v.there = n.cost(there, v.flaws)
	v.chiefThere = there.showing(1 << v.there.chief).share()
	v.shared = there.all == 0 || 2*there.showing(v.illness).share() >= here.showing(v.illness).share()
	v.failsOnlyHere = here.showing(failures).share() >= minSlow && there.showing(failures).bad == 0 && v.there.wrong == 0
	proven := n.cost(there, n.unusual(there, counted, beyondDoubt))
	if v.here.wrong == 0 { // to stay costs only time
		proven.wrong = n.cost(there, n.unusual(there, counted, certain)).wrong
	}
	v.hanging = v.illness&silence != 0 && there.by[pending] > 0 && there.slow[Served] == 0
	switch {
	case nearlyAll*proven.wrong > v.here.wrong+minWrong/2 || nearlyAll*proven.bad > v.here.bad+minWrong/2:
		v.harms, v.spoils = true, v.there.chief != pending && (v.there.chief != Abandoned || there.slow[Served] == 0 && v.there.bad < nearlyAll)
	case v.there.bad < helpful*v.here.bad && v.there.wrong <= v.here.wrong+minWrong/2:
		v.cures = v.illness
	case v.there.wrong < helpful*v.here.wrong && nearlyAll*v.there.bad <= v.here.bad && there.ended() > 0 && !v.hanging:
		v.cures = v.illness &^ slowness
	}
	return v
}

// proof is how unlikely it is that the others do better by chance.
func (v *verdict) proof(here, there *tally) float64 {
	wrong := v.cures &^ slowness
	if v.hanging {
		return here.showing(v.cures).exceeds(there.showing(v.cures | slowness))
	}
	return max(here.showing(v.cures).exceeds(there.showing(v.cures)), here.showing(wrong).exceeds(there.showing(wrong)))
}

// allowFor raises the usual shares of the outcomes that are no illness to what the calls here have. More of them is still
// another answer: a quota that only the others have, or a default page in place of the service's own 404.
func (n *norm) allowFor(here *tally) {
	allow := func(o Outcome, share float64) { n.of[o].bad = max(n.of[o].bad, share*n.of[o].all) }
	for _, o := range [...]Outcome{Throttled, Canceled, Declined} {
		allow(o, here.showing(1<<o).share())
	}
	const own = statuses &^ (1 << Throttled)
	allow(Served, 1-min(n.showing(own).share(), here.showing(own).share())/2)
}
