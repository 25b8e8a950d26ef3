package controllers

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/crds"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/crddeletion"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// startOperator runs a new engine and its controllers, as a restarted pod does.
func (o *operated) startOperator(config *rest.Config) (stop func()) {
	e, stopEngine := controllertest.NewEngine(o.t, 0)
	cfg := RunnerConfig{APIServer: config, Replica: "op-1", LeaseDuration: time.Minute, RenewDeadline: 40 * time.Second, RetryPeriod: 100 * time.Millisecond}
	runner := NewRunner(cfg, Deps{Engine: e, Namespace: api.SystemNamespace, LiftDelay: kept.MinDelay}, slog.New(slog.DiscardHandler))
	o.engine, o.runner = e, runner
	ctx, cancel := context.WithCancel(o.t.Context())
	var running sync.WaitGroup
	o.t.Cleanup(running.Wait)
	running.Go(func() {
		if err := runner.Run(ctx); err != nil {
			o.t.Error(err)
		}
	})
	return func() { cancel(); running.Wait(); stopEngine() }
}

// awaitMissing waits until the operator sends route tables, and the MeshFederation names exactly these kinds as missing.
func (o *operated) awaitMissing(f *api.MeshFederation, resources ...string) {
	o.t.Helper()
	controllertest.Await(o.t, "a leader without "+strings.Join(resources, ", "), func() bool {
		controllertest.Exists(o.t, o.kube, f)
		view, c := o.engine.View(), meta.FindStatusCondition(f.Status.Conditions, "CRDsInstalled")
		if c == nil || !view.Leading || !view.StoreSynced || view.Table.Epoch != view.Epoch || o.runner.Ready() != nil {
			return false
		}
		named := strings.Count(c.Message, "."+api.GroupName) + strings.Count(c.Message, "."+mcs.GroupName)
		unnamed := slices.ContainsFunc(resources, func(r string) bool { return !strings.Contains(c.Message, r+".") })
		return named == len(resources) && !unnamed && (c.Status == metav1.ConditionTrue) == (named == 0) && (named == 0 || strings.Contains(c.Message, "config/crd"))
	})
}

func (o *operated) deleteCRDs(config *rest.Config, names ...string) {
	o.t.Helper()
	definitions := apiextensionsclient.NewForConfigOrDie(config).CustomResourceDefinitions()
	for _, name := range names {
		if err := definitions.Delete(o.t.Context(), name, metav1.DeleteOptions{}); err != nil {
			o.t.Fatal(err)
		}
	}
	for _, name := range names {
		controllertest.Await(o.t, name+" to go", func() bool {
			_, err := crddeletion.Resume(o.t.Context(), definitions, name)
			return apierrors.IsNotFound(err)
		})
	}
}

func (o *operated) drain(name string) *api.Drain {
	o.t.Helper()
	d := &api.Drain{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: api.DrainSpec{Cluster: "us-east", By: "manifest", For: &metav1.Duration{Duration: time.Hour}, Force: true}}
	o.create(d)
	o.await(d, func() []metav1.Condition { return d.Status.Conditions }, api.ConditionActive, api.ReasonDraining)
	controllertest.Await(o.t, name+" to hold", func() bool { return o.drains(name) })
	return d
}

func (o *operated) drains(name string) bool {
	return slices.ContainsFunc(o.engine.View().Drains, func(d reconcile.HeldDrain) bool { return d.ID.Name == name && d.Holds && !d.Ends.IsZero() })
}

