package story

import (
	"context"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// verdict records why a test would have ended.
type verdict struct {
	testing.TB
	text string
}

func (v *verdict) Fatal(args ...any)                 { v.text = fmt.Sprint(args...); runtime.Goexit() }
func (v *verdict) Fatalf(format string, args ...any) { v.Fatal(fmt.Sprintf(format, args...)) }

func TestOnlyReadsAreRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		call func(Ctl, testing.TB)
		runs int
		says string
	}{
		"a read is polled":           {func(c Ctl, t testing.TB) { c.Await(t, "explain shop/web", "run 3") }, 3, ""},
		"until it fails, if it must": {func(c Ctl, t testing.TB) { c.AwaitFailure(t, "drain region a --preview", "run 2") }, 2, ""},
		"a change is not":            {func(c Ctl, t testing.TB) { c.Await(t, "drain region status") }, 0, "is not polled"},
		"a command runs once":        {func(c Ctl, t testing.TB) { c.Run(t, "drain region a") }, 1, "want the exit code 0"},
		"with its own exit code":     {func(c Ctl, t testing.TB) { c.Exits(t, 1, "drain region a") }, 1, "want the exit code 1"},
		"and its texts":              {func(c Ctl, t testing.TB) { c.Fails(t, "drain region a", "run 1", "refused") }, 1, `["refused"] is missing`},
	} {
		runs, v := 0, &verdict{TB: t}
		thirdSucceeds := func(ctx context.Context, _ ...string) (string, error) {
			runs++
			return fmt.Sprint("run ", runs), exec.CommandContext(ctx, "sh", "-c", fmt.Sprint("exit ", max(0, 3-runs))).Run()
		}
		var calling sync.WaitGroup
		calling.Go(func() { c.call(thirdSucceeds, v) })
		if calling.Wait(); runs != c.runs || !strings.Contains(v.text, c.says) || c.says == "" && v.text != "" {
			t.Errorf("%s: %d runs and %q, want %d and %q", name, runs, v.text, c.runs, c.says)
		}
	}
}

func TestAChapterAnswersForItsNamespaceAndForAllLinks(t *testing.T) {
	status := &explain.Status{
		Drills: []explain.RunningDrill{{Name: "d", Fault: "a black hole for a/web in region us-east"}},
		Drains: []explain.Drain{{Name: "d", Place: "aa/web in region us-east"}},
		Holds:  []explain.Hold{{Service: "a/web", Cluster: "us-east"}},
		Matrix: []explain.Leg{{From: "us-east", To: "us-west", State: "Down"}, {From: "us-west", To: "us-east", State: "Up"}},
	}
	for namespace, want := range map[string]int{"": 4, "a": 3, "aa": 2, "b": 1} {
		if got := leftBehind(status, namespace); len(got) != want {
			t.Errorf("the namespace %q has left %q, want %d things", namespace, got, want)
		}
	}
}

func TestAChapterFirstPlaysThoseThatItNeedsAndThatWereLeftOut(t *testing.T) {
	var played []string
	chapter := func(name string, after ...*Chapter) *Chapter {
		return &Chapter{play: func(*testing.T) { played = append(played, name) }, after: after}
	}
	first := chapter("first")
	second := chapter("second", first)
	tidy := Ctl(func(context.Context, ...string) (string, error) { played = append(played, "status"); return "{}", nil })
	tidy.Play(t, "third", chapter("third").play, first, second)
	if want := []string{"first", "second", "third", "status"}; !slices.Equal(played, want) {
		t.Errorf("played %q, want %q", played, want)
	}
}
