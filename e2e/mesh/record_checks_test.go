//go:build record

package mesh_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// recordedChecked is an exported Service with the shop's pods, which drills may check. It takes a name.
const recordedChecked = `
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {selector: {app: checkout}, ports: [{name: http, port: 80, targetPort: http, appProtocol: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata:
  name: %[1]s
  namespace: shop
  annotations:
    federation.causeway.dev/drill-paths: /order*
    federation.causeway.dev/health-check: HTTP
    federation.causeway.dev/health-check-port: http
`

// recordedCheckDrill takes a name and further fields.
const recordedCheckDrill = `
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: %s}
spec: {target: {region: us-east, service: {namespace: shop, name: quotes}}, %s}
`

// recordedWindow is a Drain with a name, a beginning and an end.
const recordedWindow = `
apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: %s}
spec: {cluster: us-west, service: {namespace: shop, name: quotes}, from: %q, until: %q, by: admin, force: true}
`

// checkStandbys leaves a drill whose checks have passed, one whose checks have failed, and a dry run with the remaining fields.
func (s *scene) checkStandbys(t *testing.T) {
	cluster := s.world.Clusters[recorded]
	for _, name := range []string{"us-east", "us-west"} {
		noError(t, s.world.Clusters[name].Apply(t.Context(), fmt.Sprintf(recordedChecked, "quotes")))
	}
	noError(t, cluster.Apply(t.Context(), fmt.Sprintf(recordedPolicy, "shop", "quotes", "quotes",
		"regions: [us-east, us-west], degraded: MoveOnFailure, objectives: {latencyP99: 5s, latencyOf: Response}")))
	noError(t, s.Await(t.Context(), cluster, "routingpolicy/quotes", "Published", "-n", "shop"))
	s.awaitOutput(t, recorded, "us-east us-west", "get", "serviceimport", "quotes", "-n", "shop", "--ignore-not-found", "-o", "jsonpath={.status.clusters[*].cluster}")
	noError(t, s.Await(t.Context(), cluster, "serviceimport/quotes", "Ready", "-n", "shop"))

	const check = "checks: [{service: {namespace: shop, name: quotes}, port: 80, %s}]"
	for _, drill := range []struct{ name, request, ends string }{
		{"sound", "http: {path: /order, status: 200, contains: us-west}", "Passed"},
		{"broken", "http: {method: HEAD, path: /order, status: 204}", "StandbyFails"},
	} {
		noError(t, cluster.Apply(t.Context(), fmt.Sprintf(recordedCheckDrill, drill.name, "checksOnly: true, "+fmt.Sprintf(check, drill.request))))
		s.awaitOutput(t, recorded, drill.ends, "get", "failoverdrill", drill.name, "-o", "jsonpath={.status.phase} {.status.reason} {.status.message}")
	}
	noError(t, cluster.Apply(t.Context(), fmt.Sprintf(recordedCheckDrill, "local", "dryRun: true, localCallers: true, "+fmt.Sprintf(check, "grpc: {service: shop.Quotes}"))))
	noError(t, s.Await(t.Context(), cluster, "failoverdrill/local", "Accepted"))
}

// scheduleDrains leaves a window that has ended, one that is open, and one that is to come.
func (s *scene) scheduleDrains(t *testing.T) {
	cluster, now := s.world.Clusters[recorded], time.Now().UTC()
	for name, from := range map[string]time.Time{"past": now.AddDate(-1, 0, 0), "present": now.Add(-time.Hour), "future": now.AddDate(100, 0, 0)} {
		noError(t, cluster.Apply(t.Context(), fmt.Sprintf(recordedWindow, name, from.Format(time.RFC3339), from.AddDate(0, 0, 1).Format(time.RFC3339))))
		noError(t, s.Await(t.Context(), cluster, "drain/"+name, "Ready"))
	}
}

// keepAddresses saves the Services that outlive the imports shop/returns and shop/expires.
func (s *scene) keepAddresses(t *testing.T, dir string) {
	kept := strings.Fields("get services -n shop -l federation.causeway.dev/kept-since -o json")
	for _, name := range []string{"returns", "expires"} {
		noError(t, s.world.Clusters["us-east"].Apply(t.Context(), fmt.Sprintf(recordedChecked, name)))
		s.awaitOutput(t, recorded, ".", "get", "serviceimport", name, "-n", "shop", "--ignore-not-found", "-o", "jsonpath={.spec.ips}")
		s.kubectl(t, "us-east", "delete", "serviceexport", name, "-n", "shop")
		s.awaitOutput(t, recorded, name, kept...)
	}
	noError(t, os.WriteFile(filepath.Join(dir, "kept.json"), []byte(s.kubectl(t, recorded, kept...)), 0o600))
}
