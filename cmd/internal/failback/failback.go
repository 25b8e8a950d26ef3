// Package failback implements `causewayctl failback`, which lets traffic return to clusters that are held as a last resort
// after a failure. It raises a RoutingPolicy's release number, and waits until the operator has published or refused that
// number.
//
// It owns the edit of the policy, and leaves the checks to the operator. One goroutine calls it.
//
// Invariants:
//  1. It releases only the named service, unless Request.All is set.
//  2. It never edits a policy that was rolled back by hand, because an edit would cancel the rollback.
//  3. It makes the same checks for a user who may only edit the policy.
package failback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	pollEvery = 300 * time.Millisecond
	// holdTravels is how long a hold that another member has begun may take to reach this one.
	holdTravels = 3 * time.Second
)

// Request asks to release a service's holds, so that its traffic can return to clusters that had failed.
type Request struct {
	// Service is "namespace/name".
	Service         string
	All, SkipChecks bool
	// Status fetches the status from the cluster's leading operator.
	Status func(context.Context) (explain.Status, error)
}

// Run lets the traffic of r.Service return to its held clusters, and returns the holds that it released.
func Run(ctx context.Context, a amend.Author, r Request) ([]explain.Hold, error) {
	status, err := r.settledStatus(ctx, a.Kube)
	if err != nil {
		return nil, err
	}
	holds, err := r.holds(status)
	if err != nil {
		return nil, fmt.Errorf("nothing was released: %w", err)
	}
	if len(holds) == 0 {
		a.Say("no cluster is awaiting failback for %s", r.Service)
		for _, u := range r.unheld(status) {
			a.Say("%s", u)
		}
		return []explain.Hold{}, nil
	}
	policy, err := editable(ctx, a.Kube, holds[0].Policy)
	if err != nil {
		return nil, fmt.Errorf("nothing was released: %w", err)
	}
	number := max(policy.Spec.Failback.Release, policy.Status.Failback.Release, policy.Status.Failback.Refused)
	for _, h := range holds {
		number = max(number, int32(h.Release)) //nolint:gosec // at most federation.MaxRelease
	}
	if number++; number < 0 {
		return nil, errors.New("spec.failback.release has reached its limit: delete the policy, which releases too, and apply it again with 0")
	}
	if err := r.raise(ctx, a.Kube, policy, number); err != nil {
		return nil, err
	}
	for _, h := range holds {
		a.Say("%s returns to %s in steps", h.Service, h.Cluster)
	}
	a.Say("release %d is published; a commit needs a higher number to release the next hold", number)
	return holds, nil
}

// settledStatus returns the operator's status. If a cluster fails the service and none is held, it first waits for a hold that
// may be on its way.
func (r Request) settledStatus(ctx context.Context, kube client.Client) (explain.Status, error) {
	for deadline := time.Now().Add(holdTravels); ; {
		status, err := r.Status(ctx)
		if apierrors.IsForbidden(err) {
			status, err = ownersStatus(ctx, kube, r.Service)
		}
		if err != nil || slices.ContainsFunc(status.Holds, r.concerns) || len(r.unheld(status)) == 0 || time.Now().After(deadline) {
			return status, err
		}
		select {
		case <-ctx.Done():
			return status, nil
		case <-time.After(pollEvery):
		}
	}
}

func (r Request) concerns(h explain.Hold) bool { return h.Service == r.Service }

func (r Request) unheld(status explain.Status) []explain.Unheld {
	return slices.DeleteFunc(slices.Clone(status.Unheld), func(u explain.Unheld) bool { return u.Service != r.Service })
}

