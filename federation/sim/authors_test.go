//go:build !race

package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// authorWorld is the federation of TestOldManifests. The operators' step, their checks of a policy, what the
// store's writer does about fences, and succession are production code. The store, the controllers' calls of
// that code, and the commands are models. Each cluster has one gateway, which applies a table at once.
type authorWorld struct {
	clock    time.Duration
	clusters []*authorCluster
	history  []*revision
	// lastOrder is the store's counter, and unfenced the revision of the last `unfence`.
	lastOrder, unfenced uint64
	notes               []string
}

// revision is the store's content, and the oracle at that moment.
type revision struct {
	policystore.State
	oracle
}

type authorCluster struct {
	name federation.ClusterName
	// object is its RoutingPolicy, or nil. exports says that it has a ServiceExport.
	object  *policyObject
	exports bool
	// adopts is the policy that `policy adopt` revokes once object is in force, or nil.
	adopts *federation.Policy

	// read is its place in the history. For awayFor ticks it neither reads nor writes, and for lagsFor more it only writes.
	read, awayFor, lagsFor int

	state *reconcile.State
	in    reconcile.Inputs
	view  *reconcile.View
	table *table.Table
}

type policyObject struct {
	manifest
	// refused says that this generation is not tried again.
	refused bool
}

var fencedService = serviceName(0)

func newAuthorWorld() *authorWorld {
	w, first := &authorWorld{clock: time.Hour}, &revision{}
	first.Revision, first.Members, first.Presence = 1, map[federation.ClusterName]federation.Member{}, map[federation.ClusterName]federation.Presence{}
	w.history = []*revision{first}
	for i := range 3 {
		c := &authorCluster{name: clusterName(i), exports: true}
		first.Members[c.name] = federation.Member{Name: c.name, Region: regionOf(i), InstanceID: "first"}
		first.Presence[c.name] = federation.Presence{Cluster: c.name}
		w.clusters = append(w.clusters, c)
	}
	for _, c := range w.clusters {
		w.restart(c)
	}
	return w
}

func (w *authorWorld) now() *revision { return w.history[len(w.history)-1] }

func (w *authorWorld) note(format string, args ...any) {
	w.notes = append(w.notes, fmt.Sprintf("%s, revision %d: ", w.clock, w.now().Revision)+fmt.Sprintf(format, args...))
}

