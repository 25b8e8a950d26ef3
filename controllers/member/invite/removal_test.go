package invite_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// The store has no authentication in these tests, so a removed cluster can go on writing to it.

func (w *world) removes(author *cluster, name federation.ClusterName) {
	w.t.Helper()
	controllertest.Await(w.t, "the removal to be written", func() bool { return author.RemoveCluster(w.t.Context(), name, "a test", engine.Drop{}) == nil })
}

// drops waits until a cluster has accepted a removal, and checks that it has kept nothing of the removed one.
func (w *world) drops(c *cluster, name federation.ClusterName) {
	w.t.Helper()
	controllertest.Await(w.t, string(c.name)+" to drop "+string(name), func() bool {
		_, removed := c.View().Removed[name]
		table := c.table.Load()
		_, peer := table.Peers[name]
		return removed && table.Self != "" && !peer
	})
	view := c.View()
	_, member := c.member(name)
	if _, admitted := view.Admissions[name]; member || admitted {
		w.t.Errorf("%s has %s as a member: %t, as admitted: %t", c.name, name, member, admitted)
	}
	for service, exports := range view.Exports {
		if slices.ContainsFunc(exports, func(e federation.Export) bool { return e.Cluster == name }) {
			w.t.Errorf("%s has the export %s of %s", c.name, service, name)
		}
	}
	if slices.ContainsFunc(view.Policies, func(p *reconcile.HeldPolicy) bool { return p.Signer() == name }) ||
		slices.ContainsFunc(view.Drains, func(d reconcile.HeldDrain) bool { return d.ID.Origin == name }) {
		w.t.Errorf("%s has policies or drains of %s: %+v, %+v", c.name, name, view.Policies, view.Drains)
	}
}

// saved waits until a cluster's saved copy has a removal: an operator that starts from it alone knows it.
func (w *world) saved(c *cluster, name federation.ClusterName) {
	w.t.Helper()
	controllertest.Await(w.t, "the saved copy of "+string(c.name), func() bool {
		data, _, err := memory.New(kube, c.namespace).Recall(w.t.Context())
		return err == nil && strings.Contains(unzip(data), `"removals":[{"cluster":"`+string(name)+`"`)
	})
}

func TestARemovedClusterStaysOut(t *testing.T) {
	w := newWorld(t)
	west, _ := w.join("us-west")
	eu, token := w.join("eu-west")
	// us-west trusts it by its own settings too.
	west.stop()
	west.settings.Bundles[eu.ca.Domain()] = eu.ca.Bundle()
	west.settings.Seeds = []engine.Seed{{Cluster: "eu-west", TrustDomain: eu.ca.Domain(), Addresses: []string{eu.address}}}
	w.start(west)
	_, err := eu.SetExport(t.Context(), federation.Export{Cluster: "eu-west", Service: forgedService})
	w.must(err)
	controllertest.Await(t, "the export and gossip", func() bool { return west.View().Exports[forgedService] != nil && west.View().Gossip.Alive == 2 })
	restore := w.store.Backup()
	refused := func(when string) {
		t.Helper()
		for _, c := range []*cluster{w.founder, west} {
			w.drops(c, "eu-west")
			controllertest.Await(t, "gossip with the other member alone", func() bool { return c.View().Gossip.Running && c.View().Gossip.Alive == 1 })
			if gossips(t, c, eu.ca, "eu-west") {
				t.Errorf("%s, %s gossips with eu-west", when, c.name)
			}
		}
	}

	w.removes(w.founder, "eu-west")
	refused("after the removal")
	controllertest.Await(t, "both members to say that they have applied it", func() bool {
		return slices.Equal(w.founder.Removal("eu-west").Members, []explain.RemovalProgress{
			{Name: "us-east", State: explain.RemovalApplied}, {Name: "us-west", State: explain.RemovalApplied},
		})
	})
	controllertest.Await(t, "eu-west to know and to stop", func() bool {
		view := eu.View()
		return view.SelfRemoved() && strings.Contains(view.NameConflict, `by us-east`) && view.Gossip.Reason == "Removed"
	})
	eu.stop()
	first := w.founder.View().Removed["eu-west"]
	w.removes(w.founder, "eu-west")
	w.catchesUp(w.founder)
	if again := w.founder.View().Removed["eu-west"]; again != first {
		t.Errorf("a second removal has changed %+v to %+v", first, again)
	}
	if _, err := w.redeem(token, eu); err == nil {
		t.Error("its token works again")
	}
	if _, err := w.create("eu-west"); err == nil || !strings.Contains(err.Error(), "cannot be used again") {
		t.Errorf("a new token for its name: %v", err)
	}

	w.saved(west, "eu-west")
	west.stop()
	w.store.Stop()
	w.start(west)
	refused("after a restart without the store")

	restore()
	controllertest.Await(t, "the restored store to have the removal", func() bool {
		r := w.founder.Removal("eu-west")
		return r.Current && r.Members[1].State == explain.RemovalApplied && w.founder.View().Revision > 0 && west.View().StoreSynced
	})
	refused("after a restore")
	late, _ := w.join("ap-south")
	w.drops(late, "eu-west")
}

// shared starts clusters of one trust domain, all of them authors, as Helm installs them.
func (w *world) shared(ca *identitytest.CA, names ...federation.ClusterName) (all []*cluster) {
	for _, name := range names {
		c := w.clusterUnder(name, ca)
		w.start(c)
		w.sees(c, name)
		all = append(all, c)
	}
	return all
}

