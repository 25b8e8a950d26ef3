package servicebind_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestMonitorsAndLoadBalancersKeepTheirPods(t *testing.T) {
	r := newExported(t)
	r.patch(r.service(), `{"metadata": {"labels": {"monitored": "true", "kustomize.toolkit.fluxcd.io/name": "apps"},
		"annotations": {"prometheus.io/scrape": "true", "cloud.google.com/neg-status": "{}"}}}`)
	r.refusesBind(always, "network endpoint group", "a Service of its own")
	if text := r.bind(servicebind.Options{}); !strings.Contains(text, "Warning: a network endpoint group") {
		t.Errorf("a fallback is promised without what the load balancer needs: %s", text)
	}
	r.patch(r.service(), `{"metadata": {"annotations": {"cloud.google.com/neg-status": null}}}`)
	r.bind(always)
	pods := &corev1.Service{ObjectMeta: r.meta("db-pods")}
	if controllertest.Exists(t, kube, pods); pods.Labels["monitored"] == "" || pods.Labels["kustomize.toolkit.fluxcd.io/name"] != "" || pods.Annotations["prometheus.io/scrape"] == "" {
		t.Errorf("labels %v, annotations %v", pods.Labels, pods.Annotations)
	}
	r.patch(r.service(), `{"metadata": {"labels": {"team": "shop"}}}`)
	controllertest.Await(t, "the operator to copy a later label", func() bool { return controllertest.Exists(t, kube, pods) && pods.Labels["team"] == "shop" })
}
