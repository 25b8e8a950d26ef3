package policystore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// Row 30 of the fault matrix: etcd takes values of up to 1.5 MiB from whoever may write at all,
// and 20 of them in one answer are more than a client takes.
func TestValuesThatAreMuchTooLargeKeepNobodyFromReadingTheOthers(t *testing.T) {
	s := startStore(t)
	p, author := s.proxy(t), s.client(t, "a")
	author.register(t, "a")
	author.publish(t, "a", "x")
	own := s.ca.Source(operator("c"))
	reader := s.clientOf(t, "c", own, func(cfg *policystore.Config, _ *policystore.Deps) { eager(cfg); p.through(cfg) })
	p.setCut(true)
	await(t, "the reader to be lost", func() bool { return !reader.Status().Connected })
	huge := strings.Repeat("x", 1400<<10)
	for i := range 20 {
		if _, err := s.raw(t).Put(t.Context(), fmt.Sprint(place, "exports/b/shop/x", i), huge); err != nil {
			t.Fatal(err)
		}
	}
	author.publish(t, "a", "y")
	if _, err := s.raw(t).Compact(t.Context(), s.head(t)); err != nil {
		t.Fatal(err)
	}
	p.setCut(false)
	await(t, "what was published while history was lost", func() bool { return reader.has("y") })
	if late := s.client(t, "d"); !late.has("x") || !late.has("y") {
		t.Errorf("who reads everything for the first time finds %v", late.State().Exports)
	}
	theirs := operator("z")
	theirs.TrustDomain = "partner"
	partner := identitytest.NewCA(t, "partner")
	s.clientOf(t, "z", partner.Source(theirs), nil).publish(t, "z", "theirs")
	if err := own.SetBundle("partner", partner.Bundle()); err != nil {
		t.Fatal(err)
	}
	await(t, "all to be read again when somebody else is trusted", func() bool { return reader.has("theirs") })
}
