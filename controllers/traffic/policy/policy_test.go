package policy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// kube is a client of a real API server; no controller runs but the one under test.
var (
	kube       client.Client
	kubeConfig *rest.Config
)

func TestMain(m *testing.M) {
	testneed.RequireForPackage(testneed.Assets())
	server, err := controllertest.Start(controllertest.Causeway, controllertest.MCS)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer func() { _ = server.Stop() }()
	kube, kubeConfig = server.Client, server.Config
	m.Run()
}

// fake is an engine with a store that may refuse.
type fake struct {
	view  reconcile.View
	err   error
	order uint64
}

func newFake() *fake {
	v := view()
	v.Configured, v.StoreSynced, v.Store = true, true, reconcile.StoreStatus{Connected: true, Message: "all is well"}
	return &fake{view: *v}
}

func (f *fake) Subscribe() (<-chan struct{}, func()) { return nil, func() {} }
func (f *fake) View() *reconcile.View                { v := f.view; return &v }

func (f *fake) SetPolicy(_ context.Context, p federation.Policy) (federation.Policy, error) {
	if f.err != nil {
		return p, f.err
	}
	f.order++
	p.Order, p.Revision = f.order, 100+f.order
	if old := published(&f.view, p.ID); old != nil {
		p.Order = old.Order
	}
	f.drop(p.ID)
	f.view.Policies = append(f.view.Policies, hold(p))
	return p, nil
}

func (f *fake) RemovePolicy(_ context.Context, id federation.PolicyID) error {
	if f.err != nil {
		return f.err
	}
	f.drop(id)
	return nil
}

func (f *fake) drop(id federation.PolicyID) {
	f.view.Policies = slices.DeleteFunc(slices.Clone(f.view.Policies), func(p *reconcile.HeldPolicy) bool { return p.ID == id })
}

// rig is a controller on a namespace of its own.
type rig struct {
	*Controller
	t         *testing.T
	namespace string
	at        time.Time
}

func newRig(t *testing.T, e Engine) *rig {
	t.Helper()
	r := &rig{t: t, namespace: controllertest.Namespace(t, kube, "shop"), at: time.Now()}
	r.use(e, events.NewFakeRecorder(100))
	return r
}

// use gives the rig a new controller.
func (r *rig) use(e Engine, recorder events.EventRecorder) {
	r.Controller = NewController(kube, recorder, e)
	r.now = func() time.Time { return r.at }
}

func (r *rig) create(name string, regions ...api.RegionName) {
	r.t.Helper()
	controllertest.Create(r.t, kube, &api.RoutingPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: name},
		Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "checkout"}}, RoutingRules: api.RoutingRules{Regions: regions}},
	})
}

func (r *rig) edit(name string, change func(*api.RoutingPolicy)) {
	r.t.Helper()
	p := r.get(name)
	change(p)
	if err := kube.Update(r.t.Context(), p); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) order(name string, regions ...api.RegionName) {
	r.t.Helper()
	r.edit(name, func(p *api.RoutingPolicy) { p.Spec.Regions = regions })
}

func (r *rig) delete(name string) {
	r.t.Helper()
	controllertest.Delete(r.t, kube, &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: name}})
}

// get returns nil if there is none.
func (r *rig) get(name string) *api.RoutingPolicy {
	r.t.Helper()
	p := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: name}}
	if !controllertest.Exists(r.t, kube, p) {
		return nil
	}
	return p
}

func (r *rig) reconcile(name string) ctrl.Result {
	r.t.Helper()
	result, err := r.Reconcile(r.t.Context(), ctrl.Request{NamespacedName: client.ObjectKey{Namespace: r.namespace, Name: name}})
	if err != nil {
		r.t.Fatal(err)
	}
	return result
}

// want reconciles and checks one condition.
func (r *rig) want(name, kind string, status metav1.ConditionStatus, reason string, says ...string) {
	r.t.Helper()
	r.reconcile(name)
	controllertest.Want(r.t, r.get(name).Status.Conditions, kind, status, reason, says...)
}

// inStore is the policy as the engine shows it, its regions joined.
func (r *rig) inStore(name string) string {
	v := r.engine.View()
	p := published(v, federation.PolicyID{Origin: v.Self, Namespace: r.namespace, Name: name})
	if p == nil {
		return ""
	}
	return fmt.Sprint(p.Regions)
}

