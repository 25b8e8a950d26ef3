package policystore_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// shelf is a Memory of one process after another.
type shelf struct {
	mu     sync.Mutex
	data   []byte
	proven time.Time
	proofs int   // kept without data
	silent error // what Recall says
	kept   int
}

func (m *shelf) Recall(context.Context) ([]byte, time.Time, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.data, m.proven, m.silent
}

func (m *shelf) Keep(_ context.Context, data []byte, proven time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.kept++
	if data == nil {
		m.proofs++
	} else {
		m.data = data
	}
	m.proven = proven
	return nil
}

// client is one of cluster "a" with the shelf for its memory.
func (m *shelf) client(t *testing.T, s *store, own *identity.Source) *client {
	t.Helper()
	return s.launch(t, "a", own, func(cfg *policystore.Config, deps *policystore.Deps) { deps.Memory = m })
}

func TestAProcessThatStartsWithoutTheStoreKnowsWhatTheLastOneKnew(t *testing.T) {
	s, m := startStore(t), &shelf{}
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	a.publish(t, "a", "x")
	await(t, "all to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return !m.proven.IsZero() && kept(m) == a.State().ContentRevision
	})
	a.stop()
	s.stop()
	m.proven = m.proven.Add(-time.Hour) // an hour has passed since

	again := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "what was kept", func() bool { return again.has("x") })
	st, state := again.Status(), again.State()
	if st.Synced || !state.Kept || len(state.Members) != 1 {
		t.Errorf("synced %t, kept %t, %d members", st.Synced, state.Kept, len(state.Members))
	}
	if st.Age < time.Hour || st.Age > time.Hour+5*time.Minute {
		t.Errorf("it is %s old", st.Age)
	}
	s.start()
	await(t, "the store", func() bool { return again.Status().Synced })
	if state := again.State(); state.Kept || !again.has("x") {
		t.Errorf("after the store was read: kept %t", state.Kept)
	}
}

// Row 29 of the fault matrix: all operators start at once.
func TestTheNextProcessReadsOnlyWhatHasChangedSince(t *testing.T) {
	const count = 300
	s, m := startStore(t), &shelf{}
	p, author := s.proxy(t), s.client(t, "b")
	for i := range count {
		if _, err := author.PutExport(t.Context(), export("b", fmt.Sprint("x", i))); err != nil {
			t.Fatal(err)
		}
	}
	start := func() (c *client, took int64) {
		before := p.bytes()
		c = s.launch(t, "a", s.ca.Source(operator("a")), func(cfg *policystore.Config, deps *policystore.Deps) {
			deps.Memory = m
			p.through(cfg)
		})
		await(t, "the store to be read", func() bool { return c.Status().Synced })
		return c, p.bytes() - before
	}
	first, all := start()
	await(t, "all to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return kept(m) == first.State().ContentRevision
	})
	first.stop()
	changed := export("b", "x1")
	changed.EarlyData = true
	if _, err := author.PutExport(t.Context(), changed); err != nil {
		t.Fatal(err)
	}
	if err := author.DeleteExport(t.Context(), export("b", "x2").Service); err != nil {
		t.Fatal(err)
	}
	next, took := start()
	if took > all/3 {
		t.Errorf("%d bytes were sent, of %d for everything", took, all)
	}
	if d := cmp.Diff(s.client(t, "d").State().Exports, next.State().Exports); d != "" || next.State().Kept {
		t.Errorf("kept %t; one that reads everything finds (-), this one (+)\n%s", next.State().Kept, d)
	}
}

// Else a process that starts without the store would loosen what was tightened just before, or
// bring back what a gate has taken back.
func TestWhatRulesRoutesIsKeptAtOnce(t *testing.T) {
	t.Parallel()
	id := federation.PolicyID{Origin: "a", Namespace: "shop", Name: "home"}
	for what, change := range map[string]func(a *client, l policystore.Leadership, n int) (uint64, error){
		"policies": func(a *client, _ policystore.Leadership, n int) (uint64, error) {
			p, err := a.PutPolicy(t.Context(), federation.Policy{ID: id, PolicyVersion: federation.PolicyVersion{
				Generation: int64(n + 1), Scope: federation.ScopeNamespace, Rules: federation.Rules{Residency: federation.Residency{MaxPolicyAge: time.Duration(n+1) * time.Hour}},
			}})
			return p.Revision, err
		},
		"drains": func(a *client, _ policystore.Leadership, n int) (uint64, error) {
			d, err := a.PutDrain(t.Context(), federation.Drain{ID: federation.PolicyID{Origin: "a", Name: fmt.Sprint("x", n)}, Region: "r"}, 0)
			return d.Revision, err
		},
		"rollouts": func(a *client, l policystore.Leadership, n int) (uint64, error) {
			r, err := l.PutRollout(t.Context(), a.rollout(n), a.State().Rollouts[a.rollout(n).Policy].Revision, 0)
			return r.Revision, err
		},
	} {
		t.Run(what, func(t *testing.T) {
			s, m := startStore(t), &shelf{}
			a := m.client(t, s, s.ca.Source(operator("a")))
			await(t, "the first read", func() bool { return a.Status().Synced })
			a.register(t, "a")
			leader := next(t, a.campaign(t)).Leadership
			began := time.Now()
			const changes = 4
			for n := range changes {
				revision, err := change(a, leader, n)
				if err != nil {
					t.Fatal(err)
				}
				await(t, "the change to be kept", func() bool {
					m.mu.Lock()
					defer m.mu.Unlock()
					return kept(m) >= revision
				})
			}
			if took := time.Since(began); took > (changes-1)*5*time.Second { // the pause between two looks
				t.Errorf("%d changes were kept in %s", changes, took)
			}
		})
	}
}

