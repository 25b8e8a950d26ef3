package reconcile

import (
	"maps"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func bound(author federation.ClusterName, namespace string, clusters ...federation.ClusterName) federation.ExportRules {
	return federation.ExportRules{Author: author, Rules: []federation.ExportRule{{Namespace: namespace, Clusters: clusters}}}
}

func exportersOf(v *View) (out []federation.ClusterName) {
	for _, x := range v.Exports[checkout] {
		out = append(out, x.Cluster)
	}
	return out
}

// An ignored export must leave the table and the announced health exactly as if it did not exist.
func TestAnExportFromABoundNamespaceCountsForNothing(t *testing.T) {
	for name, c := range map[string]struct {
		intruder federation.ClusterName
		change   func(*federation.Export)
	}{
		"as a target":      {"us-west", func(*federation.Export) {}},
		"with a residency": {"us-west", func(x *federation.Export) { x.Residency = federation.ClosedResidency() }},
		"with other ports": {"us-west", func(x *federation.Export) { x.Ports = []federation.ExportedPort{{Port: 81, Protocol: federation.TCP}} }},
		"with pods": {"us-west", func(x *federation.Export) {
			x.Headless, x.Pods = true, []federation.PodSet{{Ports: x.Ports, Pods: []federation.Pod{{Hostname: "db-0", Ready: true}}}}
		}},
		"with an affinity":   {"us-west", func(x *federation.Export) { x.Properties = &federation.ServiceProperties{SessionAffinity: true} }},
		"in its own cluster": {"us-east", func(*federation.Export) {}},
	} {
		t.Run(name, func(t *testing.T) {
			with, without := stored(), stored()
			with.Kept, without.Kept = true, true // rules hold before the store has answered, too
			i := slices.IndexFunc(with.Exports[checkout], func(x federation.Export) bool { return x.Cluster == c.intruder })
			intruder, owner := with.Exports[checkout][i], with.Exports[checkout][1-i]
			intruder.Order, owner.Order = 1, 2 // the oldest would decide a conflict
			c.change(&intruder)
			with.Exports[checkout], without.Exports[checkout] = []federation.Export{intruder, owner}, []federation.Export{owner}
			step := func(st policystore.State) (*table.Table, map[federation.ServicePort]federation.Health) {
				r := ready()
				r.in.Local.Egress[federation.ServicePort{Service: checkout, Port: 81}] = routing.EgressPort{Port: 20001}
				r.in.Local.PodEgress = map[table.PodPort]uint16{{Port: port, Pod: federation.PodID{Cluster: "us-west", Name: "db-0"}}: 20002}
				r.store(st)
				return r.step().Table, r.announced.Health
			}
			same := []cmp.Option{cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.Addr{}, netip.AddrPort{})}
			wantTable, wantHealth := step(without)
			if table, _ := step(with); wantTable == nil || cmp.Equal(wantTable, table, same...) {
				t.Fatal("the export changes nothing even without a rule")
			}
			with.ExportRules = []federation.ExportRules{bound("us-east", "shop", owner.Cluster)}
			table, health := step(with)
			if diff := cmp.Diff(wantTable, table, same...) + cmp.Diff(wantHealth, health, same...); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestWhoseExportRulesCount(t *testing.T) {
	type names = []federation.ClusterName
	shopAndOthers := bound("us-east", federation.OtherNamespaces, "us-east")
	shopAndOthers.Rules = append(shopAndOthers.Rules, federation.ExportRule{Namespace: "shop", Clusters: names{"us-west"}})
	for name, c := range map[string]struct {
		rules         []federation.ExportRules
		authors, want names
	}{
		"another namespace":         {[]federation.ExportRules{bound("us-east", "billing", "us-east")}, nil, names{"us-east", "us-west"}},
		"all other namespaces":      {[]federation.ExportRules{bound("us-east", "*", "us-east")}, nil, names{"us-east"}},
		"a name wins over all":      {[]federation.ExportRules{shopAndOthers}, nil, names{"us-west"}},
		"no author":                 {[]federation.ExportRules{bound("us-west", "shop", "us-west")}, names{"us-east"}, names{"us-east", "us-west"}},
		"no author widens another":  {[]federation.ExportRules{bound("us-east", "shop", "us-east"), bound("us-west", "shop", "us-east", "us-west")}, nil, names{"us-east"}},
		"two authors that disagree": {[]federation.ExportRules{bound("us-east", "shop", "us-east"), bound("us-west", "shop", "us-west")}, nil, nil},
	} {
		r, st := ready(), stored()
		st.ExportRules, r.in.Spec.Authors = c.rules, c.authors
		r.store(st)
		view := r.step().View
		if got := exportersOf(view); !slices.Equal(got, c.want) || len(view.Status().IgnoredExports) != 2-len(c.want) {
			t.Errorf("%s: exporters %v, want %v; ignored: %+v", name, got, c.want, view.Status().IgnoredExports)
		}
		if len(st.Exports[checkout]) != 2 {
			t.Errorf("%s: the store's state was changed", name)
		}
	}
}

func TestTheFilterFollowsChangesAndKeepsWhatHasNotChanged(t *testing.T) {
	r, st := ready(), stored()
	st.ExportRules = []federation.ExportRules{bound("us-west", "shop", "us-east")}
	r.store(st)
	first := r.step().View

	r.store(st) // as after a change of presence
	if next := r.step().View; !federation.SameMap(first.Exports, next.Exports) {
		t.Error("the same exports have another address, so every route is decided again")
	}

	other := federation.ServiceName{Namespace: "shop", Name: "cart"}
	st.Exports = maps.Clone(st.Exports)
	st.Exports[other] = []federation.Export{{Cluster: "us-west", Service: other, Order: 9}}
	r.store(st)
	if changed, all := r.step().View.ChangedServices(first); all || !slices.Contains(changed, other) {
		t.Errorf("a new ignored export has changed %v, all: %t", changed, all)
	}

	spec := *r.in.Spec
	spec.Authors = []federation.ClusterName{"us-east"}
	r.in.Spec = &spec
	if got := exportersOf(r.step().View); len(got) != 2 {
		t.Errorf("after the rule's author has lost that right, the exporters are %v", got)
	}
}

func TestTheResidencyOfAForbiddenExportDoesNotBindItsOwnCluster(t *testing.T) {
	r, st := ready(), stored()
	st.Exports[checkout] = st.Exports[checkout][1:] // that of us-east is not published
	r.in.Local.Residency = &LocalResidency{Epoch: r.in.Epoch, Exports: []federation.Export{{Service: checkout, Residency: federation.ClosedResidency()}}}
	for _, c := range []struct {
		exporter federation.ClusterName
		bound    int
	}{{"us-west", 0}, {"us-east", 1}, {"us-west", 0}} {
		st.ExportRules = []federation.ExportRules{bound("us-west", "shop", "us-west", c.exporter)}
		r.store(st)
		if got := r.step().View.Decisions[port].Residencies; len(got) != c.bound {
			t.Errorf("while %s may export, the route has the rules %v", c.exporter, got)
		}
	}
}
