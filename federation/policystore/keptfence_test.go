package policystore_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// fenceAuthor writes the policy "db" in one test's namespace.
type fenceAuthor struct {
	*client
	t  *testing.T
	id federation.PolicyID
}

func (a fenceAuthor) service(name string) federation.ServiceName {
	return federation.ServiceName{Namespace: a.id.Namespace, Name: name}
}

func (a fenceAuthor) policy(cluster federation.ClusterName, promotion uint32, targets ...string) federation.Policy {
	p := federation.Policy{ID: a.id}
	for _, name := range targets {
		p.Targets = append(p.Targets, a.service(name))
	}
	if p.Generation = 1; cluster != "" {
		p.Active, p.ActiveInstance = federation.Active{Cluster: cluster, Lease: time.Minute, Promotion: promotion}, "uid"
	}
	return p
}

func (a fenceAuthor) try(cluster federation.ClusterName, promotion uint32, targets ...string) error {
	_, err := a.PutPolicy(a.t.Context(), a.policy(cluster, promotion, targets...))
	return err
}

func (a fenceAuthor) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// kept names the fence of the service x.
func (a fenceAuthor) kept() federation.PolicyID {
	return federation.KeptFenceOf(a.id.Origin, a.service("x"))
}

// current returns the namespace's policies after all writes so far.
func (a fenceAuthor) current() []*federation.Policy {
	a.t.Helper()
	mark := federation.Policy{ID: federation.PolicyID{Origin: a.id.Origin, Namespace: "marks", Name: "mark"}}
	mark.Scope, mark.MaxRecordAge = federation.ScopeNamespace, time.Hour
	a.must(a.DeletePolicy(a.t.Context(), mark.ID))
	mark, err := a.PutPolicy(a.t.Context(), mark)
	a.must(err)
	await(a.t, "the watch", func() bool { return a.State().Revision >= mark.Revision })
	return a.within(a.State())
}

func (a fenceAuthor) within(st policystore.State) []*federation.Policy {
	return slices.DeleteFunc(slices.Clone(st.Policies), func(p *federation.Policy) bool { return p.ID.Namespace != a.id.Namespace })
}

func (a fenceAuthor) expect(want ...string) {
	a.t.Helper()
	var got []string
	for _, p := range a.current() {
		got = append(got, fmt.Sprintf("%s/%s: %s %d %s", p.ID.Origin, p.ID.Name, p.Active.Cluster, p.Active.Promotion, p.ActiveInstance))
	}
	if slices.Sort(got); !cmp.Equal(want, got) {
		a.t.Fatalf("the store holds %q, want %q", got, want)
	}
}

func (a fenceAuthor) revoke(id federation.PolicyID) {
	a.t.Helper()
	policies := a.current()
	p := policies[slices.IndexFunc(policies, func(p *federation.Policy) bool { return p.ID == id })]
	next := a.State().Charter.Next(a.id.Origin)
	next.Revoked = append(next.Revoked, federation.Revocation{Origin: id.Origin, Namespace: id.Namespace, Name: id.Name, Order: p.Order, By: a.id.Origin})
	a.must(a.PutCharter(a.t.Context(), next, 0))
}

