package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAnInstallationWarnsOfNamesThatDoNotResolve(t *testing.T) {
	t.Parallel()
	resolves := explain.DNS{Resolves: true, Reason: api.ReasonResolved}
	noRule := explain.DNS{Reason: api.ReasonNotForwarded, Message: "no rule", Remedy: "Add it."}
	blocked := noRule
	blocked.Nodes = &explain.NodeNetwork{DNSServers: 2, NoTCP: []string{"10.0.0.1:1053"}}
	for name, c := range map[string]struct {
		first, later explain.DNS
		err          error
		loading      bool
		want         string
	}{
		"they resolve":                   {first: resolves},
		"they do after the restart":      {first: noRule, later: resolves},
		"they never do":                  {first: noRule, later: noRule, want: "do not resolve: no rule. Add it."},
		"the rule is yet to be loaded":   {first: noRule, loading: true},
		"a firewall shows even then":     {first: blocked, loading: true, want: "admit TCP between all nodes"},
		"the operator cannot be queried": {err: errors.New("no leader"), want: "were not tried"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			got := strings.Join(tryNames(t.Context(), func(context.Context) (explain.DNS, error) {
				if time.Since(began) < 3*time.Second {
					return c.first, c.err
				}
				return c.later, c.err
			}, c.loading), "\n")
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
