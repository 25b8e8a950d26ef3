package policystore_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

var shopOfB = []federation.ExportRule{{Namespace: "shop", Clusters: []federation.ClusterName{"b"}}}

func TestExportRulesTravelAndSurviveARestartWithoutTheStore(t *testing.T) {
	t.Parallel()
	s, m := startStore(t), &shelf{}
	author, reader := s.client(t, "b"), m.client(t, s, s.ca.Source(operator("a")))
	author.register(t, "b")
	if err := author.PutExportRules(t.Context(), shopOfB); err != nil {
		t.Fatal(err)
	}
	if err := author.PutExportRules(t.Context(), []federation.ExportRule{{Namespace: "shop"}}); !errors.Is(err, policystore.ErrInvalid) {
		t.Errorf("a rule that names nobody: %v", err)
	}
	var large []federation.ExportRule
	for i := range federation.MaxExportRules {
		large = append(large, federation.ExportRule{Namespace: fmt.Sprint("n", i), Clusters: slices.Repeat([]federation.ClusterName{federation.ClusterName(strings.Repeat("c", 63))}, 8)})
	}
	if err := author.PutExportRules(t.Context(), large); !errors.Is(err, policystore.ErrTooLarge) {
		t.Errorf("rules beyond the size of a value: %v", err)
	}
	holds := func(c *client) bool {
		rules := c.State().ExportRules
		return len(rules) == 1 && rules[0].Equal(federation.ExportRules{Author: "b", Rules: shopOfB})
	}
	await(t, "the rules to be saved", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return holds(reader) && kept(m) == reader.State().ContentRevision
	})
	if len(reader.State().Policies) != 0 {
		t.Errorf("the rules count as a policy: %+v", reader.State().Policies)
	}
	reader.stop()
	s.stop()

	reader = m.client(t, s, s.ca.Source(operator("a")))
	await(t, "the saved copy", func() bool { return reader.State().Kept })
	if !holds(reader) {
		t.Errorf("the first state has the rules %+v", reader.State().ExportRules)
	}
	s.start()
	await(t, "the author to leave", func() bool { return author.Unregister(t.Context()) == nil })
	await(t, "its rules to go", func() bool { return len(reader.State().ExportRules) == 0 })
}

func TestOnlyAnAuthorsRoleCoversItsExportRules(t *testing.T) {
	key := schema.NewKeys("prod").ExportRules("a")
	for _, c := range []admin.Cluster{{Name: "a", Author: true}, {Name: "a"}, {Name: "b", Author: true, Coordinator: true}} {
		c.Federation = "prod"
		may := slices.ContainsFunc(c.Grants(), func(g admin.Grant) bool { return g.Write && g.Covers(key) })
		if may != (c.Name == "a" && c.Author) {
			t.Errorf("%+v may write %s: %t", c, key, may)
		}
	}
}

func TestExportRulesInAnotherClustersNameAreRefused(t *testing.T) {
	s := startStore(t)
	forger := s.ca.Source(operator("b"))
	cert, err := forger.Certificate()
	if err != nil {
		t.Fatal(err)
	}
	content, err := schema.EncodeExportRules(federation.ExportRules{Rules: shopOfB}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, author := range []federation.ClusterName{"a", "b"} {
		key := schema.NewKeys("prod").ExportRules(author)
		value, err := policystore.Seal(cert, key, content)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.raw(t).Put(t.Context(), key, string(value)); err != nil {
			t.Fatal(err)
		}
	}
	if got := s.client(t, "c").State().ExportRules; len(got) != 1 || got[0].Author != "b" {
		t.Errorf("want only b's own rules, got %+v", got)
	}
}