func TestKeptFences(t *testing.T) {
	s, clients := startStore(t), map[federation.ClusterName]*client{}
	var lag sync.RWMutex // while it is locked, the watch of b delivers one more State at most
	for _, name := range []federation.ClusterName{"a", "b"} {
		clients[name] = s.clientOf(t, name, s.ca.Source(operator(name)), func(_ *policystore.Config, deps *policystore.Deps) {
			deps.MayAmend = func(federation.ClusterName) bool { return true }
			if name == "b" {
				deps.OnChange = func(policystore.State) {
					lag.RLock()
					defer lag.RUnlock()
				}
			}
		})
		clients[name].register(t, name)
	}
	// whileLagging calls write in b, which reads what happens only some time after that.
	whileLagging := func(a fenceAuthor, happens func(), write func() error) error {
		lag.Lock()
		a.current() // the watch stops at this, or earlier
		happens()
		time.AfterFunc(100*time.Millisecond, lag.Unlock)
		defer func() { lag.RLock(); defer lag.RUnlock() }()
		return write()
	}
	namespaces := 0
	run := func(name string, test func(t *testing.T, a, b fenceAuthor)) {
		namespaces++
		t.Run(name, func(t *testing.T) {
			author := func(c federation.ClusterName) fenceAuthor {
				return fenceAuthor{clients[c], t, federation.PolicyID{Origin: c, Namespace: fmt.Sprint("n", namespaces), Name: "db"}}
			}
			test(t, author("a"), author("b"))
		})
	}

	run("no revision lacks the fence of a target", func(t *testing.T, a, _ fenceAuthor) {
		a.must(a.try("west", 2, "x", "y"))
		order := a.current()[0].Order
		a.must(a.try("west", 2, "x"))
		a.expect("a/Fence.y: west 2 uid", "a/db: west 2 uid")
		if all := a.current(); all[0].Revision != all[1].Revision || all[0].Order != order || all[1].Order != order {
			t.Errorf("%+v and %+v differ in revision or order", all[0], all[1])
		}
		a.must(a.DeletePolicy(t.Context(), a.id))
		a.expect("a/Fence.x: west 2 uid", "a/Fence.y: west 2 uid")
		for _, p := range a.current() {
			if p.ID == a.kept() && len(s.keysAt(t, a.id, p.Revision-1))-len(s.keysAt(t, a.id, p.Revision)) != 1 {
				t.Errorf("the policy was not deleted at revision %d", p.Revision)
			}
		}
	})
	run("a policy without spec.active leaves the fence, and takes it back", func(_ *testing.T, a, _ fenceAuthor) {
		a.must(a.try("west", 2, "x"))
		a.must(a.try("", 0, "x"))
		a.expect("a/Fence.x: west 2 uid", "a/db:  0 ")
		a.must(a.try("west", 2, "x"))
		a.expect("a/db: west 2 uid")
	})
	run("an older promotion overwrites no policy, kept fence or heir's copy", func(t *testing.T, a, b fenceAuthor) {
		refused := func(over string) {
			for _, number := range []uint32{1, 2} {
				if err := a.try("east", number, "x"); !errors.Is(err, policystore.ErrStale) {
					t.Errorf("promotion %d over %s: %v", number, over, err)
				}
			}
		}
		inherited := a.policy("west", 2, "x")
		inherited.Order = 1
		b.must(b.Inherit(t.Context(), policystore.Estate{Policies: []federation.Policy{inherited}}))
		refused("an heir's copy")
		b.must(b.DeleteInherited(t.Context(), a.id, 0))
		a.must(a.try("west", 2, "x"))
		refused("the policy")
		a.must(a.DeletePolicy(t.Context(), a.id))
		refused("a kept fence")
	})
	run("a lagging author gives no number to a second cluster", func(t *testing.T, a, b fenceAuthor) {
		b.must(b.try("east", 1, "x"))
		err := whileLagging(a, func() { a.must(a.try("west", 2, "x")) }, func() error { return b.try("north", 2, "x") })
		if !errors.Is(err, policystore.ErrStale) {
			t.Errorf("the second promotion 2: %v", err)
		}
		a.expect("a/db: west 2 uid", "b/db: east 1 uid")
	})
	run("a revoked policy leaves none, although its author lags", func(t *testing.T, a, b fenceAuthor) {
		b.must(b.try("east", 1, "x"))
		b.must(whileLagging(a, func() { a.revoke(b.id) }, func() error { return b.DeletePolicy(t.Context(), b.id) }))
		a.expect()
	})
	run("a revoked policy takes no fence back", func(_ *testing.T, a, _ fenceAuthor) {
		a.must(a.try("west", 2, "x"))
		a.must(a.try("", 0, "x"))
		a.revoke(a.id)
		a.must(a.try("west", 2, "x"))
		a.expect("a/Fence.x: west 2 uid", "a/db: west 2 uid")
	})
	run("a kept fence stays until a later promotion", func(t *testing.T, a, b fenceAuthor) {
		a.must(a.try("west", 2, "x"))
		a.must(a.DeletePolicy(t.Context(), a.id))
		b.must(b.try("west", 2, "x"))
		a.must(a.DeletePolicy(t.Context(), a.kept()))
		a.expect("a/Fence.x: west 2 uid", "b/db: west 2 uid")
		b.must(b.try("east", 3, "x"))
		a.must(a.DeletePolicy(t.Context(), a.kept()))
		a.expect("b/db: east 3 uid")
	})
	run("a revoked fence stays until the exporters have lifted, and lifts no later one", func(t *testing.T, a, _ fenceAuthor) {
		state := func(f federation.Fence) {
			x := export("a", "x")
			x.Service, x.Fence = a.service("x"), f
			_, err := a.PutExport(t.Context(), x)
			a.must(err)
			a.current()
		}
		state(federation.Fence{State: federation.FenceClosed, Promotion: 2})
		a.must(a.try("west", 2, "x"))
		a.must(a.try("", 0, "x"))
		a.revoke(a.kept())
		a.must(a.DeletePolicy(t.Context(), a.kept()))
		a.expect("a/Fence.x: west 2 uid", "a/db:  0 ")
		state(federation.Fence{})
		a.must(a.DeletePolicy(t.Context(), a.kept()))
		a.expect("a/db:  0 ")

		a.must(a.try("east", 1, "x"))
		a.must(a.DeletePolicy(t.Context(), a.id))
		a.expect("a/Fence.x: east 1 uid")
		if _, revoked := a.State().Charter.Revokes(a.kept(), a.current()[0].Order); revoked {
			t.Error("the new fence is revoked")
		}
	})
}

// keysAt returns a policy's key if the store held it at a revision.
func (s *store) keysAt(t *testing.T, id federation.PolicyID, revision uint64) []*mvccpb.KeyValue {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://" + s.address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	found, err := c.Get(t.Context(), "\x00", clientv3.WithFromKey(), clientv3.WithKeysOnly(), clientv3.WithRev(int64(revision)))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(found.Kvs, func(kv *mvccpb.KeyValue) bool {
		return !strings.HasSuffix(string(kv.Key), fmt.Sprintf("/%s/%s/%s", id.Origin, id.Namespace, id.Name))
	})
}