func TestAMissingCRDCostsOnlyItsOwnFeature(t *testing.T) {
	t.Parallel()
	testneed.Require(t, testneed.Assets())
	ctrl.SetLogger(logr.Discard())
	server, err := controllertest.Start(controllertest.CertManager)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	o := &operated{scene: &scene{t: t, kube: server.Client, store: controllertest.NewStore(t)}}
	o.prepare()
	install := func(file string, list func() error) {
		controllertest.Apply(t, o.kube, "../config/crd/"+file)
		controllertest.Await(t, file+" to be served", func() bool { return list() == nil })
	}
	installAll := func() {
		if err := crds.Apply(t.Context(), o.kube, func(string, ...any) {}); err != nil {
			t.Fatal(err)
		}
	}

	t.Log("The operator leads with the CRD of MeshFederation alone.")
	install("federation.causeway.dev_meshfederations.yaml", func() error { return o.kube.List(t.Context(), &api.MeshFederationList{}) })
	stop, f := o.startOperator(server.Config), o.federate("prod", "us-east")
	o.awaitMissing(f, "accesspolicies", "drains", "effectivepolicies", "failoverdrills", "routingpolicies", "serviceexports", "serviceimports")

	t.Log("An export needs only its own kind.")
	install("mcs/multicluster.x-k8s.io_serviceexports.yaml", func() error { return o.kube.List(t.Context(), &mcs.ServiceExportList{}) })
	db := mesh.ServiceName{Namespace: o.namespace, Name: "db"}
	o.export(db)
	o.pods(db, 1)

	t.Log("Kinds that are installed later work without a restart.")
	installAll()
	o.awaitMissing(f)
	controllertest.Await(t, "the import", func() bool { return controllertest.Exists(t, o.kube, &mcs.ServiceImport{ObjectMeta: o.meta("db")}) })
	order := &api.RoutingPolicy{ObjectMeta: o.meta("order"), Spec: api.RoutingPolicySpec{
		TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}, RoutingRules: api.RoutingRules{Regions: []api.RegionName{"us-east"}},
	}}
	o.create(order)
	controllertest.Await(t, "the policy", func() bool {
		return controllertest.Exists(t, o.kube, &api.EffectivePolicy{ObjectMeta: o.meta("us-east.order")})
	})
	o.drain("maintenance")
	patch := func(object client.Object, spec string) {
		if err := o.kube.Patch(t.Context(), object, client.RawPatch(types.MergePatchType, []byte(`{"spec":`+spec+`}`))); err != nil {
			t.Fatal(err)
		}
	}
	patch(f, `{"authority":{"locations":[{"cluster":"us-east","region":"us-east"}]}}`)
	controllertest.Await(t, "the location", func() bool { return len(o.engine.View().Locations) > 0 })
	patch(order, `{"residency":{"allowedRegions":["us-east"]}}`)
	o.create(&api.AccessPolicy{ObjectMeta: o.meta("local"), Spec: api.AccessPolicySpec{Allow: []api.AccessRule{{Clusters: []string{"us-east"}}}}})
	restricted := func() bool {
		view := o.engine.View()
		return !view.Access.Rules(db, nil).Admits("eu-west", "") && len(routing.Rule(view.InForce(), db, view.Exports[db]).Residencies) > 0
	}
	observer := o.store.Member("eu-west", "other")
	controllertest.Await(t, "the restrictions in the store", func() bool {
		shared := observer.State().SharedAccess[db]
		return restricted() && len(shared) > 0 && len(shared[0].Policies) > 0 && len(shared[0].Residencies) > 0
	})

	t.Log("Restrictions outlive their CRDs, a restart without them, and their return.")
	o.deleteCRDs(server.Config, "accesspolicies."+api.GroupName, "routingpolicies."+api.GroupName,
		"drains."+api.GroupName, "failoverdrills."+api.GroupName, "effectivepolicies."+api.GroupName, "serviceimports."+mcs.GroupName)
	o.pods(db, 2)
	stop()
	o.startOperator(server.Config)
	o.awaitMissing(f, "accesspolicies", "drains", "effectivepolicies", "failoverdrills", "routingpolicies", "serviceimports")
	o.pods(db, 3)
	installAll()
	o.awaitMissing(f)
	o.gone(o.drain("other"))
	controllertest.Await(t, "the other drain to end", func() bool { return !o.drains("other") })
	if !o.drains("maintenance") || !restricted() {
		t.Fatalf("the drain holds: %t; access and residency hold: %t", o.drains("maintenance"), restricted())
	}

	t.Log("A Drain of its name takes it over.")
	o.gone(o.drain("maintenance"))
	controllertest.Await(t, "the drain to end", func() bool { return !o.drains("maintenance") })
}
