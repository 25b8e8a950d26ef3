package policystore_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func restricted(cluster federation.ClusterName, name string) federation.Export {
	e := export(cluster, name)
	e.Residency.DeniedRegions = []federation.Region{"r"}
	return e
}

func TestAStormOfRestrictionsSharesItsSaves(t *testing.T) {
	t.Parallel()
	const count = 100
	s, m := startStore(t), &slowShelf{}
	writer := s.client(t, "b")
	if _, err := writer.PutExport(t.Context(), restricted("b", "in-the-first-read")); err != nil {
		t.Fatal(err)
	}
	var unsaved atomic.Int32
	a := s.clientOf(t, "a", s.ca.Source(operator("a")), func(_ *policystore.Config, deps *policystore.Deps) {
		deps.Memory, deps.OnChange = m, func(st policystore.State) {
			m.mu.Lock()
			defer m.mu.Unlock()
			if kept(&m.shelf) < st.ContentRevision {
				unsaved.Add(1)
			}
		}
	})
	for i := range count {
		if _, err := writer.PutExport(t.Context(), restricted("b", fmt.Sprint("x", i))); err != nil {
			t.Fatal(err)
		}
	}
	await(t, "all to apply", func() bool { return len(a.State().Exports) == count+1 })
	a.stop()
	if unsaved.Load() > 0 || m.kept >= count {
		t.Errorf("%d states applied before they were saved, and %d restrictions took %d saves", unsaved.Load(), count, m.kept)
	}
}

func TestAnAcceptedStoreLiftsNoRestrictionThatItsOwnerHadNotSaved(t *testing.T) {
	t.Parallel()
	s, m := startStore(t), &shelf{}
	start := func() *client {
		return s.launch(t, "a", s.ca.Source(operator("a")), func(cfg *policystore.Config, deps *policystore.Deps) {
			eager(cfg)
			deps.Memory = m
		})
	}
	owner, other := start(), s.open(t, "b", eager)
	await(t, "the first reads", func() bool { return owner.Status().Synced && other.Status().Synced })
	owner.register(t, "a")
	other.register(t, "b")
	owner.publish(t, "a", "x")
	var early []byte
	await(t, "the open export to be saved", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		early = m.data
		return kept(m) == owner.State().ContentRevision
	})
	closed := restricted("a", "x")
	denies := func(st policystore.State) bool {
		exports := st.Exports[closed.Service]
		return len(exports) == 1 && exports[0].Residency.Asks()
	}
	if _, err := owner.PutExport(t.Context(), closed); err != nil {
		t.Fatal(err)
	}
	await(t, "the other cluster to apply the restriction", func() bool { return denies(other.State()) })

	owner.stop()
	m.data = early
	s.stop()
	s.dir = t.TempDir()
	s.start()
	owner = start()
	owner.awaitReason(t, policystore.Rewound)
	other.awaitReason(t, policystore.Rewound)
	other.mu.Lock()
	other.states = nil
	other.mu.Unlock()
	s.accept(t)

	// The owner's controllers publish again what its API server has. Here they are slow: the store moves on first.
	await(t, "the owner to follow the accepted store", func() bool { return owner.Register(t.Context(), member("a", "uid-a")) == nil })
	owner.register(t, "a")
	for i := range 20 {
		owner.publish(t, "a", fmt.Sprint("later-", i))
	}
	if _, err := owner.PutExport(t.Context(), closed); err != nil {
		t.Fatal(err)
	}
	other.awaitReason(t, policystore.Connected)
	await(t, "the other cluster to follow too", func() bool { return other.has("later-19") && denies(other.State()) })
	other.mu.Lock()
	defer other.mu.Unlock()
	for _, st := range other.states {
		if !denies(st) {
			t.Fatalf("the restriction was lifted at revision %d", st.Revision)
		}
	}
}