func TestPolicyIsPublishedOnceWithItsPlace(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east", "us-west")
	r.want("order", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted)
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished, "revision 101")
	if s := r.get("order").Status; s.Order != 1 || s.Revision != 101 || s.PublishedGeneration != 1 || f.order != 1 {
		t.Errorf("status %+v after %d writes", s, f.order)
	}
}

func TestVersionThatWasJustPublishedIsShownAndNotYetInForce(t *testing.T) {
	r := newRig(t, newFake())
	r.create("order", "us-east")
	r.reconcile("order")
	if h := r.get("order").Status.History; len(h) != 1 || h[0].InForce {
		t.Errorf("the first version: %+v", h)
	}
	r.reconcile("order")
	r.order("order", "us-west")
	r.reconcile("order")
	if h := r.get("order").Status.History; len(h) != 1 || h[0].Generation != 2 || h[0].InForce {
		t.Errorf("the second version: %+v", h)
	}
	r.reconcile("order")
	if h := r.get("order").Status.History; len(h) != 1 || !h[0].InForce {
		t.Errorf("once the store has told: %+v", h)
	}
}

func TestRefusedOrderLeavesTheLastGoodOneInForce(t *testing.T) {
	r := newRig(t, newFake())
	r.create("order", "us-east")
	r.reconcile("order")
	r.order("order", "us-esat", "us-west")
	r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonUnknownRegion, `"us-esat"`, "known: eu-west, us-east, us-west")
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted, "generation 1 stays in force")
	if got := r.inStore("order"); got != "[us-east]" {
		t.Errorf("in the store stands %s", got)
	}
	if s := r.get("order").Status; s.PublishedGeneration != 1 || s.ObservedGeneration != 2 {
		t.Errorf("status %+v", s)
	}
	r.order("order", "us-west")
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
	if got := r.inStore("order"); got != "[us-west]" {
		t.Errorf("after the correction the store holds %s", got)
	}
}

func TestNewPolicyWithAnUnknownRegionIsNotPublished(t *testing.T) {
	r := newRig(t, newFake())
	r.create("order", "nowhere")
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted)
	if got := r.inStore("order"); got != "" {
		t.Errorf("in the store stands %s", got)
	}
}

func TestPolicyWhoseRegionLeftIsStillShownAsPublished(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-west")
	r.reconcile("order")
	f.view.Members = slices.DeleteFunc(slices.Clone(f.view.Members), func(m reconcile.MemberView) bool { return m.Region == "us-west" })
	r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonUnknownRegion)
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
}

