package mesh_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// accidentLimit bounds each wait of a history. It is generous, and no promise.
const accidentLimit = time.Minute

// kubeObject is an object at its path in an API server. It stands in for kubectl where hundreds of runs would cost too much.
type kubeObject struct {
	cluster *testbed.Cluster
	path    string
}

// objectStatus is what Causeway reports on any of its objects.
type objectStatus struct {
	Metadata metav1.ObjectMeta
	Status   struct {
		Conditions []metav1.Condition
		Active     struct{ Phase string }
	}
}

func (o *objectStatus) reason(condition string) string {
	if c := meta.FindStatusCondition(o.Status.Conditions, condition); c != nil {
		return c.Reason
	}
	return ""
}

// reported says that the operator has read the latest spec.
func (o *objectStatus) reported() bool {
	return o != nil && slices.ContainsFunc(o.Status.Conditions, func(c metav1.Condition) bool { return c.ObservedGeneration == o.Metadata.Generation })
}

func (k kubeObject) String() string { return k.path + " in " + k.cluster.Name }

func (k kubeObject) api() rest.Interface { return k.cluster.Client().CoreV1().RESTClient() }

func (k kubeObject) send(ctx context.Context, request *rest.Request) error {
	if err := request.AbsPath(k.path).Do(ctx).Error(); err != nil {
		return fmt.Errorf("writing %s: %w", k, err)
	}
	return nil
}

// apply is `kubectl apply --server-side --force-conflicts`.
func (k kubeObject) apply(ctx context.Context, manifest string) error {
	return k.send(ctx, k.api().Patch(types.ApplyPatchType).Param("fieldManager", "test").Param("force", "true").Body([]byte(manifest)))
}

func (k kubeObject) merge(ctx context.Context, patch string) error {
	return k.send(ctx, k.api().Patch(types.MergePatchType).Body([]byte(patch)))
}

// delete returns when the object is gone.
func (k kubeObject) delete(ctx context.Context) error {
	if err := k.send(ctx, k.api().Delete()); err != nil {
		return err
	}
	return k.await(ctx, "the deletion", func(o *objectStatus) bool { return o == nil })
}

func (k kubeObject) awaitReported(ctx context.Context) error {
	return k.await(ctx, "a status of the latest spec", (*objectStatus).reported)
}

// get returns nil if there is no such object.
func (k kubeObject) get(ctx context.Context) (object *objectStatus, err error) {
	text, err := k.api().Get().AbsPath(k.path).SetHeader("Accept", "application/json").DoRaw(ctx)
	if apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &object)
	return object, err
}

// await reads the object until it is as wanted. ok gets nil if there is none.
func (k kubeObject) await(ctx context.Context, what string, ok func(*objectStatus) bool) error {
	return awaitTrouble(ctx, func() string {
		object, err := k.get(ctx)
		switch {
		case err != nil:
			return fmt.Sprintf("reading %s: %v", k, err)
		case ok(object):
			return ""
		case object == nil:
			return fmt.Sprintf("waiting for %s: there is no %s", what, k)
		}
		return fmt.Sprintf("waiting for %s of %s: it has %+v", what, k, object.Status)
	})
}

// awaitTrouble is eventually for any goroutine: it returns the last trouble.
func awaitTrouble(ctx context.Context, check func() string) error {
	var trouble string
	pauses := wait.Backoff{Duration: 50 * time.Millisecond, Factor: 1.3, Cap: 500 * time.Millisecond, Steps: 20}
	for limit := time.Now().Add(accidentLimit); time.Now().Before(limit) && ctx.Err() == nil; time.Sleep(pauses.Step()) {
		if trouble = check(); trouble == "" {
			return nil
		}
	}
	return fmt.Errorf("after %s: %s", accidentLimit, trouble)
}
