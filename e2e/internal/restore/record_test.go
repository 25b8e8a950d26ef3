//go:build record

package restore_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
)

var recordTo = flag.String("record", "", "directory for the data; `hack/compat.sh record` gives it")

var federationList = api.GroupVersion.WithKind("MeshFederationList")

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
	to := recordDirectory(t, "founder")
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
	founder.record(to, member)
}

// TestRecordDeclared records a federation of declared members with a spent, an open and a closed secret, and then restores its founder.
func TestRecordDeclared(t *testing.T) {
	to := recordDirectory(t, "declared")
	all := newClusters(t, "us-east", "us-east", "us-west", "us-west", "spare", "us-east")
	founder, member, spare := all[0], all[1], all[2]
	values := []string{"--federation=demo", "--set=store.enabled=false", "--set-json=authority.authors=[]",
		`--set-json=federation.members=[{"name":"us-east","region":"us-east","author":true,"voter":true}]`}
	founder.sync(founder.render("us-east", values...))
	founder.edit(func(f *api.MeshFederation) {
		metav1.SetMetaDataAnnotation(&f.ObjectMeta, api.AnnotationFound, string(f.UID))
	})
	founder.startPods()
	founder.awaitCondition(api.ConditionSafeToRebuild, api.ReasonNoReference, "")
	founder.awaitCondition(api.ConditionReady, api.ReasonReady, "")
	founder.edit(func(f *api.MeshFederation) { f.Spec.Reference = f.Status.Reference })
	reference, err := json.Marshal(founder.federation().Spec.Reference)
	founder.must(err)

	member.sync(member.render("us-west", append(values, "--set-json=federation.reference="+string(reference))...))
	members := []api.DeclaredMember{
		{Name: "eu-west", Region: "eu-west", Jurisdiction: "EU", SecretHash: strings.Repeat("1a", 32)},
		{Name: "us-east", Region: "us-east", Author: true, Voter: true},
		{Name: "us-west", Region: "us-west", SecretHash: member.giveSecret()},
	}
	founder.declare(members...)
	member.startPods()
	member.awaitCondition(api.ConditionReady, api.ReasonReady, "")
	members[0].Revision, members[0].SecretHash = 2, strings.Repeat("2b", 32)
	founder.declare(members...)
	founder.awaitCondition(api.ConditionMembersAccepted, api.ReasonAccepted, "")
	founder.awaitSaved(`"closed"`)
	founder.ctl("backup", founder.path("founder.backup"))

	founder.lose()
	spare.gateway = founder.gateway
	spare.install("init", "--restore", founder.path("founder.backup"))
	spare.declare(members...)
	member.awaitSaved(`"minRevision"`)
	for _, c := range all {
		c.save(founder.path(c.context+".json"), federationList, corev1.SchemeGroupVersion.WithKind("SecretList"), corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	}
	founder.record(to, member, "us-east.json", "us-west.json", "spare.json")
}

func recordDirectory(t *testing.T, name string) string {
	t.Helper()
	if *recordTo == "" {
		t.Fatal("-record is empty: run `hack/compat.sh record COMMIT`")
	}
	return filepath.Join(*recordTo, name)
}

// awaitSaved waits until a value in the cluster's saved copy of the store contains a text.
func (c *cluster) awaitSaved(text string) {
	type item struct{ Value []byte }
	c.await(text+" in the saved copy", func() bool {
		data, _, err := memory.New(c.kube, namespace).Recall(c.Context())
		if err != nil || len(data) == 0 { // it is being written
			return false
		}
		unzipped, err := gzip.NewReader(bytes.NewReader(data))
		c.must(err)
		var saved struct{ Items []item }
		c.must(json.NewDecoder(unzipped).Decode(&saved))
		return slices.ContainsFunc(saved.Items, func(i item) bool { return bytes.Contains(i.Value, []byte(text)) })
	})
}

// save writes the objects of these kinds into one list. It leaves out Helm's releases, and the identities, which end within days.
func (c *cluster) save(file string, kinds ...schema.GroupVersionKind) {
	var all unstructured.UnstructuredList
	all.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("List"))
	for _, kind := range kinds {
		var list unstructured.UnstructuredList
		list.SetGroupVersionKind(kind)
		c.must(c.kube.List(c.Context(), &list, client.InNamespace(namespace)))
		all.Items = append(all.Items, slices.DeleteFunc(list.Items, func(o unstructured.Unstructured) bool {
			return o.GetName() == api.CertificateOperator || o.GetName() == api.CertificateGateway || o.GetLabels()["owner"] == "helm"
		})...)
	}
	text, err := all.MarshalJSON()
	c.must(err)
	c.must(os.WriteFile(file, text, 0o600))
}

// record writes the roots of a founder and a member into a directory, with the founder's MeshFederation, its backup, and further files of it.
func (c *cluster) record(to string, member *cluster, files ...string) {
	c.must(os.MkdirAll(to, 0o750))
	for _, one := range []*cluster{c, member} {
		var identity corev1.Secret
		one.has(namespace, api.CertificateOperator, &identity)
		one.must(os.WriteFile(filepath.Join(to, one.context+".pem"), identity.Data["ca.crt"], 0o600))
	}
	c.save(filepath.Join(to, "resources.json"), federationList)
	c.must(os.WriteFile(c.path("passphrase"), []byte(passphrase), 0o600))
	c.must(exec.CommandContext(c.Context(), "tar", append([]string{"-czf", filepath.Join(to, "files.tar.gz"), "-C", c.dir, "founder.backup", "passphrase"}, files...)...).Run())
}
