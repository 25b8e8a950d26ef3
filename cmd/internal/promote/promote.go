// Package promote is `causewayctl promote`: it changes the active cluster of a RoutingPolicy, and follows the steps.
//
// It owns the edit of the policy, and `causewayctl unfence`. It leaves closing and opening to the operators. One goroutine calls it.
//
// Invariants:
//  1. A call can be interrupted and repeated.
//  2. A refused promotion leaves the policy's spec as it was.
package promote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const pollEvery = 200 * time.Millisecond

// Request is one promotion.
type Request struct {
	Service federation.ServiceName
	To      string
	// Pause stops when no cluster serves any more.
	Pause bool
	// Adopt takes the policy over from another author, although that one reaches the policy store.
	Adopt bool
	// SkipDial promotes although To does not answer, or fails its health check.
	SkipDial bool
	// AllowUnbound promotes although the old cluster's exported Service leads to its pods past the gateways.
	AllowUnbound bool
}

type promotion struct {
	amend.Author
	Request
	key client.ObjectKey
	// number is that of spec.active.promotion.
	number int32
}

// Run promotes, and returns when the cluster is open or the promotion is paused.
func Run(ctx context.Context, a amend.Author, r Request) error {
	now, err := a.Settled(ctx, "", r.To)
	if err != nil {
		return err
	}
	v, err := r.policy(now)
	if err != nil {
		return err
	}
	p := promotion{Author: a, Request: r, key: client.ObjectKey{Namespace: v.Namespace, Name: v.Name}}
	if len(v.Targets) > 1 {
		a.Say("RoutingPolicy %s moves these services together: %s", p.key, strings.Join(v.Targets, ", "))
	}
	if err := p.publish(ctx, now, v); err != nil {
		return err
	}
	if v.Active != r.To {
		a.Say("closing %s in %s", r.Service, v.Active)
	}
	if v.Active != r.To && slices.Contains(v.Unchecked, r.To) {
		a.Say("warning: the export in %s has no check, so Causeway has at most seen a connection accepted there, and cannot tell whether the database works: "+
			"see `causewayctl export --help`", r.To)
	}
	return p.follow(ctx)
}

// policy finds the policy whose active cluster binds the service.
func (r Request) policy(now explain.Authority) (explain.AuthoredValue, error) {
	members := amend.Members(now, func(explain.AuthorityMember) bool { return true })
	fences := policyadopt.Fences(now, r.Service)
	switch {
	case now.Recover != "":
		return explain.AuthoredValue{}, fmt.Errorf("nothing was changed. %s, and then promote", explain.RecoverAdvice(now.Recover))
	case !now.Current:
		return explain.AuthoredValue{}, errors.New("this cluster's operator does not reach the policy store, so nothing was changed: use an author that does")
	case !slices.Contains(amend.Members(now, func(m explain.AuthorityMember) bool { return m.Author }), now.Cluster):
		return explain.AuthoredValue{}, fmt.Errorf("%s is not an author: set --context to one of %s", now.Cluster, strings.Join(now.Authors, ", "))
	case len(fences) == 0:
		return explain.AuthoredValue{}, fmt.Errorf("%s has no active cluster: first set spec.active in a RoutingPolicy for it; see docs/guide/databases.md", r.Service)
	case !slices.Contains(members, r.To):
		return explain.AuthoredValue{}, fmt.Errorf("no member is called %.70q; known: %s", r.To, strings.Join(members, ", "))
	case r.Pause && fences[0].Active == r.To && !fences[0].Paused && !fences[0].Replaced && fences[0].Promotion == fences[0].LastPromotion:
		return explain.AuthoredValue{}, fmt.Errorf("%s is the active cluster already, so there is nothing to pause: leave out --pause", r.To)
	}
	return fences[0], nil
}

