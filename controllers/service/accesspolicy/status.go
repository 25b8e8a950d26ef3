package accesspolicy

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// statusChange is a policy as it was read, and the status that it should have. Both are read only.
type statusChange struct {
	policy *api.AccessPolicy
	status api.AccessPolicyStatus
}

// statusChange returns false if the policy's status is up to date.
func (j *judgement) statusChange(view *reconcile.View) (statusChange, bool) {
	p := j.policy
	status := api.AccessPolicyStatus{ObservedGeneration: p.Generation, Accepted: j.accepted.spec, AcceptedGeneration: j.accepted.generation, Conditions: slices.Clone(p.Status.Conditions)}
	list := &status.Conditions
	switch was := meta.FindStatusCondition(p.Status.Conditions, api.ConditionAccepted); {
	case j.reason == "" && p.Spec.Mode == api.AccessAudit:
		condition.True(list, api.ConditionAccepted, api.ReasonAccepted, "in mode Audit: the gateways report the calls that the policy would refuse", p.Generation)
	case j.reason == "":
		condition.True(list, api.ConditionAccepted, api.ReasonAccepted, "the policy is in force", p.Generation)
	case j.reason != api.ReasonPending:
		condition.False(list, api.ConditionAccepted, j.reason, j.cause+". "+j.consequence(), p.Generation)
	case was == nil || was.ObservedGeneration != p.Generation: // else an earlier leader has judged this spec
		condition.Unknown(list, api.ConditionAccepted, j.reason, j.cause, p.Generation)
	}
	if j.directory.complete {
		j.tellReferences(list, view)
	}
	condition.Summarize(list, p.Generation, api.ConditionAccepted)
	return statusChange{p, status}, !equality.Semantic.DeepEqual(status, p.Status)
}

// consequence says what is in force of a spec that is not accepted whole.
func (j *judgement) consequence() string {
	if j.reason != api.ReasonTooManyRules {
		return "The policy applies as written, and an unknown name matches nobody"
	}
	var left []int
	for i, rule := range j.policy.Spec.Allow {
		if !slices.ContainsFunc(j.allow, func(o api.AccessRule) bool { return reflect.DeepEqual(o, rule) }) {
			left = append(left, i)
		}
	}
	return fmt.Sprintf("The policy applies, but each of its rules allow%v allows nobody", left)
}

// tellReferences warns of names that lead nowhere, but do not refuse the policy.
func (j *judgement) tellReferences(list *[]metav1.Condition, view *reconcile.View) {
	p := j.policy
	missing := slices.DeleteFunc(slices.Clone(p.Spec.Services), func(service string) bool {
		exports := view.Exports[federation.ServiceName{Namespace: p.Namespace, Name: service}]
		return slices.ContainsFunc(exports, func(e federation.Export) bool { return e.Cluster == view.Self })
	})
	reason, cause := j.directory.check(namesIn(j.accepted.spec))
	switch {
	case len(missing) > 0:
		condition.False(list, api.ConditionResolvedRefs, api.ReasonTargetNotFound, "this cluster does not export "+listed(missing)+
			": export it, or correct spec.services; a misspelled name leaves the intended service without this policy", p.Generation)
	case reason != "":
		condition.False(list, api.ConditionResolvedRefs, reason, cause+": remove the name, or a cluster that joins under it gets its rights", p.Generation)
	case j.reason == api.ReasonUnknownCluster || j.reason == api.ReasonUnknownRegion:
		condition.False(list, api.ConditionResolvedRefs, j.reason, "see the condition Accepted", p.Generation)
	default:
		condition.True(list, api.ConditionResolvedRefs, api.ReasonResolvedRefs, "all services, clusters and regions exist", p.Generation)
	}
}

// writeStatuses writes each list of changes, and repeats those that fail until the next list arrives.
func (c *Controller) writeStatuses(ctx context.Context) {
	var (
		changes []statusChange
		retry   <-chan time.Time
		// written has the resource versions that have been replaced. A list that was made while its
		// predecessor was being written repeats them.
		written map[string]bool
	)
	for {
		select {
		case <-ctx.Done():
			return
		case changes = <-c.statuses:
		case <-retry:
		}
		done := map[string]bool{}
		retry = nil
		for _, change := range changes {
			revision := change.policy.ResourceVersion
			if !written[revision] {
				if err := c.writeStatus(ctx, change); err != nil {
					if retry == nil && ctx.Err() == nil {
						log.FromContext(ctx).Error(err, "writing the status", "policy", client.ObjectKeyFromObject(change.policy))
					}
					retry = time.After(retryInterval)
					continue
				}
			}
			done[revision] = true
		}
		written = done
	}
}

// writeStatus writes nothing if the policy has changed since it was read: the watch brings it again.
func (c *Controller) writeStatus(ctx context.Context, change statusChange) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	p := change.policy.DeepCopy()
	change.status.DeepCopyInto(&p.Status)
	if err := c.client.Status().Update(ctx, p); err != nil {
		if apierrors.IsConflict(err) {
			return nil
		}
		return client.IgnoreNotFound(err)
	}
	// A second refused edit has the reason of the first, and still deserves its warning.
	before := slices.DeleteFunc(slices.Clone(change.policy.Status.Conditions), func(c metav1.Condition) bool {
		return c.Type == api.ConditionAccepted && c.ObservedGeneration != p.Generation
	})
	condition.Events(c.events, p, before, condition.WithoutReady(p.Status.Conditions))
	return nil
}
