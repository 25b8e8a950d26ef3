// Package condition sets status conditions, writes them and tells their transitions as events.
//
// It owns the comparison of two lists of conditions; reasons and messages are the
// caller's. All functions work on the caller's values and keep nothing.
//
// Invariants:
//  1. A condition that did not change keeps its lastTransitionTime.
//  2. One event per change of status or reason, none for a new wording.
package condition

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// maxMessage is what the API admits (32 KiB), with room; a longer text is cut.
const maxMessage = 4096

// True sets a condition that holds.
func True(list *[]metav1.Condition, kind, reason, message string, generation int64) {
	set(list, kind, metav1.ConditionTrue, reason, message, generation)
}

// False sets a condition that does not hold.
func False(list *[]metav1.Condition, kind, reason, message string, generation int64) {
	set(list, kind, metav1.ConditionFalse, reason, message, generation)
}

// Unknown sets a condition that is not decided.
func Unknown(list *[]metav1.Condition, kind, reason, message string, generation int64) {
	set(list, kind, metav1.ConditionUnknown, reason, message, generation)
}

func set(list *[]metav1.Condition, kind string, status metav1.ConditionStatus, reason, message string, generation int64) {
	if len(message) > maxMessage {
		message = message[:maxMessage]
	}
	meta.SetStatusCondition(list, metav1.Condition{
		Type: kind, Status: status, Reason: reason, Message: message, ObservedGeneration: generation,
	})
}

// Because says whether a condition has one of these reasons.
func Because(list []metav1.Condition, kind string, reasons ...string) bool {
	is := meta.FindStatusCondition(list, kind)
	return is != nil && slices.Contains(reasons, is.Reason)
}

// Write patches the status of after, unless it is before's, and records its transitions; was
// and is are the conditions of the two. It says whether there was something to write. An
// object that has gone is no error.
func Write(ctx context.Context, c client.Client, recorder events.EventRecorder, before, after client.Object, was, is []metav1.Condition) (bool, error) {
	if equality.Semantic.DeepEqual(before, after) {
		return false, nil
	}
	if err := c.Status().Patch(ctx, after, client.MergeFrom(before)); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	Events(recorder, after, was, is)
	return true, nil
}

// WriteQuietly is Write for kinds of which there are thousands: it records only that a condition
// has gone wrong, and that such a one is right again. Pending is not wrong.
func WriteQuietly(ctx context.Context, c client.Client, recorder events.EventRecorder, before, after client.Object, was, is []metav1.Condition) error {
	wrong := func(c *metav1.Condition) bool {
		return c != nil && c.Reason != "Pending" && (c.Status == metav1.ConditionTrue) == bad(c.Type)
	}
	notable := slices.DeleteFunc(slices.Clone(is), func(now metav1.Condition) bool {
		return !wrong(&now) && !wrong(meta.FindStatusCondition(was, now.Type))
	})
	_, err := Write(ctx, c, recorder, before, after, was, notable)
	return err
}

// Events records one event for each condition that changed its status or reason.
func Events(recorder events.EventRecorder, about runtime.Object, before, after []metav1.Condition) {
	for _, now := range after {
		then := meta.FindStatusCondition(before, now.Type)
		if then != nil && then.Status == now.Status && then.Reason == now.Reason {
			continue
		}
		if now.Status == metav1.ConditionUnknown {
			continue
		}
		kind := corev1.EventTypeWarning
		if (now.Status == metav1.ConditionTrue) != bad(now.Type) {
			kind = corev1.EventTypeNormal
		}
		recorder.Eventf(about, nil, kind, now.Reason, now.Type, "%s", note(now.Message))
	}
}

// bad says that a condition is wanted False.
func bad(kind string) bool { return kind == "Conflict" || kind == "PartiallyInvalid" }

// note keeps to the 1024 bytes that the events API admits.
func note(message string) string {
	if len(message) > 1000 {
		return message[:1000] + " …"
	}
	return message
}
