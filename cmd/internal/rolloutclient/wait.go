package rolloutclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

const waitInterval = time.Second

// Wait blocks until the rollout or ctx ends, and calls report whenever the progress changes. The
// error is nil only if the newest version is in force everywhere. The policy is the last that was
// read, and never nil.
func (c Client) Wait(ctx context.Context, report func(line string)) (*Policy, error) {
	return waitForEnd(ctx, c.Get, report)
}

func waitForEnd(ctx context.Context, get func(context.Context) (*Policy, error), report func(string)) (*Policy, error) {
	tick := time.NewTicker(waitInterval)
	defer tick.Stop()
	last, reported := &Policy{}, ""
	for {
		p, err := get(ctx)
		if ctx.Err() != nil {
			return last, interrupted(ctx, last)
		}
		if err != nil {
			return last, err
		}
		last = p
		line, ended, err := p.progress()
		if line != reported {
			report(line)
			reported = line
		}
		if ended {
			return p, err
		}
		select {
		case <-ctx.Done():
			return last, interrupted(ctx, last)
		case <-tick.C:
		}
	}
}

func interrupted(ctx context.Context, p *Policy) error {
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return ctx.Err()
	}
	return fmt.Errorf("the rollout has not ended within the timeout: %s", p.statusLine())
}

// progress describes the rollout, and reports whether it has ended and how it failed.
func (p *Policy) progress() (line string, ended bool, failure error) {
	if !p.observed() {
		return fmt.Sprintf("waiting for the operator to observe generation %d", p.Generation), false, nil
	}
	if c := p.falseCondition(api.ConditionAccepted); c != nil {
		return p.statusLine(), true, fmt.Errorf("generation %d was not accepted: %s: %s", p.Generation, c.Reason, c.Message)
	}
	if c := p.falseCondition(api.ConditionPublished); c != nil {
		return fmt.Sprintf("waiting for generation %d to be published: %s", p.Generation, c.Message), false, nil
	}
	if p.Spec.Rollout == nil {
		return p.progressWithoutWaves()
	}
	s := p.rollout()
	rolledBack := s.Phase == string(federation.RolloutRolledBack)
	switch {
	case p.rolloutIsOutdated():
		return fmt.Sprintf("waiting for the rollout of generation %d to begin", p.Status.History[0].Generation), false, nil
	case p.undoTarget() != "" && (!rolledBack || s.Reason != rollout.ReasonUndone):
		return fmt.Sprintf("waiting for the operator to roll back to generation %s", p.undoTarget()), false, nil
	case rolledBack:
		return p.statusLine(), true, fmt.Errorf("generation %d was rolled back: %s: %s", s.Generation, s.Reason, s.Message)
	}
	return p.statusLine(), s.Phase == string(federation.RolloutCompleted), nil
}

// progressWithoutWaves takes a version that is in force here to be in force everywhere.
func (p *Policy) progressWithoutWaves() (line string, ended bool, failure error) {
	newest := fmt.Sprint(p.newest())
	want := cmp.Or(p.undoTarget(), newest)
	if !p.inForce(want) {
		return fmt.Sprintf("waiting for generation %s to be in force", want), false, nil
	}
	line = fmt.Sprintf("generation %s is in force, everywhere at once: there is no spec.rollout", want)
	if want != newest {
		return line, true, fmt.Errorf("generation %s was rolled back: an undo requests generation %s", newest, want)
	}
	return line, true, nil
}

// statusLine is status.rollout in one line.
func (p *Policy) statusLine() string {
	s := p.rollout()
	if s.Phase == "" {
		return "no rollout status yet"
	}
	return withDetail(fmt.Sprintf("generation %d: %s (%s), wave %d of %d, %d of %d clusters updated",
		s.Generation, s.Phase, s.Reason, s.Wave, s.Waves, s.Updated, s.Total), s.Message)
}
