package policyadopt_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/authortest"
	"github.com/causeway-mesh/causeway/cmd/internal/policyadopt"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

func adopt(in *authortest.Cluster, origin string) (string, error) {
	return in.Run(func(ctx context.Context, a amend.Author) error {
		return policyadopt.Adopt(ctx, a, policyadopt.Target{Title: "shop/db", Origin: origin})
	})
}

func refusesDeletion(t *testing.T, in *authortest.Cluster, target policyadopt.Target, why string) {
	t.Helper()
	out, _ := in.Run(func(ctx context.Context, a amend.Author) error { return policyadopt.Delete(ctx, a, target, true) })
	authortest.Says(t, out, "nothing was deleted", why)
}

// restless changes the object before each patch, as an operator does that writes its status all the time.
type restless struct{ client.Client }

func (c restless) Patch(ctx context.Context, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
	touch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{"after":%q}}}`, o.GetResourceVersion()))
	if err := c.Client.Patch(ctx, o.DeepCopyObject().(client.Object), touch); err != nil {
		return err
	}
	return c.Client.Patch(ctx, o, patch, opts...)
}

func TestARequestLosesNoRaceWithOtherWriters(t *testing.T) {
	t.Parallel()
	w := authortest.New(t, kube)
	out, err := w.West.Run(func(ctx context.Context, a amend.Author) error {
		a.Kube = restless{a.Kube}
		_, err := a.Amend(ctx, federation.Amendment{Revoke: []federation.Revocation{{Origin: "eu-west", Namespace: "shop", Name: "db"}}})
		return err
	})
	if err != nil {
		t.Error(out)
	}
}

func TestAnAdoptionLoosensNothing(t *testing.T) {
	t.Parallel()
	const manifest = "active: {cluster: us-east, promotion: 4, lease: 5s}, residency: {deniedRegions: [eu-west]}"
	w := authortest.New(t, kube)
	w.Europe.Apply(manifest, api.ReasonAccepted)
	w.AwaitServing(w.East)
	openings := w.East.Openings.Load() + w.West.Openings.Load() + w.Europe.Openings.Load()
	refusesDeletion(t, w.West, policyadopt.Target{Title: "shop/db"}, "no other policy has its promotion 4")

	for rules, why := range map[string]string{
		"active: {cluster: us-east, promotion: 4, lease: 5s}":                                        "another residency rule",
		"active: {cluster: us-east, promotion: 3, lease: 5s}, residency: {deniedRegions: [eu-west]}": "another active cluster",
	} {
		if err := w.West.Sync(t.Context(), rules); err != nil {
			t.Fatal(err)
		}
		out, _ := adopt(w.West, "eu-west")
		authortest.Says(t, out, why)
	}
	w.West.Prune()

	_, err := w.West.Run(func(ctx context.Context, a amend.Author) error {
		ctx, interrupt := context.WithCancel(ctx)
		defer interrupt()
		a.Say = func(string, ...any) { interrupt() } // its first line tells of the copy
		return policyadopt.Adopt(ctx, a, policyadopt.Target{Title: "shop/db"})
	})
	if err == nil {
		t.Error("an interrupted adoption has no error")
	}
	w.Europe.AwaitCondition(api.ConditionAccepted, api.ReasonAccepted)
	for range 2 {
		if out, err := adopt(w.West, ""); err != nil {
			t.Fatal(out)
		}
	}
	if spec := w.West.Policy().Spec; spec.Active.Promotion != 4 || spec.Residency == nil {
		t.Errorf("the copy has %+v and %+v", spec.Active, spec.Residency)
	}

	w.Europe.Apply(manifest, api.ReasonSuperseded) // a sync of the origin's manifest
	w.West.Prune()                                 // Git does not know the copy
	refusesDeletion(t, w.East, policyadopt.Target{Title: "shop/Fence.db"}, "causewayctl unfence shop/db")
	w.AwaitServing(w.East)
	if w.East.Openings.Load()+w.West.Openings.Load()+w.Europe.Openings.Load() != openings {
		t.Error("a cluster has opened meanwhile")
	}
}

func TestAnAdoptionRevokesNoPromotionThatItHasNotCopied(t *testing.T) {
	t.Parallel()
	w := authortest.New(t, kube)
	w.Europe.Apply("active: {cluster: us-east, promotion: 1, lease: 5s}", api.ReasonAccepted)
	w.AwaitServing(w.East)
	out, _ := w.West.Run(func(ctx context.Context, a amend.Author) error {
		ask := a.Ask
		a.Ask = func(ctx context.Context, title string) (explain.Authority, error) {
			if title == "" { // the copy is in force
				w.Europe.Apply("active: {cluster: us-east, promotion: 2, paused: true, lease: 5s}", api.ReasonAccepted)
				w.AwaitServing()
			}
			return ask(ctx, title)
		}
		return policyadopt.Adopt(ctx, a, policyadopt.Target{Title: "shop/db"})
	})
	authortest.Says(t, out, "meanwhile, so that policy stays")
}

func TestNoRevocationHandsTheServiceToAStaleCopy(t *testing.T) {
	t.Parallel()
	w := authortest.New(t, kube)
	w.East.Apply("active: {cluster: us-east, lease: 5s}", api.ReasonAccepted)
	w.AwaitServing(w.East)
	if err := w.Europe.Sync(t.Context(), "active: {cluster: us-west, promotion: 2, lease: 5s}"); err != nil {
		t.Fatal(err)
	}
	w.AwaitServing(w.West)
	openings := w.East.Openings.Load()
	refusesDeletion(t, w.West, policyadopt.Target{Title: "shop/db", Origin: "eu-west"}, "no other policy has its promotion 2")
	if out, err := adopt(w.West, "eu-west"); err != nil {
		t.Fatal(out)
	}
	w.AwaitServing(w.West)
	if w.East.Openings.Load() != openings {
		t.Error("the cluster of promotion 1 has opened again")
	}
}
