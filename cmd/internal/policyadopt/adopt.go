// Package policyadopt is `causewayctl policy adopt` and `policy delete`: it takes over or deletes what another
// author has published.
//
// It owns the order of the steps, and leaves the revocation to package amend. One goroutine calls it.
//
// Invariants:
//  1. Adopt revokes a policy only once one with the same residency rule is in force in its place.
//  2. A call can be interrupted and repeated.
//  3. No revocation hands a service to a stale copy of its policy, or ends a fence.
package policyadopt

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const pollEvery = 200 * time.Millisecond

// Target names another author's value.
type Target struct {
	// Title is as explain.AuthoredValue has it.
	Title string
	// Origin may be empty if only one other author has such a value.
	Origin string
	// Promotion lets this cluster's policy of that name have another active cluster.
	Promotion bool
}

// foreign returns the value, or false if no other author has it.
func (t Target) foreign(now explain.Authority) (found explain.AuthoredValue, ok bool, err error) {
	var origins []string
	for _, v := range now.Values {
		if v.Kind != explain.KindDrain && v.Title() == t.Title && !now.Owns(v) && (t.Origin == "" || v.Origin == t.Origin) {
			found, origins = v, append(origins, v.Origin)
		}
	}
	if origins = slices.Compact(slices.Sorted(slices.Values(origins))); len(origins) > 1 {
		err = fmt.Errorf("%s each have a policy %s: choose one with --origin", strings.Join(origins, " and "), t.Title)
	}
	return found, len(origins) == 1, err
}

func (t Target) own(now explain.Authority) (explain.AuthoredValue, bool) {
	i := slices.IndexFunc(now.Values, func(v explain.AuthoredValue) bool { return v.Title() == t.Title && now.Owns(v) })
	if i < 0 {
		return explain.AuthoredValue{}, false
	}
	return now.Values[i], true
}

func (t Target) errAbsent() error {
	return fmt.Errorf("no other author has a policy %.120q in force: see `causewayctl policy list`; delete this cluster's own with kubectl", t.Title)
}

// Delete takes another author's value, or a kept rule, out of force. Without yes it says what that would end, and fails.
func Delete(ctx context.Context, a amend.Author, t Target, yes bool) error {
	now, err := a.Ready(ctx, "")
	if err != nil {
		return err
	}
	v, ok, err := t.foreign(now)
	if !ok {
		return cmp.Or(err, t.errAbsent())
	}
	var revoke []federation.Revocation
	for _, one := range now.Values { // a cluster may have left several kept rules for one service
		if one.Revocation().ID() != v.Revocation().ID() || one.Kind != v.Kind {
			continue
		}
		revoke = append(revoke, one.Revocation())
		a.Say("%s of %s: %s", one.Title(), one.Origin, cmp.Or(one.Says, "no rules"))
		if one.Residency != "" {
			a.Say("deleting it ends this residency rule in every member: %s", one.Residency)
		} else if one.KeptRule {
			a.Say("deleting it lets everybody call the exports that no other access rule restricts")
		}
	}
	if err := refuseDeletion(now, v); err != nil {
		return err
	}
	if !yes {
		return errors.New("nothing was deleted: run the command again with --yes")
	}
	if _, err = a.Amend(ctx, federation.Amendment{Revoke: revoke}); err == nil {
		a.Say("%s of %s is deleted", v.Title(), v.Origin)
	}
	return err
}

// Adopt creates a RoutingPolicy that asks what another author's does, unless the cluster has one of that name,
// and then revokes the other.
func Adopt(ctx context.Context, a amend.Author, t Target) error {
	if _, err := federation.ParseServiceName(t.Title); err != nil {
		return fmt.Errorf("%.120q: want namespace/name; to take over defaults or exporters, set them in this cluster's values, and then run `causewayctl policy delete`", t.Title)
	}
	now, err := a.Ready(ctx, t.Title)
	if err != nil {
		return err
	}
	v, ok, err := t.foreign(now)
	if _, own := t.own(now); !ok && err == nil && own {
		a.Say("%s is this cluster's own", t.Title)
		return nil
	} else if !ok {
		return cmp.Or(err, t.errAbsent())
	}
	if v.KeptRule {
		return fmt.Errorf("%s is a kept rule, which has no spec: apply a policy of your own, and then run `causewayctl policy delete %[1]s`", t.Title)
	}
	policy, err := ensure(ctx, a, now, v, t.Promotion)
	if err != nil {
		return err
	}
	if err := awaitInForce(ctx, a, policy); err != nil {
		return fmt.Errorf("RoutingPolicy %s is not in force, so that of %s stays: %w", t.Title, v.Origin, err)
	}
	if now, err = a.Ask(ctx, ""); err != nil {
		return err
	}
	if promotedSince(now, v) {
		return fmt.Errorf("%s has changed the active cluster in its policy %s meanwhile, so that policy stays: delete this cluster's copy, and run the command again", v.Origin, t.Title)
	}
	if _, err = a.Amend(ctx, federation.Amendment{Revoke: []federation.Revocation{v.Revocation()}}); err == nil {
		a.Say("%s is now this cluster's, and that of %s is deleted: change it with kubectl, and add it to your manifests", t.Title, v.Origin)
	}
	return err
}

