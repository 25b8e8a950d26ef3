package kept_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
)

const everybody = "abcd"

// restriction is one kind of rule that the cluster "a" can have. holds and ended check the exporter "b".
type restriction struct {
	name                      string
	add, delete, holds, ended func(*world)
}

func restrictions() map[string]restriction {
	open := func(w *world) { w.t.Helper(); w.serves("b", everybody); w.denies(); w.lists() }
	return map[string]restriction{
		"an AccessPolicy": {
			"Access.checkout", func(w *world) { w.allow("a", "c") }, func(w *world) { w.allow("a") },
			func(w *world) { w.t.Helper(); w.serves("b", "c") }, open,
		},
		"a NetworkPolicy": {
			"Access.checkout", func(w *world) { w.isolate("a"); w.wait(kept.DefaultDelay) },
			func(w *world) { w.change("a", func(c *cluster) { c.Isolation = min(c.Isolation, kept.NotIsolated) }) },
			func(w *world) { w.t.Helper(); w.serves("b", "") }, open,
		},
		"a RoutingPolicy": {
			"Residency.checkout", func(w *world) { w.deny("a", nil, "west") }, func(w *world) { w.setPolicies() },
			func(w *world) { w.t.Helper(); w.denies("west") }, open,
		},
	}
}

// accidents are the ways in which "a" can lose a restriction without lifting it.
func accidents(r restriction) map[string]func(*world) {
	down := func(w *world, name federation.ClusterName, is bool) { w.change(name, func(c *cluster) { c.down = is }) }
	return map[string]func(*world){
		"the export goes, and later the policy": func(w *world) { w.unexport("a"); w.wait(time.Hour); r.delete(w) },
		"the policy goes, and then the export":  func(w *world) { r.delete(w); w.wait(kept.DefaultDelay - time.Second); w.unexport("a") },
		"the export is made anew":               func(w *world) { r.delete(w); w.export("a") },
		"the namespace hangs in termination":    func(w *world) { w.change("a", func(c *cluster) { c.NamespaceGone = true }); r.delete(w) },
		"the owner's operator is down": func(w *world) {
			down(w, "a", true)
			r.delete(w)
			w.wait(time.Hour)
			w.unexport("a")
			down(w, "a", false)
		},
		"the standby's operator is down": func(w *world) {
			down(w, "b", true)
			w.unexport("a")
			r.delete(w)
			w.wait(time.Hour)
			down(w, "b", false)
		},
		"the owner retires and is removed":      func(w *world) { w.unexport("a"); r.delete(w); w.remove("a") },
		"the owner retires, leaves and returns": func(w *world) { w.unexport("a"); r.delete(w); w.erase("a"); w.export("a") },
		"the standby's Service goes for a while": func(w *world) {
			w.unexport("a")
			r.delete(w)
			w.change("b", func(c *cluster) { c.Published = false })
			w.change("b", func(c *cluster) { c.Published = true })
		},
		"a later exporter takes over": func(w *world) {
			w.unexport("a")
			r.delete(w)
			w.export("d")
			w.unexport("b")
			w.remove("a")
			w.export("b")
		},
	}
}

func TestARestrictionOutlivesEveryAccidentUntilItIsEnded(t *testing.T) {
	for kind, r := range restrictions() {
		for accident, happen := range accidents(r) {
			for ending, end := range map[string]func(*world){
				"policy delete": func(w *world) { w.revoke(r.name) },
				"no export": func(w *world) {
					for _, name := range members {
						w.unexport(name)
					}
					w.export("b")
				},
			} {
				t.Run(kind+"/"+accident+"/"+ending, func(t *testing.T) {
					w := newWorld(t, "a", "b")
					r.add(w)
					w.lists()
					happen(w)
					for range 2 {
						r.holds(w)
						w.wait(time.Hour)
					}
					w.lists("a:shop/" + r.name)
					end(w)
					r.ended(w)
				})
			}
		}
	}
}

func TestDeletingOnlyThePolicyLiftsItAfterTheDelay(t *testing.T) {
	for kind, r := range restrictions() {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			r.add(w)
			r.delete(w)
			w.wait(kept.MinDelay)
			w.serves("a", everybody)
			r.holds(w)
			w.wait(kept.DefaultDelay)
			r.ended(w)
			w.unexport("a")
			if r.ended(w); len(w.SharedBy("b").Kept)+len(w.SharedBy("b").Residencies) > 0 {
				t.Errorf("copies are left: %+v", w.Shared)
			}
		})
	}
}

func TestTheOwnerIsBoundByItsKeptRuleUntilItHasANewPolicy(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.allow("a", "c")
	w.deny("a", nil, "west")
	w.unexport("a")
	w.allow("a")
	w.setPolicies()
	w.export("a")
	w.wait(time.Hour)
	w.serves("a", "c")
	w.denies("west")
	w.allow("a", "d")
	w.deny("a", nil, "east")
	w.serves("b", "d")
	w.denies("east")
	w.lists()
}