func TestLaterPolicyNamesTheWinnerAndTheSameOrderIsNoConflict(t *testing.T) {
	r := newRig(t, newFake())
	r.create("first", "us-east")
	r.create("second", "us-west")
	r.create("third", "us-east")
	r.reconcile("first")
	r.want("second", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonConflict, `"checkout"`, "eu-west:"+r.namespace+"/first", "order 1")
	r.want("second", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
	r.want("first", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted)
	r.want("third", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted)
}

func TestUndoAndPauseReachTheStore(t *testing.T) {
	r := newRig(t, newFake())
	r.create("order", "us-east")
	r.reconcile("order")
	annotate := func(key, value string) {
		t.Helper()
		p := r.get("order")
		p.Annotations = map[string]string{key: value}
		if err := kube.Update(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	inStore := func() federation.Policy {
		v := r.engine.View()
		return published(v, federation.PolicyID{Origin: v.Self, Namespace: r.namespace, Name: "order"}).Policy
	}
	annotate(api.AnnotationRolloutHold, "true")
	if r.reconcile("order"); !inStore().Hold {
		t.Error("a pause was not published")
	}
	annotate(api.AnnotationRolloutUndo, "1/9")
	r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonInvalid, "generation 9 is not in the history")
	if got := r.get("order").Status.RefusedUndo; got != 9 {
		t.Errorf("status.refusedUndo is %d", got)
	}
	if p := inStore(); p.Undo != 0 || !p.Hold {
		t.Errorf("what was refused reached the store: %+v", p)
	}
}

// What is in force must be stoppable, whatever the newest spec says.
func TestPauseAndUndoReachTheStoreThoughTheNewestSpecIsRefused(t *testing.T) {
	for name, spoil := range map[string]func(*rig, *fake){
		"a region has left": func(_ *rig, f *fake) {
			f.view.Members = slices.DeleteFunc(slices.Clone(f.view.Members), func(m reconcile.MemberView) bool { return m.Region == "us-west" })
		},
		"the correction has a typo": func(r *rig, _ *fake) { r.order("order", "us-esat") },
	} {
		f := newFake()
		r := newRig(t, f)
		r.create("order", "us-east")
		r.reconcile("order")
		r.order("order", "us-west")
		r.reconcile("order")
		held := published(&f.view, idOf(&f.view, client.ObjectKey{Namespace: r.namespace, Name: "order"}))
		held.History = []federation.PolicyVersion{{Generation: 1, Targets: held.Targets}}
		spoil(r, f)
		p := r.get("order")
		p.Annotations = map[string]string{api.AnnotationRolloutHold: "true", api.AnnotationRolloutUndo: fmt.Sprintf("%d/1", p.Generation)}
		if err := kube.Update(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonUnknownRegion)
		got := published(&f.view, held.ID)
		if !got.Hold || got.Undo != 1 || fmt.Sprint(got.Regions) != "[us-west]" || got.Observed != 2 {
			t.Errorf("%s: in the store stands %+v", name, got.Policy)
		}
		writes := f.order
		if r.reconcile("order"); f.order != writes {
			t.Errorf("%s: it is written again and again", name)
		}
		f.view.Members = append(f.view.Members, reconcile.MemberView{Member: federation.Member{Name: "new", Region: "us-esat"}}, reconcile.MemberView{Member: federation.Member{Name: "back", Region: "us-west"}})
		r.reconcile("order")
		if got := published(&f.view, held.ID); got.Undo != 1 || got.Observed != p.Generation {
			t.Errorf("%s: once its region is there, the store has %+v", name, got.Policy)
		}
	}
}

func TestStatusOfAPolicyThatTheStoreHasLostSaysThatNothingIsInForce(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-west")
	r.reconcile("order")
	f.drop(idOf(&f.view, client.ObjectKey{Namespace: r.namespace, Name: "order"}))
	f.view.Members = f.view.Members[1:] // the region that it names
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted)
	s := r.get("order").Status
	if c := meta.FindStatusCondition(s.Conditions, api.ConditionPublished); s.PublishedGeneration != 0 || s.Revision != 0 || s.Order != 0 || strings.Contains(c.Message, "in force") {
		t.Errorf("%+v", s)
	}
}

func TestMissingTargetIsAWarningOnly(t *testing.T) {
	r := newRig(t, newFake())
	r.create("order", "us-east")
	r.want("order", api.ConditionResolvedRefs, metav1.ConditionFalse, api.ReasonTargetNotFound, `"checkout"`, r.namespace)
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
	controllertest.Create(t, kube, &mcs.ServiceImport{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "checkout"},
		Spec:       mcs.ServiceImportSpec{Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Port: 80, Protocol: corev1.ProtocolTCP}}},
	})
	r.want("order", api.ConditionResolvedRefs, metav1.ConditionTrue, api.ReasonResolvedRefs)
}

// To refuse it would keep a looser residency in force; to say nothing lets data through.
func TestResidencyOfAMistypedPlaceIsPublishedWithAWarning(t *testing.T) {
	f := newFake()
	f.view.Locations = map[federation.ClusterName]federation.Location{"us-west": {Region: "us-west", Jurisdiction: "US"}}
	r := newRig(t, f)
	for name, asks := range map[string]api.Residency{
		`region "us-wset"`:  {DeniedRegions: []api.RegionName{"us-wset"}},
		`jurisdiction "us"`: {DeniedJurisdictions: []api.JurisdictionName{"us"}},
	} {
		p := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, GenerateName: "data-"},
			Spec: api.RoutingPolicySpec{TargetSelector: &api.TargetSelector{}, RoutingRules: api.RoutingRules{Residency: &asks}}}
		controllertest.Create(t, kube, p)
		r.want(p.Name, api.ConditionResolvedRefs, metav1.ConditionFalse, api.ReasonUnknownPlace, name)
		r.want(p.Name, api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
	}
}

func TestPolicyWaitsForAMeshFederation(t *testing.T) {
	f := newFake()
	f.view = reconcile.View{}
	r := newRig(t, f)
	r.create("order", "us-east")
	r.want("order", api.ConditionAccepted, metav1.ConditionUnknown, api.ReasonPending)
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotConfigured)
	r.delete("order")
	r.reconcile("order")
	if r.get("order") != nil {
		t.Error("a policy that was never published cannot be deleted")
	}
}

