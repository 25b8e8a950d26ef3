package kept_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

var checkout = federation.ServiceName{Namespace: "shop", Name: "checkout"}

// cluster is one cluster's objects for checkout, and its operator.
type cluster struct {
	kept.Local
	labels    map[string]string
	residency federation.Residency
	down      bool
	// cutOff says that the operator runs, and cannot write to the store.
	cutOff bool
	memory kept.Memory
}

// world is the clusters, and what the policy store has.
type world struct {
	t *testing.T
	kept.Service
	policies []*federation.Policy
	clusters map[federation.ClusterName]*cluster
	now      time.Duration
	serial   uint64
}

func newWorld(t *testing.T, exporters ...federation.ClusterName) *world {
	w := &world{t: t, clusters: map[federation.ClusterName]*cluster{}}
	w.Name, w.Members = checkout, map[federation.ClusterName]federation.Member{}
	for _, name := range members {
		w.clusters[name], w.Members[name] = &cluster{Cluster: name, Delay: kept.DefaultDelay}, federation.Member{Name: name}
	}
	for _, name := range exporters {
		w.export(name)
	}
	return w
}

// export creates a ServiceExport.
func (w *world) export(name federation.ClusterName) {
	w.serial++
	c := w.clusters[name]
	c.Export, c.Published, c.Isolation = fmt.Sprint("uid-", w.serial), true, kept.NotIsolated
	w.settle()
}

func (w *world) unexport(name federation.ClusterName) {
	c := w.clusters[name]
	c.Export, c.Published, c.Isolation, c.labels, c.residency = "", false, kept.IsolationUnknown, nil, federation.Residency{}
	w.settle()
}

// change edits a cluster's objects.
func (w *world) change(name federation.ClusterName, edit func(*cluster)) {
	edit(w.clusters[name])
	w.settle()
}

func (w *world) isolate(name federation.ClusterName) {
	w.change(name, func(c *cluster) { c.Isolation = kept.Isolated })
}

// allow gives a cluster one AccessPolicy for each caller, and deletes its others.
func (w *world) allow(name federation.ClusterName, callers ...federation.ClusterName) {
	w.change(name, func(c *cluster) {
		c.Access = nil
		for _, caller := range callers {
			c.Access = append(c.Access, access.Policy{Name: string(caller), Allow: []access.Rule{{Clusters: []federation.ClusterName{caller}}}})
		}
	})
}

// deny creates or edits the RoutingPolicy p of an author. Without labels, it names the service.
func (w *world) deny(author federation.ClusterName, labels map[string]string, regions ...federation.Region) {
	w.serial++
	p := &federation.Policy{ID: federation.PolicyID{Origin: author, Namespace: "shop", Name: "p"}, Order: w.serial}
	if p.Targets, p.Residency.DeniedRegions = []federation.ServiceName{checkout}, regions; labels != nil {
		p.Scope, p.Labels, p.Targets = federation.ScopeLabels, labels, nil
	}
	if len(w.policies) > 0 {
		old := w.policies[0]
		p.Order, p.History = old.Order, append([]federation.PolicyVersion{old.PolicyVersion}, old.History...)
	}
	w.setPolicies(p)
}

func (w *world) setPolicies(policies ...*federation.Policy) {
	w.policies, w.Policies = policies, kept.NewPolicies(policies)
	w.settle()
}

func (w *world) wait(d time.Duration) {
	w.now += d
	w.settle()
}

// revoke is `causewayctl policy delete`. The authors forget the revocation when no kept rule needs it.
func (w *world) revoke(name string) {
	for _, r := range w.Rules() {
		if r.ID.Name == name {
			w.Revoked = append(w.Revoked, federation.Revocation{Origin: r.ID.Origin, Namespace: r.ID.Namespace, Name: r.ID.Name, Order: r.Order})
		}
	}
	w.settle()
	w.Revoked = nil
}

// erase takes a cluster's values out of the store.
func (w *world) erase(name federation.ClusterName) {
	w.Shared = slices.DeleteFunc(w.Shared, func(s access.Shared) bool { return s.Cluster == name })
	w.Exports = slices.DeleteFunc(w.Exports, func(e federation.Export) bool { return e.Cluster == name })
}

func (w *world) remove(name federation.ClusterName) {
	w.erase(name)
	delete(w.Members, name)
	w.change(name, func(c *cluster) { c.down = true })
}

