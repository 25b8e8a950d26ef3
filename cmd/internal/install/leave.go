package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/setup/cleanup"
	"github.com/causeway-mesh/causeway/internal/crddeletion"
)

// LeaveOptions say how far a removal goes.
type LeaveOptions struct {
	// Force removes a cluster although others depend on it.
	Force bool
	// Purge also deletes the CRDs that hold objects of the user's, and those of Causeway that were there before.
	Purge bool
}

// Leave withdraws the cluster from its federation, and removes Causeway with its keys and data.
// In a cluster without Causeway it removes what an interrupted run has left.
func Leave(ctx context.Context, c *Cluster, o LeaveOptions) error {
	installed, err := c.installed(ctx)
	if err != nil {
		return err
	}
	if installed != nil {
		if err := refusal(installed.CheckRemoval()); err != nil {
			return err
		}
	}
	f, err := c.federation(ctx)
	if err != nil {
		return err
	}
	if f == nil && !o.Force { // an uninstall has left no status, but has kept the store's data
		enrolled, err := builtinstore.Enrolled(ctx, c.kube, namespace)
		if err != nil {
			return err
		}
		if len(enrolled) > 0 {
			return refusal(fmt.Errorf("this cluster still holds the policy store's data, and %s had access to it when Causeway was uninstalled here: "+
				"run `causewayctl init` to serve it again, or give --force to delete it", enrolled))
		}
	}
	return removeInstallation(ctx, c, o, f != nil && mayBeRegistered(f))
}

// mayBeRegistered is false for a cluster that has not come as far as the policy store.
func mayBeRegistered(f *api.MeshFederation) bool {
	return f.Status.MemberCount > 0 || meta.IsStatusConditionTrue(f.Status.Conditions, api.ConditionRegistered)
}

// removeInstallation takes Causeway out of the cluster. The operator gets time to withdraw only if registered is set.
func removeInstallation(ctx context.Context, c *Cluster, o LeaveOptions, registered bool) error {
	cfg := cleanup.Config{Namespace: namespace, Force: o.Force, Withdraw: time.Second}
	if registered {
		cfg = cleanup.Config{Namespace: namespace, Force: o.Force, Say: c.say}
	}
	if err := cleanup.Run(ctx, c.kube, cfg); errors.Is(err, cleanup.ErrDependents) {
		return err
	} else if err != nil {
		return fmt.Errorf("cleaning up: %w", err)
	}
	if err := c.release.Uninstall(ctx); err != nil {
		return err
	}
	if err := removeKept(ctx, c); err != nil {
		return err
	}
	deleted, err := removeCRDs(ctx, c, o.Purge)
	if err != nil {
		return err
	}
	var ns corev1.Namespace
	found, err := c.exists(ctx, client.ObjectKey{Name: namespace}, &ns)
	switch {
	case found && createdByUs(&ns):
		c.say("deleting the namespace %s", namespace)
		err, deleted = client.IgnoreNotFound(c.kube.Delete(ctx, &ns)), append(deleted, &ns)
	case found:
		err = emptyNamespace(ctx, c)
	}
	if err != nil {
		return fmt.Errorf("cleaning up the namespace %s: %w", namespace, err)
	}
	return awaitGone(ctx, c, deleted)
}

// removeKept deletes the cluster-wide objects that outlast a prune or an uninstall. Helm refuses to install over those
// that another tool has applied. An account that may not delete them has not installed them.
func removeKept(ctx context.Context, c *Cluster) error {
	guards := []string{"causeway-uninstall", "causeway-uninstall-workloads", "causeway-deletions"}
	for _, kept := range []struct {
		kind  client.Object
		names []string
	}{
		{&schedulingv1.PriorityClass{}, []string{"causeway-critical"}},
		{&admissionv1.ValidatingAdmissionPolicyBinding{}, guards},
		{&admissionv1.ValidatingAdmissionPolicy{}, guards},
	} {
		for _, name := range kept.names {
			err := c.kube.DeleteAllOf(ctx, kept.kind, client.MatchingFields{"metadata.name": name}, client.MatchingLabels{"app.kubernetes.io/part-of": "causeway"})
			if ignoreAbsent(err) != nil && !apierrors.IsForbidden(err) {
				return fmt.Errorf("deleting %s: %w", name, err)
			}
		}
	}
	return nil
}

// emptyNamespace deletes what the release's processes have stored in a namespace of the user's.
func emptyNamespace(ctx context.Context, c *Cluster) error {
	err := c.await(ctx, func(ctx context.Context) (parts []part, _ error) { // an operator that still runs would write again
		var pods corev1.PodList
		err := c.kube.List(ctx, &pods, ofCauseway()...)
		for i := range pods.Items {
			if pod := &pods.Items[i]; pod.Status.Phase != corev1.PodSucceeded && pod.Status.Phase != corev1.PodFailed {
				parts = append(parts, part{name: "pod/" + pod.Name, waiting: "it has not stopped yet"})
			}
		}
		return parts, err
	})
	if err != nil {
		return err
	}
	// The release has kept the Certificates of its CAs. They go first, or cert-manager would write their Secrets again.
	for _, name := range []string{rootSecret, builtinstore.SecretCA} {
		err := c.kube.DeleteAllOf(ctx, &certmanager.Certificate{}, client.InNamespace(namespace),
			client.MatchingFields{"metadata.name": name}, client.MatchingLabels{"app.kubernetes.io/part-of": "causeway"})
		if ignoreAbsent(err) != nil {
			return err
		}
	}
	if err := builtinstore.Purge(ctx, c.kube, namespace); err != nil {
		return err
	}
	for _, kind := range []client.Object{&corev1.Secret{}, &corev1.ConfigMap{}} {
		if err := c.kube.DeleteAllOf(ctx, kind, client.InNamespace(namespace), client.MatchingLabels{api.LabelManagedBy: api.ManagedBy}); err != nil {
			return err
		}
	}
	lease := &coordinationv1.Lease{}
	lease.Namespace, lease.Name = namespace, controllers.LeaseName
	c.say("kept the namespace %s, which was there before", namespace)
	return client.IgnoreNotFound(c.kube.Delete(ctx, lease))
}

func awaitGone(ctx context.Context, c *Cluster, objects []client.Object) error {
	return c.await(ctx, func(ctx context.Context) (parts []part, _ error) {
		for _, o := range objects {
			found, err := c.exists(ctx, client.ObjectKeyFromObject(o), o)
			if err != nil {
				return nil, err
			}
			if !found {
				continue
			}
			waiting := "it is being deleted"
			if o.GetObjectKind().GroupVersionKind().Kind == "CustomResourceDefinition" {
				failure, err := crddeletion.Resume(ctx, c.crds, o.GetName())
				if client.IgnoreNotFound(err) != nil {
					return nil, err
				}
				waiting = cmp.Or(failure, waiting)
			}
			parts = append(parts, part{name: o.GetName(), waiting: waiting})
		}
		return parts, nil
	})
}
