package kept_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/decide/kept"
)

func TestABriefIsolationGoesWithItsExport(t *testing.T) {
	for name, cutOff := range map[string]bool{"at once": false, "when the store is back": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.isolate("a")
			w.wait(kept.DefaultDelay - time.Second)
			w.serves("b", "")
			w.change("a", func(c *cluster) { c.cutOff = cutOff })
			w.unexport("a")
			w.wait(time.Hour)
			w.change("a", func(c *cluster) { c.cutOff = false })
			w.serves("b", everybody)
			w.lists()
		})
	}
}

func TestAnIsolationOfUnknownAgeIsKept(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.isolate("a")
	w.change("a", func(c *cluster) { c.down = true })
	w.change("a", func(c *cluster) { c.down = false })
	w.unexport("a")
	w.serves("b", "")
}

func TestAStoreThatLosesAnIsolationDoesNotMakeItBrief(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.isolate("a")
	w.wait(kept.DefaultDelay)
	w.Shared = nil
	w.settle()
	w.unexport("a")
	w.serves("b", "")
}

func TestNoIsolationBeginsInATerminatingNamespace(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.change("a", func(c *cluster) { c.Isolation, c.NamespaceGone = kept.Isolated, true })
	w.serves("b", everybody)
	w.wait(time.Hour)
	w.unexport("a")
	w.serves("b", everybody)
}

func TestAYoungerIsolatedExportClosesOnlyItself(t *testing.T) {
	for name, isolate := range map[string]func(*world){
		"from the start": func(w *world) {
			w.change("b", func(c *cluster) { c.Export, c.Published, c.Isolation = "new", true, kept.Isolated })
		},
		"later":                  func(w *world) { w.export("b"); w.isolate("b") },
		"after its AccessPolicy": func(w *world) { w.export("b"); w.allow("b", "c"); w.isolate("b"); w.allow("b") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a")
			isolate(w)
			w.wait(time.Hour)
			w.serves("a", everybody)
			w.serves("b", "")
			w.unexport("b")
			w.serves("a", everybody)
		})
	}
}

func TestALossCountsAfterItHasBeenRepaired(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.allow("a", "c")
	w.change("a", func(c *cluster) { c.cutOff, c.Access, c.AccessKindGone = true, nil, true })
	w.change("a", func(c *cluster) { c.AccessUnread, c.AccessKindGone = true, false })
	w.change("a", func(c *cluster) { c.AccessUnread = false })
	w.wait(time.Hour)
	w.change("a", func(c *cluster) { c.cutOff = false })
	w.serves("b", "c")

	w.allow("a", "d")
	w.allow("a")
	w.wait(kept.DefaultDelay)
	w.serves("b", everybody)
}

func TestAPruneKeepsEveryPolicyThatItDeletes(t *testing.T) {
	for name, test := range map[string]struct {
		prune func(*world)
		want  string
	}{
		"the export goes first": {func(w *world) { w.unexport("a"); w.allow("a", "d"); w.wait(time.Second); w.allow("a") }, "cd"},
		"the export goes last":  {func(w *world) { w.allow("a", "d"); w.allow("a"); w.wait(kept.MinDelay); w.unexport("a") }, "cd"},
		"one went long before":  {func(w *world) { w.allow("a", "d"); w.wait(kept.DefaultDelay); w.unexport("a"); w.allow("a") }, "d"},
		"one was edited": {func(w *world) {
			w.change("a", func(c *cluster) { c.Access, c.OtherAccess = c.Access[1:], []string{"c"} })
			w.unexport("a")
			w.allow("a")
		}, "d"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.allow("a", "c", "d")
			test.prune(w)
			w.wait(time.Hour)
			w.serves("b", test.want)
			w.remove("a")
			w.serves("b", test.want)
			w.revoke("Access.checkout")
			w.serves("b", everybody)
		})
	}
}
