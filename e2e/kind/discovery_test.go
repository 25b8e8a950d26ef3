//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// monitored has a Service that is found by its label, as a ServiceMonitor would find it, and Prometheus's configuration.
const monitored = `apiVersion: v1
kind: Service
metadata: {name: web, labels: {monitored: "true"}}
spec: {selector: {app: checkout}, ports: [{name: http, port: 80, targetPort: http}]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: prometheus}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: prometheus, namespace: shop}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus}
data:
  prometheus.yaml: |
    global: {scrape_interval: 5s}
    scrape_configs:
    - job_name: web
      kubernetes_sd_configs: [{role: endpoints}]
      relabel_configs:
      - {source_labels: [__meta_kubernetes_service_label_monitored], regex: "true", action: keep}
      - {source_labels: [__meta_kubernetes_service_name, __meta_kubernetes_pod_name], separator: /, target_label: pod}
    - job_name: causeway
      kubernetes_sd_configs: [{role: pod}]
      relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_label_app_kubernetes_io_part_of, __meta_kubernetes_pod_container_port_name], regex: causeway;admin, action: keep}
`

// discovery runs Prometheus in a cluster. It must scrape Causeway's pods, and keep an application's through `bind --always`.
func discovery(t *testing.T, cluster string) {
	ctx := within(t, 4*time.Minute)
	shop(t).apply(cluster, monitored)
	noError(t, lab.StartProgram(ctx, cluster, "prometheus", filepath.Join(bin, "gitops", "bin", "prometheus"), 9090, "--config.file=/config/prometheus.yaml", "--storage.tsdb.path=/dev/shm"))
	pod := kubectl(t, cluster, "--namespace=shop", "get", "pods", "--selector=app=prometheus", "--output=jsonpath={.items[0].metadata.name}")
	await := func(query string) {
		noError(t, kind.Await(ctx, query, func(ctx context.Context) error {
			text, err := lab.Kubectl(ctx, cluster, "get", "--raw", "/api/v1/namespaces/shop/pods/"+pod+":9090/proxy/api/v1/query?query="+url.QueryEscape(query))
			if !strings.Contains(text, `"value"`) {
				return errors.Join(err, errors.New(text))
			}
			return nil
		}))
	}
	await(`sum(up{job="causeway"}) == 4`)
	await(`up{pod="web/checkout"}`)
	ctl(t, cluster, "export shop/web")
	story.Contains(t, ctl(t, cluster, "bind shop/web --always"), "web-pods")
	await(`up{pod="web-pods/checkout"}`)
}
