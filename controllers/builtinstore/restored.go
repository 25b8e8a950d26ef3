package builtinstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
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

// acceptRestored accepts the store of a restored founder, and says what that waits for; nil is nothing.
// Every enrolled cluster must have its user by now.
//
// The acceptance starts the minute in which members write their keys back. After it the founder stops
// gossiping with those that have not, and they could not learn its addresses any more.
func (r *round) acceptRestored(ctx context.Context) error {
	m, err := r.restoreMarker(ctx)
	if err != nil || m.Data[keyBackup] == "" || m.Data[keyAccepted] != "" {
		return err
	}
	note := func(key string) error {
		m.Data[key] = r.now().UTC().Format(time.RFC3339)
		return r.client.Update(ctx, m)
	}
	view := r.engine.View()
	if len(view.Members) == 0 || !slices.ContainsFunc(view.Gateways, func(g reconcile.GatewayView) bool { return g.Connected && g.Advertise != "" }) {
		return fmt.Errorf("the restored store is accepted once a gateway of %s runs and has an address", r.self)
	}
	since, err := time.Parse(time.RFC3339, m.Data[keyAddressed])
	if err != nil {
		if since, err = r.now(), note(keyAddressed); err != nil {
			return err
		}
	}
	absent := absentMembers(view)
	if deadline := since.Add(returnTimeout); len(absent) > 0 && r.now().Before(deadline) {
		return fmt.Errorf("the restored store is accepted once %v have connected to the gateways of %s, or at %s", absent, r.self, deadline.UTC().Format(time.RFC3339))
	}
	if _, err := r.admin.Accept(ctx, r.federation); err != nil {
		return err
	}
	log.FromContext(ctx).Info("accepted the policy store of this restored cluster", "backup", m.Data[keyBackup], "absent", absent)
	return note(keyAccepted)
}

func absentMembers(view *reconcile.View) (absent []federation.ClusterName) {
	for _, m := range view.Members {
		if !m.Self && !m.DialsUs {
			absent = append(absent, m.Name)
		}
	}
	return absent
}