// holds returns all holds under the service's policy, because they are released together, or nil if the service has none. It
// returns an error if the release must not proceed.
func (r Request) holds(status explain.Status) ([]explain.Hold, error) {
	i := slices.IndexFunc(status.Holds, r.concerns)
	switch {
	case !status.Store.Connected:
		return nil, errors.New("this cluster does not reach the policy store: run the command again once `causewayctl status` shows it connected")
	case i < 0 && !slices.ContainsFunc(status.Services, func(s explain.Service) bool { return s.Service == r.Service }):
		return nil, fmt.Errorf("this cluster imports no service %.130q: `causewayctl status` lists the services and their holds", r.Service)
	case i < 0:
		for _, u := range r.unheld(status) {
			if u.Reason != explain.UnheldNeverServed && !r.SkipChecks {
				return nil, fmt.Errorf("%s: repair that, and run the command again", u)
			}
		}
		return nil, nil
	}
	holds := slices.DeleteFunc(slices.Clone(status.Holds), func(h explain.Hold) bool { return h.Policy != status.Holds[i].Policy })
	for _, h := range holds {
		if h.Service != r.Service && !r.All {
			return nil, fmt.Errorf("the policy %s holds other services too, such as %s, and releases them together: add --all, or give %s a policy with its own failback", h.Policy, h.Service, r.Service)
		}
		if h.Fault != "" && !r.SkipChecks {
			return nil, fmt.Errorf("%s still fails in %s (%s): repair that, or add --skip-checks", h.Service, h.Cluster, h.Fault)
		}
	}
	return holds, nil
}

// editable returns this cluster's copy of a policy, or an error if its release number cannot be raised here. id is
// "origin:namespace/name", where origin is the cluster that publishes the policy.
func editable(ctx context.Context, kube client.Client, id string) (*api.RoutingPolicy, error) {
	origin, title, _ := strings.Cut(id, ":")
	namespace, name, _ := strings.Cut(title, "/")
	var policy api.RoutingPolicy
	switch err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &policy); {
	case client.IgnoreNotFound(err) != nil:
		return nil, fmt.Errorf("reading RoutingPolicy %s: %w", title, err)
	case policy.Spec.Failback == nil || policy.Status.Failback == nil:
		return nil, fmt.Errorf("RoutingPolicy %s is published by %s: set --context to that cluster, or first run `causewayctl policy adopt %[1]s` in an author", title, origin)
	case strings.HasPrefix(policy.Annotations[api.AnnotationRolloutUndo], fmt.Sprintf("%d/", policy.Generation)):
		return nil, fmt.Errorf("RoutingPolicy %s was rolled back by hand, and any edit would bring the undone version back: first correct its spec", title)
	case policy.Status.PublishedGeneration != policy.Generation:
		return nil, fmt.Errorf("the newest spec of RoutingPolicy %s is not published: see its condition Accepted", title)
	}
	return &policy, nil
}

// raise sets spec.failback.release to number, and waits until the operator publishes or refuses it. It writes the number
// again if needed, because a GitOps sync may revert it in the meantime.
func (r Request) raise(ctx context.Context, kube client.Client, policy *api.RoutingPolicy, number int32) error {
	key := client.ObjectKeyFromObject(policy)
	err := wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		var now api.RoutingPolicy
		if err := kube.Get(ctx, key, &now); err != nil {
			return false, err
		}
		status, refusal := cmp.Or(now.Status.Failback, &api.FailbackStatus{}), meta.FindStatusCondition(now.Status.Conditions, api.ConditionReleased)
		switch {
		case now.Spec.Failback == nil:
			return true, nil
		case status.Release >= number: // the waiver must not outlast this release
			return true, edit(ctx, kube, &now, now.Spec.Failback.Release, false)
		case status.Refused >= number && refusal != nil:
			return false, errors.New(refusal.Message)
		}
		return false, edit(ctx, kube, &now, max(number, now.Spec.Failback.Release), r.SkipChecks)
	})
	if err != nil && r.SkipChecks { // a waiver that stayed would apply to later releases too
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		if failed := kube.Patch(ctx, policy, client.RawPatch(client.Merge.Type(), []byte(`{"spec":{"failback":{"skipChecks":null}}}`))); failed != nil {
			return fmt.Errorf("release %d is not published yet: remove spec.failback.skipChecks from RoutingPolicy %s when it is: %w", number, key, failed)
		}
	}
	if wait.Interrupted(err) {
		return fmt.Errorf("RoutingPolicy %s asks for release %d, which takes effect as soon as the operator can check and publish it: see its conditions", key, number)
	}
	return err
}

func edit(ctx context.Context, kube client.Client, policy *api.RoutingPolicy, number int32, skipChecks bool) error {
	before, spec := policy.DeepCopy(), policy.Spec.Failback
	if spec.Release == number && spec.SkipChecks == skipChecks {
		return nil
	}
	spec.Release, spec.SkipChecks = number, skipChecks
	return kube.Patch(ctx, policy, client.MergeFrom(before))
}