func TestUnreachableStoreIsToldAndTriedAgain(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east")
	f.err, f.view.Store = errors.New("deadline exceeded"), reconcile.StoreStatus{Reason: "Unreachable", Message: "nobody answers at 10.0.0.1"}
	if got := r.reconcile("order"); got.RequeueAfter != finalizer.Retry {
		t.Errorf("it is not tried again: %+v", got)
	}
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonStoreUnreachable, "nobody answers at 10.0.0.1", "tried again")
	r.want("order", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted)
	f.err, f.view.Store = nil, reconcile.StoreStatus{Connected: true}
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
}

func TestStoreThatWasNotReadYetDecidesNothing(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	f.view.StoreSynced, f.view.Members = false, nil
	r.create("order", "us-east")
	r.want("order", api.ConditionAccepted, metav1.ConditionUnknown, api.ReasonPending, "regions")
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonStoreUnreachable)
}

func TestErrorOfAStoreThatAnswersIsTheOneTold(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east")
	f.err = errors.New("this cluster is not registered yet")
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonStoreUnreachable, "not registered yet")
}

func TestPolicyThatTheStoreRefusesIsInvalid(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east")
	f.err = fmt.Errorf("put_policy: %w", policystore.ErrTooLarge)
	r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonInvalid, "too large")
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted)
}

func TestDeletedPolicyIsWithdrawnBeforeItGoes(t *testing.T) {
	r := newRig(t, newFake())
	r.create("order", "us-east")
	r.create("other", "us-east")
	r.reconcile("order")
	r.reconcile("other")
	r.delete("order")
	r.reconcile("order")
	if r.get("order") != nil || r.inStore("order") != "" || r.inStore("other") == "" {
		t.Errorf("object %v, in the store %q, the other one %q", r.get("order"), r.inStore("order"), r.inStore("other"))
	}
}

func TestDeletionWaitsForTheStoreOnlySoLongAndTheSweepFollows(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east")
	r.create("other", "us-east")
	r.reconcile("order")
	r.reconcile("other")
	f.err = errors.New("away")
	r.delete("order")
	r.at = r.get("order").DeletionTimestamp.Time
	if got := r.reconcile("order"); got.RequeueAfter != finalizer.Retry || r.get("order") == nil {
		t.Fatalf("let go at once: %+v", got)
	}
	r.at = r.at.Add(finalizer.WithdrawWithin - time.Millisecond)
	r.reconcile("order")
	if r.get("order") == nil {
		t.Fatal("let go before the time")
	}
	r.at = r.at.Add(time.Millisecond)
	r.reconcile("order")
	if r.get("order") != nil {
		t.Fatal("still there after finalizer.WithdrawWithin")
	}
	if r.reconcile("order").RequeueAfter != finalizer.Retry || r.inStore("order") == "" {
		t.Error("the sweep does not wait for the store")
	}
	f.err = nil
	for _, request := range r.flow.Requests(t.Context()) { // what every look does
		if request.Namespace == r.namespace {
			r.reconcile(request.Name)
		}
	}
	if r.inStore("order") != "" || r.inStore("other") == "" {
		t.Errorf("after the sweep: %q and the other one %q", r.inStore("order"), r.inStore("other"))
	}
}

func TestDeletedPolicyThatMayNotBeTakenBackStaysAndSaysSoOnce(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	recorder := events.NewFakeRecorder(10)
	r.create("order", "us-east")
	r.reconcile("order")
	r.use(f, recorder)
	f.err = fmt.Errorf("delete_policy: %w", policystore.ErrForbidden)
	r.delete("order")
	r.at = r.get("order").DeletionTimestamp.Add(time.Hour)
	r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonNotWithdrawn, "still in force", "--author")
	if got := r.reconcile("order"); got.RequeueAfter != finalizer.ForbiddenRetry || r.get("order") == nil {
		t.Errorf("its object is let go: %+v", got)
	}
	if n := len(recorder.Events); n != 1 {
		t.Errorf("%d events tell of it, want one", n)
	}
	f.err = nil
	r.reconcile("order")
	if r.get("order") != nil || r.inStore("order") != "" {
		t.Error("with the right given back it does not go")
	}
}

func TestNothingIsSweptBeforeTheStoreWasRead(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	if _, err := f.SetPolicy(t.Context(), federation.Policy{ID: federation.PolicyID{Origin: "eu-west", Namespace: r.namespace, Name: "order"}}); err != nil {
		t.Fatal(err)
	}
	f.view.StoreSynced = false
	r.reconcile("order")
	if len(f.view.Policies) != 1 {
		t.Error("a policy was removed on account of a store that was not read")
	}
}

