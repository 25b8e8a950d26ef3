package invite_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/removal"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// ownFederation shows an author its own MeshFederation.
type ownFederation struct {
	client.Client
	f *api.MeshFederation
}

func (o ownFederation) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if all, ok := list.(*api.MeshFederationList); ok {
		all.Items = []api.MeshFederation{*o.f}
		return nil
	}
	return o.Client.List(ctx, list, options...)
}

// newChartered is a world whose founder has what `init` installs, and keeps its charter.
func newChartered(t *testing.T) *world {
	w := newWorld(t)
	w.founder.settings.Initial = reconcile.Initial{Founder: true, Authors: true, Locations: map[federation.ClusterName]bool{"us-east": true}}
	w.configure(w.founder)
	w.keeps(w.founder)
	w.awaits(w.founder, "the first charter", func(v *reconcile.View) bool { return v.Charter.Founder == "us-east" })
	return w
}

// keeps runs what the charter's controller does without a request, until the cluster stops.
func (w *world) keeps(c *cluster) {
	e, stopEngine := c.Engine, c.stop
	stop := runUntil(func(ctx context.Context) error {
		return wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			_ = e.KeepCharter(ctx) // what stays undone shows in what the test looks at
			return false, nil
		})
	})
	c.stop = func() { stop(); stopEngine() }
	w.t.Cleanup(stop)
}

func (w *world) awaits(c *cluster, what string, ok func(*reconcile.View) bool) {
	w.t.Helper()
	controllertest.Await(w.t, what+" in "+string(c.name), func() bool { return ok(c.View()) })
}

func (w *world) amends(c *cluster, a federation.Amendment) {
	w.t.Helper()
	controllertest.Await(w.t, "the change by "+string(c.name), func() bool {
		err := c.Amend(w.t.Context(), a)
		if errors.Is(err, engine.ErrMayNotAmend) {
			w.t.Fatal(err)
		}
		return err == nil
	})
}

// secondAuthor joins us-west and makes it an author.
func (w *world) secondAuthor() *cluster {
	const name = "us-west"
	w.t.Helper()
	c, _ := w.join(name)
	w.keeps(c)
	w.amends(w.founder, federation.Amendment{AddAuthors: []federation.ClusterName{name}})
	w.awaits(c, "the authorship", func(v *reconcile.View) bool { return !v.NoAuthor })
	return c
}

// invitesFrom makes another author the one that the world's tokens come from.
func (w *world) invitesFrom(c *cluster) {
	f, err := removal.InForce(w.t.Context(), kube)
	w.must(err)
	f.Spec.Cluster.Name, f.Spec.TrustDomain = string(c.name), string(c.ca.Domain())
	w.founder, w.inviter, w.tokens = c, w.newInviterWith(ownFederation{kube, f}, c, true), tokenstore.New(kube, kube, c.namespace)
	c.ServeJoins(w.inviter)
}

func names(all ...federation.ClusterName) []federation.ClusterName { return all }

// publishes gives an author a policy with a residency rule, and export rules.
func (w *world) publishes(c *cluster) federation.Policy {
	w.t.Helper()
	p := federation.Policy{ID: federation.PolicyID{Origin: c.name, Namespace: "shop", Name: "personal-data"}, Observed: 1}
	p.Generation, p.Targets, p.Residency.AllowedJurisdictions = 1, []federation.ServiceName{{Namespace: "shop", Name: "accounts"}}, []federation.Jurisdiction{"US"}
	p, err := c.SetPolicy(w.t.Context(), p)
	w.must(errors.Join(err, c.SetExportRules(w.t.Context(), []federation.ExportRule{{Namespace: "bank", Clusters: names("eu-west")}})))
	return p
}

func binds(v *reconcile.View, p federation.Policy) bool {
	return slices.ContainsFunc(v.InForce(), func(o *federation.Policy) bool { return o.ID == p.ID && o.Order == p.Order && o.Same(p.PolicyVersion) })
}

