//go:build record

package mesh_test

import (
	"net/http"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/mesh"
)

// recordedOrders has every kind of order for a caller.
const recordedOrders = `unlisted: Last, connectionDrain: 90s, callers: [
	{from: {regions: [eu-west]}, regions: [us-west], unlisted: Never},
	{from: {clusters: [us-west]}, clusterWeights: [{cluster: us-west, weight: 3}, {cluster: us-east, weight: 1}]},
	{from: {clusters: [us-east]}, clusters: [us-east, us-west]},
	{from: {regions: [us-east]}, regionWeights: [{region: us-east, weight: 9}, {region: us-west, weight: 1}]}], `

// recordedExceptions spare the services that the rest of the recording uses.
const recordedExceptions = `
apiVersion: federation.causeway.dev/v1alpha1
kind: FailoverDrill
metadata: {name: sparing}
spec: {target: {region: us-east, except: [{namespace: shop, name: quotes}]}, dryRun: true}
---
apiVersion: federation.causeway.dev/v1alpha1
kind: Drain
metadata: {name: sparing}
spec:
  cluster: us-west
  except: [{namespace: shop, name: checkout}, {namespace: shop, name: quotes}, {namespace: shop, name: web-20}, {namespace: shop, name: web-21}]
  ramp: 2s
  returnRamp: 3s
  closeAfter: 4m
  by: admin
  force: true
`

// orderAndHold leaves callers' orders, a finding from real calls, a hold whose release was refused, and a drain and a drill with exceptions.
func (s *scene) orderAndHold(t *testing.T) {
	s.exportWebIn(t, "shop", 20, eastFirst+recordedOrders)
	s.exportWebIn(t, "shop", 15, eastFirst).failsByWrites(t)

	held := s.exportWebIn(t, "shop", 21, eastFirst+"connectionDrain: Never, failback: {mode: Manual, after: 5s, release: 2}, ")
	held.writeCheck(t)
	stop := held.call(t, recorded, 10, 0)
	held.east.set(answering(http.StatusInternalServerError))
	s.awaitOutput(t, recorded, "its calls failed", "get", "configmap", "causeway-holds", "-n", mesh.Namespace, "--ignore-not-found", "-o", "json")
	stop()
	held.author().Exits(t, 1, "failback shop/"+held.name, "release 3 is refused")

	cluster := s.world.Clusters[recorded]
	noError(t, cluster.Apply(t.Context(), recordedExceptions))
	noError(t, s.Await(t.Context(), cluster, "failoverdrill/sparing", "Accepted"))
	noError(t, s.Await(t.Context(), cluster, "drain/sparing", "Active"))
}
