package drillclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/drillreport"
)

const followInterval = 500 * time.Millisecond

// Follow blocks until the requested run or ctx ends, and calls report whenever the progress
// changes. The error is nil only if the run passed, or was a dry run that found no obstacle.
// Canceling ctx does not end the run.
func (c Client) Follow(ctx context.Context, r Request, report func(line string)) error {
	d, err := follow(ctx, func(ctx context.Context) (*api.FailoverDrill, error) { return c.Get(ctx, r.Drill) }, r.token, report)
	if err != nil {
		return err
	}
	return outcome(d)
}

// outcome returns an error unless the run succeeded.
func outcome(d *api.FailoverDrill) error {
	switch d.Status.Phase {
	case "Passed", "Simulated":
		return nil
	}
	return fmt.Errorf("the drill %s: %s: %s", strings.ToLower(d.Status.Phase), d.Status.Reason, d.Status.Message)
}

// ended says whether a phase is a run's last.
func ended(phase string) bool {
	switch phase {
	case "", "Baseline", "Injected", "Restoring":
		return false
	}
	return true
}

// follow returns the drill once the run whose name ends with token has ended.
func follow(ctx context.Context, get func(context.Context) (*api.FailoverDrill, error), token string, report func(string)) (*api.FailoverDrill, error) {
	tick := time.NewTicker(followInterval)
	defer tick.Stop()
	reported := ""
	for {
		d, err := get(ctx)
		switch {
		case err != nil && ctx.Err() != nil && reported != "":
			return nil, interrupted(ctx, reported)
		case err != nil:
			return nil, err
		}
		line, own := progress(d), strings.HasSuffix(d.Status.Run, token)
		if !own {
			if why := refusal(d, token); why != "" {
				return nil, errors.New(why)
			}
			line = "the run has not begun: " + obstacle(d)
		}
		if line != reported {
			reported = line
			report(line)
		}
		if own && ended(d.Status.Phase) {
			return d, nil
		}
		select {
		case <-ctx.Done():
			return nil, interrupted(ctx, reported)
		case <-tick.C:
		}
	}
}

// interrupted is the error for a context that ends before the run.
func interrupted(ctx context.Context, reported string) error {
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return fmt.Errorf("the drill has not ended within the timeout: %s", reported)
	}
	return fmt.Errorf("stopped watching; the drill continues: %s", reported)
}

// refusal says why the run whose name ends with token cannot begin, or returns "".
func refusal(d *api.FailoverDrill, token string) string {
	c := meta.FindStatusCondition(d.Status.Conditions, api.ConditionAccepted)
	switch {
	case c == nil || c.Status != metav1.ConditionFalse || c.ObservedGeneration != d.Generation:
		return ""
	case (c.Reason == api.ReasonForbidden || c.Reason == api.ReasonTooLate || c.Reason == api.ReasonFaultUnavailable) && !strings.HasSuffix(d.Status.Wanted, token):
		return "" // the condition is about an earlier run
	}
	return c.Reason + ": " + c.Message
}

// obstacle returns why a requested run has not begun.
func obstacle(d *api.FailoverDrill) string {
	// Pending refers to the next run of a schedule.
	if c := meta.FindStatusCondition(d.Status.Conditions, api.ConditionPublished); c != nil && c.Status == metav1.ConditionFalse && c.Reason != api.ReasonPending {
		return c.Message
	}
	return "waiting for the operators"
}

// progress is a run in one line.
func progress(d *api.FailoverDrill) string {
	s := d.Status
	line := fmt.Sprintf("%-9s  %s", s.Phase, s.Message)
	if s.Connections > 0 && !ended(s.Phase) {
		line += fmt.Sprintf("; %d of %d %s failed, recovery %s", s.Failed, s.Connections, drillreport.Unit(d), cmp.Or(s.Recovery, "-"))
	}
	return line
}
