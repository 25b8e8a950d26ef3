package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/controllers/service/callers"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// gatewayWait is how long gateways may take to find a new replica. They look every 5 s, through a DNS cache of up to 30 s.
	gatewayWait = 40 * time.Second
	// subscribeWait is how long after its first report a gateway may take to ask for callers.
	subscribeWait = 3 * time.Second
	// podListWait bounds the whole wait, so that operators can be replaced where none can list the pods.
	podListWait = 5 * time.Minute
	warmUpPoll  = 250 * time.Millisecond
)

var (
	errAwaitsGateways = errors.New("waiting for this cluster's gateways to connect, for 40 s at most")
	errListsPods      = errors.New("listing the cluster's pods, which access policies need, for 5 minutes at most")
)

// warmUp keeps a new replica unready until it can tell the gateways who their callers are. Otherwise a rollout would
// stop the last replica that can, and the gateways would refuse allowed calls once its lease has ended. Only the gateways
// know whether they need callers. A replica that was warm once stays so.
type warmUp struct {
	callers        *callerfeed.Publisher
	reported, done atomic.Bool
}

// onReport notes a gateway that has a table, and so knows whether it needs callers.
func (w *warmUp) onReport(r table.GatewayReport) {
	if r.Applied != (table.Version{}) {
		w.reported.Store(true)
	}
}

// ready says what the replica still waits for.
func (w *warmUp) ready() error {
	if w.done.Load() {
		return nil
	}
	if wanted, _ := w.callers.Serving(); wanted {
		return errListsPods
	}
	return errAwaitsGateways
}

// run returns when the replica is warm, or ctx ends. ownPods are those of Causeway's namespace.
func (w *warmUp) run(ctx context.Context, ownPods callers.Pods, log *slog.Logger) {
	defer w.done.Store(true)
	if !gatewaysServe(ctx, ownPods) {
		return
	}
	began, unwantedAfter := time.Now(), gatewayWait
	for {
		waited := time.Since(began)
		if w.reported.Load() {
			unwantedAfter = min(unwantedAfter, waited+subscribeWait)
		}
		switch wanted, current := w.callers.Serving(); {
		case current, !wanted && waited >= unwantedAfter:
			return
		case waited >= podListWait:
			log.Warn("becoming ready without a list of the cluster's pods; unless another operator has one, rules that name callers match no pod of this cluster", "waited", podListWait.String())
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(warmUpPoll):
		}
	}
}

// gatewaysServe is false if no gateway is ready, as at the first installation. If the API server does not say, it is true.
func gatewaysServe(ctx context.Context, ownPods callers.Pods) bool {
	ctx, cancel := context.WithTimeout(ctx, gatewayWait)
	defer cancel()
	list, err := ownPods.List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=causeway-gateway"})
	return err != nil || slices.ContainsFunc(list.Items, func(p corev1.Pod) bool {
		return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
	})
}
