package servicebind

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Parallel is how many Services Bypass and UndoBypass write at a time.
const Parallel = 16

// fieldOwner is stated because Flux reverts what a manager has written whose name begins with "kubectl", as the plugin's does.
const fieldOwner = "causewayctl"

// Result is what has become of one Service.
type Result string

// The results.
const (
	Planned    Result = "planned"
	Skipped    Result = "skipped"
	Bypassed   Result = "bypassed"
	Restored   Result = "restored"
	Unfinished Result = "unfinished"
)

// Outcome is one Service's part in Bypass or UndoBypass.
type Outcome struct {
	Service client.ObjectKey
	Result  Result
	// Detail says where its calls go, or why it is skipped or unfinished.
	Detail string
}

// task is the work on one Service. It is open while its result is Planned.
type task struct {
	Outcome
	// waits says what an open task waits for.
	waits string
}

// batch works on many Services, so that one which fails or waits holds up no other.
type batch []*task

// each runs a step for the open tasks. An error ends its task.
func (b batch) each(step func(*task) error) {
	var group errgroup.Group
	group.SetLimit(Parallel)
	for _, t := range b {
		if t.Result == Planned {
			group.Go(func() error {
				if err := step(t); err != nil {
					t.Result, t.Detail = Unfinished, err.Error()
				}
				return nil
			})
		}
	}
	_ = group.Wait()
}

func (b batch) done() bool {
	return !slices.ContainsFunc(b, func(t *task) bool { return t.Result == Planned })
}

// finish repeats a round until no task is open, or ctx ends. A round that fails is repeated too: the API server may be struggling.
func (b batch) finish(ctx context.Context, round func() error) ([]Outcome, error) {
	var unread error
	_ = wait.PollUntilContextCancel(ctx, pollEvery, true, func(context.Context) (bool, error) {
		if err := round(); ctx.Err() == nil {
			unread = err
		}
		return b.done(), nil
	})
	left := 0
	for _, t := range b {
		if t.Result == Planned {
			if t.Result, t.Detail = Unfinished, t.waits; unread != nil {
				t.Detail = unread.Error()
			}
		}
		if t.Result == Unfinished {
			left++
		}
	}
	if left > 0 {
		return b.outcomes(), fmt.Errorf("%d of %d Services are unfinished. Run the command again to go on", left, len(b))
	}
	return b.outcomes(), nil
}

func (b batch) outcomes() (out []Outcome) {
	for _, t := range b {
		out = append(out, t.Outcome)
	}
	return out
}