// change edits a policy that has spec.active.
func (p *promotion) change(ctx context.Context, edit func(*api.RoutingPolicy) error) error {
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		var policy api.RoutingPolicy
		if err := p.Kube.Get(ctx, p.key, &policy); err != nil {
			return fmt.Errorf("reading RoutingPolicy %s: %w", p.key, err)
		}
		if policy.Spec.Active == nil {
			return fmt.Errorf("this cluster's RoutingPolicy %s has no spec.active: add it, or delete the policy", p.key)
		}
		before := policy.DeepCopy()
		if err := edit(&policy); err != nil || equality.Semantic.DeepEqual(before.Spec, policy.Spec) {
			return err
		}
		return p.Kube.Patch(ctx, &policy, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	})
}

// takeOver publishes the promotion in a copy of another author's policy, and then revokes the original.
func (p *promotion) takeOver(ctx context.Context, now explain.Authority, v explain.AuthoredValue) error {
	present := amend.Members(now, func(m explain.AuthorityMember) bool { return !m.Away })
	if !p.Adopt && v.Heir == "" && slices.Contains(present, v.Origin) {
		return fmt.Errorf("RoutingPolicy %s belongs to %s, which has reached the policy store lately: set --context to that cluster, or add --adopt to move the policy here", p.key, v.Origin)
	}
	now, err := p.Ready(ctx, v.Title())
	if err != nil {
		return err
	}
	policy := &api.RoutingPolicy{Namespace: v.Namespace, Name: v.Name}
	if at := slices.IndexFunc(now.Values, func(o explain.AuthoredValue) bool { return o.Revocation() == v.Revocation() }); at >= 0 {
		v = now.Values[at]
		err = json.Unmarshal(v.Spec, &policy.Spec)
	}
	if err != nil || policy.Spec.Active == nil {
		return errors.Join(fmt.Errorf("the policy of %s has changed meanwhile: run the command again", v.Origin), err)
	}
	p.ask(policy)
	switch err = policyadopt.CreateCopy(ctx, p.Kube, policy); {
	case apierrors.IsAlreadyExists(err):
		err = fmt.Errorf("this cluster has a RoutingPolicy %s that does not fence %s: delete it, or give it `%s`", p.key, p.Service, p.manifest())
	case err == nil:
		err = p.awaitPublication(ctx, func() error { return p.Kube.Delete(ctx, policy) })
	default:
		err = fmt.Errorf("creating RoutingPolicy %s: %w", p.key, err)
	}
	if err != nil {
		return err
	}
	return policyadopt.Adopt(ctx, p.Author, policyadopt.Target{Title: v.Title(), Origin: v.Origin, Promotion: true})
}

// mark is the value of api.AnnotationPromoted.
func (p *promotion) mark() string { return fmt.Sprintf("%d=%s", p.number, p.To) }

// ask writes the promotion into a policy.
func (p *promotion) ask(policy *api.RoutingPolicy) {
	metav1.SetMetaDataAnnotation(&policy.ObjectMeta, api.AnnotationPromoted, p.mark())
	switch {
	case policy.Annotations[api.AnnotationAllowUnbound] == "true": // the manifest's statement holds for every promotion
	case p.AllowUnbound:
		policy.Annotations[api.AnnotationAllowUnbound] = strconv.Itoa(int(p.number))
	default:
		delete(policy.Annotations, api.AnnotationAllowUnbound)
	}
	a := policy.Spec.Active
	a.Cluster, a.Paused, a.Promotion, a.SkipDial = api.ClusterName(p.To), p.Pause, p.number, p.SkipDial
}

// refuseSuperseded keeps an edit from publishing rules again that another author has replaced.
func refuseSuperseded(policy *api.RoutingPolicy) error {
	if accepted := acceptance(policy); accepted != nil && accepted.Reason == api.ReasonSuperseded {
		return fmt.Errorf("this cluster has a superseded RoutingPolicy %s: delete it, and run the command again", client.ObjectKeyFromObject(policy))
	}
	return nil
}

// acceptance is the condition Accepted of the newest spec; nil while the operator has not seen that.
func acceptance(policy *api.RoutingPolicy) *metav1.Condition {
	if c := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionAccepted); c != nil && c.ObservedGeneration == policy.Generation {
		return c
	}
	return nil
}

