package publish_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// kube is a client of a real API server; no controller runs.
var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

// rig is a flow for one Drain, with a store that holds its value or not.
type rig struct {
	t    *testing.T
	flow *publish.Flow[*api.Drain]
	key  types.NamespacedName
	view reconcile.View
	now  time.Time

	stored       bool
	removeErr    error
	statusWrites int
	logLines     int
}

func newRig(t *testing.T, name string) *rig {
	t.Helper()
	r := &rig{t: t, key: types.NamespacedName{Name: name}, view: reconcile.View{Self: "eu-west", Configured: true, StoreSynced: true}, now: time.Now()}
	r.flow = publish.New(r.kind(), publish.Deps{
		Client: kube, Events: events.NewFakeRecorder(10),
		View: func() *reconcile.View { return &r.view }, Now: func() time.Time { return r.now },
	})
	return r
}

func (r *rig) kind() publish.Kind[*api.Drain] {
	remove := func() error {
		r.stored = r.stored && r.removeErr != nil
		return r.removeErr
	}
	return publish.Kind[*api.Drain]{
		New:        func() *api.Drain { return &api.Drain{} },
		NewList:    func() client.ObjectList { return &api.DrainList{} },
		Conditions: func(d *api.Drain) []metav1.Condition { return d.Status.Conditions },
		Publish: func(_ context.Context, _ *reconcile.View, d *api.Drain) (ctrl.Result, error) {
			if !slices.Contains(r.get().Finalizers, api.Finalizer) {
				r.t.Error("published before the object had the finalizer")
			}
			r.stored = true
			condition.True(&d.Status.Conditions, api.ConditionActive, api.ReasonDraining, "published", d.Generation)
			return ctrl.Result{}, nil
		},
		StatusWritten: func(_, _ *api.Drain) { r.statusWrites++ },
		Withdraw:      func(context.Context, *reconcile.View, *api.Drain) error { return remove() },
		NotWithdrawn: func(d *api.Drain, message string) {
			condition.True(&d.Status.Conditions, api.ConditionActive, api.ReasonNotWithdrawn, message, d.Generation)
		},
		Stored: func(*reconcile.View) []types.NamespacedName {
			if !r.stored {
				return nil
			}
			return []types.NamespacedName{r.key}
		},
		Remove: func(context.Context, *reconcile.View, types.NamespacedName) error { return remove() },
	}
}

// publish creates the object and reconciles it.
func (r *rig) publish() {
	r.t.Helper()
	controllertest.Create(r.t, kube, &api.Drain{ObjectMeta: metav1.ObjectMeta{Name: r.key.Name}, Spec: api.DrainSpec{Region: "us-east", By: "a test"}})
	r.reconcile()
}

func (r *rig) delete() {
	r.t.Helper()
	if err := kube.Delete(r.t.Context(), r.get()); err != nil {
		r.t.Fatal(err)
	}
}

// get returns nil if the object has gone.
func (r *rig) get() *api.Drain {
	r.t.Helper()
	var d api.Drain
	if err := kube.Get(r.t.Context(), r.key, &d); apierrors.IsNotFound(err) {
		return nil
	} else if err != nil {
		r.t.Fatal(err)
	}
	return &d
}

// reconcile returns when the flow wants to be called again.
func (r *rig) reconcile() time.Duration {
	r.t.Helper()
	ctx := log.IntoContext(r.t.Context(), funcr.New(func(_, line string) {
		if strings.Contains(line, "stays in force") {
			r.logLines++
		}
	}, funcr.Options{}))
	result, err := r.flow.Reconcile(ctx, ctrl.Request{NamespacedName: r.key})
	if err != nil {
		r.t.Fatal(err)
	}
	return result.RequeueAfter
}

func TestAnUnchangedStatusIsNotWrittenAgain(t *testing.T) {
	r := newRig(t, "unchanged")
	r.publish()
	version := r.get().ResourceVersion
	r.reconcile()
	if !r.stored || r.statusWrites != 1 || r.get().ResourceVersion != version {
		t.Errorf("stored: %t, status writes: %d, want one", r.stored, r.statusWrites)
	}
}

func TestAnObjectStaysWhileItsRemovalIsForbidden(t *testing.T) {
	r := newRig(t, "forbidden")
	r.publish()
	r.delete()
	r.removeErr, r.now = policystore.ErrForbidden, r.now.Add(time.Hour)
	if again := r.reconcile(); again != finalizer.ForbiddenRetry || !condition.Because(r.get().Status.Conditions, api.ConditionActive, api.ReasonNotWithdrawn) {
		t.Errorf("again after %s, status %+v", again, r.get().Status)
	}
	r.removeErr = nil
	if r.reconcile(); r.stored || r.get() != nil {
		t.Errorf("once allowed: stored: %t, object: %v", r.stored, r.get())
	}
}

func TestTheSweepRemovesWhatAnUnreachableStoreKept(t *testing.T) {
	r := newRig(t, "unreachable")
	r.publish()
	r.delete()
	r.removeErr, r.now = errors.New("no connection"), r.now.Add(2*finalizer.WithdrawWithin)
	if r.reconcile(); r.get() != nil {
		t.Fatal("the object waits for the store beyond finalizer.WithdrawWithin")
	}
	if !slices.Contains(r.flow.Requests(t.Context()), ctrl.Request{NamespacedName: r.key}) {
		t.Error("the value without an object is not among the requests")
	}
	if again := r.reconcile(); again != finalizer.Retry {
		t.Errorf("unreachable: again after %s", again)
	}
	r.removeErr = policystore.ErrForbidden
	r.reconcile()
	if again := r.reconcile(); again != finalizer.ForbiddenRetry || r.logLines != 1 {
		t.Errorf("forbidden twice: again after %s, logged %d times", again, r.logLines)
	}
	r.removeErr = nil
	if again := r.reconcile(); again != 0 || r.stored {
		t.Errorf("reachable: again after %s, stored: %t", again, r.stored)
	}
}

func TestNothingIsRemovedUnderANameThatAnotherClusterHolds(t *testing.T) {
	r := newRig(t, "conflict")
	r.publish()
	r.delete()
	r.view.NameConflict = "held by another cluster"
	r.reconcile() // the deletion
	r.reconcile() // the sweep
	if !r.stored || r.get() != nil {
		t.Errorf("stored: %t, object: %v", r.stored, r.get())
	}
}
