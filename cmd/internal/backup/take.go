package backup

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/rotation"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

const namespace = release.Namespace

// ErrBehind says that the operator has not saved all that it knows. It does so within seconds.
var ErrBehind = errors.New("the operator has not saved its latest state yet")

// Take reads a backup from the founder of a built-in store, with its release and its MeshFederation.
func Take(ctx context.Context, kube client.Client, installed release.Release, f *api.MeshFederation) (*Backup, error) {
	store, err := builtinstore.ReadConfig(ctx, kube, namespace)
	if err != nil {
		return nil, err
	}
	if store.Role != builtinstore.Founder {
		return nil, errors.New("only the founder of a built-in policy store is backed up: give the --context of the cluster in which `causewayctl init` ran; " +
			"for an etcd of your own, run `causewayctl store backup`")
	}
	if store.Recovered {
		return nil, errors.New("this store comes from a recovery, and `causewayctl init --restore` could not restore it: after a loss, run `causewayctl recover`, which needs no backup")
	}
	trust, err := rotation.NewClient(kube, namespace).Status(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBehind, err)
	}
	if r := trust.Rotation; !r.Phase.Ended() {
		return nil, fmt.Errorf("a rotation (%s) is under way, and would outdate the backup: wait until `causewayctl trust status` shows it as done", r.Kind)
	}
	b := &Backup{Format: format, Taken: time.Now().UTC(), Version: installed.Version, Federation: f.Spec.Federation, Values: installed.Pinned()}
	if err := errors.Join(b.takeSpec(ctx, kube, f), b.takeMembers(ctx, kube, f)); err != nil {
		return nil, err
	}
	published, err := b.takeObjects(ctx, kube)
	if err != nil {
		return nil, err
	}
	if err := b.takeSavedCopy(ctx, kube, published); err != nil {
		return nil, err
	}
	// Last, so that every cluster of the saved copy has its enrolment.
	if err := b.takeState(ctx, kube); err != nil {
		return nil, err
	}
	return b, nil
}

// takeSpec adds the instance ID to the values, and the rules that may have been edited in the MeshFederation.
func (b *Backup) takeSpec(ctx context.Context, kube client.Reader, f *api.MeshFederation) error {
	var system corev1.Namespace
	if err := kube.Get(ctx, client.ObjectKey{Name: metav1.NamespaceSystem}, &system); err != nil {
		return fmt.Errorf("reading the namespace %s: %w", metav1.NamespaceSystem, err)
	}
	spec, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&f.Spec)
	if err != nil {
		return fmt.Errorf("reading the MeshFederation: %w", err)
	}
	original, err := builtinstore.FounderInstanceID(ctx, kube, namespace)
	if err != nil {
		return err
	}
	b.Values = release.Values{}.With(b.Values)
	b.Values.Set("cluster.instanceID", cmp.Or(f.Spec.Cluster.InstanceID, original, string(system.UID)))
	b.Values.Set("store.enabled", true) // declared members imply it
	for _, field := range []string{"members", "reference"} {
		if value, set := spec[field]; set && (field == "members" || b.Values.Get(release.RecordedReference) == nil) {
			b.Values.Set("federation."+field, value)
		}
	}
	for _, field := range []string{"authority", "defaults", "exporters", "access", "seeds", "trustBundles"} {
		delete(b.Values, field)
		if value, set := spec[field]; set {
			b.Values[field] = value
		}
	}
	return nil
}

func (b *Backup) takeMembers(ctx context.Context, kube client.Client, f *api.MeshFederation) error {
	admissions, err := tokenstore.New(kube, kube, namespace).Status(ctx)
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%w: %w", ErrBehind, err)
	} else if err != nil {
		return err
	}
	store, err := builtinstore.ReadStatus(ctx, kube, namespace)
	if err != nil {
		return err
	}
	if b.Founder = admissions.Inviter; len(store.Members) == 0 || len(b.Founder.Addresses) == 0 {
		return fmt.Errorf("%w: it lacks the store's members or the gateways' addresses", ErrBehind)
	}
	for _, m := range store.Voters() {
		if m.Cluster != b.Founder.Cluster {
			b.Voters = append(b.Voters, m.Cluster)
		}
	}
	for _, m := range f.Status.Members {
		if !m.Self {
			b.Members = append(b.Members, federation.ClusterName(m.Name))
		}
	}
	return nil
}

// takeObjects returns the highest revision at which one of the objects was published.
func (b *Backup) takeObjects(ctx context.Context, kube client.Reader) (published int64, err error) {
	var objects []*unstructured.Unstructured
	namespaces := map[string]bool{}
	for _, kind := range userKinds() {
		var list unstructured.UnstructuredList
		list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
		if err := kube.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) {
			return 0, fmt.Errorf("listing %s objects: %w", kind.Kind, err)
		}
		for i := range list.Items {
			o := &list.Items[i]
			if o.GetDeletionTimestamp() != nil {
				continue
			}
			saved := portable(o)
			if kind.Kind == kindDrain && !keepDrain(o, saved) {
				continue
			}
			if kind.Kind == kindRoutingPolicy {
				if keep, err := keepPolicy(o); err != nil {
					return 0, err
				} else if !keep {
					continue
				}
			}
			revision, _, _ := unstructured.NestedInt64(o.Object, "status", "revision")
			objects, published, namespaces[o.GetNamespace()] = append(objects, saved), max(published, revision), true
		}
	}
	delete(namespaces, "")
	for _, name := range slices.Sorted(maps.Keys(namespaces)) {
		ns := coreObject(kindNamespace)
		if err := kube.Get(ctx, client.ObjectKey{Name: name}, ns); err != nil {
			return 0, fmt.Errorf("reading the namespace %s: %w", name, err)
		}
		ns.SetAnnotations(nil) // they may be the cluster's own, as the ranges of user IDs are
		b.Objects = append(b.Objects, portable(ns))
	}
	b.Objects = append(b.Objects, objects...)
	return published, nil
}