func (w *authorWorld) commit(change func(*revision)) {
	next := *w.now()
	next.Revision++
	next.ContentRevision, next.Policies, next.Inherited = next.Revision, slices.Clone(next.Policies), slices.Clone(next.Inherited)
	change(&next)
	slices.SortStableFunc(next.Policies, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	slices.SortStableFunc(next.Inherited, func(a, b *federation.Policy) int { return cmp.Compare(a.Heir, b.Heir) })
	w.history = append(w.history, &next)
}

// restart begins a leader term, which reads the store first.
func (w *authorWorld) restart(c *authorCluster) {
	c.state, c.table, c.read = reconcile.NewState(reconcile.Config{Replica: "op"}), nil, len(w.history)-1
	c.in = reconcile.Inputs{Epoch: c.in.Epoch + 1, LeaderSince: w.clock, Local: reconcile.Local{
		Egress: map[federation.ServicePort]routing.EgressPort{},
		TCP:    map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{fencedService: {servicePort(0).Port: {Ready: []string{"10.0.0.1:80"}, Total: 1}}},
	}}
	w.step(c)
}

// tick lets a second pass. With r, watches deliver only a part of what is new.
func (w *authorWorld) tick(r *rand.Rand) {
	w.clock += time.Second
	for _, c := range w.clusters {
		away, unread := c.awayFor > 0, len(w.history)-1-c.read
		switch {
		case away:
			c.awayFor--
		case c.lagsFor > 0:
			c.lagsFor--
		case r != nil && r.IntN(3) == 0:
			c.read += r.IntN(unread + 1)
		default:
			c.read += unread
		}
		if w.step(c); !away {
			w.reconcilePolicy(c)
			w.sweep(c)
			w.reconcileExport(c)
			w.keepCharter(c)
			w.finishAdoption(c)
		}
	}
}

func specAt(c *authorCluster, r *revision) *reconcile.Spec {
	return &reconcile.Spec{Federation: fedName, Cluster: c.name, Charter: r.Charter}
}

func (w *authorWorld) step(c *authorCluster) {
	read, report := w.history[c.read], table.GatewayReport{Instance: "gw"}
	if c.in.Spec == nil || c.in.Spec.Charter.Sequence != read.Charter.Sequence {
		c.in.Spec = specAt(c, read)
	}
	if c.table != nil {
		report.Applied = c.table.Version
	}
	c.in.Gateways = reconcile.Gateways{report.Instance: {Report: report, Connected: true, Heard: w.clock}}
	c.in.Store.State, c.in.Store.Asked = &read.State, w.clock
	c.in.Store.Client = policystore.Status{Connected: c.awayFor == 0, Synced: true, Revision: read.Revision}
	out := c.state.Step(c.in, w.clock, nil)
	c.view, c.table = out.View, cmp.Or(out.Table, c.table)
}

func (c *authorCluster) serves() bool {
	if c.table == nil {
		return false
	}
	served, is := c.table.Served[servicePort(0)]
	return is && (!served.Fence.On || served.Fence.Lease > 0)
}

// lastNumber is the highest that `promote` finds in this cluster.
func (c *authorCluster) lastNumber() uint32 {
	last := fence.Stated(c.view.Exports[fencedService])
	for _, p := range c.view.Policies {
		last = max(last, p.Active.Promotion)
	}
	if c.object != nil {
		last = max(last, c.object.number)
	}
	return last
}

func (c *authorCluster) policyID() federation.PolicyID {
	return federation.PolicyID{Origin: c.name, Namespace: fencedService.Namespace, Name: "db"}
}

func (m manifest) policy(c *authorCluster) *federation.Policy {
	p := &federation.Policy{ID: c.policyID()}
	if p.Generation, p.Targets = 1, []federation.ServiceName{fencedService}; m.cluster != "" {
		p.Active = federation.Active{Cluster: m.cluster, Lease: federation.MinActiveLease, Promotion: m.number, Paused: m.paused}
	}
	return p
}

func manifestOf(p *federation.Policy) manifest {
	if p == nil {
		return manifest{}
	}
	return manifest{cluster: p.Active.Cluster, number: p.Active.Promotion, paused: p.Active.Paused}
}

// original returns an author's own value, or nil.
func original(policies []*federation.Policy, id federation.PolicyID) *federation.Policy {
	if at := slices.IndexFunc(policies, func(p *federation.Policy) bool { return p.ID == id && p.Heir == "" }); at >= 0 {
		return policies[at]
	}
	return nil
}

// reconcilePolicy is controllers/traffic/policy.
func (w *authorWorld) reconcilePolicy(c *authorCluster) {
	if _, revoked := c.view.Revoked[c.policyID()]; revoked && c.object != nil {
		c.object.refused = true
	}
	if c.object == nil || c.object.refused {
		return
	}
	want, have := c.object.policy(c), original(c.view.InForce(), c.policyID())
	why := c.view.Fencing().PlacePromotion(want)
	c.object.refused = why != ""
	switch same := have != nil && have.Same(want.PolicyVersion); {
	case why != "" || same && have.ActiveInstance == want.ActiveInstance:
	case !same && c.view.Fencing().RefusePolicy(want).Message != "":
		refusal := c.view.Fencing().RefusePolicy(want)
		why, c.object.refused = refusal.Message, refusal.Promotion
	case want.Active.IsSet() && want.Active.Promotion == 0: // no fence is known; policies without a counter are not played
	default:
		w.put(c, want)
	}
	if c.object.refused {
		w.note("%s refuses %v: %.90s", c.name, c.object.manifest, why)
	}
}

func (w *authorWorld) sweep(c *authorCluster) {
	for _, id := range []federation.PolicyID{c.policyID(), federation.KeptFenceOf(c.name, fencedService)} {
		have := original(c.view.InForce(), id)
		_, revoked := c.view.Revoked[id]
		if revoked || have != nil && (id != c.policyID() || c.object == nil) && !c.view.Fencing().FenceNeeded(have) {
			w.remove(id)
		}
	}
}

func (w *authorWorld) stored() *fence.Stored {
	now := w.now()
	return &fence.Stored{Policies: now.Policies, Inherited: now.Inherited, Exports: now.Exports, Charter: now.Charter, LastOrder: w.lastOrder}
}

// put is the store's PutPolicy.
func (w *authorWorld) put(c *authorCluster, p *federation.Policy) {
	old := original(w.now().Policies, p.ID)
	if old == nil {
		w.lastOrder++
		p.Order = w.lastOrder
	} else if p.Order = old.Order; old.Same(p.PolicyVersion) && old.ActiveInstance == p.ActiveInstance {
		return
	}
	writes, ok := w.stored().Put(p)
	if !ok {
		return
	}
	w.commit(func(r *revision) {
		w.carry(r, p.ID, writes)
		r.Policies = append(r.Policies, p)
		if _, revoked := r.Charter.Revokes(p.ID, p.Order); !revoked {
			r.oracle = r.accepted(cmp.Or(manifestOf(old), c.inherited()), manifestOf(p), w.history[c.read].meant(manifestOf(p)))
		}
	})
	w.note("%s publishes %+v for instance %q at order %d", c.name, p.Active, p.ActiveInstance, p.Order)
}

// meant is the instance that a manifest names for an author that has read this revision.
func (r *revision) meant(m manifest) string {
	if m.number == r.last.number && m.cluster == r.last.cluster {
		return r.instance
	}
	return r.Members[m.cluster].InstanceID
}

// inherited is an heir's copy of the policy of this cluster's predecessor, which its own continues.
func (c *authorCluster) inherited() manifest {
	for _, p := range c.view.InForce() {
		if p.ID == c.policyID() && p.Heir != "" {
			return manifestOf(p)
		}
	}
	return manifest{}
}

// remove is the store's DeletePolicy.
func (w *authorWorld) remove(id federation.PolicyID) {
	if old := original(w.now().Policies, id); old != nil {
		if writes, ok := w.stored().Delete(old); ok {
			w.commit(func(r *revision) { w.carry(r, id, writes) })
			w.note("%s is deleted, with %d fences kept", id, len(writes.Put))
		}
	}
}

// carry deletes a policy, and makes the writes that go with that.
func (w *authorWorld) carry(r *revision, id federation.PolicyID, writes fence.Writes) {
	w.lastOrder = max(w.lastOrder, writes.LastOrder)
	r.Policies = slices.DeleteFunc(r.Policies, func(p *federation.Policy) bool { return p.ID == id || slices.Contains(writes.Delete, p.ID) })
	for _, kept := range writes.Put {
		r.Policies = append(slices.DeleteFunc(r.Policies, func(p *federation.Policy) bool { return p.ID == kept.ID }), &kept)
	}
}

func exportOf(c *authorCluster, exports map[federation.ServiceName][]federation.Export) (federation.Fence, bool) {
	for _, x := range exports[fencedService] {
		if x.Cluster == c.name {
			return x.Fence, true
		}
	}
	return federation.Fence{}, false
}

// reconcileExport is controllers/service/export and the store's PutExport.
func (w *authorWorld) reconcileExport(c *authorCluster) {
	want := c.view.Fences[fencedService]
	have, seen := exportOf(c, c.view.Exports)
	old, stored := exportOf(c, w.now().Exports)
	if old.Supersedes(want) {
		want = old
	}
	if want.IsSet() {
		want.Promotion = max(want.Promotion, old.Promotion)
	}
	switch {
	case !c.exports && stored:
		w.commit(func(r *revision) { r.withdrawExport(c) })
	case !c.exports || seen && have == c.view.Fences[fencedService] || stored && old == want:
	case w.history[c.read].Revision < w.unfenced:
		// Not played: a number that is first stated after all others have lifted closes the service again.
	default:
		w.commit(func(r *revision) {
			r.withdrawExport(c)
			r.Exports[fencedService] = append(r.Exports[fencedService], federation.Export{
				Cluster: c.name, Service: fencedService, Fence: want, Ports: []federation.ExportedPort{{Port: servicePort(0).Port, Protocol: federation.TCP}},
			})
		})
		w.note("%s states %s, promotion %d", c.name, want, want.Promotion)
	}
}

func (r *revision) withdrawExport(c *authorCluster) {
	others := slices.DeleteFunc(slices.Clone(r.Exports[fencedService]), func(x federation.Export) bool { return x.Cluster == c.name })
	r.Exports = map[federation.ServiceName][]federation.Export{fencedService: others}
}

// keepCharter is the engine's KeepCharter. The store refuses its writes if the charter has changed.
func (w *authorWorld) keepCharter(c *authorCluster) {
	read := w.history[c.read]
	if read.Charter.Sequence != w.now().Charter.Sequence {
		return
	}
	for _, id := range c.in.Spec.Needless(&read.State) {
		if ours := func(p *federation.Policy) bool { return p.ID == id && p.Heir == c.name }; slices.ContainsFunc(w.now().Inherited, ours) {
			w.commit(func(r *revision) { r.Inherited = slices.DeleteFunc(r.Inherited, ours) })
			w.note("%s deletes its copy of %s", c.name, id)
		}
	}
	if next := c.in.Spec.Upkeep(&read.State, nil); !next.SameContent(read.Charter) {
		w.commit(func(r *revision) { r.Charter = next })
		w.note("the charter revokes %v", next.Revoked)
	}
}

// What follows is what people and tools do.

func (w *authorWorld) apply(c *authorCluster, m manifest) {
	if c.object == nil || c.object.manifest != m {
		c.object = &policyObject{manifest: m}
		w.note("%v is applied in %s", m, c.name)
	}
}

func (w *authorWorld) prune(c *authorCluster) {
	if c.object != nil {
		c.object = nil
		w.note("the policy is pruned in %s", c.name)
	}
}

// unrevoked are the values that name an active cluster.
func (w *authorWorld) unrevoked() []*federation.Policy {
	return slices.DeleteFunc(slices.Concat(w.now().Policies, w.now().Inherited), func(p *federation.Policy) bool {
		_, revoked := w.now().Charter.Revokes(p.ID, p.Order)
		return revoked || !p.Active.IsSet()
	})
}

func (w *authorWorld) binding() *federation.Policy {
	return routing.Rule(w.unrevoked(), fencedService, nil).Active
}

func (r *revision) revoke(by federation.ClusterName, policies ...*federation.Policy) {
	r.Charter = r.Charter.Next(by)
	for _, p := range policies {
		r.Charter.Revoked = append(r.Charter.Revoked, federation.Revocation{Origin: p.ID.Origin, Namespace: p.ID.Namespace, Name: p.ID.Name, Order: p.Order, By: by})
	}
}

// adopt begins to adopt the first policy of another author, which may be a stale copy.
func (w *authorWorld) adopt(c *authorCluster) {
	for _, p := range c.view.InForce() {
		if _, kept := p.ID.KeptFence(); !kept && p.Active.IsSet() && p.ID.Origin != c.name {
			if c.adopts = p; c.object == nil {
				w.apply(c, manifestOf(p))
			}
			return
		}
	}
}

func (w *authorWorld) finishAdoption(c *authorCluster) {
	all := w.unrevoked()
	own := original(all, c.policyID())
	if c.adopts == nil || own == nil {
		return
	}
	newer := func(p *federation.Policy) bool { return p.ID == c.adopts.ID && p.Active.Supersedes(own.Active) }
	if slices.Contains(all, c.adopts) && !slices.ContainsFunc(all, newer) {
		w.commit(func(r *revision) { r.revoke(c.name, c.adopts) })
		w.note("%s has adopted %s", c.name, c.adopts.ID)
	}
	c.adopts = nil
}

// unfence reports whether the command has lifted the fence.
func (w *authorWorld) unfence() bool {
	fences := w.unrevoked()
	if len(fences) == 0 || slices.ContainsFunc(fences, func(p *federation.Policy) bool { _, kept := p.ID.KeptFence(); return !kept }) {
		return false
	}
	w.commit(func(r *revision) {
		r.revoke(clusterName(0), fences...)
		r.oracle, w.unfenced = oracle{}, r.Revision
	})
	w.note("unfence")
	return true
}

// replace gives a cluster's name to an empty one.
func (w *authorWorld) replace(c, heir *authorCluster) {
	estate := specAt(heir, w.now()).Estate(&w.now().State, nil, c.name)
	w.commit(func(r *revision) {
		for _, p := range estate.Policies {
			p.Heir = heir.name
			r.Inherited = append(slices.DeleteFunc(r.Inherited, func(o *federation.Policy) bool { return o.ID == p.ID && o.Heir == heir.name }), &p)
		}
		signed := func(p *federation.Policy) bool { return p.Signer() == c.name }
		r.Policies, r.Inherited = slices.DeleteFunc(r.Policies, signed), slices.DeleteFunc(r.Inherited, signed)
		r.withdrawExport(c)
		m := r.Members[c.name]
		m.InstanceID, r.Members, r.Charter = fmt.Sprint(r.Revision), maps.Clone(r.Members), r.Charter.Next(heir.name)
		r.Members[c.name] = m
	})
	c.object, c.adopts = nil, nil
	w.restart(c)
	w.note("%s is replaced, and %s inherits %d policies", c.name, heir.name, len(estate.Policies))
}

// restore makes a new store in c from a backup's policy, and returns that policy's manifest. The other clusters
// keep their objects.
func (w *authorWorld) restore(c *authorCluster, backup *federation.Policy) manifest {
	m := manifest{cluster: backup.Active.Cluster, number: backup.Active.Promotion + 1000, paused: true}
	w.commit(func(r *revision) {
		p := m.policy(c)
		w.lastOrder++
		p.Order, p.ActiveInstance = w.lastOrder, r.Members[m.cluster].InstanceID
		r.Policies, r.Inherited, r.Exports = []*federation.Policy{p}, nil, nil
		r.Charter, r.oracle = federation.Charter{Sequence: r.Charter.Sequence + 1}, oracle{last: m, instance: p.ActiveInstance}
	})
	c.object = &policyObject{manifest: m}
	for _, c := range w.clusters {
		c.adopts = nil
		w.restart(c)
	}
	w.note("%v is restored in %s", m, c.name)
	return m
}