// backUp returns a function that takes a cluster's objects and values back to what they are now.
func (w *world) backUp(name federation.ClusterName) (restore func(founder bool)) {
	objects, word, policies := *w.clusters[name], *w.SharedBy(name), w.policies
	return func(founder bool) {
		w.Shared = slices.DeleteFunc(w.Shared, func(s access.Shared) bool { return s.Cluster == name })
		if w.put(word); founder {
			w.Members[name] = federation.Member{Name: name, Restored: "once"}
		}
		*w.clusters[name] = objects
		w.clusters[name].down = !founder
		w.setPolicies(policies...)
	}
}

func (w *world) put(word access.Shared) {
	if !word.Empty() {
		w.Shared = append(w.Shared, word)
		slices.SortFunc(w.Shared, func(a, b access.Shared) int { return strings.Compare(string(a.Cluster), string(b.Cluster)) })
	}
}

// settle lets the operators that are up write until none has anything to write.
func (w *world) settle() {
	for round, changed := 0, true; changed; round++ {
		if changed = false; round > 10 {
			w.t.Fatal("the operators never stop writing")
		}
		for _, name := range members {
			if c := w.clusters[name]; c.down {
				c.memory = kept.Memory{}
			} else if w.reconcile(c) {
				changed = true
			}
		}
	}
}

// reconcile does what the export controller does, and says whether it has written.
func (w *world) reconcile(c *cluster) (wrote bool) {
	local := c.Local
	local.Routing, local.Losses = w.policies, kept.Losses{}
	if w.NeedsLosses(&local) {
		local.Losses = c.Losses
	}
	if c.memory = w.Remember(c.memory, &local, time.Unix(0, 0).Add(w.now)); c.cutOff {
		return false
	}
	next := w.Next(&local)
	wrote = !next.Equal(w.SharedBy(c.Cluster))
	var was federation.Export
	if at := slices.IndexFunc(w.Exports, func(e federation.Export) bool { return e.Cluster == c.Cluster }); at >= 0 {
		was = w.Exports[at]
	}
	w.erase(c.Cluster)
	if w.put(next); !c.Published {
		return wrote || was.Order != 0
	}
	e := federation.Export{Cluster: c.Cluster, Order: was.Order, Labels: c.labels, Residency: c.residency, Audience: &federation.Audience{Shares: len(c.Access) > 0}}
	if e.Order == 0 {
		w.serial++
		e.Order = w.serial
	}
	w.Exports = append(w.Exports, e)
	slices.SortFunc(w.Exports, func(a, b federation.Export) int { return strings.Compare(string(a.Cluster), string(b.Cluster)) })
	return wrote || was.Order == 0 || fmt.Sprint(was.Labels, was.Residency) != fmt.Sprint(e.Labels, e.Residency)
}

// enforced are the policies that an exporter's gateways get.
func (w *world) enforced(name federation.ClusterName) []access.Policy {
	c, inherited := w.clusters[name], w.Inherited(name)
	switch {
	case len(c.Access) > 0:
		inherited = append(w.Newer(name), access.Inherited{Owners: []federation.ClusterName{name}, Policies: c.Access})
	case c.Isolation == kept.Isolated:
		return []access.Policy{{}}
	case len(inherited) == 0:
		return nil
	}
	combined, _ := access.Combine(inherited)
	return []access.Policy{combined}
}

// serves checks the callers that an exporter admits, given as one word such as "ab".
func (w *world) serves(exporter federation.ClusterName, want string) {
	w.t.Helper()
	var got strings.Builder
	for _, caller := range members {
		if allows(w.enforced(exporter), access.Source{Cluster: caller}) {
			got.WriteString(string(caller))
		}
	}
	if got.String() != want {
		w.t.Errorf("%s serves %q, want %q", exporter, got.String(), want)
	}
}

// denies checks the regions that residency forbids.
func (w *world) denies(want ...federation.Region) {
	w.t.Helper()
	exports := slices.Clone(w.Exports)
	for i := range exports {
		exports[i].Kept = w.Residencies()
	}
	var got []federation.Region
	for _, r := range routing.Rule(w.policies, checkout, exports).Residencies {
		got = append(got, r.DeniedRegions...)
	}
	if got = slices.Compact(slices.Sorted(slices.Values(got))); !slices.Equal(got, want) {
		w.t.Errorf("residency denies %v, want %v", got, want)
	}
}

// lists checks the kept rules.
func (w *world) lists(want ...string) {
	w.t.Helper()
	var got []string
	for _, r := range w.Rules() {
		got = append(got, r.ID.String())
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the kept rules are %v, want %v", got, want)
	}
}
