// Package authortest runs three authors of a federation in one process, for the tests of commands that change policies.
//
// The API server, the policy store, the engines and the policy controller are the real ones. No traffic flows: a
// cluster serves if its route table lets it. Its methods fail the test, so only the test's goroutine calls them.
package authortest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// Service is what every cluster exports, and PolicyKey the RoutingPolicy that each may have for it.
var (
	Service   = federation.ServiceName{Namespace: "shop", Name: "db"}
	PolicyKey = client.ObjectKey{Namespace: Service.Namespace, Name: Service.Name}

	port = federation.ServicePort{Service: Service, Port: 5432}
)

// World is a federation. Each cluster is in the region of its name.
type World struct {
	East, West, Europe *Cluster
	Store              *controllertest.Store

	t      testing.TB
	kube   client.Client
	ca     *identitytest.CA
	sample api.MeshFederation
}

func locations() map[federation.ClusterName]federation.Location {
	return map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "us-west": {Region: "us-west"}, "eu-west": {Region: "eu-west"}}
}

// New returns a world in which every cluster serves. It ends with the test.
func New(t testing.TB, kube client.Client) *World {
	t.Helper()
	w := &World{Store: controllertest.NewStore(t), t: t, kube: kube, ca: identitytest.NewCA(t, trustDomain)}
	sample, err := os.ReadFile(filepath.Join("..", "..", "..", "config", "samples", "meshfederation-eu-west.yaml"))
	w.must(err)
	w.must(yaml.Unmarshal(sample, &w.sample))
	w.East, w.West, w.Europe = w.start("us-east", "first"), w.start("us-west", "first"), w.start("eu-west", "first")
	w.AwaitServing(w.East, w.West, w.Europe)
	w.settle()
	return w
}

func (w *World) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *World) clusters() []*Cluster { return []*Cluster{w.East, w.West, w.Europe} }

// settle waits until every cluster knows that all are present and export.
func (w *World) settle() {
	w.t.Helper()
	polltest.Await(w.t, "all clusters to know each other", func() bool {
		return !slices.ContainsFunc(w.clusters(), func(c *Cluster) bool {
			view, present := c.Engine.View(), 0
			for _, m := range view.Members {
				if m.Present {
					present++
				}
			}
			return present < len(w.clusters()) || len(view.Exports[Service]) < len(w.clusters())
		})
	})
}

// AwaitServing waits until exactly these clusters serve, after all have read what the store holds now.
func (w *World) AwaitServing(want ...*Cluster) {
	w.t.Helper()
	var revision uint64
	for _, c := range w.clusters() {
		revision = max(revision, c.Engine.View().Revision)
	}
	polltest.Eventually(w.t, time.Minute, func() string {
		for _, c := range w.clusters() {
			if view := c.Engine.View(); view.Revision < revision || c.serves.Load() != slices.Contains(want, c) {
				return fmt.Sprintf("%s serves: %t, at revision %d of %d, with %s", c.Name, c.serves.Load(), view.Revision, revision, view.Fences[Service])
			}
		}
		return ""
	})
}

// ReplaceEast gives the name us-east to a new, empty cluster.
func (w *World) ReplaceEast() {
	w.t.Helper()
	w.East.stopControllers()
	w.must(w.East.Engine.Unregister(w.t.Context()))
	w.East.stopEngine()
	w.East = w.start("us-east", "second")
	w.settle()
}

// Run runs a command in the cluster, and returns what it has printed, with its error.
func (c *Cluster) Run(command func(context.Context, amend.Author) error) (string, error) {
	c.amending.Store(true)
	ctx, cancel := context.WithTimeout(c.world.t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	err := command(ctx, amend.Author{Kube: c.Kube, Ask: c.ask, Say: func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }})
	if err != nil {
		out.WriteString(err.Error())
	}
	return out.String(), err
}

// Sync makes the RoutingPolicy's spec that of a manifest, whatever it was. rules are its fields beside targetRefs, as YAML.
// Any goroutine may call it.
func (c *Cluster) Sync(ctx context.Context, rules string) error {
	var spec api.RoutingPolicySpec
	if err := yaml.UnmarshalStrict([]byte("{targetRefs: [{name: db}], "+rules+"}"), &spec); err != nil {
		return err
	}
	return retry.OnError(retry.DefaultBackoff, apierrors.IsConflict, func() error {
		policy := &api.RoutingPolicy{Namespace: PolicyKey.Namespace, Name: PolicyKey.Name, Spec: spec}
		if err := c.Kube.Get(ctx, PolicyKey, policy); apierrors.IsNotFound(err) {
			return c.Kube.Create(ctx, policy)
		} else if err != nil {
			return err
		}
		before := policy.DeepCopy()
		policy.Spec = spec
		return c.Kube.Patch(ctx, policy, client.MergeFrom(before))
	})
}

// Apply is Sync, and waits for a condition Accepted with a reason. It returns the condition's message.
func (c *Cluster) Apply(rules, reason string) string {
	c.world.t.Helper()
	c.world.must(c.Sync(c.world.t.Context(), rules))
	return c.AwaitCondition(api.ConditionAccepted, reason)
}

// Policy reads the cluster's RoutingPolicy.
func (c *Cluster) Policy() *api.RoutingPolicy {
	c.world.t.Helper()
	var policy api.RoutingPolicy
	c.world.must(c.Kube.Get(c.world.t.Context(), PolicyKey, &policy))
	return &policy
}

// AwaitCondition waits until a condition of the newest spec has a reason, and returns its message.
func (c *Cluster) AwaitCondition(kind, reason string) (message string) {
	c.world.t.Helper()
	c.await(func(p *api.RoutingPolicy) bool {
		got := meta.FindStatusCondition(p.Status.Conditions, kind)
		if got != nil {
			message = got.Message
		}
		return got != nil && got.Reason == reason && got.ObservedGeneration == p.Generation
	}, kind+" with the reason "+reason)
	return message
}

// AwaitPhase waits until status.active has a phase, and returns its message.
func (c *Cluster) AwaitPhase(phase api.ActivePhase) (message string) {
	c.world.t.Helper()
	c.await(func(p *api.RoutingPolicy) bool {
		if p.Status.Active != nil {
			message = p.Status.Active.Message
		}
		return p.Status.Active != nil && p.Status.Active.Phase == phase
	}, "the phase "+string(phase))
	return message
}

func (c *Cluster) await(ok func(*api.RoutingPolicy) bool, what string) {
	c.world.t.Helper()
	polltest.Eventually(c.world.t, time.Minute, func() string {
		if p := c.Policy(); !ok(p) {
			return fmt.Sprintf("the policy in %s lacks %s: %+v, %+v", c.Name, what, p.Status.Active, p.Status.Conditions)
		}
		return ""
	})
}

// Prune deletes the cluster's RoutingPolicy, and waits until the object and its value have gone.
func (c *Cluster) Prune() {
	c.world.t.Helper()
	ctx := c.world.t.Context()
	c.world.must(c.Kube.Delete(ctx, c.Policy()))
	polltest.Await(c.world.t, "the policy to go", func() bool {
		for _, p := range c.Engine.View().Policies {
			if p.ID.Origin == c.Name && p.ID.Name == PolicyKey.Name {
				return false
			}
		}
		return apierrors.IsNotFound(c.Kube.Get(ctx, PolicyKey, &api.RoutingPolicy{}))
	})
}

// Says fails the test unless a text has all the phrases.
func Says(t testing.TB, text string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			t.Errorf("%q is missing in:\n%s", phrase, text)
		}
	}
}
