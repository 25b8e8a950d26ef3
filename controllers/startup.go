package controllers

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/causeway-mesh/causeway/controllers/setup/preflight"
)

const (
	preflightTimeout  = 10 * time.Second
	preflightInterval = 2 * time.Second
	// maxEventBytes keeps an event's message within the API server's limit.
	maxEventBytes = 1000
)

// awaitPreflight waits until the cluster has the CRD of MeshFederation and the permissions that the controllers need, or ctx ends.
// Meanwhile Ready, the log and an event on the pod say what is missing, which is easier to diagnose than a crash loop.
func (r *Runner) awaitPreflight(ctx context.Context, client kubernetes.Interface) {
	reported := ""
	for {
		limited, cancel := context.WithTimeout(ctx, preflightTimeout)
		err := preflight.Check(limited, client, r.deps.Namespace)
		cancel()
		switch passedBefore := r.passed.Load(); {
		case ctx.Err() != nil:
			return
		case err == nil:
			r.passed.Store(true)
			r.blocked.Store(nil)
			return
		case passedBefore && preflight.Unanswered(err): // gateways may lose an unready replica, which still feeds them
		case err.Error() != reported:
			reported = err.Error()
			r.blocked.Store(&err)
			r.log.Error("the controllers cannot start yet; checking again every 2 s", "error", err)
			r.recordCannotStart(ctx, client, reported)
		}
		pause(ctx, preflightInterval)
	}
}

// repeatPreflight checks again whenever the controllers have stopped. It only reports: no campaign waits for it.
func (r *Runner) repeatPreflight(ctx context.Context, client kubernetes.Interface) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.recheck:
			r.awaitPreflight(ctx, client)
		}
	}
}

// recordCannotStart puts an event on this replica's pod, if the replica has the permission.
func (r *Runner) recordCannotStart(ctx context.Context, client kubernetes.Interface, message string) {
	now, namespace, pod := metav1.Now(), r.deps.Namespace, r.cfg.Replica
	event := &corev1.Event{
		GenerateName: pod + "-", Namespace: namespace,
		InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: namespace, Name: pod},
		Type:           corev1.EventTypeWarning, Reason: "CannotStart", Message: message[:min(len(message), maxEventBytes)], Action: "Start",
		Source: corev1.EventSource{Component: "causeway-operator"}, ReportingController: "causeway-operator", ReportingInstance: pod,
		FirstTimestamp: now, LastTimestamp: now, EventTime: metav1.NewMicroTime(now.Time), Count: 1,
	}
	ctx, cancel := context.WithTimeout(ctx, preflightTimeout)
	defer cancel()
	if _, err := client.CoreV1().Events(namespace).Create(ctx, event, metav1.CreateOptions{}); err != nil {
		r.log.Debug("recording an event on the pod", "error", err)
	}
}
