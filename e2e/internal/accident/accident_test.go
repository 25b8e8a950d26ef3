package accident

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// replay checks the package's invariants 2 and 3, and returns the ops of a history.
func replay(t *testing.T, h History) (ops []Op) {
	t.Helper()
	state := Start(h.Workload)
	for phase, acts := range h.Acts {
		for _, act := range acts {
			if !state.Allows(act, Phase(phase)) {
				t.Fatalf("%s: the model does not know the outcome of %q in:\n%s", h.Name, act, h)
			}
			next := state.After(act)
			tightens := slices.ContainsFunc(routes(), func(r Route) bool { return state.Forbids(r) == "" && next.Forbids(r) != "" })
			shows := slices.ContainsFunc(routes(), func(r Route) bool {
				return next.Namespaces.Has(r.From) && state.Expects(r.From, r.To) && next.Forbids(r) != ""
			})
			if tightens && !shows && state.podless == 0 || next.Exports == 0 {
				t.Fatalf("%s: no call can show %q, or it ends the last export:\n%s", h.Name, act, h)
			}
			state, ops = next, append(ops, act.Op)
		}
	}
	return ops
}

func TestCallsCanShowEveryActOfEveryHistory(t *testing.T) {
	for _, h := range Fixed() {
		replay(t, h)
	}
	var drawn []Op
	for _, h := range Generate(1, 2000) {
		drawn = append(drawn, replay(t, h)...)
	}
	for _, op := range weightedOps() {
		if !slices.Contains(drawn, op) {
			t.Errorf("no history has %q", op)
		}
	}
}

func TestASeedFixesTheHistories(t *testing.T) {
	if first := Generate(7, 8); !reflect.DeepEqual(first, Generate(7, 8)) || reflect.DeepEqual(first, Generate(8, 8)) {
		t.Error("the histories differ for one seed, or not for two")
	}
}

func TestOnlyACallWhollyUnderARestrictionBreaksIt(t *testing.T) {
	open := Start(Stateless).After(Act{Export, Owner}).After(Act{Export, Standby})
	refuse, retire, admit := Act{Refuse, Author}, Act{DeleteNamespace, Owner}, Act{Op: Admit}
	refused := open.After(refuse)
	// In a script, the call lasts from "(" to ")".
	for script, broken := range map[string]bool{
		"refuse hold ( )":                   true,
		"refuse hold retire ( hold )":       true,
		"refuse ( ) hold":                   false,
		"refuse ( hold )":                   false,
		"refuse hold ( admit )":             false,
		"refuse hold ( admit refuse hold )": false,
	} {
		var r Record
		var began Moment
		for word := range strings.FieldsSeq(script) {
			map[string]func(){
				"refuse": func() { r.Begin(refuse, refused) },
				"retire": func() { r.Begin(retire, refused.After(retire)) },
				"admit":  func() { r.Begin(admit, refused.After(admit)) },
				"hold":   func() { r.Hold(refused) },
				"(":      func() { began = r.Now() },
				")":      func() { r.Served(Route{Author, Standby}, began); r.Served(Route{Standby, Standby}, began) },
			}[word]()
		}
		if got := slices.Equal(r.Broken(), []Rule{RefusedCaller}); got != broken || strings.Contains(r.String(), "VIOLATION") != broken {
			t.Errorf("%s: broken is %t, want %t:\n%s", script, got, broken, &r)
		}
	}
}
