package monitor

import (
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/controllers/setup/preflight"
)

// lookAtCertManager does not take a cert-manager that it cannot find for a stopped one.
func (m *Monitor) lookAtCertManager(ctx context.Context) {
	if m.kube == nil {
		return
	}
	down := 0.0
	if why, _ := preflight.CertManagerStopped(ctx, m.kube, time.Now()); why != "" {
		down = 1
		log.FromContext(ctx).Info("cert-manager renews no certificate: start it before this cluster's expire", "cause", why)
	}
	m.Metrics.certManagerDown.Set(down)
}
