package rolloutclient

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	holdAnnotation = api.AnnotationRolloutHold
	undoAnnotation = api.AnnotationRolloutUndo
)

// checkout is a policy in its third version, in the first of two waves.
func checkout() *Policy {
	p := &Policy{}
	p.Namespace, p.Name, p.Generation = "shop", "checkout", 5
	p.Annotations = map[string]string{}
	p.Spec.Rollout = &api.Rollout{}
	p.Status.ObservedGeneration = 5
	p.Status.Rollout = &api.RolloutStatus{Phase: "Progressing", Wave: 1, Waves: 2, Updated: 1, Total: 3, Generation: 4, From: 3, Reason: "WaveReached", Message: "wave 1 of 2 has begun"}
	p.Status.History = []api.PolicyVersion{
		{Generation: 4, Regions: []string{"us", "eu"}, Targets: []string{"checkout"}},
		{Generation: 3, Regions: []string{"eu", "us"}, Targets: []string{"checkout"}},
		{Generation: 1, Regions: []string{"eu"}, Targets: []string{"checkout", "cart"}},
	}
	return p
}

func TestUndoSaysWhatItGoesBackToAndRefusesWhatIsNotThere(t *testing.T) {
	for name, test := range map[string]struct {
		to       int64
		change   func(*Policy)
		want     string // the annotation
		says     string
		complain string
	}{
		"to the one before":      {want: "5/3", says: "rolled back to generation 3 everywhere: regions eu, us for checkout"},
		"to an earlier one":      {to: 1, want: "5/1", says: "rolled back to generation 1 everywhere: regions eu for checkout, cart"},
		"to one not in history":  {to: 2, complain: "policy shop/checkout has no generation 2 in its history; choose one of: 3, 1"},
		"to the newest":          {to: 4, complain: "generation 4 is the newest of policy shop/checkout; choose one of: 3, 1"},
		"without a history":      {change: func(p *Policy) { p.Status.History = p.Status.History[:1] }, complain: "has no earlier version to roll back to"},
		"without the newest":     {change: func(p *Policy) { p.Status.History = p.Status.History[1:] }, want: "5/3", says: "rolled back to generation 3"},
		"of an unread spec":      {change: func(p *Policy) { p.Generation = 6 }, complain: "has not observed generation 6 yet"},
		"without waves":          {change: func(p *Policy) { p.Spec.Rollout, p.Status.Rollout = nil, nil }, want: "5/3", says: "rolled back to generation 3"},
		"again":                  {to: 3, change: func(p *Policy) { p.Annotations[undoAnnotation] = "5/3" }, want: "5/3", says: "is already rolled back to generation 3"},
		"after one that expired": {to: 3, change: func(p *Policy) { p.Annotations[undoAnnotation] = "4/3" }, want: "5/3", says: "rolled back to generation 3"},
	} {
		t.Run(name, func(t *testing.T) {
			p := checkout()
			if test.change != nil {
				test.change(p)
			}
			says, err := p.undo(test.to)
			if test.complain != "" {
				if err == nil || !strings.Contains(err.Error(), test.complain) {
					t.Fatalf("complains %v, want %q", err, test.complain)
				}
				return
			}
			if err != nil || !strings.Contains(says, test.says) || p.Annotations[undoAnnotation] != test.want {
				t.Errorf("says %q, writes %q (%v), want %q", says, p.Annotations[undoAnnotation], err, test.want)
			}
		})
	}
}

func TestPauseNeedsAPlan(t *testing.T) {
	p := checkout()
	p.Spec.Rollout = nil
	if says, err := p.pause(); err == nil || p.Annotations[holdAnnotation] != "" {
		t.Errorf("a policy without a plan says %q", says)
	}
}

// stored returns a client of p in a fake API server.
func stored(t *testing.T, p *Policy) Client {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := api.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	return New(fake.NewClientBuilder().WithScheme(scheme).WithObjects(&p.RoutingPolicy).Build(), client.ObjectKeyFromObject(p))
}

