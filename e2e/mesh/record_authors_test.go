//go:build record

package mesh_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
)

// recordedAbsentee is an author that is cut off and dismissed. recordedMember inherits from it.
const recordedAbsentee = "eu-west"

// recordedPolicy is a RoutingPolicy with a namespace, a name, a target and further fields.
const recordedPolicy = `---
apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {namespace: %s, name: %s, ` + allowUnbound + `}
spec: {targetRefs: [{name: %s}], %s}
`

// TestRecordAuthors is TestRecordJoined for a federation with several authors, fences and bound Services.
func TestRecordAuthors(t *testing.T) {
	to, work := filepath.Join(recordDirectory(t), "authors"), t.TempDir()
	s := newRecordedScene(t, work)

	s.amendCharter(t)
	s.fenceServices(t)
	s.bindServices(t)
	s.loseAuthor(t)
	s.copyStore(t, work)

	s.save(t, filepath.Join(work, "bindings.json"), s.kubectl(t, recordedMember, "get", "services,serviceexports,serviceimports", "-n", "shop", "-o", "json"))
	s.save(t, filepath.Join(work, "slices.json"), s.kubectl(t, recordedMember, "get", "endpointslices", "-n", "shop", "-o", "json", "-l", "endpointslice.kubernetes.io/managed-by=causeway.dev"))
	s.saveObjects(t, to, work)
	s.saveRoot(t, to, recordedAbsentee)
	// The policies with a status of their active cluster are the founder's.
	s.save(t, filepath.Join(to, "resources.json"), s.kubectl(t, recordedFounder, "get", "causeway,serviceexports,serviceimports", "--all-namespaces", "-o", "json"))
	pack(t, to, "--exclude=*.tmp", "-C", work, "table", "backup.db", "data", "bindings.json", "slices.json", recordedFounder+".json", recordedMember+".json")
}

// amendCharter makes every cluster an author, moves one, and names the store's voter.
func (s *trustScene) amendCharter(t *testing.T) {
	s.in(recordedFounder).Run(t, "authors add "+recordedMember+" "+recordedAbsentee)
	s.in(recordedFounder).Run(t, "cluster locate "+recordedMember+" --jurisdiction CA")
	// As `store grow` asks for it. A second voter would be dialled wherever the store is opened.
	s.kubectl(t, recordedFounder, "annotate", "meshfederation", mesh.Federation, `amend.federation.causeway.dev/voters={"voters":["`+recordedFounder+`"]}`)
	s.awaitOutput(t, recordedMember, "secret/causeway-store-root", "get", "secrets", "-n", mesh.Namespace, "-o", "name")
}

// fenceServices leaves shop/checkout promoted to the member, shop/orders open in the absentee, and a service paused.
func (s *trustScene) fenceServices(t *testing.T) {
	founder := s.world.Clusters[recordedFounder]
	noError(t, s.ApplySample(t.Context(), founder, "serviceexport.yaml"))
	for _, cluster := range []string{recordedMember, recordedAbsentee} {
		s.exportEcho(t, cluster, "shop", "orders", loadPod-1)
	}
	s.in(recordedMember).Run(t, "bind shop/orders") // it keeps its selector, which is refused once there is a fence
	noError(t, founder.Apply(t.Context(), fmt.Sprintf(recordedPolicy, "shop", "checkout", "checkout", "active: {cluster: "+recordedFounder+"}")+
		fmt.Sprintf(recordedPolicy, "shop", "orders", "orders", "active: {cluster: "+recordedAbsentee+"}")+
		fmt.Sprintf(recordedPolicy, loadNamespace, "paused", recordedFounder, "active: {cluster: "+recordedFounder+", paused: true}")))
	s.awaitPhase(t, "shop", "checkout", "Open")
	s.awaitPhase(t, "shop", "orders", "Open")
	s.awaitPhase(t, loadNamespace, "paused", "Paused")
	// A first opening waits for the lease. A long one now keeps the later claim waiting.
	s.kubectl(t, recordedFounder, "patch", "routingpolicy", "orders", "-n", "shop", "--type=merge", "-p", "spec: {active: {lease: 10m}}")
	s.promote(t, recordedFounder, "shop/checkout --to "+recordedMember)
}

// bindServices binds Services of the member in the two ways that a fence allows, and gives one a health path.
func (s *trustScene) bindServices(t *testing.T) {
	s.in(recordedMember).Run(t, "bind shop/checkout-global --import checkout")
	s.in(recordedMember).Run(t, "bind shop/checkout --always")
	s.kubectl(t, recordedMember, "label", "serviceexport", "checkout", "-n", "shop", "federation.causeway.dev/health-path=true")
}

// loseAuthor leaves inherited policies and export rules, a revocation that its origin has not read, and a
// claim that waits for a lease.
func (s *trustScene) loseAuthor(t *testing.T) {
	absentee := s.world.Clusters[recordedAbsentee]
	noError(t, absentee.Apply(t.Context(), fmt.Sprintf(recordedPolicy, loadNamespace, "revoked", recordedAbsentee, "priority: Low")+
		fmt.Sprintf(recordedPolicy, loadNamespace, "ordered", recordedAbsentee, "clusters: [eu-west, us-west]")+
		fmt.Sprintf(recordedPolicy, loadNamespace, "weighted", recordedMember,
			"clusterWeights: [{cluster: us-west, weight: 9}, {cluster: us-east, weight: 1}], silenceTimeout: 30s, residency: {allowedJurisdictions: [US, CA]}")))
	s.bind(t, recordedAbsentee, recordedMember, "Accepted")
	for _, name := range []string{"revoked", "ordered", "weighted"} {
		noError(t, s.Await(t.Context(), absentee, "routingpolicy/"+name, "Published", "-n", loadNamespace))
	}

	noError(t, absentee.Isolate(true))
	s.in(recordedMember).Run(t, "policy delete "+loadNamespace+"/revoked --yes")
	s.in(recordedMember).Run(t, "authors remove "+recordedAbsentee)
	s.kubectl(t, recordedFounder, "patch", "routingpolicy", "orders", "-n", "shop", "--type=merge", "-p", "spec: {active: {cluster: "+recordedMember+", promotion: 2}}")
	s.awaitPhase(t, "shop", "orders", "Closing")
	s.awaitSaved(t, recordedMember, `"state":"Claimed"`)
}

func (s *trustScene) awaitPhase(t *testing.T, namespace, policy, phase string) {
	t.Helper()
	s.awaitOutput(t, recordedFounder, phase, "get", "routingpolicy", policy, "-n", namespace, "-o", "jsonpath={.status.active.phase}")
}

// awaitSaved waits until a value in a cluster's saved copy of the store contains a text. That copy lags by seconds.
func (s *trustScene) awaitSaved(t *testing.T, cluster, text string) {
	t.Helper()
	type item struct{ Value []byte }
	field := func(configMap, path string) string {
		return s.kubectl(t, cluster, "get", "configmap", configMap, "-n", mesh.Namespace, "-o", "jsonpath={"+path+"}")
	}
	eventually(t, time.Minute, func() string {
		piece := field("causeway-known-"+field("causeway-known", ".data.slot")+"-0", ".binaryData.data")
		unzipped, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(piece)))
		noError(t, err)
		var saved struct{ Items []item }
		noError(t, json.NewDecoder(unzipped).Decode(&saved))
		if !slices.ContainsFunc(saved.Items, func(i item) bool { return bytes.Contains(i.Value, []byte(text)) }) {
			return "the saved copy of " + cluster + " lacks " + text
		}
		return ""
	})
}