func TestStoreAwayAndBackPublishesWhatWaited(t *testing.T) {
	store := controllertest.NewStore(t)
	e, _ := controllertest.NewEngine(t, 1)
	store.Join(e, "us-east")
	r := newRig(t, e)
	r.create("order", "us-east")
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
	controllertest.Await(t, "the policy to come back", func() bool { return r.inStore("order") == "[us-east]" })
	west := store.Member("us-west", "uid-west")
	controllertest.Await(t, "the other region", func() bool { return len(e.View().Members) == 2 })
	store.Stop()
	controllertest.Await(t, "the loss to be seen", func() bool { return !e.View().Store.Connected })
	r.order("order", "us-west", "us-east")
	r.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonStoreUnreachable, store.Endpoint())
	if got := r.inStore("order"); got != "[us-east]" {
		t.Errorf("with the store away %s is in force", got)
	}
	store.Start()
	controllertest.Await(t, "the new order to be in force", func() bool { r.reconcile("order"); return r.inStore("order") == "[us-west us-east]" })
	r.want("order", api.ConditionPublished, metav1.ConditionTrue, api.ReasonPublished)
	controllertest.Await(t, "us-west to hear of it", func() bool {
		p := west.State().Policies
		return len(p) == 1 && p[0].Order == 1 && slices.Equal(p[0].Regions, []federation.Region{"us-west", "us-east"})
	})
}

func TestPolicyOfTheClusterThatHoldsOurNameIsNotOurs(t *testing.T) {
	store := controllertest.NewStore(t)
	other := store.Member("us-east", "uid-of-another")
	r0 := newRig(t, newFake())
	_, err := other.PutPolicy(t.Context(), federation.Policy{
		ID: federation.PolicyID{Origin: "us-east", Namespace: r0.namespace, Name: "order"},
		PolicyVersion: federation.PolicyVersion{
			Generation: 1, Targets: []federation.ServiceName{{Namespace: r0.namespace, Name: "checkout"}},
			Rules: federation.Rules{Regions: []federation.Region{"us-east"}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	e, _ := controllertest.NewEngine(t, 1)
	store.Join(e, "us-east")
	r0.use(e, events.NewFakeRecorder(100))
	controllertest.Await(t, "the other one's policy", func() bool { return r0.inStore("order") != "" })
	r0.create("order", "us-east")
	r0.want("order", api.ConditionPublished, metav1.ConditionFalse, api.ReasonStoreUnreachable, "uid-of-another")
	if s := r0.get("order").Status; s.Order != 0 || s.PublishedGeneration != 0 {
		t.Errorf("the other cluster's policy is shown as ours: %+v", s)
	}
	r0.delete("order")
	r0.reconcile("order")
	if r0.get("order") != nil {
		t.Error("the deletion waits for a store that holds nothing of ours")
	}
	r0.reconcile("order") // the sweep
	if len(other.State().Policies) != 1 {
		t.Error("the other cluster's policy was removed")
	}
}

func TestPolicyOfAnAuthorWithoutAuthorityIsForbidden(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	f.view.NoAuthor = true // our own belief
	r.create("own", "us-east")
	r.want("own", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonForbidden, "no author", "eu-west")
	if r.inStore("own") != "" {
		t.Error("it is published all the same")
	}
	f.view.NoAuthor, f.err = false, fmt.Errorf("put_policy: %w", policystore.ErrForbidden) // the store's word
	r.create("stores", "us-east")
	r.want("stores", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonForbidden, "policy store")
	r.want("stores", api.ConditionPublished, metav1.ConditionFalse, api.ReasonNotAccepted)
}

func TestPolicyForANamespaceSaysWhichNarrowerOnesDecide(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	checkout, cart := federation.ServiceName{Namespace: r.namespace, Name: "checkout"}, federation.ServiceName{Namespace: r.namespace, Name: "cart"}
	f.view.Exports = map[federation.ServiceName][]federation.Export{checkout: {{Order: 1}}, cart: {{Order: 2}}}
	r.create("one", "us-east")
	r.reconcile("one")
	controllertest.Create(t, kube, &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "all"},
		Spec: api.RoutingPolicySpec{TargetSelector: &api.TargetSelector{}, RoutingRules: api.RoutingRules{Regions: []api.RegionName{"us-west"}}}})
	r.want("all", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted, "checkout", "/one")
	delete(f.view.Exports, cart)
	r.want("all", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonConflict, "more specific", "/one")
}
