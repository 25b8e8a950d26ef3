package policy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const noEurope = "residency: {deniedRegions: [eu-west]}, "

// databaseRig has the service db, which us-east and us-west export, and applies the policy db.
type databaseRig struct {
	*rig
	store   *fake
	service federation.ServiceName
}

func newDatabaseRig(t *testing.T) databaseRig {
	t.Helper()
	f := newFake()
	r := databaseRig{rig: newRig(t, f), store: f}
	r.service = federation.ServiceName{Namespace: r.namespace, Name: "db"}
	f.view.Exports = map[federation.ServiceName][]federation.Export{r.service: {{Cluster: "us-east"}, {Cluster: "us-west"}}}
	f.view.Locations = map[federation.ClusterName]federation.Location{}
	for i, m := range f.view.Members {
		f.view.Members[i].Present, f.view.Locations[m.Name] = true, federation.Location{Region: m.Region}
	}
	return r
}

// write gives the policy db a spec, which has the target db unless it says otherwise.
func (r databaseRig) write(rules string) {
	r.t.Helper()
	spec := api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}}
	if err := yaml.UnmarshalStrict([]byte("{"+rules+"}"), &spec); err != nil {
		r.t.Fatal(err)
	}
	if r.get("db") == nil {
		controllertest.Create(r.t, kube, &api.RoutingPolicy{Namespace: r.namespace, Name: "db", Spec: spec})
		return
	}
	r.edit("db", func(p *api.RoutingPolicy) { p.Spec = spec })
}

func (r databaseRig) apply(rules string) {
	r.t.Helper()
	r.write(rules)
	r.reconcile("db")
}

// inForce is what every member makes of the store.
func (r databaseRig) inForce() routing.Ruling {
	return routing.Rule(r.store.view.InForce(), r.service, nil)
}

func denies(rules []table.BoundResidency, region federation.Region) bool {
	return slices.ContainsFunc(rules, func(r table.BoundResidency) bool {
		_, allowed := r.Permits(federation.Location{Region: region}, true)
		return !allowed
	})
}

// picky is a store that refuses each policy with an order.
type picky struct{ *fake }

func (s picky) SetPolicy(ctx context.Context, p federation.Policy) (federation.Policy, error) {
	if len(p.Regions) > 0 {
		return p, policystore.ErrTooLarge
	}
	return s.fake.SetPolicy(ctx, p)
}

func TestAResidencyRuleAppliesWhateverElseIsRefused(t *testing.T) {
	const promoted = "active: {cluster: us-east, promotion: 2}, "
	for name, c := range map[string]struct {
		before, rest, reason string
		prepare              func(databaseRig)
	}{
		"a region that has not joined": {rest: "regions: [ap-south, us-east]", reason: api.ReasonUnknownRegion},
		"only an unknown region":       {rest: "regions: [ap-south]", reason: api.ReasonUnknownRegion},
		"a typing error in an edit":    {before: "regions: [us-east]", rest: "regions: [us-esat]", reason: api.ReasonUnknownRegion},
		"a region that has left": {before: "regions: [us-west]", rest: "regions: [us-west]", reason: api.ReasonUnknownRegion, prepare: func(r databaseRig) {
			r.store.view.Members = r.store.view.Members[1:]
		}},
		"an unknown cluster":        {rest: "clusters: [ap-south]", reason: api.ReasonUnknownCluster},
		"an unknown wave":           {rest: "rollout: {waves: [{clusters: [ap-south]}]}", reason: api.ReasonUnknownRegion},
		"an unknown setting":        {rest: "reset: [regions]", reason: api.ReasonInvalid},
		"a stale promotion":         {before: promoted, rest: "active: {cluster: us-west, promotion: 1}", reason: api.ReasonStalePromotion},
		"a refused promotion":       {before: promoted, rest: "active: {cluster: eu-west, promotion: 3}", reason: api.ReasonNotPromoted},
		"a first cluster not ready": {rest: "active: {cluster: eu-west}", reason: api.ReasonClusterNotReady},
		"a founder that is in doubt": {rest: promoted, reason: api.ReasonVotersUnknown, prepare: func(r databaseRig) {
			r.store.view.NoNewFence = "the cause"
		}},
		"a value that is too large": {rest: "regions: [us-east]", reason: api.ReasonInvalid, prepare: func(r databaseRig) {
			r.use(picky{r.store}, &events.FakeRecorder{})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newDatabaseRig(t)
			if c.before != "" {
				r.apply(c.before)
			}
			if c.prepare != nil {
				c.prepare(r)
			}
			active := r.inForce().Rules().Active
			r.apply(noEurope + c.rest)
			if got := r.inForce(); !denies(got.Residencies, "eu-west") || got.Rules().Active != active {
				t.Fatalf("in force: %+v, %+v", got.Residencies, got.Rules().Active)
			}
			writes, version := r.store.order, r.get("db").Status.DeepCopy()
			r.want("db", api.ConditionAccepted, metav1.ConditionFalse, c.reason)
			is := meta.FindStatusCondition(r.get("db").Status.Conditions, api.ConditionPublished)
			if was := meta.FindStatusCondition(version.Conditions, api.ConditionPublished); r.store.order != writes || *is != *was {
				t.Errorf("a second pass changes something: %d writes, %+v", r.store.order-writes, is)
			}
			r.delete("db")
			if r.reconcile("db"); len(r.store.view.Policies) != 0 {
				t.Errorf("after the deletion, the store has %s", r.store.view.Policies[0].ID)
			}
		})
	}
}

