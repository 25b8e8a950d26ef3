//go:build record

package mesh_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
)

// recordedShopExport is an exported Service with the shop's pods. It takes a name, and further metadata of the export.
const recordedShopExport = `
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {selector: {app: checkout}, ports: [{name: http, port: 80, targetPort: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: shop, %[2]s}
`

// recordedSlicedExport is an exported Service without a selector. It takes a name and the endpoints.
const recordedSlicedExport = `
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {ports: [{name: http, port: 80}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: %[1]s, namespace: shop, labels: {kubernetes.io/service-name: %[1]s}}
addressType: IPv4
ports: [{name: http, port: 8080}]
endpoints: [%[2]s]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: shop}
`

// recordedEnforced is an enforced AccessPolicy. It takes the name of its service, and its rules.
const recordedEnforced = `
apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: %[1]s, namespace: shop}
spec: {services: [%[1]s], mode: Enforce, callerHeader: true, allow: [%[2]s]}
`

const recordedIsolation = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: isolated, namespace: shop}
spec: {podSelector: {matchLabels: {app: isolated}}, policyTypes: [Ingress]}
`

const recordedResidency = `
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: personal-data, namespace: shop}
spec: {targetSelector: {matchLabels: {data: personal}}, residency: {allowedJurisdictions: [US]}}
`

// recordedClaimPod never runs. The operator reads only its volumes.
const recordedClaimPod = `
apiVersion: v1
kind: Pod
metadata: {name: volume-0, namespace: shop}
spec:
  containers: [{name: db, image: db.invalid/db, volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

// recordedResets reset settings by the field, by the annotation, and by spelling out a default.
const recordedResets = `
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: by-field, namespace: shop}
spec: {targetRefs: [{name: postgres}], reset: [order, http.timeout]}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: by-annotation, namespace: shop, annotations: {federation.causeway.dev/reset: 'near, degraded'}}
spec: {targetRefs: [{name: mysql}], priority: High}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: by-default, namespace: shop}
spec: {targetRefs: [{name: redis}], failback: {mode: Automatic}}
`

// TestRecordShared is TestRecordJoined for shared access rules, kept labels, standbys, resets, the checks of databases and
// of primaries, and a renewed root.
func TestRecordShared(t *testing.T) {
	to, work := filepath.Join(recordDirectory(t), "shared"), t.TempDir()
	s := newRecordedScene(t, work)

	s.keepLabels(t)
	s.shareAccess(t)
	s.markStandby(t)
	s.checkDatabases(t)
	s.resetSettings(t)
	s.awaitPrimary(t)
	s.renewRoot(t)
	awaitServedChecks(t, work)
	s.copyStore(t, work)

	s.saveObjects(t, to, work)
	s.saveRoot(t, to, "eu-west")
	s.save(t, filepath.Join(work, "exports.json"), s.kubectl(t, recordedMember, "get", "serviceexports", "-n", "shop", "-o", "json"))
	s.save(t, filepath.Join(to, "resources.json"), s.kubectl(t, recordedFounder, "get", "causeway,serviceexports,serviceimports", "--all-namespaces", "-o", "json"))
	pack(t, to, "--exclude=*.tmp", "-C", work, "table", "backup.db", "data", "exports.json", recordedMember+".json")
}

// applyRecorded formats a manifest, and applies it in a cluster.
func (s *trustScene) applyRecorded(t *testing.T, cluster, format string, args ...any) {
	t.Helper()
	noError(t, s.world.Clusters[cluster].Apply(t.Context(), fmt.Sprintf(format, args...)))
}

// exportShopPods exports a Service with the shop's pods, and waits until the export is published.
func (s *trustScene) exportShopPods(t *testing.T, cluster, name, metadata string) {
	t.Helper()
	s.applyRecorded(t, cluster, recordedShopExport, name, metadata)
	noError(t, s.Await(t.Context(), s.world.Clusters[cluster], "serviceexport/"+name, "Ready", "-n", "shop"))
}

// awaitAllSaved waits until the member's saved copy of the store contains each text.
func (s *trustScene) awaitAllSaved(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		s.awaitSaved(t, recordedMember, text)
	}
}

// keepLabels leaves the member's export of shop/personal with a residency rule by the labels of the founder's, which is gone.
func (s *trustScene) keepLabels(t *testing.T) {
	s.exportShopPods(t, recordedFounder, "personal", "labels: {data: personal}")
	s.exportShopPods(t, recordedMember, "personal", "")
	s.applyRecorded(t, recordedFounder, recordedResidency)
	s.awaitAllSaved(t, `"labelled":"us-east"`)
	s.kubectl(t, recordedFounder, "delete", "serviceexport", "personal", "-n", "shop")
}

// shareAccess leaves rules that the member inherits, rules that are too large to share, rules that were lifted, and isolated pods.
func (s *trustScene) shareAccess(t *testing.T) {
	var large []string
	for rule := range 8 {
		var callers []string
		for caller := range 32 {
			callers = append(callers, fmt.Sprintf("{namespace: shop, serviceAccount: %s-%d-%d}", strings.Repeat("a", 240), rule, caller))
		}
		large = append(large, "{callers: ["+strings.Join(callers, ", ")+"]}")
	}
	for _, one := range []struct{ service, owner, rules string }{
		{"ledger", recordedFounder, "{clusters: [us-west], callers: [{namespace: shop, serviceAccount: web}]}, {regions: [us-east]}"},
		{"lifted", recordedFounder, "{clusters: [us-west]}"},
		{"oversized", "eu-west", strings.Join(large, ", ")}, // the objects of eu-west are not recorded
	} {
		s.exportShopPods(t, one.owner, one.service, "")
		s.exportShopPods(t, recordedMember, one.service, "")
		s.applyRecorded(t, one.owner, recordedEnforced, one.service, one.rules)
	}
	s.exportEcho(t, recordedMember, "shop", "isolated", loadPod-1)
	s.applyRecorded(t, recordedMember, recordedIsolation)
	s.awaitAllSaved(t, `"Name":"lifted"`)
	s.kubectl(t, recordedFounder, "delete", "accesspolicy", "lifted", "-n", "shop")
	s.awaitAllSaved(t, `"lifted":true`, `"tooLarge":true`, `"rulesOf":["us-east"]`, `"rulesOf":["eu-west"]`, `"isolated":true`)
}

// markStandby leaves two exports of shop/volume whose pods mount a claim. The member's is the newer one, and so waits for a policy.
func (s *trustScene) markStandby(t *testing.T) {
	export := func(cluster string) {
		s.applyRecorded(t, cluster, recordedClaimPod)
		s.applyRecorded(t, cluster, recordedSlicedExport, "volume",
			fmt.Sprintf("{addresses: [%s], targetRef: {kind: Pod, name: volume-0}}", s.world.Clusters[cluster].Site.PodAddr(1)))
	}
	export(recordedFounder)
	s.awaitOutput(t, recordedMember, "volume", "get", "serviceimport", "volume", "-n", "shop", "--ignore-not-found", "-o", "name")
	export(recordedMember)
	s.awaitAllSaved(t, `"storage":"Claims"}`, `"storage":"Claims","standby":true`)
}

// checkDatabases leaves the member with each check of a database, a TCP check, a check of a pod's port, and a pod that terminates but serves.
func (s *trustScene) checkDatabases(t *testing.T) {
	const check = api.GroupName + "/health-check"
	for name, annotations := range map[string]string{
		"postgres": check + ": PostgreSQL",
		"mysql":    check + ": MySQL",
		"redis":    check + ": Redis",
		"tcp":      check + ": TCP, " + check + `-send: 'stats\r\n', ` + check + `-expect: 'END\x0d'`,
		"pod-port": check + ": HTTP, " + check + "-port: '8008', " + check + "-path: /health",
	} {
		s.applyRecorded(t, recordedMember, recordedShopExport, name, "annotations: {"+annotations+"}")
	}
	site := s.world.Clusters[recordedMember].Site
	s.applyRecorded(t, recordedMember, recordedSlicedExport, "leaving",
		fmt.Sprintf("{addresses: [%s]}, {addresses: [%s], conditions: {ready: false, serving: true, terminating: true}}", site.PodAddr(1), site.PodAddr(2)))
	s.awaitAllSaved(t, `"PostgreSQL"`, `"MySQL"`, `"Redis"`, `"Expect":`, `"PodPort":8008`)
}

// resetSettings leaves each kind of reset, and an undo that the operator has refused.
func (s *trustScene) resetSettings(t *testing.T) {
	s.applyRecorded(t, recordedFounder, recordedResets)
	s.awaitAllSaved(t, `"reset":["http.timeout","order"]`, `"reset":["degraded","near"]`, `"reset":["failback"]`)
	s.kubectl(t, recordedFounder, "annotate", "routingpolicy", "by-default", "-n", "shop", api.AnnotationRolloutUndo+"=1/7")
	s.awaitOutput(t, recordedFounder, "7", "get", "routingpolicy", "by-default", "-n", "shop", "-o", "jsonpath={.status.refusedUndo}")
}

// awaitPrimary leaves shop/first open under its first promotion, and a promotion of shop/primary that waits for the member's primary check.
func (s *trustScene) awaitPrimary(t *testing.T) {
	const check = api.AnnotationPrimaryCheck
	s.exportShopPods(t, recordedMember, "primary", "annotations: {"+check+": HTTP, "+check+"-port: '8008', "+check+"-path: /primary}")
	for _, name := range []string{"first", "primary"} {
		s.exportShopPods(t, recordedFounder, name, "")
		s.applyRecorded(t, recordedFounder, recordedPolicy, "shop", name, name, "active: {cluster: "+recordedFounder+", promotion: 1, lease: 15s}")
	}
	s.awaitPhase(t, "shop", "first", "Open")
	s.awaitPhase(t, "shop", "primary", "Open")
	s.kubectl(t, recordedFounder, "patch", "routingpolicy", "primary", "-n", "shop", "--type=merge", "-p",
		"spec: {active: {cluster: "+recordedMember+", promotion: 2, skipDial: true}}")
	s.awaitPhase(t, "shop", "primary", "Paused")
	s.awaitAllSaved(t, `"first":true`, `"primary":true,"answer":`)
}

// renewRoot lists the founder's root in the member's MeshFederation, and then renews that root with its key, as cert-manager does.
func (s *trustScene) renewRoot(t *testing.T) {
	patch := func(cluster, object string, change any) {
		text, err := json.Marshal(change)
		noError(t, err)
		s.kubectl(t, cluster, "patch", object, "-n", mesh.Namespace, "--type=merge", "-p", string(text))
	}
	old, key := s.secretKey(t, recordedFounder, "causeway-ca", "tls.crt"), s.secretKey(t, recordedFounder, "causeway-ca", "tls.key")
	listed := api.TrustBundle{TrustDomain: string(federation.ClusterTrustDomain(mesh.Federation, recordedFounder)), PEM: string(old)}
	patch(recordedMember, "meshfederation/"+mesh.Federation, map[string]any{"spec": map[string]any{"trustBundles": []api.TrustBundle{listed}}})

	root := rotation.Certificates(old)[0]
	renewed := identitytest.Renew(t, old, key, root.NotBefore, root.NotAfter.AddDate(1, 0, 0))
	patch(recordedFounder, "secret/causeway-ca", map[string]any{"data": map[string][]byte{"tls.crt": renewed}})
	// This is what `cmctl renew` writes.
	const issuing = `[{"op":"add","path":"/status/conditions/-","value":{"type":"Issuing","status":"True","reason":"ManuallyTriggered","lastTransitionTime":%q}}]`
	s.kubectl(t, recordedFounder, "patch", "certificate", api.CertificateOperator, "-n", mesh.Namespace, "--subresource=status", "--type=json", "-p",
		fmt.Sprintf(issuing, time.Now().UTC().Format(time.RFC3339)))
	s.awaitOutput(t, recordedMember, `"renewed"`, "get", "configmap", "causeway-key-updates", "-n", mesh.Namespace, "--ignore-not-found", "-o", "jsonpath={.data.*}")
}

// awaitServedChecks waits until the member's gateway has written down the primary check and the terminating pod.
func awaitServedChecks(t *testing.T, dir string) {
	alone := t.TempDir() // beside the gateway's file table-boot, the table would lose its pods in this network namespace
	keeper := lasttable.New(alone, lasttable.Owner{Federation: mesh.Federation, Cluster: recordedMember}, slog.New(slog.DiscardHandler))
	eventually(t, time.Minute, func() string {
		noError(t, os.RemoveAll(filepath.Join(alone, "table")))
		noError(t, os.Link(filepath.Join(dir, "table"), filepath.Join(alone, "table")))
		kept, _, err := keeper.Load()
		served := func(name string) table.Served {
			return kept.Served[federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}]
		}
		if err != nil || !served("primary").PrimaryCheck.Primary || len(served("leaving").Terminating) == 0 {
			return fmt.Sprintf("the kept table serves %+v and %+v (error: %v)", served("primary"), served("leaving"), err)
		}
		return ""
	})
}
