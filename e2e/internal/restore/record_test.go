//go:build record

package restore_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

var recordTo = flag.String("record", "", "directory for the data; `hack/compat.sh record` gives it")

const (
	recordedEndpoints = `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, ports: [{name: '', port: 8080}], endpoints: [{addresses: [192.0.2.1]}],
  metadata: {namespace: shop, name: orders, labels: {` + discoveryv1.LabelServiceName + `: orders}}}`
	recordedActive = `{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {namespace: shop, name: orders},
  spec: {targetRefs: [{name: orders}], active: {cluster: us-east, promotion: 3, lease: 1m}}}`
	recordedAccess = `{apiVersion: federation.causeway.dev/v1alpha1, kind: AccessPolicy, metadata: {namespace: shop, name: orders},
  spec: {services: [orders], allow: [{clusters: [us-west]}]}}`
	recordedDrain = `{apiVersion: federation.causeway.dev/v1alpha1, kind: Drain, metadata: {name: us-west}, spec: {cluster: us-west, for: 1h, by: admin, force: true}}`
)

// TestRecordFounder backs up a founder that has an object of every kind that a backup takes, for e2e/internal/compat.
func TestRecordFounder(t *testing.T) {
	if *recordTo == "" {
		t.Fatal("-record is empty: run `hack/compat.sh record COMMIT`")
	}
	all := newClusters(t, "us-east", "us-east", "us-west", "us-west")
	founder, member := all[0], all[1]
	founder.install("init", "--federation=demo", "--set=exporters[0].namespace=billing", "--set=exporters[0].clusters={us-east}")
	member.join(founder, "--cluster=us-west", "--jurisdiction=US")
	member.apply(shop)
	founder.apply(shop, recordedEndpoints)
	founder.exportsTo(member, "orders")
	founder.apply(residency, recordedActive, recordedAccess, recordedDrain)
	policy := &api.RoutingPolicy{}
	founder.has("shop", "only-us-east", policy)
	founder.setPriority(policy, "High")
	founder.await("the second generation", func() bool {
		founder.has("shop", "only-us-east", policy)
		published := meta.FindStatusCondition(policy.Status.Conditions, api.ConditionPublished)
		return published != nil && published.ObservedGeneration == policy.Generation
	})
	founder.await("the open fence", func() bool {
		return founder.has("shop", "orders", policy) && policy.Status.Active != nil && policy.Status.Active.Phase == api.ActiveOpen
	})
	founder.ctl("backup", founder.path("founder.backup"))

	to := filepath.Join(*recordTo, "founder")
	founder.must(os.MkdirAll(to, 0o750))
	for _, c := range all {
		var identity corev1.Secret
		c.has(namespace, api.CertificateOperator, &identity)
		c.must(os.WriteFile(filepath.Join(to, c.context+".pem"), identity.Data["ca.crt"], 0o600))
	}
	var federations unstructured.UnstructuredList
	federations.SetGroupVersionKind(api.GroupVersion.WithKind("MeshFederationList"))
	founder.must(founder.kube.List(t.Context(), &federations))
	text, err := federations.MarshalJSON()
	founder.must(err)
	founder.must(os.WriteFile(filepath.Join(to, "resources.json"), text, 0o600))
	founder.must(os.WriteFile(founder.path("passphrase"), []byte(passphrase), 0o600))
	founder.must(exec.CommandContext(t.Context(), "tar", "-czf", filepath.Join(to, "files.tar.gz"), "-C", founder.dir, "founder.backup", "passphrase").Run())
}