func TestPauseResumeAndUndoWriteTheirAnnotationAndNoOther(t *testing.T) {
	last := checkout()
	last.Annotations["mine"] = "1"
	last.Status.Rollout.Phase, last.Status.History[1].InForce = "Completed", true // so that nothing waits
	c := stored(t, last)
	undo := func(ctx context.Context) (string, error) { return c.Undo(ctx, 0) }
	for _, step := range []struct {
		do      func(context.Context) (string, error)
		want    map[string]string
		message string
	}{
		{c.Pause, map[string]string{"mine": "1", holdAnnotation: "true"}, "paused: no further wave will start"},
		{c.Pause, map[string]string{"mine": "1", holdAnnotation: "true"}, "is already paused"},
		{undo, map[string]string{"mine": "1", holdAnnotation: "true", undoAnnotation: "5/3"}, "rolled back to generation 3 everywhere: regions eu, us for checkout"},
		{c.Resume, map[string]string{"mine": "1", undoAnnotation: "5/3"}, "resumed"},
		{c.Resume, map[string]string{"mine": "1", undoAnnotation: "5/3"}, "is not paused"},
	} {
		message, err := step.do(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		p, err := c.Get(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(step.want, p.Annotations); diff != "" || message != step.message {
			t.Errorf("says %q, want %q; annotations (-want +got):\n%s", message, step.message, diff)
		}
		if cmp.Equal(last.Annotations, p.Annotations) && last.ResourceVersion != p.ResourceVersion {
			t.Errorf("%q wrote, and changed nothing", step.message)
		}
		last = p
	}
}

// A user who was told "paused" while another region's wave began would not look again.
func TestPauseAndResumeSucceedOnlyOnceTheyTakeEffect(t *testing.T) {
	for name, c := range map[string]struct {
		phase string
		do    func(Client, context.Context) (string, error)
		ok    bool
	}{
		"still progressing":       {"Progressing", Client.Pause, false},
		"waits for a coordinator": {"Pending", Client.Pause, false},
		"paused":                  {"Paused", Client.Pause, true},
		"has ended":               {"Completed", Client.Pause, true},
		"still paused":            {"Paused", Client.Resume, false},
		"resumed":                 {"Progressing", Client.Resume, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := checkout()
			p.Status.Rollout.Phase = c.phase
			message, err := c.do(stored(t, p), t.Context())
			if (err == nil) != c.ok || (message != "") != c.ok || err != nil && !strings.Contains(err.Error(), "has not taken effect yet") {
				t.Errorf("%s: %v, said %q", name, err, message)
			}
		})
	}
}

// Right after a change the status still tells how the rollout before it has ended.
func TestPauseDoesNotTakeTheLastRolloutForTheNextOne(t *testing.T) {
	p := checkout()
	for generation, want := range map[int64]bool{3: false, 4: true} {
		p.Status.Rollout.Phase, p.Status.Rollout.Generation = "Completed", generation
		if p.halted() != want {
			t.Errorf("generation 4 is halted: %t, as the rollout of generation %d has ended", !want, generation)
		}
	}
}

func TestUndoWaitsForTheOperatorAndIsWithdrawnIfRefused(t *testing.T) {
	why := "annotation " + undoAnnotation + ": generation 3 would loosen the residency"
	refuse := func(p *Policy) {
		p.Status.Conditions = []metav1.Condition{{Type: "Accepted", Status: "False", Reason: "Invalid", Message: why}}
		p.Status.RefusedUndo = 3
	}
	for name, test := range map[string]struct {
		change func(*Policy)
		left   string // of the annotation
		err    string
	}{
		"refused":               {refuse, "", why},
		"refused after another": {func(p *Policy) { refuse(p); p.Annotations[undoAnnotation] = "5/1" }, "5/1", why},
		"in force":              {func(p *Policy) { p.Status.History[1].InForce = true }, "5/3", ""},
		"not published":         {func(*Policy) {}, "5/3", "not in force yet"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := checkout()
			test.change(p)
			c := stored(t, p)
			message, err := c.Undo(t.Context(), 3)
			if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) || (message == "") != (err != nil) {
				t.Errorf("%s: %v, said %q", name, err, message)
			}
			if p, err := c.Get(t.Context()); err != nil || p.Annotations[undoAnnotation] != test.left {
				t.Errorf("%s: %v leaves %+v, want %q", name, err, p, test.left)
			}
		})
	}
}

func TestAChangeBySomebodyElseIsNotOverwritten(t *testing.T) {
	c := stored(t, checkout())
	_, _, err := c.edit(t.Context(), func(p *Policy) (string, error) {
		if _, _, err := c.edit(t.Context(), (*Policy).pause); err != nil {
			t.Fatal(err)
		}
		return p.undo(3)
	})
	if err == nil || !strings.Contains(err.Error(), "changed by somebody else") {
		t.Errorf("the change was overwritten: %v", err)
	}
}

func TestAMissingPolicyIsNamed(t *testing.T) {
	c := stored(t, checkout())
	c.key.Name = "cart"
	if _, err := c.Get(t.Context()); !errors.Is(err, ErrNotFound) || !strings.Contains(err.Error(), "no RoutingPolicy shop/cart") {
		t.Error(err)
	}
}