func TestARefusedSpecOnlyAddsToThePublishedResidencyRule(t *testing.T) {
	r := newDatabaseRig(t)
	expect := func(europe, west bool, stored int) {
		t.Helper()
		if got := r.inForce().Residencies; denies(got, "eu-west") != europe || denies(got, "us-west") != west || len(r.store.view.Policies) != stored {
			t.Fatalf("%d policies have %+v", len(r.store.view.Policies), got)
		}
	}
	r.apply(noEurope)
	r.apply("reset: [regions]")
	expect(true, false, 1)
	r.apply("residency: {deniedRegions: [us-west]}, reset: [regions]")
	expect(true, true, 2)
	r.want("db", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted, "generation 1 stays in force", "its residency rule applies in every member")
	for _, request := range r.flow.Requests(t.Context()) { // the sweep
		if request.Namespace == r.namespace {
			r.reconcile(request.Name)
			expect(true, true, 2)
		}
	}
	r.store.err = errors.New("away")
	r.apply("residency: {deniedRegions: [us-west]}")
	expect(true, true, 2)
	r.store.err = nil
	r.reconcile("db")
	expect(false, true, 1)
}

func TestAnotherAuthorCanDeleteTheRuleOfARefusedPolicy(t *testing.T) {
	r := newDatabaseRig(t)
	r.apply(noEurope + "regions: [ap-south]")
	if len(r.store.view.Policies) != 1 {
		t.Fatal("the rule is not published")
	}
	r.store.view.Revoked = map[federation.PolicyID]federation.ClusterName{r.store.view.Policies[0].ID: "us-east"}
	r.store.view.Policies = nil
	r.want("db", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonSuperseded)
	r.store.view.Revoked = nil
	if r.reconcile("db"); len(r.store.view.Policies) != 0 {
		t.Error("it is published again")
	}
}

func TestAnUnknownNameInAnOrderHoldsUpOnlyWhatLooksLikeATypingError(t *testing.T) {
	const east = "regions: [us-east]"
	for _, c := range []struct {
		before, after string
		applies       bool
	}{
		{"", "regions: [ap-south, us-east]", true},
		{east, "regions: [ap-south, us-east]", true},
		{east, "regions: [ap-south, us-west]", false},
		{east, "regions: [ap-south, us-west], unlisted: Never", true},
		{"", "clusters: [ap-south, us-east]", true},
		{"", "clusterWeights: [{cluster: ap-south, weight: 1}, {cluster: us-east, weight: 0}]", false},
		{east, east + ", callers: [{from: {regions: [eu-west]}, regions: [ap-south]}]", false},
	} {
		r := newDatabaseRig(t)
		r.apply(c.before)
		r.apply("priority: High, " + c.after)
		conditions := r.get("db").Status.Conditions
		applies := r.inForce().Rules().Priority == federation.PriorityHigh
		if applies != c.applies || meta.IsStatusConditionTrue(conditions, api.ConditionPublished) != applies || !meta.IsStatusConditionFalse(conditions, api.ConditionReady) {
			t.Errorf("from {%s} to {%s}: applies %t, %+v", c.before, c.after, applies, conditions)
		}
	}
}

