package clusterremove

import (
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func removed(change func(*state)) state {
	s := state{
		Removal: explain.Removal{
			Cluster: "eu", TrustDomain: "eu.prod.causeway.internal", Current: true, Known: true, Removed: &explain.RemovedCluster{Name: "eu", Author: "us"},
			Members: []explain.RemovalProgress{{Name: "us", State: explain.RemovalApplied}, {Name: "ap", State: explain.RemovalApplied}},
		},
		spec:    api.MeshFederationSpec{Federation: "prod", PolicyStore: api.PolicyStore{Endpoints: []api.StoreEndpoint{"https://a:1", "https://b:1"}}},
		builtIn: true,
	}
	change(&s)
	return s
}

func TestWhatIsAwaitedAndWhatIsLeftToDo(t *testing.T) {
	in := func(to explain.RemovalState) func(*state) { return func(s *state) { s.Members[1].State = to } }
	for name, c := range map[string]struct {
		change        func(*state)
		awaited, todo string
		fails         bool
	}{
		"done":             {change: func(*state) {}},
		"a slow member":    {change: in(explain.RemovalPending), awaited: "ap"},
		"a lost store":     {change: func(s *state) { s.Current = false }, awaited: "the policy store"},
		"an absent member": {change: in(explain.RemovalAway), todo: "The operator of ap does not reach"},
		"other authors":    {change: in(explain.RemovalIgnored), todo: "In ap, us is no author", fails: true},
		"a store of one's own": {
			change: func(s *state) { s.builtIn = false },
			todo:   "causewayctl store remove-cluster eu --federation prod --yes --endpoints https://a:1,https://b:1",
		},
		"no author":      {change: func(s *state) { s.Enrolled = true }, awaited: "an author's operator", todo: "With an author's --context"},
		"a store member": {change: func(s *state) { s.hadStoreMember = true }, todo: "store grow"},
		"an inviter":     {change: func(s *state) { s.dependents = []string{"x"} }, todo: "The admissions of x have ended"},
		"a failed --drop": {
			change: func(s *state) { s.Failure = "its residency rules stay as kept rules: no space" },
			todo:   "but its residency rules stay as kept rules: no space. End them with `causewayctl policy delete`",
		},
		"a late --drop": {change: func(s *state) { s.dropsLate = true }, todo: "--drop has changed nothing"},
		"a shared root": {
			change: func(s *state) { s.TrustDomain, s.SharesDomainWith = "mesh.example.org", []string{"us", "ap"} },
			todo:   "can still sign for us, ap",
		},
		"a domain of any name": {change: func(s *state) { s.TrustDomain = "eu.example.org" }, todo: "other names in the trust domain eu.example.org"},
	} {
		s := removed(c.change)
		awaited, todo := strings.Join(s.awaited(), "\n"), s.todo()
		if !strings.HasPrefix(awaited, c.awaited) || (awaited == "") != (c.awaited == "") || (s.failure() != nil) != c.fails {
			t.Errorf("%s: awaits %q, fails with %v", name, awaited, s.failure())
		}
		if c.todo == "" && len(todo) != 0 || c.todo != "" && (len(todo) != 1 || !strings.Contains(todo[0], c.todo)) {
			t.Errorf("%s: to do %q, want only %q", name, todo, c.todo)
		}
	}
}

func TestBadOptionsAreRefused(t *testing.T) {
	for _, o := range []Options{{Cluster: "EU"}, {Cluster: "root"}, {Cluster: "eu", Reason: "two\nlines"}, {Cluster: "eu", Reason: strings.Repeat("x", 201)}} {
		if Run(t.Context(), Author{}, o) == nil {
			t.Errorf("%+v is accepted", o)
		}
	}
}

func TestOnlyAMemberThatStaysAwayIsReportedAsAway(t *testing.T) {
	const pending, applied, away = explain.RemovalPending, explain.RemovalApplied, explain.RemovalAway
	s, began := state{present: map[string]time.Time{}}, time.Now()
	for _, step := range []struct {
		after         time.Duration
		a, b, c, d    explain.RemovalState
		awaited, away string
	}{
		{0, applied, pending, pending, away, "b, c", "d"},
		{time.Second, away, away, away, away, "b, c", "d"},
		{2 * time.Second, away, applied, away, away, "c", "d"},
		{amend.ReconnectWait, away, away, away, away, "", "c, d"},
	} {
		s.advance(explain.Removal{
			Current: true, Removed: &explain.RemovedCluster{},
			Members: []explain.RemovalProgress{{Name: "a", State: step.a}, {Name: "b", State: step.b}, {Name: "c", State: step.c}, {Name: "d", State: step.d}},
		}, began.Add(step.after))
		if awaited := strings.Join(s.awaited(), ", "); awaited != step.awaited || s.in(away) != step.away {
			t.Errorf("after %s it awaits %q, and away are %q; want %q and %q", step.after, awaited, s.in(away), step.awaited, step.away)
		}
	}
}
