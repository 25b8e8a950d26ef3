// Package monitor keeps the metrics that alerts need and that no event updates: whether the voters of the
// built-in store answer, whether cert-manager runs, and when this cluster's certificates are due for renewal. It also shows
// how drills have fared, and how many pods a failover would need.
//
// It owns those metrics and their interval. It leaves the probe to controllers/member/builtinstore, and the
// thresholds to config/prometheus.
//
// The manager runs it in every replica, in one goroutine.
//
// Invariants:
//  1. Only the leading operator probes.
//  2. Only a voter that was probed in the last round counts as down.
package monitor

import (
	"context"
	"time"

	"k8s.io/client-go/kubernetes"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// interval is the time between two rounds, and the limit of one.
const interval = 30 * time.Second

// Store is what the monitor asks of controllers/member/builtinstore.
type Store interface {
	ProbeVoters(context.Context) (map[federation.ClusterName]bool, error)
}

// Monitor updates Metrics. All exported fields are required.
type Monitor struct {
	// Client is the manager's, which caches.
	Client  client.Reader
	Store   Store
	Metrics *Metrics
	Fleet   func() (routing.Fleet, error)
	// Elected closes when this replica becomes the leader.
	Elected <-chan struct{}

	kube          kubernetes.Interface // uncached; Register sets it
	simulateAfter time.Time
}

// Name is the monitor's name in logs.
func (m *Monitor) Name() string { return "monitor" }

// Register adds the monitor to mgr.
func (m *Monitor) Register(mgr ctrl.Manager) (err error) {
	if m.kube, err = kubernetes.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient()); err != nil {
		return err
	}
	return mgr.Add(m)
}

// NeedLeaderElection is false, so that renewals are watched while no operator can lead.
func (m *Monitor) NeedLeaderElection() bool { return false }

// Start blocks until ctx ends.
func (m *Monitor) Start(ctx context.Context) error {
	defer m.Metrics.setVoters(nil)
	defer m.Metrics.readiness.clear()
	defer m.Metrics.certManagerDown.Set(0)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		if m.round(ctx); trigger.Leading(m.Elected) {
			m.lookAtReadiness(ctx)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (m *Monitor) round(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()
	var list api.MeshFederationList
	if m.Client.List(ctx, &list) == nil {
		m.Metrics.setRenewBefore(list.Items)
	}
	if !trigger.Leading(m.Elected) {
		return
	}
	m.lookAtCertManager(ctx)
	up, err := m.Store.ProbeVoters(ctx)
	if err != nil {
		log.FromContext(ctx).Info("the voters of the built-in policy store were not probed", "error", err.Error())
	}
	m.Metrics.setVoters(up)
}