func TestAMistakeHoldsUpNoFenceAndNoPause(t *testing.T) {
	for _, mistake := range []string{"reset: [regions]", "rollout: {waves: [{clusters: [ap-south]}]}"} {
		r := newDatabaseRig(t)
		for _, paused := range []bool{false, true} {
			r.apply(fmt.Sprintf("active: {cluster: us-east, paused: %t}, %s", paused, mistake))
			got := r.inForce().Rules().Active
			if got.Cluster != "us-east" || got.Paused != paused || !meta.IsStatusConditionFalse(r.get("db").Status.Conditions, api.ConditionAccepted) {
				t.Errorf("with %s: %+v is in force, status %+v", mistake, got, r.get("db").Status.Conditions)
			}
		}
	}
}

// The engine, the store and the manager are real. The cluster is no author, and no controller publishes exports or defaults.
func TestAResidencyRuleBindsItsOwnClusterFromTheFirstTable(t *testing.T) {
	ctrl.SetLogger(logr.Discard())
	r := newDatabaseRig(t)
	r.write(noEurope)
	store := controllertest.NewStore(t)
	e, _ := controllertest.NewEngine(t, 1)
	mgr, err := ctrl.NewManager(kubeConfig, ctrl.Options{
		Scheme: controllertest.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
		Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{r.namespace: {}}},
	})
	if err == nil {
		err = NewController(mgr.GetClient(), &events.FakeRecorder{}, noAuthor{e}).Register(mgr)
	}
	if err != nil {
		t.Fatal(err)
	}
	port := federation.ServicePort{Service: r.service, Port: 5432}
	export := federation.Export{Cluster: "us-west", Service: r.service, Ports: []federation.ExportedPort{{Port: port.Port, Protocol: federation.TCP}}}
	if _, err := store.Member("us-west", "west").PutExport(t.Context(), export); err != nil {
		t.Fatal(err)
	}
	e.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{port: {Port: 20000}})
	store.Join(e, "us-east")
	if e.View().Table.Epoch != 0 {
		t.Error("a table has gone out before the rules were read")
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := mgr.Start(t.Context()); err != nil {
			t.Error(err)
		}
	})
	await := func(region federation.Region, denied bool) {
		t.Helper()
		controllertest.Await(t, fmt.Sprintf("%s to be denied: %t", region, denied), func() bool {
			view := e.View()
			return view.Table.Epoch == 1 && denies(view.Decisions[port].Residencies, region) == denied
		})
	}
	await("eu-west", true)
	controllertest.Await(t, "the status", func() bool { return len(r.get("db").Status.Conditions) > 0 })
	controllertest.Want(t, r.get("db").Status.Conditions, api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted, "applies only in this cluster")

	store.Stop()
	controllertest.Create(t, kube, &mcs.ServiceExport{Namespace: r.namespace, Name: "db", Annotations: map[string]string{api.AnnotationDeniedRegions: "us-west"}})
	await("us-west", true)
	mesh := newMeshFederation()
	mesh.Spec.Defaults = &api.RoutingRules{Residency: &api.Residency{DeniedRegions: []api.RegionName{"ap-south"}}}
	controllertest.Create(t, kube, mesh)
	await("ap-south", true)
	controllertest.Delete(t, kube, mesh)
	await("ap-south", false)
	r.write("residency: {deniedRegions: [sa-east]}")
	await("sa-east", true)
	await("eu-west", false)
}

func newMeshFederation() *api.MeshFederation {
	return &api.MeshFederation{Name: "prod", Spec: api.MeshFederationSpec{
		Federation: "prod", Cluster: api.ClusterIdentity{Name: "us-east", Region: "us-east"}, TrustDomain: "mesh.example.org",
		IssuerRef: api.IssuerReference{Name: "ca"}, Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
		Authority: &api.Authority{Locations: []api.ClusterLocation{{Cluster: "us-east", Region: "us-east"}}},
	}}
}

// noAuthor is an engine whose cluster may not publish policies.
type noAuthor struct{ *engine.Engine }

func (e noAuthor) View() *reconcile.View {
	view := *e.Engine.View()
	view.NoAuthor = true
	return &view
}
