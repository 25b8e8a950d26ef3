package policystore_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// manyCallers is a policy of about 40 KiB.
func manyCallers(prefix string) access.Policy {
	p := access.Policy{Name: "all", Allow: []access.Rule{{}}}
	for i := range 700 {
		p.Allow[0].Callers = append(p.Allow[0].Callers, access.Caller{Namespace: fmt.Sprint(prefix, i), ServiceAccount: "account"})
	}
	return p
}

func TestTheRulesOfANamespaceAreStoredOnce(t *testing.T) {
	const services = 20
	s := startStore(t)
	a, b := s.client(t, "a"), s.client(t, "b")
	a.register(t, "a")
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{s.address}})
	if err != nil {
		t.Fatal(err)
	}
	defer etcd.Close()
	for _, wide := range []access.Policy{manyCallers("old-"), manyCallers("new-")} {
		want := map[federation.ServiceName][]access.Policy{}
		for i := range services {
			name := federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", i)}
			want[name] = []access.Policy{wide, {Name: name.Name, Allow: []access.Rule{{Regions: []federation.Region{"r"}}}}}
			if err := a.PutSharedAccess(t.Context(), access.Shared{Service: name, Policies: want[name], Compact: true}); err != nil {
				t.Fatal(err)
			}
		}
		for _, reader := range []*client{b, s.client(t, "late")} {
			await(t, "the whole policies", func() bool {
				for name, policies := range want {
					if all := reader.State().SharedAccess[name]; len(all) != 1 || !access.SamePolicies(all[0].Policies, policies) {
						return false
					}
				}
				return true
			})
		}
	}
	var stored *clientv3.GetResponse
	await(t, "the old rules to be deleted", func() bool {
		stored, err = etcd.Get(t.Context(), schema.NewKeys("prod").Namespace("a", "shop"), clientv3.WithPrefix())
		return err == nil && stored.Count == services+1
	})
	size := 0
	for _, kv := range stored.Kvs {
		size += len(kv.Value)
		if !strings.HasSuffix(string(kv.Key), "/access") {
			continue
		}
		// A reader that does not know the other key takes the value as it is.
		alone, err := schema.DecodeSharedAccess(schema.Ref{}, kv.Value)
		if err != nil || !alone.Owns() || access.Compile(alone.Policies, false).Admits("b", "") {
			t.Errorf("%s alone admits a caller: %v", kv.Key, err)
		}
	}
	if once := len(access.Encoded([]access.Policy{manyCallers("new-")})); size > 2*once {
		t.Errorf("%d bytes are stored for rules of %d", size, once)
	}
}

// slowShelf takes a moment for each save, as an API server does.
type slowShelf struct{ shelf }

func (m *slowShelf) Keep(ctx context.Context, data []byte, proven time.Time) error {
	<-time.After(10 * time.Millisecond)
	return m.shelf.Keep(ctx, data, proven)
}

func TestARestrictionIsSavedBeforeItApplies(t *testing.T) {
	s, m := startStore(t), &slowShelf{}
	var saved, applied atomic.Uint64 // the content revisions of the saved copy and of the State, when that was last told
	a := s.clientOf(t, "a", s.ca.Source(operator("a")), func(_ *policystore.Config, deps *policystore.Deps) {
		deps.Memory, deps.OnChange = m, func(st policystore.State) {
			m.mu.Lock()
			defer m.mu.Unlock()
			if st.ContentRevision > applied.Load() {
				saved.Store(kept(&m.shelf))
				applied.Store(st.ContentRevision)
			}
		}
	})
	b := s.client(t, "b")
	a.register(t, "a")
	b.register(t, "b")
	own, err := a.PutExport(t.Context(), export("a", "x"))
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the export", func() bool { return len(a.State().Exports) == 1 })
	annotated, policy := export("b", "x"), federation.Policy{ID: federation.PolicyID{Origin: "b", Namespace: "shop", Name: "p"}}
	annotated.Residency.DeniedRegions = []federation.Region{"r"}
	policy.Generation, policy.Scope, policy.Residency = 1, federation.ScopeNamespace, annotated.Residency
	for name, write := range map[string]func() error{
		"an AccessPolicy": func() error {
			return b.PutSharedAccess(t.Context(), access.Shared{Service: own.Service, Policies: []access.Policy{{Name: "p"}}})
		},
		"an annotation":   func() error { _, err := b.PutExport(t.Context(), annotated); return err },
		"a RoutingPolicy": func() error { _, err := b.PutPolicy(t.Context(), policy); return err },
	} {
		before := a.State().ContentRevision
		if err := write(); err != nil {
			t.Fatal(err)
		}
		await(t, name, func() bool { return a.State().ContentRevision > before && applied.Load() > before })
		if saved.Load() < applied.Load() {
			t.Errorf("%s applies at revision %d, and the saved copy has %d", name, applied.Load(), saved.Load())
		}
	}
}
