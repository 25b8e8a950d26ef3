package policy

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// historic is a fake that keeps earlier versions, and has the one in force that the engine would.
type historic struct{ *fake }

func (h historic) SetPolicy(ctx context.Context, p federation.Policy) (federation.Policy, error) {
	if old := published(&h.view, p.ID); old != nil {
		if p.History = old.History; old.Generation != p.Generation {
			p.History = slices.Insert(slices.Clone(old.History), 0, old.PolicyVersion)
		}
	}
	p, err := h.fake.SetPolicy(ctx, p)
	held := published(&h.view, p.ID)
	held.Version, _, _ = rollout.InForce(p, nil, federation.Member{})
	return p, err
}

func TestNoSyncAfterAnUndoLoosensResidency(t *testing.T) {
	f := newFake()
	r := newRig(t, historic{f})
	sync := func(annotations, regions, age string) {
		t.Helper()
		manifest := &unstructured.Unstructured{}
		err := yaml.Unmarshal(fmt.Appendf(nil, `{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {namespace: %s, name: db, annotations: {%s}},
  spec: {targetRefs: [{name: db}], residency: {allowedRegions: [%s]}, maxRecordAge: %s}}`, r.namespace, annotations, regions, age), manifest)
		if err == nil {
			err = kube.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(manifest), client.FieldOwner("git"), client.ForceOwnership)
		}
		if err != nil {
			t.Fatal(err)
		}
		r.reconcile("db")
	}
	annotate := func(text string) {
		r.edit("db", func(p *api.RoutingPolicy) {
			metav1.SetMetaDataAnnotation(&p.ObjectMeta, api.AnnotationRolloutUndo, text)
		})
	}
	expect := func(after string, age time.Duration) {
		t.Helper()
		r.reconcile("db")
		if got := f.view.Policies[0].Version; got.MaxRecordAge != age || len(got.Residency.AllowedRegions) != 1 {
			t.Errorf("after %s, this is in force: %v", after, got.Words())
		}
	}
	sync("", "eu-west, us-east", "1m0s")
	sync("", "eu-west", "2m0s")
	sync("", "eu-west", "3m0s")
	annotate("3/2")
	expect("the undo", 2*time.Minute)
	sync("", "eu-west", "3m0s")
	expect("a sync", 2*time.Minute)
	annotate("3/1")
	expect("an undo that is refused, and interrupted before it cleans up", 2*time.Minute)
	r.edit("db", func(p *api.RoutingPolicy) { p.Annotations = nil })
	expect("kubectl replace", 3*time.Minute)
	r.delete("db")
	r.reconcile("db")
	sync(api.AnnotationRolloutUndo+": 3/1", "eu-west", "3m0s")
	expect("a prune, and a manifest that has the annotation", 3*time.Minute)
}

func TestNoUndoTakesBackAPromotionAPauseOrACounter(t *testing.T) {
	now := federation.Active{Cluster: "us-west", Promotion: 2, Paused: true}
	for _, was := range []federation.Active{{}, {Cluster: "us-east", Promotion: 1}, {Cluster: "us-west", Promotion: 2}, {Cluster: "us-west", Paused: true}} {
		have := federation.Policy{History: []federation.PolicyVersion{{Generation: 1, Rules: federation.Rules{Active: was}}}}
		have.Generation, have.Active = 2, now
		if _, err := goBack(have, 1); err == nil {
			t.Errorf("an undo goes back to %+v", was)
		}
	}
}
