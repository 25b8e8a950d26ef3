package policystore_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func TestAfterACompactionOnlyWhatHasChangedIsRead(t *testing.T) {
	t.Parallel()
	const count = 300
	s := startStore(t)
	p, author := s.proxy(t), s.client(t, "a")
	author.register(t, "a")
	publish := func(name string, port uint16) {
		t.Helper()
		x := export("a", name)
		x.Ports[0].Port = port
		if _, err := author.PutExport(t.Context(), x); err != nil {
			t.Fatal(err)
		}
	}
	for i := range count {
		publish(fmt.Sprint("x", i), 80)
	}
	reader := s.open(t, "b", func(c *policystore.Config) { eager(c); p.through(c) })
	await(t, "all exports", func() bool { return len(reader.State().Exports) == count })
	all := p.bytes()
	for what, last := range map[string]func(){
		"a change is the last one":   func() { publish("x1", 81) },
		"a deletion is the last one": func() { publish("x2", 82); author.withdraw(t, "x3") },
		"a value that is refused is the last one": func() {
			if _, err := s.raw(t).Put(t.Context(), place+"exports/c/shop/x", `{"schemaVersion":1}`); err != nil {
				t.Fatal(err)
			}
		},
		"nothing but presence": func() {
			author.SetPresence(federation.Presence{Applied: 1})
			await(t, "the presence", func() bool { return author.State().Presence["a"].Applied == 1 })
		},
	} {
		p.setCut(true)
		await(t, "the reader to be lost", func() bool { return !reader.Status().Connected })
		publish("new", uint16(1000+len(what))) //nolint:gosec // short
		last()
		head := s.head(t)
		if _, err := s.raw(t).Compact(t.Context(), head); err != nil {
			t.Fatal(err)
		}
		before := p.bytes()
		p.setCut(false)
		await(t, what, func() bool { return reader.State().Revision >= uint64(head) }) //nolint:gosec // never negative
		if took := p.bytes() - before; took > all/3 {
			t.Errorf("%s: %d bytes were sent, of %d for everything", what, took, all)
		}
		if d := cmp.Diff(s.client(t, "d").State().Exports, reader.State().Exports, cmpopts.EquateEmpty()); d != "" {
			t.Errorf("%s: one that reads everything finds (-), this one (+)\n%s", what, d)
		}
		next := s.open(t, "e", func(c *policystore.Config) { eager(c); c.Known = reader.Status().Known })
		await(t, "who goes on with what it knows", func() bool { return next.Status().Connected })
		next.stop()
	}
}

func (c *client) withdraw(t *testing.T, name string) {
	t.Helper()
	if err := c.DeleteExport(t.Context(), export("a", name).Service); err != nil {
		t.Fatal(err)
	}
}
