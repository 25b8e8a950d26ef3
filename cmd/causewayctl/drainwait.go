package main

import (
	"context"
	"fmt"
	"reflect"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
)

// equalDrain returns an active drain that is equivalent to want and lasts at least as long, or nil. The drain may end
// earlier by 10% of want.For, up to a minute, so that a repeated command finds the drain that it created.
func equalDrain(ctx context.Context, kube client.Client, want api.DrainSpec) *api.Drain {
	var list api.DrainList
	_ = kube.List(ctx, &list) // a second drain does no harm
	for i := range list.Items {
		d := &list.Items[i]
		have, lasts := d.Spec, d.Status.EndsAt == nil
		if !lasts && want.For != nil {
			lasts = time.Until(d.Status.EndsAt.Time) >= want.For.Duration-min(want.For.Duration/10, time.Minute)
		}
		have.From, have.Until, have.For, have.By, have.Why, have.Force = nil, nil, want.For, want.By, want.Why, want.Force
		active := d.DeletionTimestamp.IsZero() && condition.Because(d.Status.Conditions, api.ConditionActive, api.ReasonDraining)
		if active && lasts && reflect.DeepEqual(have, want) {
			return d
		}
	}
	return nil
}

// awaitEmpty prints a drain's progress until no traffic is left.
func awaitEmpty(ctx context.Context, f *flags, kube client.Client, d *api.Drain, timeout time.Duration) error {
	said := "its operator has not reported"
	err := wait.PollUntilContextTimeout(ctx, 500*time.Millisecond, timeout, true, func(ctx context.Context) (bool, error) {
		if err := kube.Get(ctx, client.ObjectKeyFromObject(d), d); apierrors.IsNotFound(err) {
			return false, fmt.Errorf("drain %s was ended before its place was empty", d.Name)
		}
		if err := setback(d); err != nil {
			return false, err
		}
		empty := meta.FindStatusCondition(d.Status.Conditions, api.ConditionEmpty)
		if empty != nil && empty.Message != said {
			if said = empty.Message; f.output == "table" {
				say(f.out, "%s", said)
			}
		}
		return meta.IsStatusConditionTrue(d.Status.Conditions, api.ConditionEmpty), nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("drain %s stays in force, and is not known to be empty (%s): run the command again to wait longer", d.Name, said)
	}
	if err == nil && f.output == "table" {
		say(f.out, "drain/%s is empty", d.Name)
	}
	return err
}

// setback returns an error if the drain is no longer active or cannot become empty, or if the moved callers fare worse than
// before it. Maintenance that waits for the drain must not start then.
func setback(d *api.Drain) error {
	for _, c := range d.Status.Conditions {
		switch {
		case c.Reason == api.ReasonCallersFareWorse:
			return fmt.Errorf("drain %s stays in force, but its callers fare worse: %s", d.Name, c.Message)
		case c.Reason == api.ReasonCannotLeave:
			return fmt.Errorf("drain %s stays in force, but cannot become empty: %s", d.Name, c.Message)
		case c.Type == api.ConditionActive && c.Status == metav1.ConditionFalse:
			return fmt.Errorf("drain %s is no longer active: %s", d.Name, c.Message)
		}
	}
	return nil
}
