package backup

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
)

// minDrain is the least that a Drain's spec.for may be.
const minDrain = time.Minute

// Put writes a backup into a cluster that has Causeway's namespace and CRDs, and no operator yet. Objects
// that exist stay as they are, except for a policy's active cluster.
func (b *Backup) Put(ctx context.Context, kube client.Client) error {
	r, err := b.Restoration()
	if err != nil {
		return err
	}
	if err := builtinstore.MarkRestored(ctx, kube, namespace, b.Taken); err != nil {
		return err
	}
	// The rules come before the keys: an installation with the keys alone would withdraw them.
	for _, objects := range [][]*unstructured.Unstructured{r.Objects, b.State} {
		for _, o := range objects {
			if err := put(ctx, kube, o.DeepCopy()); err != nil {
				return fmt.Errorf("restoring %s %s: %w", o.GetKind(), client.ObjectKeyFromObject(o), err)
			}
		}
	}
	if err := memory.New(kube, namespace).Keep(ctx, r.savedCopy, b.Proven); err != nil {
		return fmt.Errorf("restoring the saved copy of the policy store: %w", err)
	}
	return nil
}

func put(ctx context.Context, kube client.Client, o *unstructured.Unstructured) error {
	switch o.GetKind() {
	case kindRoutingPolicy:
		return putPolicy(ctx, kube, o)
	case kindDrain:
		if !shorten(o, time.Now()) {
			return nil
		}
	}
	return client.IgnoreAlreadyExists(kube.Create(ctx, o))
}

// shorten leaves a Drain the rest of its time, and reports whether there is any.
func shorten(drain *unstructured.Unstructured, now time.Time) bool {
	began := drain.GetCreationTimestamp()
	drain.SetCreationTimestamp(metav1.Time{})
	text, _, _ := unstructured.NestedString(drain.Object, "spec", "for")
	length, _ := time.ParseDuration(text)
	if _, fixed, _ := unstructured.NestedString(drain.Object, "spec", "from"); fixed || length == 0 {
		return true // its end, if it has one, does not depend on its creation
	}
	left := min(began.Add(length).Sub(now), length)
	return left > 0 && unstructured.SetNestedField(drain.Object, max(left, minDrain).Round(time.Second).String(), "spec", "for") == nil
}

// putPolicy creates a RoutingPolicy with the generation that it had. Its history, its rollout and an undo
// refer to generations: under another one, a version that was rolled back would be in force again.
//
// The API server counts changes of the spec, so the spec alternates with a variant, and ends as it was.
func putPolicy(ctx context.Context, kube client.Client, want *unstructured.Unstructured) error {
	defaulted := want.DeepCopy() // an interrupted run is recognized by the spec as the API server has it
	defaulted.SetName("")
	defaulted.SetGenerateName("restored-")
	if err := kube.Create(ctx, defaulted, client.DryRunAll); err != nil {
		return err
	}
	want.Object["spec"] = defaulted.Object["spec"]
	variant := want.DeepCopy()
	age, _, _ := unstructured.NestedString(want.Object, "spec", "maxRecordAge")
	other := "1m0s"
	if age == other {
		other = "1m1s"
	}
	if err := unstructured.SetNestedField(variant.Object, other, "spec", "maxRecordAge"); err != nil {
		return err
	}
	specAt := func(generation int64) any {
		if (want.GetGeneration()-generation)%2 == 0 {
			return want.DeepCopy().Object["spec"]
		}
		return variant.DeepCopy().Object["spec"]
	}
	have := want.DeepCopy()
	have.Object["spec"] = specAt(1)
	err := kube.Create(ctx, have)
	if apierrors.IsAlreadyExists(err) {
		err = kube.Get(ctx, client.ObjectKeyFromObject(want), have)
		if err == nil && !equality.Semantic.DeepEqual(have.Object["spec"], specAt(have.GetGeneration())) {
			return copyActive(ctx, kube, have, want) // it is not from an interrupted run: somebody has applied it
		}
	}
	for generation := have.GetGeneration() + 1; err == nil && generation <= want.GetGeneration(); generation++ {
		have.Object["spec"] = specAt(generation)
		err = kube.Update(ctx, have)
	}
	return err
}

// copyActive pauses a policy that a sync has brought into the cluster before the restore.
func copyActive(ctx context.Context, kube client.Client, have, want *unstructured.Unstructured) error {
	active, fenced, _ := unstructured.NestedMap(want.Object, "spec", "active")
	if !fenced {
		return nil
	}
	if err := unstructured.SetNestedMap(have.Object, active, "spec", "active"); err != nil {
		return err
	}
	return kube.Update(ctx, have)
}
