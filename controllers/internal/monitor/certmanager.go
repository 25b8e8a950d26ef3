package monitor

import (
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/controllers/preflight"
)

// lookAtCertManager leaves the metric without a series while cert-manager's state is not known.
func (m *Monitor) lookAtCertManager(ctx context.Context) {
	if m.kube == nil {
		return
	}
	switch why, err := preflight.CertManagerStopped(ctx, m.kube, time.Now()); {
	case err != nil:
		m.Metrics.certManagerDown.Reset()
	case why == "":
		m.Metrics.certManagerDown.WithLabelValues().Set(0)
	default:
		m.Metrics.certManagerDown.WithLabelValues().Set(1)
		log.FromContext(ctx).Info("cert-manager renews no certificate: start it before this cluster's expire", "cause", why)
	}
}