func TestARemovedAuthorRemovesNobody(t *testing.T) {
	w := &world{t: t, store: controllertest.NewStore(t)}
	ca := identitytest.NewCA(t, "mesh.example.org")
	rogue := w.shared(ca, "rogue")[0]
	policy := func(origin federation.ClusterName) federation.Policy {
		return federation.Policy{
			ID:            federation.PolicyID{Origin: origin, Namespace: "shop", Name: "checkout"},
			PolicyVersion: federation.PolicyVersion{Generation: 1, Targets: []federation.ServiceName{{Namespace: "shop", Name: string(origin)}}},
			Rollout:       &federation.RolloutPlan{Waves: []federation.Wave{{Clusters: []federation.ClusterName{"a", "b", "rogue"}}}},
		}
	}
	holds := func(c *cluster, origin federation.ClusterName) bool {
		return slices.ContainsFunc(c.View().Policies, func(p *reconcile.HeldPolicy) bool {
			return p.ID.Origin == origin && p.Holds && p.Why.Reason == "Completed"
		})
	}
	// The first cluster becomes the coordinator, and signs the records of all rollouts.
	_, err := rogue.SetPolicy(t.Context(), policy("rogue"))
	w.must(err)
	controllertest.Await(t, "the first rollout", func() bool { return holds(rogue, "rogue") })
	others := w.shared(ca, "a", "b")
	a, b := others[0], others[1]
	w.founder = a
	_, err = rogue.SetDrain(t.Context(), federation.Drain{ID: federation.PolicyID{Origin: "rogue", Name: "b"}, Cluster: "b"}, 0)
	w.must(err)
	_, err = a.SetPolicy(t.Context(), policy("a"))
	w.must(err)
	controllertest.Await(t, "the second rollout", func() bool { return holds(a, "a") && holds(b, "a") })

	b.settings.Authors = []federation.ClusterName{"b"}
	w.configure(b)
	w.removes(a, "rogue")
	w.drops(a, "rogue")
	if !slices.ContainsFunc(a.View().Policies, func(p *reconcile.HeldPolicy) bool { return p.ID.Origin == "rogue" && p.Heir == "a" && p.Holds }) {
		t.Errorf("a has not inherited the removed author's policy: %+v", a.View().Policies)
	}
	if !holds(a, "a") {
		t.Errorf("the rollout of a's policy has gone with its coordinator: %+v", a.View().Policies)
	}
	controllertest.Await(t, "b to say that a is no author", func() bool { return a.Removal("rogue").Members[1].State == explain.RemovalIgnored })
	b.settings.Authors = nil
	w.configure(b)
	w.drops(b, "rogue")
	if got := a.Removal("rogue").SharesDomainWith; !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("its CA can sign for %v", got)
	}

	w.must(w.client(ca, "rogue").PutRemoval(t.Context(), federation.Removal{Cluster: "a"}))
	late := w.shared(ca, "late")[0] // reads both removals at once
	for _, c := range []*cluster{a, b, late} {
		w.catchesUp(c)
		w.drops(c, "rogue")
		if _, member := c.member("a"); !member || len(c.View().Removed) != 1 {
			t.Errorf("%s follows the counter-removal: %+v", c.name, c.View().Removed)
		}
	}
	controllertest.Await(t, "the next coordinator to sign the rollout's record", func() bool { return holds(late, "a") })
}

func TestWhoMayNotRemove(t *testing.T) {
	w := newWorld(t)
	w.founder.settings.Authors = []federation.ClusterName{"us-east", "us-west"}
	w.configure(w.founder)
	west, _ := w.join("us-west")
	eu, _ := w.join("eu-west")
	for _, c := range []struct {
		author     *cluster
		name, says string
	}{
		{w.founder, "us-east", "cannot remove itself"},
		{eu, "us-west", "not an author"},
		{w.founder, "no/name", "not the name of a cluster"},
	} {
		err := c.author.RemoveCluster(t.Context(), federation.ClusterName(c.name), "", engine.Drop{})
		if !errors.Is(err, engine.ErrMayNotRemove) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s removing %s: %v, want %q", c.author.name, c.name, err, c.says)
		}
	}
	// Readers do not rely on the writer's own checks. Without an anchor, us-west would end its own admission.
	w.must(w.client(eu.ca, "eu-west").PutRemoval(t.Context(), federation.Removal{Cluster: "us-west"}))
	w.must(w.client(west.ca, "us-west").PutRemoval(t.Context(), federation.Removal{Cluster: "us-east"}))
	for _, c := range []*cluster{w.founder, west, eu} {
		if w.catchesUp(c); len(c.View().Removed) != 0 {
			t.Errorf("%s follows %+v", c.name, c.View().Removed)
		}
	}

	recorder := events.NewFakeRecorder(4)
	controller := removal.NewController(removal.Deps{
		Client: kube, Events: recorder, Engine: w.founder.Engine, Store: builtinstore.New(kube, kube, w.founder.Engine, w.founder.namespace, nil),
	})
	f, err := removal.InForce(t.Context(), kube)
	w.must(err)
	w.must(errors.Join(removal.Request(t.Context(), kube, f, "us-east", "", nil), removal.Request(t.Context(), kube, f, "eu-west", "lost", nil)))
	_, err = controller.Reconcile(t.Context(), ctrl.Request{})
	w.must(err)
	w.drops(west, "eu-west")
	f, err = removal.InForce(t.Context(), kube)
	w.must(err)
	if len(f.Annotations) != 1 || f.Annotations[api.AnnotationRemovePrefix+"eu-west"] != "lost" || len(recorder.Events) != 1 {
		t.Errorf("after a good and a refused request: annotations %v, %d events", f.Annotations, len(recorder.Events))
	}
	if got := west.View().Removed["eu-west"]; got.Author != "us-east" || got.Reason != "lost" {
		t.Errorf("us-west has %+v", got)
	}
}

func unzip(data []byte) string {
	z, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return ""
	}
	text, _ := io.ReadAll(z) // a part will not match
	return string(text)
}