// holdsThroughout fails the test if any view of c, until the returned function is called, lacks p, the export
// rules or one of the members.
func (w *world) holdsThroughout(c *cluster, p federation.Policy, members ...federation.ClusterName) (stop func()) {
	w.t.Helper()
	holds := func(v *reconcile.View) bool {
		return binds(v, p) && len(v.ExportRules) == 1 && !slices.ContainsFunc(members, func(name federation.ClusterName) bool {
			return !slices.ContainsFunc(v.Members, func(m reconcile.MemberView) bool { return m.Name == name })
		})
	}
	w.awaits(c, "the policy", holds)
	changed, unsubscribe := c.Subscribe()
	stop = runUntil(func(ctx context.Context) error {
		defer unsubscribe()
		for {
			if v := c.View(); !holds(v) {
				w.t.Errorf("%s has had the policies %v, the export rules %v and the members %v", c.name, v.InForce(), v.ExportRules, v.Members)
				return nil
			}
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
			}
		}
	})
	w.t.Cleanup(stop)
	return stop
}

func TestTheFederationOutlivesItsFounder(t *testing.T) {
	w := newChartered(t)
	east := w.founder
	eu, _ := w.join("eu-west")
	away, _ := w.join("sa-east")
	p := w.publishes(east)
	w.awaits(away, "the policy", func(v *reconcile.View) bool { return binds(v, p) })
	away.stop() // it knows only the founder as an author
	west := w.secondAuthor()
	drain, err := east.SetDrain(t.Context(), federation.Drain{ID: federation.PolicyID{Origin: "us-east", Name: "repair"}, Cluster: "eu-west"}, 0)
	w.must(err)
	w.awaits(eu, "the drain", func(v *reconcile.View) bool { return len(v.Drains) == 1 })
	w.awaits(west, "the drain", func(v *reconcile.View) bool { return len(v.Drains) == 1 })
	released := w.holdsThroughout(eu, p, "eu-west", "us-west", "sa-east")
	east.stop()

	w.amends(west, federation.Amendment{Revoke: []federation.Revocation{{Origin: drain.ID.Origin, Name: drain.ID.Name}}})
	w.awaits(eu, "the drain's end", func(v *reconcile.View) bool { return len(v.Drains) == 0 })

	if plan := west.Removal("us-east"); len(plan.Values) != 2 || plan.Values[0].Residency == "" || !slices.Equal(plan.Admitted, []string{"eu-west", "sa-east", "us-west"}) {
		t.Errorf("the removal shows %+v", plan)
	}
	w.removes(west, "us-east")
	w.invitesFrom(west)
	late, _ := w.join("ap-south")
	w.start(away)
	for _, c := range []*cluster{west, eu, late, away} {
		w.catchesUp(c)
		w.awaits(c, "the removal", func(v *reconcile.View) bool {
			_, removed := v.Removed["us-east"]
			return removed && slices.Equal(v.Authors, names("us-west")) && len(v.Members) == 4
		})
		if v := c.View(); !binds(v, p) || v.Policies[0].Heir != "us-west" || len(v.ExportRules) != 1 || v.Locations["eu-west"].Jurisdiction != "EU" {
			t.Errorf("%s has the policies %v, the export rules %v and the locations %v", c.name, v.InForce(), v.ExportRules, v.Locations)
		}
	}
	w.awaits(west, "all members to agree", func(v *reconcile.View) bool { return len(v.Disagreements) == 0 })

	t.Log("A restart without the store loses none of it.")
	released()
	controllertest.Await(t, "the saved copy", func() bool {
		data, _, err := memory.New(kube, eu.namespace).Recall(t.Context())
		return err == nil && strings.Contains(unzip(data), "members/ap-south")
	})
	eu.stop()
	endpoints := eu.settings.StoreEndpoints
	eu.settings.StoreEndpoints = []string{"https://" + testport.Reserve(t)}
	w.start(eu)
	w.awaits(eu, "the saved state", func(v *reconcile.View) bool {
		return len(v.Members) == 4 && binds(v, p) && slices.Equal(v.Authors, names("us-west"))
	})
	eu.settings.StoreEndpoints = endpoints
	w.configure(eu)

	t.Log("Only a deletion ends the policy. The copy goes then, and so does the revocation.")
	w.amends(west, federation.Amendment{Revoke: []federation.Revocation{{Origin: p.ID.Origin, Namespace: p.ID.Namespace, Name: p.ID.Name, Order: p.Order}}})
	w.awaits(eu, "the policy's end", func(v *reconcile.View) bool { return len(v.Policies) == 0 && len(v.Charter.Revoked) == 0 })
}

