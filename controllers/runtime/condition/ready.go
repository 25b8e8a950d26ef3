package condition

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// Summarize sets the condition Ready to the first of the deciding conditions that is not True, or else to the first.
func Summarize(list *[]metav1.Condition, generation int64, deciding ...string) {
	var ready *metav1.Condition
	for _, kind := range deciding {
		c := meta.FindStatusCondition(*list, kind)
		if c == nil || c.ObservedGeneration != generation {
			c = &metav1.Condition{Status: metav1.ConditionUnknown, Reason: api.ReasonPending, Message: "the operator has not reported on this generation"}
		}
		if ready == nil || ready.Status == metav1.ConditionTrue && c.Status != metav1.ConditionTrue {
			ready = c
		}
	}
	set(list, api.ConditionReady, ready.Status, ready.Reason, ready.Message, generation)
}

// WithoutReady returns the conditions that a summary repeats. Only they get events.
func WithoutReady(list []metav1.Condition) []metav1.Condition {
	return slices.DeleteFunc(slices.Clone(list), func(c metav1.Condition) bool { return c.Type == api.ConditionReady })
}
