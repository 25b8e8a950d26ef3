package degraded

import (
	"cmp"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// rules is what a policy means for a group. Nothing else reads the policy.
type rules struct {
	// off says that only refusals move calls.
	off bool
	// failuresOnly says that slowness and statuses are only reported. A call that hangs then shows only when it ends.
	failuresOnly bool
	// cautious is failuresOnly for clusters. They may differ in their data, so even one diverted call needs strong proof.
	cautious bool
	// counted are the signals that count against a target, and triggers those of them that may move its calls.
	counted, triggers signals
	objectives        federation.Objectives
	// late is after how long an answer counts as a failure; 0 is never.
	late time.Duration
	// dwell is how long trials must first succeed, and ramp how long a return takes if no step fails.
	dwell, ramp time.Duration
}

func newRules(p federation.DegradedPolicy, cfg Config, replicas bool) rules {
	r := rules{
		off: p.Off, failuresOnly: p.FailuresOnly, cautious: p.FailuresOnly && !replicas, objectives: p.Objectives,
		counted: slowness | unserved | statuses, dwell: cmp.Or(p.Dwell, cfg.Proof), ramp: cmp.Or(p.Ramp, cfg.Ramp),
	}
	if !replicas {
		r.counted &^= 1 << Throttled
	}
	if r.triggers = r.counted; p.FailuresOnly {
		r.triggers &= unserved | 1<<Throttled
		if r.late = max(p.Objectives.LatencyP99, 0); r.late > 0 {
			r.triggers |= slowness
		}
	}
	return r
}

// lateAfter is the limit beyond which slow calls trigger a move, given the usual one.
func (r *rules) lateAfter(limit time.Duration) time.Duration { return cmp.Or(r.late, limit) }
