package policystore_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestOwnerWritesOverWhatOthersPutUnderItsKeysAndTakesNothingFromIt(t *testing.T) {
	s := startStore(t)
	raw := s.raw(t)
	for key, value := range map[string]string{
		"members/a":        `{"schemaVersion":1,"instanceID":"uid-forged","trustDomain":"d"}`,
		"exports/a/shop/x": `{"schemaVersion":1,"order":99,"evil":true,"ports":[]}`,
	} {
		if _, err := raw.Put(t.Context(), place+key, value); err != nil {
			t.Fatal(err)
		}
	}
	a, b := s.client(t, "a"), s.client(t, "b")
	if n := len(b.State().Members) + len(b.State().Exports); n != 0 {
		t.Errorf("%d unsigned values are believed", n)
	}
	a.register(t, "a")
	x, err := a.PutExport(t.Context(), export("a", "x"))
	if err != nil || x.Order != 1 {
		t.Errorf("order %d, %v: want a place of its own", x.Order, err)
	}
	await(t, "the owner's values", func() bool { return len(b.State().Members) == 1 && len(b.State().Exports) == 1 })
	got, err := raw.Get(t.Context(), place+"exports/a/shop/x")
	if err != nil || strings.Contains(string(got.Kvs[0].Value), "evil") {
		t.Errorf("a forged field is under the owner's seal: %s %v", got.Kvs[0].Value, err)
	}
}

func TestAPolicyThatIsRefusedIsTold(t *testing.T) {
	s := startStore(t)
	a, b := s.client(t, "a"), s.client(t, "b")
	a.register(t, "a")
	p, err := a.PutPolicy(t.Context(), federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "x"}, PolicyVersion: federation.PolicyVersion{Generation: 1, Scope: federation.ScopeNamespace}})
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the policy", func() bool { return len(b.State().Policies) == 1 })
	a.stop() // else it would put its own back
	if _, err := s.raw(t).Put(t.Context(), place+"policies/a/shop/x", `{"schemaVersion":1,"order":1}`); err != nil {
		t.Fatal(err)
	}
	await(t, "the refusal", func() bool { return b.State().Refused[p.ID].Why != "" })
	if got := b.State(); len(got.Policies) != 1 || got.Refused[p.ID].Rollout {
		t.Errorf("%+v", got)
	}
	if _, err := s.raw(t).Delete(t.Context(), place+"policies/a/shop/x"); err != nil {
		t.Fatal(err)
	}
	await(t, "its end", func() bool { return len(b.State().Refused) == 0 })
}

func TestUnsignedValuesAreSignedWhenTheyArePublishedAgain(t *testing.T) {
	s := startStore(t)
	old := s.clientOf(t, "a", identity.NewSource(), func(c *policystore.Config, _ *policystore.Deps) { c.Unsealed = true })
	old.register(t, "a")
	if _, err := old.PutExport(t.Context(), export("a", "x")); err != nil {
		t.Fatal(err)
	}
	a, strict := s.client(t, "a"), s.client(t, "b")
	if got := strict.State().Exports; len(got) != 0 {
		t.Fatalf("unsigned exports are believed: %v", got)
	}
	a.register(t, "a")
	if _, err := a.PutExport(t.Context(), export("a", "x")); err != nil {
		t.Fatal(err)
	}
	await(t, "the strict one to believe", func() bool { return len(strict.State().Members) == 1 && len(strict.State().Exports) == 1 })
}

func TestWritesWaitForACertificateAndTrustThatComesLaterIsHeeded(t *testing.T) {
	s := startStore(t)
	source := identity.NewSource()
	late := s.clientOf(t, "b", source, nil)
	if err := late.Register(t.Context(), member("b", "uid-b")); !errors.Is(err, policystore.ErrNoSigner) {
		t.Errorf("without a certificate: %v", err)
	}
	s.client(t, "a").register(t, "a")
	if err := source.SetKeyPair(s.ca.Issue(operator("b"))); err != nil {
		t.Fatal(err)
	}
	if err := source.SetBundle("d", s.ca.Bundle()); err != nil {
		t.Fatal(err)
	}
	await(t, "a, refused before", func() bool { return len(late.State().Members) == 1 })
	late.register(t, "b")
	if err := source.SetBundle("d", identitytest.NewCA(t, "d").Bundle()); err != nil {
		t.Fatal(err)
	}
	await(t, "those of the removed authority to go", func() bool { return len(late.State().Members) == 0 })
	await(t, "the other one to be named as untrusted", func() bool {
		untrusted := late.State().UntrustedMembers
		return len(untrusted) == 1 && untrusted["a"] != ""
	})
	if err := source.SetBundle("d", s.ca.Bundle()); err != nil {
		t.Fatal(err)
	}
	await(t, "it to be trusted again", func() bool { return len(late.State().UntrustedMembers) == 0 })
}

// Readers that come later have no good value to stay with.
func TestOwnerPutsBackWhatSomebodyHasSpoiled(t *testing.T) {
	s := startStore(t)
	raw := s.raw(t)
	a := s.client(t, "a")
	a.register(t, "a")
	if _, err := a.PutExport(t.Context(), export("a", "x")); err != nil {
		t.Fatal(err)
	}
	await(t, "the owner to know itself", func() bool { return len(a.State().Exports) == 1 && len(a.State().Members) == 1 })
	for _, key := range []string{"exports/a/shop/x", "members/a"} {
		if _, err := raw.Put(t.Context(), place+key, `{"schemaVersion":1,"order":1,"instanceID":"uid-a","ports":[]}`); err != nil {
			t.Fatal(err)
		}
	}
	late := s.client(t, "b")
	await(t, "one who comes later to believe the owner", func() bool { return len(late.State().Exports) == 1 && len(late.State().Members) == 1 })
}

