package check

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestASecondExportUnderLooserRulesIsAWarning(t *testing.T) {
	type rules struct {
		table.Served
		allow []api.AccessRule
		mode  api.AccessMode
	}
	within := func(lists ...[]federation.Region) (r rules) {
		for _, regions := range lists {
			r.Residencies = append(r.Residencies, table.BoundResidency{Residency: federation.Residency{AllowedRegions: regions}})
		}
		return r
	}
	fence := func(policy string, lease time.Duration) rules {
		return rules{Served: table.Served{Fence: table.Fence{On: true, Policy: federation.PolicyID{Name: policy}, Lease: lease}}}
	}
	allow := func(account string, clusters ...string) rules {
		return rules{allow: []api.AccessRule{{Clusters: clusters, Callers: []api.AccessCaller{{Namespace: "shop", ServiceAccount: account}}}}}
	}
	audited := allow("web")
	audited.mode = api.AccessAudit
	for name, c := range map[string]struct {
		db, second rules
		deny       bool
		want       string
	}{
		"no rules":                            {},
		"no fence":                            {db: fence("db", 0), want: "shop/second exports pods of shop/db with no fence"},
		"the other way round":                 {second: fence("db", 0), want: "shop/db exports pods of shop/second with no fence"},
		"for replication":                     {db: fence("db", 0), second: allow("standby", "us-west")},
		"for replication, with other callers": {db: rules{Served: fence("db", 0).Served, allow: allow("web").allow}, second: allow("standby")},
		"for everybody":                       {db: fence("db", 0), second: rules{allow: []api.AccessRule{{Clusters: []string{"*"}}}}, want: "shop/second*no fence"},
		"one fence for both":                  {db: fence("db", 0), second: fence("db", time.Second)},
		"a fence that stayed behind":          {db: fence("db", 0), second: fence("other", time.Second), want: "shop/second*a fence of its own"},
		"no residency":                        {db: within([]federation.Region{"eu"}), want: "shop/second*a looser residency"},
		"one more region":                     {db: within([]federation.Region{"eu"}), second: within([]federation.Region{"eu", "us"}), want: "shop/second*a looser residency"},
		"two rules that make the same":        {db: within([]federation.Region{"eu"}), second: within([]federation.Region{"eu", "us"}, []federation.Region{"eu", "ap"})},
		"no access rule":                      {db: allow("web"), want: "shop/second*looser access rules"},
		"only audited":                        {db: allow("web"), second: audited, want: "shop/second*looser access rules"},
		"a whole namespace":                   {db: allow("web"), second: allow(""), want: "shop/second*looser access rules"},
		"one more cluster":                    {db: allow("web", "a"), second: allow("web", "a", "b"), want: "shop/second*looser access rules"},
		"the same callers":                    {db: allow("web", "*"), second: allow("web")},
		"denied by default":                   {db: allow("web"), deny: true, want: "shop/db exports pods of shop/second with looser access rules"},
	} {
		db, second := federation.ServiceName{Namespace: "shop", Name: "db"}, federation.ServiceName{Namespace: "shop", Name: "second"}
		f := healthy(1)
		if c.deny {
			f.Federation().Spec.Access = &api.Access{Default: api.AccessDeny}
		}
		shared := &f.SharedPods.Value
		shared.Pairs, shared.Served = []ExportPair{{A: db, B: second, SamePort: true}}, map[federation.ServiceName]table.Served{db: c.db.Served, second: c.second.Served}
		for service, r := range map[string]rules{"db": c.db, "second": c.second} {
			if r.allow != nil {
				shared.AccessPolicies = append(shared.AccessPolicies, api.AccessPolicy{
					ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, Spec: api.AccessPolicySpec{Services: []string{service}, Mode: r.mode, Allow: r.allow},
				})
			}
		}
		if got := findings(t, Judge(f)); len(got) != min(len(c.want), 1) || c.want != "" && !matches(got[0], "warning second-export: "+c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
