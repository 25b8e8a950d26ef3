package drain

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// kube is a client of a real API server; no controller runs but the one under test.
var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

// fake is an engine with a store that may refuse, in which service shop/checkout has its last
// home in us-east.
type fake struct {
	view    reconcile.View
	err     error
	planErr error
	// otherwise is the plan of a drain that is not of the region us-east.
	otherwise plan.Plan
	written   uint64 // the revision of the last drain in the store
}

func newFake() *fake {
	f := &fake{view: reconcile.View{Self: "eu-west", Configured: true, StoreSynced: true}}
	for _, region := range []federation.Region{"eu-west", "us-east"} {
		f.view.Members = append(f.view.Members, reconcile.MemberView{Member: federation.Member{Name: federation.ClusterName(region), Region: region}})
	}
	return f
}

func (f *fake) Subscribe() (<-chan struct{}, func()) { return nil, func() {} }
func (f *fake) View() *reconcile.View                { v := f.view; return &v }

func (f *fake) Plan(c plan.Change) (plan.Plan, error) {
	if f.planErr != nil {
		return plan.Plan{}, f.planErr
	}
	if c.Drain[0].Region != "us-east" {
		return f.otherwise, nil
	}
	home := plan.Side{Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "us-east"}}}}}
	port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
	return plan.Plan{Services: []plan.Service{{Port: port, Consumers: []plan.Consumer{{Cluster: "eu-west", Before: home}}}}}, nil
}

func (f *fake) SetDrain(_ context.Context, d federation.Drain, known uint64) (federation.Drain, error) {
	if known > 0 && known < f.written {
		return d, policystore.ErrStale
	}
	if f.err == nil {
		_ = f.RemoveDrain(context.Background(), d.ID)
		f.view.Drains = append(f.view.Drains, reconcile.HeldDrain{Drain: d, Holds: true})
	}
	return d, f.err
}

func (f *fake) RemoveDrain(_ context.Context, id federation.PolicyID) error {
	if f.err == nil {
		f.view.Drains = slices.DeleteFunc(slices.Clone(f.view.Drains), func(d reconcile.HeldDrain) bool { return d.ID == id })
	}
	return f.err
}

type rig struct {
	*Controller
	*fake
	t  *testing.T
	at time.Time
}

func newRig(t *testing.T) *rig {
	r := &rig{fake: newFake(), t: t, at: time.Now()}
	r.Controller = NewController(kube, events.NewFakeRecorder(100), r.fake)
	r.Controller.now = func() time.Time { return r.at }
	return r
}

func (r *rig) ask(spec api.DrainSpec) *api.Drain {
	r.t.Helper()
	spec.By = "admin"
	d := &api.Drain{ObjectMeta: metav1.ObjectMeta{GenerateName: "d-"}, Spec: spec}
	controllertest.Create(r.t, kube, d)
	return d
}

func (r *rig) look(d *api.Drain) ctrl.Result {
	r.t.Helper()
	result, err := r.Reconcile(r.t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(d)})
	if err != nil {
		r.t.Fatal(err)
	}
	return result
}

func (r *rig) want(d *api.Drain, status metav1.ConditionStatus, reason string, says ...string) {
	r.t.Helper()
	r.look(d)
	if !controllertest.Exists(r.t, kube, d) {
		r.t.Fatal("the drain is gone")
	}
	controllertest.Want(r.t, d.Status.Conditions, api.ConditionActive, status, reason, says...)
}

func TestADrainHoldsForItsTimeAndTellsWhoAskedAndWhy(t *testing.T) {
	r := newRig(t)
	d := r.ask(api.DrainSpec{Cluster: "eu-west", For: &metav1.Duration{Duration: time.Hour}, Why: "new nodes"})
	r.want(d, metav1.ConditionTrue, api.ReasonDraining, "admin", "eu-west", "new nodes", "1h")
	if len(r.fake.view.Drains) != 1 {
		t.Fatalf("in the store: %+v", r.fake.view.Drains)
	}
	r.at = r.at.Add(time.Hour + time.Minute)
	r.want(d, metav1.ConditionFalse, api.ReasonEnded)
	if len(r.fake.view.Drains) != 0 || d.Status.EndedAt == nil {
		t.Errorf("it still drains: %+v, %+v", r.fake.view.Drains, d.Status)
	}
	r.at = r.at.Add(KeptFor + time.Minute)
	r.look(d)
	r.look(d) // takes off the finalizer
	if controllertest.Exists(t, kube, d) {
		t.Error("it stays for ever")
	}
}

func TestADrainThatLeavesAServiceWithoutAHomeIsRefusedUnlessForced(t *testing.T) {
	r := newRig(t)
	d := r.ask(api.DrainSpec{Region: "us-east"})
	r.want(d, metav1.ConditionFalse, api.ReasonHomeless, "shop/checkout", "force")
	if len(r.fake.view.Drains) != 0 {
		t.Error("it drains all the same")
	}
	forced := r.ask(api.DrainSpec{Region: "us-east", Force: true})
	r.want(forced, metav1.ConditionTrue, api.ReasonDraining)
}