func TestACompromisedAuthorsValuesCanBeDropped(t *testing.T) {
	w := newChartered(t)
	east, west := w.founder, w.secondAuthor()
	w.invitesFrom(west)
	w.join("eu-west")
	p := w.publishes(west)
	w.awaits(east, "the policy", func(v *reconcile.View) bool { return binds(v, p) && len(v.Members) == 3 })
	controllertest.Await(t, "the removal", func() bool {
		return east.RemoveCluster(t.Context(), "us-west", "", engine.Drop{Policies: true, Admissions: true}) == nil
	})
	w.awaits(east, "the end of all that it has signed", func(v *reconcile.View) bool {
		return len(v.Removed) == 1 && len(v.Policies)+len(v.ExportRules)+len(v.Admissions) == 0 && len(v.Members) == 1
	})
}

func TestOfTwoAuthorsThatRemoveEachOtherTheFirstWins(t *testing.T) {
	w := newChartered(t)
	east, west := w.founder, w.secondAuthor()
	eu, _ := w.join("eu-west")
	away, _ := w.join("sa-east")
	away.stop()
	w.sees(west, "sa-east")
	east.stop()
	rogue := w.client(east.ca, "us-east")
	w.removes(west, "us-east")
	seized := west.View().Charter.Next("us-east")
	seized.Sequence, seized.Authors = seized.Sequence+5, names("us-east")
	w.must(errors.Join(rogue.PutRemoval(t.Context(), federation.Removal{Cluster: "us-west"}), rogue.PutCharter(t.Context(), seized, 0)))

	w.founder = west
	away.namespace = controllertest.Namespace(t, kube, "empty") // it reads all at once, from what its token has said
	w.start(away)
	for _, c := range []*cluster{west, eu, away} {
		w.catchesUp(c)
		if v := c.View(); len(v.Removed) != 1 || v.Removed["us-east"].Author != "us-west" || !slices.Contains(v.Authors, "us-west") {
			t.Errorf("%s has the removals %v and the authors %v", c.name, v.Removed, v.Authors)
		}
	}
}

func TestAuthorsAndLocationsChangeEverywhereButSettingsWin(t *testing.T) {
	w := newChartered(t)
	east, west := w.founder, w.secondAuthor()
	eu, _ := w.join("eu-west")
	w.sees(west, "eu-west")
	move := func(c federation.ClusterName, to federation.Jurisdiction) federation.Amendment {
		return federation.Amendment{Locate: &federation.Placement{Incarnation: federation.Incarnation{Cluster: c}, Region: federation.Region(c), Jurisdiction: to}}
	}
	for _, c := range []struct {
		by     *cluster
		change federation.Amendment
		says   string
	}{
		{eu, move("eu-west", "US"), "not an author"},
		{west, federation.Amendment{RemoveAuthors: names("us-east", "us-west")}, "if it is the last one"},
		{west, federation.Amendment{AddAuthors: names("typo")}, `no member "typo"`},
		{west, move("eu-west", "no place"), "jurisdiction"},
	} {
		if err := c.by.Amend(t.Context(), c.change); !errors.Is(err, engine.ErrMayNotAmend) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s asking for %+v: %v, want %q", c.by.name, c.change, err, c.says)
		}
	}
	seized := eu.View().Charter.Next("eu-west") // readers do not rely on the writer's checks
	seized.Sequence, seized.Authors = seized.Sequence+100, names("eu-west")
	w.must(w.client(eu.ca, "eu-west").PutCharter(t.Context(), seized, 0))

	w.amends(west, move("us-east", "CA"))
	w.amends(west, move("eu-west", "UK"))
	east.settings.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east", Jurisdiction: "MX"}} // its values say so
	w.configure(east)
	for _, c := range []*cluster{east, west, eu} {
		w.awaits(c, "the new locations", func(v *reconcile.View) bool {
			return v.Locations["us-east"].Jurisdiction == "CA" && v.Locations["eu-west"].Jurisdiction == "UK" && len(v.Authors) == 2 && len(v.Disagreements) == 0
		})
	}

	p := w.publishes(east)
	w.awaits(west, "the policy", func(v *reconcile.View) bool { return binds(v, p) && len(v.ExportRules) == 1 })
	released := w.holdsThroughout(eu, p, "us-east", "us-west", "eu-west")
	w.amends(west, federation.Amendment{RemoveAuthors: names("us-east")})
	w.awaits(east, "its dismissal", func(v *reconcile.View) bool { return v.NoAuthor && binds(v, p) })
	w.awaits(eu, "the copy", func(v *reconcile.View) bool { return len(v.Policies) == 1 && v.Policies[0].Heir == "us-west" })
	w.amends(west, federation.Amendment{AddAuthors: names("us-east")})
	w.awaits(eu, "the original", func(v *reconcile.View) bool { return len(v.Policies) == 1 && v.Policies[0].Heir == "" })
	released()

	eu.settings.Authors, eu.settings.Initial.Authors = names("us-east"), false
	eu.settings.Locations, eu.settings.Initial.Locations = map[federation.ClusterName]federation.Location{"eu-west": {Region: "eu-west", Jurisdiction: "EU"}}, nil
	w.configure(eu)
	w.awaits(west, "the disagreement", func(v *reconcile.View) bool {
		return slices.Equal(v.Disagreements, []explain.Disagreement{{Cluster: "eu-west", Authors: true, Locations: true}})
	})
	if v := eu.View(); !slices.Equal(v.Authors, names("us-east")) || v.Locations["eu-west"].Jurisdiction != "EU" {
		t.Errorf("eu-west goes by %v and %v, and not by its settings", v.Authors, v.Locations)
	}
}

