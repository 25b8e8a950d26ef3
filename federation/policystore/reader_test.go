package policystore

import (
	"fmt"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// BenchmarkPolicyChange is what one changed policy of a thousand costs a reader, from the
// value's bytes to the next State.
func BenchmarkPolicyChange(b *testing.B) {
	ca := identitytest.NewCA(b, "d")
	r, cert := reader(b, ca.Source(operator("b")), nil).replica, certificate(b, ca, operator("a"))
	item := func(i int, generation int64) item {
		p := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: fmt.Sprint("p", i)}, Order: uint64(i + 1)} //nolint:gosec // small
		p.Generation, p.Regions = generation, []federation.Region{"us-east", "us-west"}
		for j := range 10 {
			p.Targets = append(p.Targets, federation.ServiceName{Namespace: "shop", Name: fmt.Sprintf("service-%04d-%d-with-a-name-of-usual-length", i, j)})
		}
		p.History = []federation.PolicyVersion{p.PolicyVersion}
		return newItem(r.keys.Policy(p.ID), signed(b, cert, r.keys.Policy(p.ID), must(schema.EncodePolicy(&p, nil, nil))).value, uint64(generation)) //nolint:gosec // small
	}
	for i := range 1000 {
		if err := r.put(r.open(item(i, 1))); err != nil {
			b.Fatal(err)
		}
	}
	changed, next := item(500, 2), item(500, 3)
	r.state(1)
	b.ReportAllocs()
	b.SetBytes(int64(len(changed.value)))
	for b.Loop() {
		changed, next = next, changed
		if err := r.put(r.open(changed)); err != nil {
			b.Fatal(err)
		}
		if s := r.state(2); len(s.Policies) != 1000 {
			b.Fatal(len(s.Policies))
		}
	}
}

func newItem(key string, value []byte, revision uint64) item { return item{key, value, revision} }

// Who compares what he was given with what he had sees nothing new after a full read of a store
// in which nothing is.
func TestWhatIsReadAgainAsItWasStaysTheSame(t *testing.T) {
	r := newReplica(schema.NewKeys("prod"), signature.NewVerifier(signature.Config{Disabled: true}))
	p := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}, Order: 1}
	p.Generation, p.Targets = 1, []federation.ServiceName{{Namespace: "shop", Name: "x"}}
	value, err := schema.EncodePolicy(&p, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	read := func(revision uint64) *federation.Policy {
		if err := r.put(r.open(newItem(r.keys.Policy(p.ID), value, revision))); err != nil {
			t.Fatal(err)
		}
		return r.state(revision).Policies[0]
	}
	first := read(7)
	if again := read(7); again != first {
		t.Error("the same value of the same revision is another policy")
	}
	if later := read(8); later == first || later.Revision != 8 {
		t.Errorf("written again, its revision is %d", later.Revision)
	}
}
