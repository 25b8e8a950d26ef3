package accesspolicy

import (
	"encoding/json"
	"fmt"
	"log/slog"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// auditTrail writes one record for each outcome of a policy's spec, and one for its deletion. At the start of
// a leader term it takes what has been recorded from the policies' status.
type auditTrail struct {
	log      *slog.Logger
	epoch    uint64
	recorded map[types.UID]outcome
}

// outcome is what has become of one generation of a policy. Generation 0 is none yet.
type outcome struct {
	object     string
	generation int64
	accepted   bool
}

// update takes the judgements of all policies.
func (a *auditTrail) update(view *reconcile.View, judgements []judgement) {
	if a.epoch != view.Epoch {
		a.epoch, a.recorded = view.Epoch, nil
	}
	write := func(o outcome, action audit.Action, reason, detail string) {
		self := string(view.Self)
		audit.Write(a.log, audit.Record{Kind: audit.KindPolicy, Action: action, Cluster: self, Actor: self, Object: o.object, Reason: reason, Detail: detail})
	}
	current := make(map[types.UID]outcome, len(judgements))
	for _, j := range judgements {
		current[j.policy.UID] = a.last(j.policy)
	}
	for uid, gone := range a.recorded { // first: a new policy may have its name
		if _, exists := current[uid]; !exists {
			write(gone, audit.Withdrawn, "Deleted", "")
		}
	}
	for _, j := range judgements {
		p, was := j.policy, current[j.policy.UID]
		is := outcome{was.object, p.Generation, j.reason == ""}
		if j.reason == api.ReasonPending || is == was {
			continue
		}
		current[p.UID] = is
		spec, _ := json.Marshal(p.Spec) // plain strings
		switch detail := fmt.Sprintf("generation %d: ", p.Generation); {
		case !is.accepted:
			write(is, audit.Refused, j.reason, detail+j.cause+". "+j.consequence())
		case was.generation == 0:
			write(is, audit.Applied, "Created", detail+string(spec))
		default:
			write(is, audit.Applied, "Changed", detail+string(spec))
		}
	}
	a.recorded = current
}

// last returns the outcome that was recorded last, by this leader or an earlier one.
func (a *auditTrail) last(p *api.AccessPolicy) outcome {
	if o, known := a.recorded[p.UID]; known {
		return o
	}
	o := outcome{object: audit.Object("AccessPolicy", p.Namespace, p.Name)}
	if c := meta.FindStatusCondition(p.Status.Conditions, api.ConditionAccepted); c != nil && c.Status != metav1.ConditionUnknown {
		o.generation, o.accepted = c.ObservedGeneration, c.Status == metav1.ConditionTrue
	}
	return o
}
