package builtinstore

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// ConfigMapRestore is in a founder that was restored from a backup. It asks the operator to accept the
	// empty store, once.
	ConfigMapRestore = Name + "-restore"

	// The keys of ConfigMapRestore are times: that of the backup, since when the gateways have had an
	// address, and that of the acceptance.
	keyBackup, keyAddressed, keyAccepted = "backup", "addressed", "accepted"

	// returnTimeout bounds the wait for members that do not find the restored founder. A new load balancer
	// can take minutes to pass connections.
	returnTimeout = 3 * time.Minute
)

// MarkRestored begins the restore of a backup that was taken at a time. Call it before the operator starts.
func MarkRestored(ctx context.Context, c client.Writer, namespace string, taken time.Time) error {
	o := objects{client: c, namespace: namespace}
	return o.write(ctx, &corev1.ConfigMap{ObjectMeta: o.meta(ConfigMapRestore, nil), Data: map[string]string{keyBackup: taken.UTC().Format(time.RFC3339Nano)}})
}

// Restore is how far the restore of a founder has come.
type Restore struct {
	// Backup is the time that MarkRestored was given; zero in a cluster that was not restored.
	Backup time.Time
	// Accepted says that the operator has accepted the store.
	Accepted bool
}

// ReadRestore reads ConfigMapRestore.
func ReadRestore(ctx context.Context, reader client.Reader, namespace string) (Restore, error) {
	m, err := objects{reader: reader, namespace: namespace}.restoreMarker(ctx)
	taken, _ := time.Parse(time.RFC3339Nano, m.Data[keyBackup])
	return Restore{Backup: taken, Accepted: m.Data[keyAccepted] != ""}, err
}

func (o objects) restoreMarker(ctx context.Context) (*corev1.ConfigMap, error) {
	m := &corev1.ConfigMap{}
	if err := o.get(ctx, ConfigMapRestore, m); client.IgnoreNotFound(err) != nil {
		return m, fmt.Errorf("reading ConfigMap %s/%s: %w", o.namespace, ConfigMapRestore, err)
	}
	return m, nil
}