// ensure returns the cluster's RoutingPolicy in the place of v.
func ensure(ctx context.Context, a amend.Author, now explain.Authority, v explain.AuthoredValue, promotion bool) (*api.RoutingPolicy, error) {
	want := &api.RoutingPolicy{Namespace: v.Namespace, Name: v.Name}
	if err := json.Unmarshal(v.Spec, &want.Spec); err != nil {
		return nil, fmt.Errorf("reading the policy of %s: %w", v.Origin, err)
	}
	var have api.RoutingPolicy
	err := a.Kube.Get(ctx, client.ObjectKeyFromObject(want), &have)
	if !apierrors.IsNotFound(err) {
		if err == nil && !keepsResidency(have.Spec, want.Spec) {
			err = fmt.Errorf("this cluster has a RoutingPolicy %s already, with other targets or another residency rule than that of %s (%s): "+
				"make them equal, delete this one, or end that rule with `causewayctl policy delete`", v.Title(), v.Origin, v.Residency)
		}
		if err == nil && !keepsActive(have.Spec, want.Spec, promotion) {
			err = fmt.Errorf("this cluster has a RoutingPolicy %s already, with other targets or another active cluster than that of %s (%s): make them equal, or delete this one", v.Title(), v.Origin, v.Says)
		}
		return &have, err
	}
	gone := func(r api.RegionName) bool {
		known := slices.ContainsFunc(now.Members, func(m explain.AuthorityMember) bool { return m.RegisteredRegion == string(r) })
		if !known {
			a.Say("leaving out the region %s, which has no member any more", r)
		}
		return !known
	}
	want.Spec.Regions = slices.DeleteFunc(want.Spec.Regions, gone)
	want.Spec.RegionWeights = slices.DeleteFunc(want.Spec.RegionWeights, func(w api.RegionWeight) bool { return gone(w.Region) })
	left := func(c api.ClusterName) bool {
		known := slices.ContainsFunc(now.Members, func(m explain.AuthorityMember) bool { return m.Name == string(c) })
		if !known {
			a.Say("leaving out the cluster %s, which is no member any more", c)
		}
		return !known
	}
	want.Spec.Clusters = slices.DeleteFunc(want.Spec.Clusters, left)
	want.Spec.ClusterWeights = slices.DeleteFunc(want.Spec.ClusterWeights, func(w api.ClusterWeight) bool { return left(w.Cluster) })
	for i := range want.Spec.Callers { // the API server refuses an entry that is left without a place
		o := &want.Spec.Callers[i]
		o.Regions, o.Clusters = slices.DeleteFunc(o.Regions, gone), slices.DeleteFunc(o.Clusters, left)
		o.RegionWeights = slices.DeleteFunc(o.RegionWeights, func(w api.RegionWeight) bool { return gone(w.Region) })
		o.ClusterWeights = slices.DeleteFunc(o.ClusterWeights, func(w api.ClusterWeight) bool { return left(w.Cluster) })
	}
	switch err := CreateCopy(ctx, a.Kube, want); {
	case apierrors.IsInvalid(err):
		return nil, fmt.Errorf("%w: apply a RoutingPolicy %s with the rules that you want now, and run the command again", err, v.Title())
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("this cluster has no namespace %s: create it, and run the command again", v.Namespace)
	case err != nil:
		return nil, fmt.Errorf("creating RoutingPolicy %s: %w", v.Title(), err)
	}
	a.Say("created RoutingPolicy %s: %s", v.Title(), v.Says)
	return want, nil
}

func targets(s api.RoutingPolicySpec) (names []string) {
	for _, ref := range s.TargetRefs {
		names = append(names, ref.Name)
	}
	slices.Sort(names)
	return names
}

func keepsResidency(have, want api.RoutingPolicySpec) bool {
	return want.Residency == nil || equality.Semantic.DeepEqual(have.Residency, want.Residency) &&
		slices.Equal(targets(have), targets(want)) && equality.Semantic.DeepEqual(have.TargetSelector, want.TargetSelector)
}

func keepsActive(have, want api.RoutingPolicySpec, promotion bool) bool {
	h, w := have.Active, want.Active
	return w == nil || h != nil && slices.Equal(targets(have), targets(want)) &&
		(h.Promotion > w.Promotion || h.Promotion == w.Promotion && (promotion || h.Cluster == w.Cluster && h.Paused == w.Paused))
}

// awaitInForce waits until the policy's newest spec is in the store, and holds everywhere. That the older policy
// overrides it does not matter.
func awaitInForce(ctx context.Context, a amend.Author, p *api.RoutingPolicy) error {
	return wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		if err := a.Kube.Get(ctx, client.ObjectKeyFromObject(p), p); err != nil {
			return false, err
		}
		accepted := meta.FindStatusCondition(p.Status.Conditions, api.ConditionAccepted)
		switch {
		case accepted == nil || accepted.ObservedGeneration != p.Generation:
			return false, nil
		case accepted.Status == metav1.ConditionFalse && accepted.Reason != api.ReasonConflict:
			return false, errors.New(accepted.Message)
		}
		rolledOut := p.Spec.Rollout == nil || p.Status.Rollout != nil && p.Status.Rollout.Phase == string(federation.RolloutCompleted)
		return p.Status.PublishedGeneration == p.Generation && rolledOut, nil
	})
}