func TestUndrainingTakesItBackOnceTheStoreAnswers(t *testing.T) {
	r := newRig(t)
	d := r.ask(api.DrainSpec{Region: "eu-west"})
	r.look(d)
	controllertest.Delete(t, kube, d)
	r.fake.err = errors.New("away")
	if again := r.look(d); again.RequeueAfter == 0 || !controllertest.Exists(t, kube, d) {
		t.Error("the object went, and the drain stayed")
	}
	r.fake.err = nil
	if r.look(d); controllertest.Exists(t, kube, d) || len(r.fake.view.Drains) != 0 {
		t.Errorf("left: %+v", r.fake.view.Drains)
	}
}

// The first was deleted while the store was away, and the sweep looks only at names without an
// object.
func TestADrainUnderAnEarlierOnesNameHoldsForItself(t *testing.T) {
	r := newRig(t)
	d := r.ask(api.DrainSpec{Cluster: "eu-west"})
	earlier := reconcile.HeldDrain{Drain: federation.Drain{ID: idOf(&r.fake.view, d.Name), Cluster: "us-east", By: "admin"}, Holds: true}
	r.fake.view.Drains = []reconcile.HeldDrain{earlier}
	r.want(d, metav1.ConditionTrue, api.ReasonDraining, "eu-west")
	if got := r.fake.view.Drains; len(got) != 1 || got[0].Cluster != "eu-west" {
		t.Errorf("drained in truth: %+v", got)
	}
	r.fake.view.Drains[0].Holds, r.fake.view.Drains[0].Why = false, "256 other drains hold, and no more may"
	r.want(d, metav1.ConditionFalse, api.ReasonPending, "256 other")

	refused := r.ask(api.DrainSpec{Region: "us-east"})
	earlier.ID = idOf(&r.fake.view, refused.Name)
	r.fake.view.Drains = []reconcile.HeldDrain{earlier}
	r.want(refused, metav1.ConditionFalse, api.ReasonHomeless)
	if got := r.fake.view.Drains; len(got) != 0 {
		t.Errorf("it is refused, and the earlier one drains on: %+v", got)
	}
}

func TestADrainAskedForWhileTheLeaderChangesBeginsAfterwards(t *testing.T) {
	r := newRig(t)
	d := r.ask(api.DrainSpec{Cluster: "eu-west"})
	for _, r.fake.planErr = range []error{engine.ErrNotLeading, engine.ErrNotDecided} {
		r.want(d, metav1.ConditionUnknown, api.ReasonPending, "waits")
	}
	r.fake.planErr = nil
	r.want(d, metav1.ConditionTrue, api.ReasonDraining)
}

func TestADrainAskedForTogetherWithAnotherOneIsPlannedAgain(t *testing.T) {
	r := newRig(t)
	r.fake.view.Revision, r.fake.written = 7, 8 // another cluster's, which no round has seen yet
	d := r.ask(api.DrainSpec{Region: "eu-west"})
	r.want(d, metav1.ConditionUnknown, api.ReasonPending, "another drain")
	r.want(r.ask(api.DrainSpec{Region: "eu-west", Force: true}), metav1.ConditionTrue, api.ReasonDraining)
	r.fake.view.Revision = 8
	r.want(d, metav1.ConditionTrue, api.ReasonDraining)
}

func TestADrainOfNowhereOrWithoutAuthorityIsRefused(t *testing.T) {
	r := newRig(t)
	r.want(r.ask(api.DrainSpec{Region: "us-esat"}), metav1.ConditionFalse, api.ReasonUnknownPlace, "us-esat")
	r.fake.err = policystore.ErrForbidden
	r.want(r.ask(api.DrainSpec{Region: "eu-west"}), metav1.ConditionFalse, api.ReasonForbidden, "policy store")
	r.fake.err, r.fake.view.NoAuthor = nil, true
	d := r.ask(api.DrainSpec{Region: "eu-west"})
	if r.want(d, metav1.ConditionFalse, api.ReasonForbidden, "no author"); len(r.fake.view.Drains) != 0 {
		t.Error("it drains all the same")
	}
}

// Authority that comes weeks later must not begin a drain that nobody waits for any more.
func TestADrainRefusedForWantOfAuthorityDoesNotBeginWhenAuthorityComes(t *testing.T) {
	r := newRig(t)
	r.fake.err = policystore.ErrForbidden
	byStore := r.ask(api.DrainSpec{Region: "eu-west"})
	r.look(byStore)
	r.fake.err, r.fake.view.NoAuthor = nil, true
	bySpec := r.ask(api.DrainSpec{Region: "eu-west"})
	r.look(bySpec)
	r.fake.view.NoAuthor = false
	for _, d := range []*api.Drain{byStore, bySpec} {
		r.want(d, metav1.ConditionFalse, api.ReasonForbidden, "create the Drain in a cluster")
	}
	if len(r.fake.view.Drains) != 0 {
		t.Errorf("drained with nobody there: %+v", r.fake.view.Drains)
	}
}
