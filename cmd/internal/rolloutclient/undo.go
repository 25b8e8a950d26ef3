package rolloutclient

import (
	"context"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// Undo puts a generation of the policy's history back in force, in all clusters at once.
// Generation 0 is the one before the newest.
func (c Client) Undo(ctx context.Context, generation int64) (string, error) {
	previous := ""
	p, message, err := c.edit(ctx, func(p *Policy) (string, error) {
		previous = p.Annotations[api.AnnotationRolloutUndo]
		return p.undo(generation)
	})
	if err == nil {
		err = c.awaitUndo(ctx, p, previous)
	}
	if err != nil {
		return "", err
	}
	return message, nil
}

// awaitUndo waits until the version that p's annotation asks for is in force. A refused undo
// would keep every later pause and resume from being published, so the annotation is then reset
// to previous (invariant 3).
func (c Client) awaitUndo(ctx context.Context, p *Policy, previous string) error {
	requested, target, refusal := p.Annotations[api.AnnotationRolloutUndo], p.undoTarget(), ""
	p, err := c.await(ctx, p, func(ctx context.Context, p *Policy) (bool, error) {
		if p.Annotations[api.AnnotationRolloutUndo] != requested {
			return false, errors.New("somebody else changed the undo at the same time: check the rollout's history")
		}
		if refusal = p.undoRefusal(target); refusal == "" {
			return p.inForce(target), nil
		}
		if requested == previous {
			return true, nil
		}
		before := p.DeepCopy()
		p.Annotations[api.AnnotationRolloutUndo] = previous
		if previous == "" {
			delete(p.Annotations, api.AnnotationRolloutUndo)
		}
		return c.patch(ctx, before, p) == nil, nil // on a conflict with the operator, try again
	})
	switch {
	case refusal != "":
		return fmt.Errorf("the operator refused the undo: %s", refusal)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s; it will be once the operator can publish it", withDetail("generation "+target+" is requested, but not in force yet", p.obstacle()))
	}
	return err
}

// undoRefusal returns why the operator refuses to return to a generation, or "".
func (p *Policy) undoRefusal(generation string) string {
	c := p.falseCondition(api.ConditionAccepted)
	if c == nil || fmt.Sprint(p.Status.RefusedUndo) != generation {
		return ""
	}
	return c.Message
}

// undo sets the annotation that asks for a generation.
func (p *Policy) undo(generation int64) (string, error) {
	if !p.observed() {
		return "", fmt.Errorf("policy %s/%s: the operator has not observed generation %d yet: try again in a few seconds", p.Namespace, p.Name, p.Generation)
	}
	target, err := p.earlierVersion(generation)
	if err != nil {
		return "", err
	}
	if p.undoTarget() == fmt.Sprint(target.Generation) {
		return fmt.Sprintf("is already rolled back to generation %d", target.Generation), nil
	}
	metav1.SetMetaDataAnnotation(&p.ObjectMeta, api.AnnotationRolloutUndo, fmt.Sprintf("%d/%d", p.Generation, target.Generation))
	return fmt.Sprintf("rolled back to generation %d everywhere: %s for %s", target.Generation, describe(target), strings.Join(target.Targets, ", ")), nil
}

// earlierVersion finds a generation in the history; 0 is the one before the newest.
func (p *Policy) earlierVersion(generation int64) (api.PolicyVersion, error) {
	newest := p.newest()
	var earlier []string
	for _, v := range p.Status.History {
		if v.Generation == newest {
			continue
		}
		if generation == 0 || v.Generation == generation {
			return v, nil
		}
		earlier = append(earlier, fmt.Sprint(v.Generation))
	}
	switch {
	case len(earlier) == 0:
		return api.PolicyVersion{}, fmt.Errorf("policy %s/%s has no earlier version to roll back to", p.Namespace, p.Name)
	case generation == newest:
		return api.PolicyVersion{}, fmt.Errorf("generation %d is the newest of policy %s/%s; choose one of: %s", generation, p.Namespace, p.Name, strings.Join(earlier, ", "))
	}
	return api.PolicyVersion{}, fmt.Errorf("policy %s/%s has no generation %d in its history; choose one of: %s", p.Namespace, p.Name, generation, strings.Join(earlier, ", "))
}
