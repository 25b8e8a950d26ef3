package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// rest is the pause after a move was refused or taken back. Only calls that get clearly worse cut it short.
type rest struct {
	// excused is the calls of the illness, which stand in for the baseline meanwhile; nil is no rest.
	excused *baseline
	// harmless says that they may be no illness but the workload, which the baseline learns too.
	harmless bool
	// It lasts until the class has had untilCall calls, within the two times.
	untilCall        int
	earliest, latest time.Duration
	veto             federation.Veto
	// alone says that the others lack the illness, and have another flaw.
	alone bool
	// undone counts the moves that were taken back since one last ended with a cure.
	undone int
}

func (r *rest) review(now time.Duration, calls int) {
	if r.excused != nil && (now >= r.latest || now >= r.earliest && calls >= r.untilCall) {
		r.excused, r.harmless, r.untilCall = nil, false, min(r.untilCall, calls)
	}
	if now >= r.latest {
		r.veto = federation.Veto{}
	}
}

// stay gives the class all of its calls, because the others do not help.
func (c *class) stay(now time.Duration, v *verdict, other string) {
	r, pause := &c.rest, c.cfg.Proof
	if c.degraded() {
		pause = c.cfg.HoldMax << min(1+r.undone, few)
		r.undone++
	}
	if !c.group.Replicas {
		r.untilCall = max(r.untilCall, c.calls) + restPerCall*min(c.comparison.spent, habit)
	}
	r.earliest, r.latest, r.excused = now+pause, now+maxRest, new(baseline)
	r.veto = federation.Veto{Cluster: federation.ClusterName(other), Symptom: v.there.chief.symptom(), Share: thousandths(v.chiefThere), TakenBack: c.degraded()}
	r.alone = c.degraded() || !v.shared
	r.harmless = !c.usual.known() || c.strict || !r.alone && v.illness&^statuses == 0
	c.usual.confirmed = c.usual.confirmed || r.harmless && !r.alone && !v.failsOnlyHere && v.here.wrong < nearlyAll
	c.trust(now)
	c.learned = c.onset
	c.learn(now, now)
	if r.excused.all < suspicious { // its calls still wait, and only that is excused
		for range habit {
			r.excused.add(noAnswer, Reached)
		}
	}
}