// An operator with a fault, or whoever has its key, writes what even its own cluster cannot read.
func TestOwnerPutsBackWhatNobodyCanReadUnderItsOwnSeal(t *testing.T) {
	s := startStore(t)
	raw, a := s.raw(t), s.client(t, "a")
	a.register(t, "a")
	if _, err := a.PutExport(t.Context(), export("a", "x")); err != nil {
		t.Fatal(err)
	}
	await(t, "the owner to know itself", func() bool { return len(a.State().Exports) == 1 })
	cert, err := s.ca.Source(operator("a")).Certificate()
	if err != nil {
		t.Fatal(err)
	}
	const key = place + "exports/a/shop/x"
	writes := func(content string) (value string) {
		t.Helper()
		sealed, err := policystore.Seal(cert, key, []byte(content))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := raw.Put(t.Context(), key, string(sealed)); err != nil {
			t.Fatal(err)
		}
		return string(sealed)
	}
	stands := func() string {
		got, err := raw.Get(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		return string(got.Kvs[0].Value)
	}
	poison := writes(`{"order":0,"ports":"all","schemaVersion":1}`)
	await(t, "the good value", func() bool { return stands() != poison })
	late := s.client(t, "b")
	await(t, "one who comes later to believe the owner", func() bool { return len(late.State().Exports) == 1 })
	later := writes(`{"order":1,"ports":"all","schemaVersion":99}`) // another leader's, in an upgrade
	unsigned := place + "exports/a/shop/y"
	if _, err := a.PutExport(t.Context(), export("a", "y")); err != nil {
		t.Fatal(err)
	}
	await(t, "the other export", func() bool { return len(a.State().Exports) == 2 })
	if _, err := raw.Put(t.Context(), unsigned, `{}`); err != nil {
		t.Fatal(err)
	}
	await(t, "what was spoiled after it", func() bool {
		got, err := raw.Get(t.Context(), unsigned)
		return err == nil && string(got.Kvs[0].Value) != `{}`
	})
	if stands() != later {
		t.Error("a value of a later version was written over")
	}
}

// The counter has no seal: every cluster's certificate may write it.
func TestSpoiledOrderCounterStopsNobodysWrites(t *testing.T) {
	s := startStore(t)
	raw, b := s.raw(t), s.client(t, "b")
	b.register(t, "b")
	last := uint64(0)
	for i, spoilt := range []string{"1", "x", "18446744073709551615", "0"} {
		if _, err := raw.Put(t.Context(), place+"order", spoilt); err != nil {
			t.Fatal(err)
		}
		x, err := b.PutExport(t.Context(), export("b", "x"+strconv.Itoa(i)))
		if err != nil || x.Order <= last {
			t.Fatalf("counter %q: order %d after %d, %v", spoilt, x.Order, last, err)
		}
		last = x.Order
		await(t, "the export", func() bool { return len(b.State().Exports) == i+1 })
	}
}

// Authorities are replaced by trusting both for a while, and then the new one alone.
func TestWhatIsPublishedOutlivesTheAuthorityThatItWasSignedUnder(t *testing.T) {
	s := startStore(t)
	next, source := identitytest.NewCA(t, "d"), s.ca.Source(operator("a"))
	a := s.clientOf(t, "a", source, nil)
	a.register(t, "a")
	first, err := a.PutExport(t.Context(), export("a", "x"))
	if err != nil {
		t.Fatal(err)
	}
	policy := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}}
	for _, r := range []federation.Region{"r1", "r2", "r3"} {
		policy.Generation++
		policy.Scope, policy.Regions = federation.ScopeNamespace, []federation.Region{r}
		if _, err := a.PutPolicy(t.Context(), policy); err != nil {
			t.Fatal(err)
		}
	}
	if err := source.SetBundle("d", slices.Concat(s.ca.Bundle(), next.Bundle())); err != nil {
		t.Fatal(err)
	}
	if err := source.SetKeyPair(next.Issue(operator("a"))); err != nil {
		t.Fatal(err)
	}
	strict := s.clientOf(t, "b", next.Source(operator("b")), nil) // the old one is trusted no more
	await(t, "all that is a's to be believed", func() bool {
		st := strict.State()
		return len(st.Members) == 1 && len(st.Exports) == 1 && len(st.Policies) == 1
	})
	if got := strict.State().Exports[first.Service][0]; got.Order != first.Order {
		t.Errorf("the export's order was %d and is %d", first.Order, got.Order)
	}
	if got := strict.State().Policies[0]; got.Generation != 3 || len(got.History) != 2 {
		t.Errorf("generation %d with a history of %d", got.Generation, len(got.History))
	}
	if err := source.SetBundle("d", next.Bundle()); err != nil {
		t.Fatal(err)
	}
	again, err := a.PutExport(t.Context(), export("a", "x"))
	if err != nil || again.Order != first.Order {
		t.Errorf("published again it is order %d, %v", again.Order, err)
	}
}
