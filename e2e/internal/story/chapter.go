package story

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/internal/timing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// Chapter is a part of a story that can be selected alone.
type Chapter struct {
	name   string
	play   func(*testing.T)
	after  []*Chapter
	played bool
}

// Play plays a chapter as a subtest, which ends with AwaitTidy. after are the chapters that it builds on: it first plays
// those that -run has left out.
func (c Ctl) Play(t *testing.T, name string, play func(*testing.T), after ...*Chapter) *Chapter {
	t.Helper()
	chapter := &Chapter{name: name, play: play, after: after}
	t.Run(name, func(t *testing.T) {
		timing.RecordCost(t)
		t.Cleanup(func() { c.AwaitTidy(t, "") })
		chapter.playOnce(t)
	})
	return chapter
}

func (c *Chapter) playOnce(t *testing.T) {
	if c.played {
		return
	}
	c.played = true
	for _, earlier := range c.after {
		// As a subtest it cleans up before the next begins, as in the whole story.
		if !earlier.played && !t.Run(earlier.name, earlier.playOnce) {
			t.FailNow()
		}
	}
	c.play(t)
}

// AwaitTidy waits until the federation has no running drill, drain, hold or dead link. With a namespace, it looks past the
// drills, drains and holds of others, which chapters beside this one may have. It does nothing in a test that has failed.
func (c Ctl) AwaitTidy(t testing.TB, namespace string) {
	t.Helper()
	if t.Failed() {
		return
	}
	polltest.Eventually(t, waitLimit, func() string {
		var status explain.Status
		out, trouble := c.try(t, exitWith(0), "status -o json", nil)
		if trouble != "" {
			return trouble
		}
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			return fmt.Sprintf("reading the status: %v\n%s", err, out)
		}
		if left := leftBehind(&status, namespace); len(left) > 0 {
			return "the chapter has left behind " + strings.Join(left, "; ")
		}
		return ""
	})
}

func leftBehind(status *explain.Status, namespace string) (left []string) {
	for _, d := range status.Drills {
		left = append(left, fmt.Sprintf("the drill %s, with %s", d.Name, d.Fault))
	}
	for _, d := range status.Drains {
		left = append(left, fmt.Sprintf("the drain %s of %s", d.Name, d.Place))
	}
	for _, h := range status.Holds {
		left = append(left, fmt.Sprintf("a hold of %s in %s", h.Service, h.Cluster))
	}
	left = slices.DeleteFunc(left, func(text string) bool { return namespace != "" && !strings.Contains(text, " "+namespace+"/") })
	for _, l := range status.Matrix {
		if l.State == "Down" {
			left = append(left, fmt.Sprintf("a dead link from %s to %s", l.From, l.To))
		}
	}
	return left
}