func TestATerminatingNamespaceKeepsAllOfItsPoliciesAndNotItsIsolation(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.allow("a", "c", "d")
	w.change("a", func(c *cluster) { c.Isolation, c.NamespaceGone = kept.Isolated, true })
	w.allow("a", "d")
	w.allow("a")
	w.unexport("a")
	w.serves("b", "cd")
}

func TestAnIsolationGivesWayToAPolicyThatNamesTheCallers(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.isolate("a")
	w.allow("b", "d")
	w.serves("a", "")
	w.serves("c", "d")
}

func TestAServiceExportThatHasNoServiceYetKeepsTheRules(t *testing.T) {
	for kind, r := range restrictions() {
		t.Run(kind, func(t *testing.T) {
			w := newWorld(t, "a")
			w.clusters["b"].Export = "cold"
			r.add(w)
			w.unexport("a")
			r.delete(w)
			w.wait(time.Hour)
			w.change("b", func(c *cluster) { c.Published = true })
			r.holds(w)
		})
	}
}

func TestALostCRDLiftsNothing(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.allow("a", "c")
	w.deny("a", nil, "west")
	w.change("a", func(c *cluster) { c.Access, c.AccessKindGone, c.RoutingKindGone = nil, true, true })
	w.setPolicies()
	w.change("a", func(c *cluster) { c.Losses = kept.Losses{} })
	w.wait(time.Hour)
	w.serves("a", "c")
	w.denies("west")
}

func TestAnAuthorWithoutAnExportLiftsUnlessItsNamespaceGoes(t *testing.T) {
	for gone, want := range map[bool][]federation.Region{false: nil, true: {"west"}} {
		w := newWorld(t, "b")
		w.deny("a", nil, "west")
		w.change("a", func(c *cluster) { c.NamespaceGone = gone })
		w.setPolicies()
		w.change("a", func(c *cluster) { c.NamespaceGone = false })
		w.wait(kept.MinDelay)
		w.denies(want...)
	}
}

func TestAResidencyOutlivesTheExportThatAskedForIt(t *testing.T) {
	personal := map[string]string{"data": "personal"}
	for name, ask := range map[string]func(c *cluster, on bool){
		"an annotation": func(c *cluster, on bool) {
			c.residency.DeniedRegions = map[bool][]federation.Region{true: {"west"}}[on]
		},
		"a label": func(c *cluster, on bool) { c.labels = map[bool]map[string]string{true: personal}[on] },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.deny("a", personal, "west")
			set := func(on bool) { w.change("a", func(c *cluster) { ask(c, on) }) }
			set(true)
			set(false)
			w.denies()
			set(true)
			w.unexport("a")
			w.export("c")
			w.unexport("b")
			w.export("a")
			w.wait(time.Hour)
			w.denies("west")
			w.lists("a:shop/Residency.checkout")
			set(true)
			set(false)
			w.denies()
			set(true)
			w.unexport("a")
			w.revoke("Residency.checkout")
			w.denies()
		})
	}
}

func TestARuleKeptByItsLabelsFollowsItsPolicy(t *testing.T) {
	personal := map[string]string{"data": "personal"}
	w := newWorld(t, "b")
	w.change("b", func(c *cluster) { c.down = true })
	w.Exports[0].Kept = []federation.ResidencyCopy{{Labels: personal, Labelled: "a", LabelledOrder: 7}} // as release 0.10.0 has stored it
	w.deny("c", personal, "west")
	w.denies("west")
	w.change("b", func(c *cluster) { c.down = false }) // it writes its export without them
	w.denies("west")
	w.deny("c", personal, "east")
	w.denies("east")
	w.deny("c", map[string]string{"data": "secret"}, "east")
	w.denies()
}

func TestARestoreEndsNoNewerRestriction(t *testing.T) {
	for name, founder := range map[string]bool{"the founder's backup": true, "a snapshot of the store, while the owner is away": false} {
		for before, prepare := range map[string]func(*world){
			"no rules":     func(*world) {},
			"looser rules": func(w *world) { w.allow("a", "c", "d"); w.deny("a", nil, "east") },
		} {
			t.Run(name+"/"+before, func(t *testing.T) {
				w := newWorld(t, "a", "b")
				prepare(w)
				restore := w.backUp("a")
				w.allow("a", "c")
				w.deny("a", nil, "east", "west")
				w.Exports[0].Audience = nil
				restore(founder)
				w.wait(time.Hour)
				w.serves("a", "c")
				w.serves("b", "c")
				w.denies("east", "west")
				w.lists("a:shop/Access.checkout", "a:shop/Residency.checkout")

				w.change("a", func(c *cluster) { c.down = false })
				w.allow("a", "c")
				w.deny("a", nil, "east", "west")
				w.lists()
				w.allow("a", "d")
				w.deny("a", nil, "east")
				w.serves("b", "d")
				w.denies("east")
			})
		}
	}
}
