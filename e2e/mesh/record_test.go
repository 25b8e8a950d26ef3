//go:build record

package mesh_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
)

var recordTo = flag.String("record", "", "directory for the data; `hack/compat.sh record` gives it")

// recorded is the cluster whose objects and route table are recorded: it exports, imports
// and writes policies.
const recorded = "eu-west"

// recordedObjects use the fields that the samples leave out.
const recordedObjects = `
apiVersion: v1
kind: Service
metadata: {name: accounts, namespace: shop}
spec:
  selector: {app: checkout}
  ports: [{name: http, port: 80, targetPort: http, appProtocol: http}, {name: sql, port: 5432, targetPort: http}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata:
  name: accounts
  namespace: shop
  labels: {data: personal}
  annotations:
    federation.causeway.dev/early-data: Allow
    federation.causeway.dev/proxy-protocol: v2
    federation.causeway.dev/endpoint-weight: "3"
    federation.causeway.dev/endpoint-connections: "100"
    federation.causeway.dev/denied-regions: us-west
---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: personal-data, namespace: shop}
spec:
  targetSelector: {matchLabels: {data: personal}}
  regionWeights: [{region: eu-west, weight: 9}, {region: us-east, weight: 1}]
  residency: {allowedJurisdictions: [EU], maxPolicyAge: 2h}
  objectives: {availability: 99.9%, latencyP99: 300ms}
  priority: High
`

const recordedDrill = `
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: ` + drillName + `}
spec: {target: {region: us-east}, fault: {type: BlackHole}, duration: 5s, objectives: {recoveryTime: 10s, maxErrorRate: 5%}}
`

const recordedRollout = `{"regions": ["us-west", "us-east"], "onPartition": "Keep", "maxRecordAge": "3h", "maxAddedLatency": "2s",
	"spill": {"threshold": "60%", "floor": "10%", "ramp": "2s", "dwell": "3s"},
	"rollout": {"waves": [{"regions": ["eu-west"]}, {"clusters": ["us-east", "us-west"]}], "bake": "24h", "maxErrorRate": "50%"}}`

const recordedDrain = `
apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: maintenance}
spec: {cluster: us-west, service: {namespace: shop, name: checkout}, for: 24h, by: admin, why: maintenance, force: true}
`

// TestRecord uses a federation and copies all that it has stored, for e2e/internal/compat.
func TestRecord(t *testing.T) {
	to, s := recordDirectory(t), newScene(t)
	cluster, work := s.world.Clusters[recorded], t.TempDir()
	s.labelTenants(t)
	s.Amend = func(c *testbed.Command) { c.Args = append(c.Args, "--state-dir", work) }
	noError(t, s.ReplaceGateway(t.Context(), cluster, 1))
	s.keepAddresses(t, work)
	noError(t, os.MkdirAll(to, 0o750))
	s.keepSessions(t, to)
	s.keepNear(t)
	s.useEverything(t)
	s.saveLabelled(t, work)

	for name, args := range map[string][]string{
		"resources.json":  {"get", "causeway,serviceexports,serviceimports", "--all-namespaces", "-o", "json"},
		"configmaps.json": {"get", "configmaps", "-n", mesh.Namespace, "-l", "app.kubernetes.io/managed-by=causeway.dev", "-o", "json"},
		"roots.pem":       {"get", "secret", "causeway-ca", "-n", mesh.Namespace, "-o", `go-template={{index .data "tls.crt" | base64decode}}`},
	} {
		noError(t, os.WriteFile(filepath.Join(to, name), []byte(s.kubectl(t, recorded, args...)), 0o600))
	}
	s.store(t, "sha256", "backup", filepath.Join(work, "backup.db"))
	s.Store.Stop()
	noError(t, os.Mkdir(filepath.Join(work, "rebooted"), 0o750))
	for _, name := range []string{"table", "table-boot"} { // without the second file, a table keeps its pods
		noError(t, os.Link(filepath.Join(work, name), filepath.Join(work, "rebooted", name)))
	}
	pack(t, to, "-C", work, "table", "rebooted", "backup.db", "kept.json", "labelled.json", "-C", filepath.Join(s.world.Dir, "store", "1"), "data")
	noError(t, s.StartStoreMember(t.Context(), 1)) // the clean-up withdraws exports and drills
}

func recordDirectory(t *testing.T) string {
	t.Helper()
	if *recordTo == "" {
		t.Fatal("-record is empty: run `hack/compat.sh record COMMIT`")
	}
	return *recordTo
}

// pack writes files.tar.gz into a directory. files are arguments of tar.
func pack(t *testing.T, dir string, files ...string) {
	t.Helper()
	tar := exec.CommandContext(t.Context(), "tar", append([]string{"-czf", filepath.Join(dir, "files.tar.gz")}, files...)...)
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// useEverything leaves exports, policies, finished drills, a rollout under way and drains.
func (s *scene) useEverything(t *testing.T) {
	cluster := s.world.Clusters[recorded]
	noError(t, s.StartShop(t.Context(), recorded))
	noError(t, cluster.Apply(t.Context(), recordedObjects))
	noError(t, s.Await(t.Context(), cluster, "routingpolicy/personal-data", "Published", "-n", "shop"))

	noError(t, cluster.Apply(t.Context(), recordedDrill))
	eventually(t, 3*time.Minute, func() string {
		if d := s.drill(t, recorded); federation.DrillPhase(d.Phase).Active() || len(d.Readings) == 0 {
			return "the drill has not ended with readings: " + d.Phase + ": " + d.Message
		}
		return ""
	})

	s.checkStandbys(t)
	s.passAfterFailure(t)
	s.endHold(t)
	s.rollOutWarned(t)
	s.orderAndHold(t)
	s.listHolds(t)
	s.scheduleDrains(t)

	s.patch(t, recordedRollout)
	s.kubectl(t, recorded, "wait", "routingpolicy/checkout", "-n", "shop", "--for=jsonpath={.status.rollout.wave}=1")

	known := func() string {
		return s.kubectl(t, recorded, "get", "configmap", "causeway-known", "-n", mesh.Namespace, "-o", "jsonpath={.data.sha256}")
	}
	before := known()
	noError(t, cluster.Apply(t.Context(), recordedDrain))
	noError(t, s.Await(t.Context(), cluster, "drain/maintenance", "Active"))
	eventually(t, time.Minute, func() string {
		if known() == before {
			return "causeway-known is as it was before the drain"
		}
		return ""
	})
}
