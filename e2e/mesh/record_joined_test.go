//go:build record

package mesh_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// recordedFounder runs the built-in store. recordedMember has joined it, and its route table is recorded.
const recordedFounder, recordedMember = "us-east", "us-west"

// recordedExports are the founder's: a headless service, and one with a UDP port and session affinity.
const recordedExports = `
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec: {clusterIP: None, selector: {app: checkout}, ports: [{name: sql, port: 5432, targetPort: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: db, namespace: shop}
---
apiVersion: v1
kind: Service
metadata: {name: dns, namespace: shop}
spec:
  selector: {app: checkout}
  sessionAffinity: ClientIP
  ports: [{name: udp, port: 53, protocol: UDP, targetPort: 5353}, {name: tcp, port: 53, targetPort: http}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: dns, namespace: shop}
spec: {exportedLabels: {team: edge}, exportedAnnotations: {example.org/owner: edge}}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: checkout, namespace: shop}
spec:
  targetRefs: [{name: checkout}]
  residency: {allowedJurisdictions: [US]}
  http: {timeout: 10s, perTryTimeout: 2s, retries: {attempts: 2, codes: [503], backoff: 50ms}}
`

const recordedAccess = `
apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: checkout, namespace: shop}
spec:
  services: [checkout]
  mode: Enforce
  allow: [{clusters: [us-west]}, {clusters: [us-east], callers: [{namespace: shop, serviceAccount: web}]}]
`

// TestRecordJoined is TestRecord for a federation that has grown by tokens, with the built-in store.
func TestRecordJoined(t *testing.T) {
	to, work := filepath.Join(recordDirectory(t), "joined"), t.TempDir()
	s := newRecordedScene(t, work)

	s.exportEverything(t)
	s.changeTrust(t)
	s.leaveTokens(t, work)
	// A store with a second member would dial that member's addresses wherever it is opened.
	s.copyStore(t, work)
	s.beginToGrow(t)

	s.saveObjects(t, to, work)
	s.save(t, filepath.Join(to, "resources.json"), s.kubectl(t, recordedMember, "get", "causeway,serviceexports,serviceimports", "--all-namespaces", "-o", "json"))
	pack(t, to, "--exclude=*.tmp", "-C", work, "table", "backup.db", "data", "token", recordedFounder+".json", recordedMember+".json")
}

// newRecordedScene has a gateway of the member keep its route table in a directory.
func newRecordedScene(t *testing.T, dir string) *trustScene {
	t.Helper()
	s := newTrustScene(t)
	founding := s.Amend
	s.Amend = func(c *testbed.Command) { c.Args = append(c.Args, "--state-dir", dir) }
	noError(t, s.ReplaceGateway(t.Context(), s.world.Clusters[recordedMember], 1))
	s.Amend = founding
	return s
}

// saveObjects writes the roots of founder and member into one directory, and their Secrets and ConfigMaps into another.
func (s *trustScene) saveObjects(t *testing.T, roots, objects string) {
	for _, cluster := range []string{recordedFounder, recordedMember} {
		s.saveRoot(t, roots, cluster)
		// The identities are cert-manager's, and end within days.
		s.save(t, filepath.Join(objects, cluster+".json"), s.kubectl(t, cluster, "get", "meshfederations,secrets,configmaps", "-n", mesh.Namespace, "-o", "json",
			"--field-selector", "metadata.name!=causeway-operator,metadata.name!=causeway-gateway"))
	}
}

func (s *trustScene) saveRoot(t *testing.T, dir, cluster string) {
	s.save(t, filepath.Join(dir, cluster+".pem"), string(s.secretKey(t, cluster, "causeway-operator", "ca.crt")))
}

func (s *trustScene) save(t *testing.T, file, text string) {
	t.Helper()
	noError(t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o750), os.WriteFile(file, []byte(text), 0o600)))
}

