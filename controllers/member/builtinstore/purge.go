package builtinstore

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
)

// Enrolled returns the other clusters that the founder has given access to its store. It works after an
// uninstall too, and is empty in any other cluster.
func Enrolled(ctx context.Context, c client.Reader, namespace string) ([]federation.ClusterName, error) {
	var e enrolments
	if err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: ConfigMapEnrolments}, &e.ConfigMap); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("reading ConfigMap %s/%s: %w", namespace, ConfigMapEnrolments, err)
	}
	return e.clusters(), nil
}

// Purge deletes what an uninstall keeps of the built-in store in a cluster: the member's data, the CA, the
// certificates and the enrolments. In the founder of a store with one member, that ends the federation.
// Call it after the release is gone, or cert-manager makes the Secrets again. It leaves alone Secrets of
// the same names that the user made for a store of their own.
func Purge(ctx context.Context, c client.Client, namespace string) error {
	var errs []error
	remove := func(name string, o client.Object) {
		err := c.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, o)
		if err == nil && o.GetLabels()[Label] != "" {
			err = c.Delete(ctx, o)
		}
		if client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("deleting %s/%s: %w", namespace, name, err))
		}
	}
	remove(Claim, &corev1.PersistentVolumeClaim{})
	for _, name := range []string{SecretClient, SecretServer, SecretRoot, SecretCA} {
		remove(name, &corev1.Secret{})
	}
	for _, name := range []string{ConfigMapStatus, ConfigMapMember, ConfigMapEnrolments, ConfigMapRestore, ConfigMapRecovery, configMapPeers} {
		remove(name, &corev1.ConfigMap{})
	}
	return errors.Join(errs...)
}
