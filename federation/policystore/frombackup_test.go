package policystore_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func fencedPolicy(origin federation.ClusterName, name string, generation int64, active federation.Active) federation.Policy {
	p := federation.Policy{ID: federation.PolicyID{Origin: origin, Namespace: "shop", Name: name}}
	p.Generation, p.Targets, p.Active = generation, []federation.ServiceName{{Namespace: "shop", Name: name}}, active
	p.Active.Lease = time.Minute
	return p
}

// backUpFences publishes fences of every kind, and returns the memory of "a" as a restore leaves it.
func backUpFences(t *testing.T, s *store) *shelf {
	t.Helper()
	m := &shelf{}
	a, b := m.client(t, s, s.ca.Source(operator("a"))), s.client(t, "b")
	await(t, "the first read", func() bool { return a.Status().Synced })
	a.register(t, "a")
	undone := fencedPolicy("a", "undone", 2, federation.Active{Cluster: "a", Promotion: 1})
	undone.MaxRecordAge, undone.Undo = time.Hour, 1
	for _, p := range []federation.Policy{
		fencedPolicy("a", "counted", 1, federation.Active{Cluster: "a", Promotion: 7}),
		fencedPolicy("a", "halted", 1, federation.Active{Cluster: "a", Promotion: 7, Paused: true, Halted: true}),
		fencedPolicy("a", "last", 1, federation.Active{Cluster: "a", Promotion: federation.MaxPromotion}),
		fencedPolicy("a", "plain", 1, federation.Active{Cluster: "a"}),
		fencedPolicy("a", "pruned", 1, federation.Active{Cluster: "b", Promotion: 2}),
		fencedPolicy("a", "copied", 1, federation.Active{Cluster: "a", Promotion: 1}),
		fencedPolicy("b", "copied", 1, federation.Active{Cluster: "b", Promotion: 2}),
		fencedPolicy("a", "undone", 1, undone.Active), undone,
	} {
		if _, err := map[federation.ClusterName]*client{"a": a, "b": b}[p.ID.Origin].PutPolicy(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	orphan := fencedPolicy("gone", "orphan", 1, federation.Active{Cluster: "b", Promotion: 3})
	orphan.Order = 1
	if err := a.DeletePolicy(t.Context(), federation.PolicyID{Origin: "a", Namespace: "shop", Name: "pruned"}); err != nil {
		t.Fatal(err)
	}
	if err := a.Inherit(t.Context(), policystore.Estate{Policies: []federation.Policy{orphan}}); err != nil {
		t.Fatal(err)
	}
	await(t, "all to be kept", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(a.State().Inherited) == 1 && kept(m) == a.State().ContentRevision
	})
	a.stop()
	b.stop()
	data, err := policystore.MarkAsBackup(m.data, "a")
	if err != nil {
		t.Fatal(err)
	}
	return &shelf{data: data, proven: m.proven}
}

// No controller runs here, so this is what members read before the restored operator has published anything.
func TestAFounderFromABackupWritesEveryFenceBackPaused(t *testing.T) {
	s := startStore(t)
	m := backUpFences(t, s)
	s.stop()
	s.dir = t.TempDir()
	s.start()
	a := m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the refusal of the empty store", func() bool { return a.Status().Reason == policystore.Rewound })
	s.accept(t)
	await(t, "the refill", func() bool { return a.Status().Synced })

	st, got := s.client(t, "reader").State(), map[string]federation.Active{}
	if st.Members["a"].Restored == "" {
		t.Error("the registration does not say that the founder has been restored")
	}
	for _, p := range slices.Concat(st.Inherited, st.Policies) {
		got[p.ID.String()] = p.Active
		if p.MaxRecordAge != 0 || p.Undo != 0 {
			t.Errorf("%s has the version that was undone", p.ID)
		}
	}
	paused := func(cluster federation.ClusterName, promotion uint32) federation.Active {
		return federation.Active{Cluster: cluster, Lease: time.Minute, Paused: true, Promotion: promotion, Halted: promotion == federation.MaxPromotion}
	}
	want := map[string]federation.Active{
		"a:shop/counted": paused("a", 1007), "a:shop/halted": paused("a", 1007), "a:shop/last": paused("a", federation.MaxPromotion),
		"a:shop/plain": paused("a", 1001), "a:shop/Fence.pruned": paused("b", 1002), "a:shop/copied": paused("b", 1002),
		"a:shop/undone": paused("a", 1001), "gone:shop/orphan": paused("b", 1003),
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}