// exportEverything leaves pod lists, UDP ports, rules for HTTP, for callers and for exporters.
func (s *trustScene) exportEverything(t *testing.T) {
	member := s.world.Clusters[recordedMember]
	noError(t, s.world.Clusters[recordedFounder].Apply(t.Context(), recordedExports))
	noError(t, member.Apply(t.Context(), recordedAccess))
	s.bind(t, recordedFounder, recordedMember, "Accepted")
	noError(t, s.Await(t.Context(), member, "accesspolicy/checkout", "Accepted", "-n", "shop"))
	noError(t, s.Await(t.Context(), s.world.Clusters[recordedFounder], "routingpolicy/checkout", "Published", "-n", "shop"))
	for _, name := range []string{"db", "dns"} {
		s.awaitOutput(t, recordedMember, "True", "get", "serviceimport", name, "-n", "shop", "--ignore-not-found", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
	}
}

// changeTrust replaces the keys of both recorded clusters, removes the third, and leaves a rotation under way.
func (s *trustScene) changeTrust(t *testing.T) {
	s.adoptByCertManager(t)
	s.rotate(t, recordedFounder, "root")
	s.rotate(t, recordedMember, "leaf")
	if out, err := s.ctl(t, recordedFounder, "cluster", "remove", "eu-west", "--yes", "--reason", "retired"); err != nil {
		t.Fatalf("cluster remove: %v\n%s", err, out)
	}
	root, err := pki.NewAuthority("second root of " + recordedMember)
	noError(t, err)
	bundle := filepath.Join(t.TempDir(), "root.crt")
	noError(t, os.WriteFile(bundle, root.CertPEM, 0o600))
	s.rotate(t, recordedMember, "root", "--bundle", bundle, "--wait=false")
	s.in(recordedMember).Await(t, "trust status", "your turn")
}

// leaveTokens adds an open token and a revoked one to those that were used.
func (s *trustScene) leaveTokens(t *testing.T, dir string) {
	text, err := s.invite(t, "ap-south", "--jurisdiction", "IN").Encode()
	noError(t, errors.Join(err, os.WriteFile(filepath.Join(dir, "token"), []byte(text), 0o600)))
	if out, err := s.ctl(t, recordedFounder, "token", "revoke", s.invite(t, "ap-east").ID); err != nil {
		t.Fatalf("token revoke: %v\n%s", err, out)
	}
}

// copyStore takes a backup, and copies the volume while the store's process stands still.
func (s *trustScene) copyStore(t *testing.T, dir string) {
	founder := s.world.Clusters[recordedFounder]
	if out, err := s.ctl(t, recordedFounder, append([]string{"store", "backup", filepath.Join(dir, "backup.db")}, s.BuiltinRoot(founder)...)...); err != nil {
		t.Fatalf("store backup: %v\n%s", err, out)
	}
	noError(t, s.Store.Pause())
	noError(t, errors.Join(os.CopyFS(filepath.Join(dir, "data"), os.DirFS(filepath.Join(founder.Dir(), "store", "data"))), s.Store.Continue()))
}

// beginToGrow sets what the chart does for `store grow`, and waits until the second member could start.
func (s *trustScene) beginToGrow(t *testing.T) {
	member := s.world.Clusters[recordedMember]
	noError(t, member.Apply(t.Context(), fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: causeway-store, namespace: %s}\ndata: {ROLE: Joiner, ENDPOINT: 'https://%s:%d'}\n",
		mesh.Namespace, member.Site.PodAddr(9), mesh.StorePort)))
	s.kubectl(t, recordedFounder, "patch", "configmap", "causeway-store", "-n", mesh.Namespace, "--type=merge", "-p", "data: {MEMBERS: "+recordedMember+"}")
	s.awaitOutput(t, recordedFounder, "has not started", "get", "configmap", "causeway-store-status", "-n", mesh.Namespace, "-o", `jsonpath={.data.status\.json}`)
	s.awaitOutput(t, recordedMember, "configmap/causeway-store-member", "get", "configmaps", "-n", mesh.Namespace, "-o", "name")
}

func (s *scene) awaitOutput(t *testing.T, cluster, want string, kubectl ...string) {
	t.Helper()
	eventually(t, 2*time.Minute, func() string {
		if got := s.kubectl(t, cluster, kubectl...); !strings.Contains(got, want) {
			return fmt.Sprintf("kubectl %s in %s prints %q, want %q", strings.Join(kubectl, " "), cluster, got, want)
		}
		return ""
	})
}