// keepPolicy is false for a RoutingPolicy that another author has adopted or deleted. One that the operator has
// yet to see is waited for, because only what is published comes back.
func keepPolicy(o *unstructured.Unstructured) (bool, error) {
	var policy api.RoutingPolicy
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &policy); err != nil {
		return false, fmt.Errorf("reading RoutingPolicy %s: %w", client.ObjectKeyFromObject(o), err)
	}
	accepted := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionAccepted)
	if accepted == nil || policy.Status.ObservedGeneration != policy.Generation {
		return false, fmt.Errorf("%w: it has not seen RoutingPolicy %s", ErrBehind, client.ObjectKeyFromObject(o))
	}
	return accepted.Reason != api.ReasonSuperseded, nil
}

// keepDrain reports whether a Drain is in force or scheduled. saved gets its creation time, from which spec.for counts.
func keepDrain(o, saved *unstructured.Unstructured) bool {
	var drain api.Drain
	saved.SetCreationTimestamp(o.GetCreationTimestamp())
	return runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &drain) == nil && drain.Status.EndedAt == nil &&
		(!meta.IsStatusConditionFalse(drain.Status.Conditions, api.ConditionActive) || meta.IsStatusConditionTrue(drain.Status.Conditions, api.ConditionReady))
}

func (b *Backup) takeSavedCopy(ctx context.Context, kube client.Client, published int64) (err error) {
	var saved policystore.SavedCopy
	if b.SavedCopy, b.Proven, err = memory.New(kube, namespace).Recall(ctx); err == nil {
		saved, err = policystore.ReadSavedCopy(b.SavedCopy)
	}
	if errors.Is(err, policystore.ErrMemoryBroken) { // absent, or being written
		return fmt.Errorf("%w: there is no whole copy of the policy store", ErrBehind)
	} else if err != nil {
		return fmt.Errorf("reading the saved copy of the policy store: %w", err)
	}
	for _, c := range append([]federation.ClusterName{b.Founder.Cluster}, b.Members...) {
		if !slices.Contains(saved.Members, c) {
			return fmt.Errorf("%w: its copy of the policy store lacks cluster %s", ErrBehind, c)
		}
	}
	if saved.Revision < uint64(published) { //nolint:gosec // never negative
		return fmt.Errorf("%w: its copy of the policy store lacks revision %d", ErrBehind, published)
	}
	return nil
}

func (b *Backup) takeState(ctx context.Context, kube client.Reader) error {
	for _, want := range stateObjects(b.Values.Bool("issuer.create")) {
		o := coreObject(want.kind)
		switch err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: want.name}, o); {
		case err == nil:
			b.State = append(b.State, portable(o))
		case want.required || !apierrors.IsNotFound(err):
			return fmt.Errorf("reading %s %s/%s: %w", want.kind, namespace, want.name, err)
		}
	}
	return nil
}

// probeTimeout bounds the wait for a gateway of the original.
const probeTimeout = 5 * time.Second

// CheckOriginalGone returns an error if a gateway at one of the backup's addresses proves to be the
// founder's. It cannot tell a cluster that is gone from one that this machine does not reach.
func (b *Backup) CheckOriginalGone(ctx context.Context) error {
	founder, trust := b.Founder, identity.NewSource()
	if err := trust.SetBundle(founder.TrustDomain, []byte(founder.Bundle)); err != nil {
		return fmt.Errorf("the backup's root of %s: %w", founder.Cluster, err)
	}
	gateway := identity.ID{TrustDomain: founder.TrustDomain, Federation: b.Federation, Cluster: founder.Cluster, Role: identity.RoleGateway}
	dialer := tls.Dialer{Config: trust.ClientConfig(identity.Exactly(gateway), federation.GatewayServerName(b.Federation, founder.Cluster), federation.ALPNTunnel)}
	probe, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	outcomes := make([]error, len(founder.Addresses))
	var wg sync.WaitGroup
	for i, address := range founder.Addresses {
		wg.Go(func() {
			conn, err := dialer.DialContext(probe, "tcp", address)
			if outcomes[i] = err; err == nil {
				_ = conn.Close()
			}
		})
	}
	wg.Wait()
	for i, err := range outcomes {
		// A client looks for its own certificate only after the server has proven its identity.
		if err == nil || errors.Is(err, identity.ErrNoIdentity) {
			return fmt.Errorf("the original %s still runs, with a gateway at %s, and two founders would split the federation: "+
				"repair it instead, or shut it down for good first", founder.Cluster, founder.Addresses[i])
		}
	}
	return ctx.Err()
}

// complete reports whether a backup has all that a restore relies on.
func (b *Backup) complete() bool {
	return b.Format > 0 && !b.Taken.IsZero() && b.Federation != "" && b.Values.Text("cluster.instanceID") != "" && len(b.SavedCopy) > 0 &&
		len(b.State) > 0 && !slices.Contains(b.State, nil) && !slices.Contains(b.Objects, nil)
}
