package install

import (
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// rollout counts the pods of a workload.
type rollout struct {
	observed                  bool // the counts are of the current spec
	want, all, updated, ready int32
}

func (r rollout) part(name string) part {
	p := part{name: name}
	switch {
	case !r.observed:
		p.waiting = "its controller has not seen it yet"
	case r.all > r.updated:
		p.waiting = fmt.Sprintf("%d of %d pods are yet to be replaced", r.all-r.updated, r.all)
	case r.updated < r.want || r.ready < r.want:
		p.waiting = fmt.Sprintf("%d of %d pods are ready", r.ready, r.want)
	}
	return p
}

// condition returns a condition of f, or an unknown one if it has none about its current spec.
func condition(f *api.MeshFederation, kind string) metav1.Condition {
	if f == nil {
		return metav1.Condition{Status: metav1.ConditionUnknown, Reason: api.ReasonPending, Message: "there is no MeshFederation"}
	}
	if c := meta.FindStatusCondition(f.Status.Conditions, kind); c != nil && c.ObservedGeneration >= f.Generation {
		return *c
	}
	return metav1.Condition{Status: metav1.ConditionUnknown, Reason: api.ReasonPending, Message: "the operator has not reported on it yet"}
}

func federationPart(f *api.MeshFederation) part {
	p, ready := part{name: "the MeshFederation"}, condition(f, api.ConditionReady)
	if ready.Status != metav1.ConditionTrue {
		p.waiting = ready.Reason + ": " + ready.Message
	}
	return p
}