func TestWhatAnAuthorHasSignedStaysWhenItLeaves(t *testing.T) {
	for _, leaves := range names("us-east", "us-west") {
		t.Run(string(leaves), func(t *testing.T) {
			w := newChartered(t)
			gone, stays := w.founder, w.secondAuthor()
			if leaves == "us-west" {
				gone, stays = stays, gone
			}
			w.invitesFrom(gone)
			eu, _ := w.join("eu-west")
			w.invitesFrom(stays)
			p := w.publishes(gone)
			w.holdsThroughout(eu, p, "eu-west", stays.name)
			w.must(gone.Unregister(t.Context()))
			gone.stop()
			controllertest.Await(t, "the trust in it to end", func() bool {
				_, _ = w.inviter.Reconcile(t.Context(), ctrl.Request{}) // a change of the charter is tried again
				return !trusts(eu, gone.ca, leaves) && !trusts(stays, gone.ca, leaves)
			})
			again, _ := w.join(leaves)
			w.sees(eu, leaves)
			w.awaits(again, "the policy", func(v *reconcile.View) bool { return binds(v, p) && len(v.Members) == 3 })
		})
	}
}

func TestAClusterIsReplacedUnderItsName(t *testing.T) {
	w := newChartered(t)
	east, west := w.founder, w.secondAuthor()
	eu, _ := w.join("eu-west")
	watcher, _ := w.join("sa-east")
	p := w.publishes(east)
	w.holdsThroughout(watcher, p, "us-west", "sa-east")
	w.sees(west, "sa-east")
	w.invitesFrom(west)
	replace := func(name federation.ClusterName) (jointoken.Token, error) {
		w.round()
		return w.tokens.Create(t.Context(), tokenstore.Invitation{Cluster: name, Replace: true, Lifetime: time.Hour}, time.Now())
	}
	w.awaits(west, "all leases", func(v *reconcile.View) bool {
		return !slices.ContainsFunc(v.Members, func(m reconcile.MemberView) bool { return !m.Present })
	})
	for name, says := range map[federation.ClusterName]string{"eu-west": "still runs", "us-west": "still runs", "typo": "no cluster typo to replace"} {
		if _, err := replace(name); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("replacing %s: %v, want %q", name, err, says)
		}
	}

	for _, old := range []*cluster{eu, east} {
		was := watcher.View().Locations[old.name]
		old.stop()
		var token jointoken.Token
		controllertest.Await(t, "the token", func() (ok bool) {
			var err error
			token, err = replace(old.name)
			return err == nil
		})
		second, err := replace(old.name)
		w.must(err)
		w.ahead.Add(int64(time.Second))
		successor := w.joinWith(token, w.newcomer(old.name))
		for _, c := range []*cluster{west, watcher} {
			controllertest.Await(t, string(c.name)+" to gossip with the new "+string(old.name), func() bool {
				m, _ := c.member(old.name)
				return m.InstanceID == successor.settings.InstanceID && gossips(t, c, successor.ca, old.name)
			})
			if trusts(c, old.ca, old.name) || gossips(t, c, old.ca, old.name) || c.View().Locations[old.name] != was {
				t.Errorf("%s trusts the old %s, or places the new one at %v", c.name, old.name, c.View().Locations[old.name])
			}
		}
		w.refused(second, w.newcomer(old.name), join.NameTaken, "has taken the name")
		w.awaits(successor, "the policy and its own rights", func(v *reconcile.View) bool { return binds(v, p) && v.NoAuthor == (old == eu) && len(v.Members) == 4 })
	}
}
