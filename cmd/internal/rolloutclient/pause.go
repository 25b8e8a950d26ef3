package rolloutclient

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// Pause keeps further waves from starting. Like Resume and Undo, it returns a message that reads
// well after the policy's name.
func (c Client) Pause(ctx context.Context) (string, error) {
	return c.request(ctx, (*Policy).pause, (*Policy).halted)
}

// Resume continues a paused rollout.
func (c Client) Resume(ctx context.Context) (string, error) {
	return c.request(ctx, (*Policy).resume, (*Policy).unpaused)
}

// request writes a change and waits for its effect (invariant 2).
func (c Client) request(ctx context.Context, change func(*Policy) (string, error), effective func(*Policy) bool) (string, error) {
	p, message, err := c.edit(ctx, change)
	if err != nil {
		return "", err
	}
	p, err = c.await(ctx, p, func(_ context.Context, p *Policy) (bool, error) { return effective(p), nil })
	if errors.Is(err, context.DeadlineExceeded) {
		return "", fmt.Errorf("%s; the rollout's status shows when it does", withDetail("the request is recorded, but has not taken effect yet", p.obstacle()))
	}
	if err != nil {
		return "", err
	}
	return message, nil
}

func (p *Policy) pause() (string, error) {
	if p.Spec.Rollout == nil {
		return "", fmt.Errorf("policy %s/%s has no spec.rollout: it takes effect everywhere at once, so there is nothing to pause", p.Namespace, p.Name)
	}
	if p.Annotations[api.AnnotationRolloutHold] == "true" {
		return "is already paused", nil
	}
	metav1.SetMetaDataAnnotation(&p.ObjectMeta, api.AnnotationRolloutHold, "true")
	return "paused: no further wave will start", nil
}

func (p *Policy) resume() (string, error) {
	if p.Annotations[api.AnnotationRolloutHold] == "" {
		return "is not paused", nil
	}
	delete(p.Annotations, api.AnnotationRolloutHold)
	return "resumed", nil
}

// halted reports whether no further wave can start.
func (p *Policy) halted() bool {
	if !p.observed() || p.rolloutIsOutdated() {
		return false
	}
	switch federation.RolloutPhase(p.rollout().Phase) {
	case federation.RolloutPaused, federation.RolloutCompleted, federation.RolloutRolledBack:
		return true
	}
	return false
}

func (p *Policy) unpaused() bool { return p.rollout().Phase != string(federation.RolloutPaused) }