// refusal says why the newest spec is not accepted; "" if it is, or if the operator has not seen it.
func refusal(policy *api.RoutingPolicy) string {
	if c := acceptance(policy); c != nil && c.Status == metav1.ConditionFalse && c.Reason != api.ReasonConflict {
		return c.Message
	}
	return ""
}

// awaitPublication calls undo if the operator refuses the spec.
func (p *promotion) awaitPublication(ctx context.Context, undo func() error) error {
	var why string
	err := p.poll(ctx, func(policy *api.RoutingPolicy) (bool, error) {
		if policy.Status.PublishedGeneration == policy.Generation {
			return true, nil
		}
		why = refusal(policy)
		return why != "", nil
	})
	return p.outcome(err, why, undo)
}

func (p *promotion) outcome(err error, refusal string, undo func() error) error {
	switch {
	case errors.Is(err, errChanged):
		return err
	case err != nil:
		return fmt.Errorf("RoutingPolicy %s asks for the promotion, which begins as soon as the operator can publish it: %w", p.key, err)
	case refusal != "":
		return errors.Join(fmt.Errorf("nothing was promoted: %s", refusal), undo())
	}
	return nil
}

var errChanged = errors.New("was changed meanwhile: see `causewayctl policy list`")

// follow prints the steps.
func (p *promotion) follow(ctx context.Context) error {
	said, warned := "waiting for the policy to be in force", false
	err := p.poll(ctx, func(policy *api.RoutingPolicy) (bool, error) {
		if c := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionCallersFenced); c != nil && !warned {
			warned = true
			p.Say("warning: %s", c.Message)
		}
		status := policy.Status.Active
		switch {
		case p.overtaken(ctx, policy):
			return false, fmt.Errorf("RoutingPolicy %s %w", p.key, errChanged)
		case !p.inForce(policy):
			return false, nil
		case status.Phase != api.ActiveOpen && (status.Phase != api.ActivePaused || !p.Pause) && status.Message != said:
			said = status.Message
			p.Say("%s", said)
		}
		return status.Phase == api.ActivePaused && p.Pause || status.Phase == api.ActiveOpen && !p.Pause, nil
	})
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("the promotion goes on (%s): run the command again to follow it: %w", said, err)
	case err != nil:
		return err
	case p.Pause:
		p.Say("no cluster serves %s now: promote the database in %s, then run this command again without --pause", p.Service, p.To)
	default:
		p.Say("%s is open in %s, and closed everywhere else", p.Service, p.To)
	}
	return nil
}

// inForce says whether the policy's status is about this promotion.
func (p *promotion) inForce(policy *api.RoutingPolicy) bool {
	status := policy.Status.Active
	return status != nil && string(status.Cluster) == p.To && status.Promotion == p.number
}

// overtaken says whether somebody has replaced this promotion. An older spec does not.
func (p *promotion) overtaken(ctx context.Context, policy *api.RoutingPolicy) bool {
	spec, status, accepted := policy.Spec.Active, policy.Status.Active, acceptance(policy)
	switch {
	case spec == nil || accepted != nil && accepted.Reason == api.ReasonSuperseded:
		return true
	case status != nil:
		return status.Promotion > p.number
	case accepted == nil || accepted.Reason != api.ReasonStalePromotion:
		return false
	}
	now, err := p.Ask(ctx, "") // another author's copy may have a higher number
	fences := policyadopt.Fences(now, p.Service)
	return err == nil && len(fences) > 0 && (int64(fences[0].Promotion) > int64(p.number) || fences[0].Halted)
}

func (p *promotion) poll(ctx context.Context, done func(*api.RoutingPolicy) (bool, error)) error {
	return wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		var policy api.RoutingPolicy
		if err := p.Kube.Get(ctx, p.key, &policy); err != nil {
			return false, fmt.Errorf("reading RoutingPolicy %s: %w", p.key, err)
		}
		return done(&policy)
	})
}