func TestRestlessEditsAreKeptSeldomAndARestrictionAtOnce(t *testing.T) {
	t.Parallel()
	s, m := startStore(t), &shelf{}
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	p := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "busy"}}
	p.Scope = federation.ScopeNamespace
	// edit writes the next version, and returns the newest revision of the store and of the copy.
	edit := func() (stored, saved uint64) {
		p.Generation, p.MaxRecordAge = p.Generation+1, p.MaxRecordAge+time.Minute
		got, err := a.PutPolicy(t.Context(), p)
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(100 * time.Millisecond) // the pace of the edits
		m.mu.Lock()
		defer m.mu.Unlock()
		return got.Revision, kept(m)
	}
	await(t, "the copy to fall behind by 3 s of edits", func() bool {
		stored, saved := edit()
		return saved > 0 && stored > saved+30
	})
	p.Residency.AllowedRegions = []federation.Region{"r"}
	tightened, _ := edit()
	await(t, "the restriction to be kept, while the edits go on", func() bool {
		stored, saved := edit()
		if stored > tightened+100 {
			t.Fatal("it waits like any other edit")
		}
		return saved >= tightened
	})
}

func TestWhatWasNewWhenTheStoreWasLostIsKeptWithoutIt(t *testing.T) {
	s, m := startStore(t), &shelf{}
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	a.publish(t, "a", "x")
	revision := a.State().ContentRevision
	s.stop()
	await(t, "it to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return kept(m) >= revision
	})
}

// Whoever ends a drain by its time counts on from when it was first read.
func TestWhenADrainWasFirstReadOutlivesTheProcess(t *testing.T) {
	s, m := startStore(t), &shelf{}
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	id := federation.PolicyID{Origin: "a", Name: "x"}
	if _, err := a.PutDrain(t.Context(), federation.Drain{ID: id, Region: "r", For: time.Hour}, 0); err != nil {
		t.Fatal(err)
	}
	await(t, "the drain to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(a.State().Drains) == 1 && kept(m) == a.State().ContentRevision
	})
	first := a.State().DrainsSeen[id]
	a.stop()
	m.data = policystore.AgeKept(m.data, time.Hour)
	again := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the store", func() bool { return again.Status().Synced })
	if got := first.Sub(again.State().DrainsSeen[id]); got < time.Hour || got > time.Hour+time.Second {
		t.Errorf("it was read %s before the first process did", got)
	}
}

// kept is the content revision of what lies on the shelf; the caller holds mu.
func kept(m *shelf) uint64 { return policystore.KeptRevision(m.data) }

func TestWhatWasKeptIsVerifiedAgain(t *testing.T) {
	s, m := startStore(t), &shelf{}
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	a.publish(t, "a", "x")
	await(t, "all to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return kept(m) == a.State().ContentRevision
	})
	a.stop()
	s.stop()
	m.data = policystore.ForgeKept(m.data, "/exports/a/shop/x", `"earlyData":false`, `"earlyData":true`)
	again := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "what was kept", func() bool { return len(again.State().Members) == 1 })
	if again.has("x") {
		t.Error("an export that somebody has changed is believed")
	}
}

func TestAStoreThatWentBackWhileNobodyRanIsRefused(t *testing.T) {
	s, m := startStore(t), &shelf{}
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	backup := s.copied(t)
	await(t, "the store again", func() bool { return a.Status().Connected })
	a.publish(t, "a", "x")
	await(t, "all to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return kept(m) == a.State().ContentRevision
	})
	a.stop()
	s.rollBack(t, backup)
	again := m.client(t, s, s.ca.Source(operator("a")))
	again.awaitReason(t, policystore.Rewound)
	if !again.has("x") {
		t.Error("what was known is gone")
	}
}

func TestAMemoryThatCouldNotBeReadIsNotWrittenOver(t *testing.T) {
	t.Parallel()
	s, silent, broken := startStore(t), &shelf{silent: errors.New("no answer")}, &shelf{silent: policystore.ErrMemoryBroken}
	a := silent.client(t, s, s.ca.Source(operator("a")))
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	// The later process would look later too. The second export waits for one of its regular looks.
	broken.client(t, s, s.ca.Source(operator("a")))
	for _, name := range []string{"x", "y"} {
		a.publish(t, "a", name)
		await(t, "the broken memory to be written over", func() bool {
			broken.mu.Lock()
			defer broken.mu.Unlock()
			return kept(broken) == a.State().ContentRevision
		})
	}
	if a.stop(); silent.kept > 0 {
		t.Errorf("the memory that gave no answer was written %d times", silent.kept)
	}
}