func TestStatusWaitsUntilTheRolloutEnds(t *testing.T) {
	end := func(phase, reason string) func(*Policy) {
		return func(p *Policy) {
			p.Status.Rollout.Phase, p.Status.Rollout.Reason, p.Status.Rollout.Message = phase, reason, "so it is"
		}
	}
	for name, test := range map[string]struct {
		change func(*Policy) // after ten seconds
		err    string
		after  time.Duration
	}{
		"completed":               {change: end("Completed", "Completed"), after: 10 * time.Second},
		"rolled back":             {change: end("RolledBack", "GateFailed"), err: "generation 4 was rolled back: GateFailed: so it is", after: 10 * time.Second},
		"paused is not its end":   {change: end("Paused", "Held"), err: "not ended within the timeout: generation 4: Paused (Held)", after: time.Minute},
		"not taken up yet":        {change: func(p *Policy) { end("Completed", "Completed")(p); p.Generation = 6 }, err: "not ended", after: time.Minute},
		"not undone yet":          {change: func(p *Policy) { end("Completed", "Completed")(p); p.Annotations[undoAnnotation] = "5/3" }, err: "not ended", after: time.Minute},
		"undone":                  {change: func(p *Policy) { end("RolledBack", "Undone")(p); p.Annotations[undoAnnotation] = "5/3" }, err: "rolled back", after: 10 * time.Second},
		"an undo long ago":        {change: func(p *Policy) { end("Completed", "Completed")(p); p.Annotations[undoAnnotation] = "4/3" }, after: 10 * time.Second},
		"refused by the operator": {change: refused, err: "generation 5 was not accepted: Conflict: so it is", after: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var said []string
				_, err := waitForEnd(ctx, func(context.Context) (*Policy, error) {
					p := checkout()
					if time.Since(start) >= 10*time.Second {
						test.change(p)
					}
					return p, nil
				}, func(line string) { said = append(said, line) })
				if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) {
					t.Errorf("ends with %v, want %q", err, test.err)
				}
				if took := time.Since(start); took != test.after {
					t.Errorf("took %s, want %s", took, test.after)
				}
				if len(said) < 1 || len(said) > 2 || !strings.Contains(said[0], "wave 1 of 2, 1 of 3 clusters updated") {
					t.Errorf("said %q", said)
				}
			})
		})
	}
}

func TestStatusOfAPolicyWithoutWavesEndsOnceItIsInForce(t *testing.T) {
	p := checkout()
	p.Spec.Rollout, p.Status.Rollout = nil, nil
	for _, c := range []struct {
		name   string
		change func()
		ended  bool
		err    bool
	}{
		{"the old one holds still", func() { p.Status.History[1].InForce = true }, false, false},
		{"it is in force", func() { p.Status.History[0].InForce, p.Status.History[1].InForce = true, false }, true, false},
		{"it is to be undone", func() { p.Annotations[undoAnnotation] = "5/3" }, false, false},
		{"it is undone", func() { p.Status.History[0].InForce, p.Status.History[1].InForce = false, true }, true, true},
		{"the next one waits for the store", func() {
			p.Annotations = nil
			p.Status.History[0].InForce = true
			p.Status.Conditions = []metav1.Condition{{Type: "Published", Status: "False", Reason: "StoreUnreachable"}}
		}, false, false},
	} {
		c.change()
		if line, ended, err := p.progress(); ended != c.ended || (err != nil) != c.err {
			t.Errorf("%s: %q, ended %t, %v", c.name, line, ended, err)
		}
	}
}

// Between the publication of a change and the first status of its rollout.
func TestStatusDoesNotTakeTheLastRolloutForTheNextOne(t *testing.T) {
	p := checkout()
	p.Status.Rollout.Phase, p.Status.Rollout.Generation = "Completed", 3
	if line, ended, _ := p.progress(); ended || !strings.Contains(line, "rollout of generation 4 to begin") {
		t.Errorf("%q, ended %t", line, ended)
	}
}

func refused(p *Policy) {
	p.Status.Conditions = []metav1.Condition{{Type: "Accepted", Status: "False", Reason: "Conflict", Message: "so it is"}}
}

func TestStatusEndsWhenThePolicyCannotBeRead(t *testing.T) {
	gone := errors.New("gone")
	get := func(context.Context) (*Policy, error) { return nil, gone }
	if _, err := waitForEnd(t.Context(), get, func(line string) { t.Error(line) }); !errors.Is(err, gone) {
		t.Error(err)
	}
}

func TestTheOperatorsStatusIsNoChangeBySomebodyElse(t *testing.T) {
	for writes, paused := range map[int]bool{1: true, editAttempts - 1: true, editAttempts: false} {
		c, left := stored(t, checkout()), writes
		_, _, err := c.edit(t.Context(), func(p *Policy) (string, error) {
			if left--; left >= 0 {
				next := p.DeepCopy()
				next.Status.Rollout.Updated++
				if err := c.kube.Update(t.Context(), next); err != nil {
					t.Fatal(err)
				}
			}
			return p.pause()
		})
		p, unread := c.Get(t.Context())
		if unread != nil {
			t.Fatal(unread)
		}
		if (err == nil) != paused || (p.Annotations[holdAnnotation] != "") != paused {
			t.Errorf("after %d writes of the status: %v, with the annotations %v", writes, err, p.Annotations)
		}
	}
}
