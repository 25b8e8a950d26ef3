package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// backoff is the pause after a move was refused or taken back. Only calls that get clearly worse cut it short.
type backoff struct {
	// It lasts until the class has had untilCall calls, within the two times.
	untilCall        int
	earliest, latest time.Duration
	veto             federation.Veto
	// notShared says that the others lack the degradation, and have another anomaly.
	notShared bool
	// takenBack counts the moves that were taken back since one last ended with a recovery.
	takenBack int
}

// veto is the verdict by which the others do not help, and the name of the busiest.
type veto struct {
	verdict
	other string
}

// stays gives the class all of its calls, because the others do not help.
func (v *verdict) stays(other string) decision { return decision{action: stay, veto: &veto{*v, other}} }

// ends says whether the backoff is over at this review.
func (r *backoff) ends(q *evaluation, now time.Duration) bool {
	over := q.tolerated != nil && (now >= r.latest || now >= r.earliest && q.calls >= r.untilCall)
	if over {
		r.untilCall = min(r.untilCall, q.calls)
	}
	if now >= r.latest {
		r.veto = federation.Veto{}
	}
	return over
}

// saved is how many calls a comparison may waste without a debt.
func (r *backoff) saved(q *evaluation) int { return (q.calls - r.untilCall) / backoffPerCall }

// begin pays for the calls that a comparison has spent, and returns what is tolerated meanwhile.
func (r *backoff) begin(q *evaluation, now time.Duration, v *veto, spent int) tolerance {
	g := q.group
	pause := g.cfg.Proof
	if q.degraded() {
		pause = g.cfg.HoldMax << min(1+r.takenBack, few)
		r.takenBack++
	}
	if !g.Replicas {
		r.untilCall = max(r.untilCall, q.calls) + backoffPerCall*min(spent, minSample)
	}
	r.earliest, r.latest = now+pause, now+maxBackoff
	r.veto = federation.Veto{Cluster: federation.ClusterName(v.other), Symptom: symptomOf(v.there.Dominant), Share: thousandths(v.dominantThere), TakenBack: q.degraded()}
	r.notShared = q.degraded() || !v.shared
	sharedStatuses := !r.notShared && v.symptoms&^statuses == 0
	maybeWorkload := !q.baseline.Known() || q.strict || sharedStatuses
	sameEverywhere, outage := !r.notShared && !v.failsOnlyHere, v.here.Wrong >= nearlyAll
	oneWay := g.rules.cautious && q.target.served == 0 && v.other != "" && !v.symptoms.Has(Failed)
	if maybeWorkload && sameEverywhere && (!outage || oneWay) {
		q.baseline.Confirmed = true
	}
	return tolerance{new(sample.Baseline), maybeWorkload}
}
