package install_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/testport"
)

func restoreOptions() install.InitOptions {
	return install.InitOptions{Options: install.Options{ImageRepository: "causeway", DNS: install.DNSSkip}}
}

// lostFounder is the backup of a cluster whose gateway does not answer.
func (c *cluster) lostFounder(objects ...string) *backup.Backup {
	c.Helper()
	root, err := pki.NewAuthority("root")
	c.must(err)
	var empty bytes.Buffer
	z := gzip.NewWriter(&empty)
	_, err = z.Write([]byte(`{"schemaVersion": 1, "federation": "prod"}`))
	c.must(errors.Join(err, z.Close()))
	b := &backup.Backup{
		Taken: time.Now(), Version: "dev", Federation: "prod", Values: release.Values{}, SavedCopy: empty.Bytes(),
		Founder: jointoken.Inviter{Cluster: "us-east", TrustDomain: "us-east.prod.causeway.internal", Bundle: string(root.CertPEM), Addresses: []string{testport.Reserve(c)}},
	}
	for path, value := range map[string]any{
		"federation.name": "prod", "cluster.name": "us-east", "cluster.region": "us-east", "cluster.instanceID": "lost",
		"issuer.create": true, "store.enabled": true, "dns.enabled": false,
	} {
		b.Values.Set(path, value)
	}
	for _, text := range objects {
		o := &unstructured.Unstructured{}
		c.must(yaml.Unmarshal([]byte(text), o))
		b.Objects = append(b.Objects, o)
	}
	return b
}

func TestARestoreThatCannotWorkIsRefused(t *testing.T) {
	c := usable(t)
	for want, change := range map[string]func(*backup.Backup, *install.InitOptions){
		"token create --replace us-east":         func(b *backup.Backup, _ *install.InitOptions) { b.Voters = []federation.ClusterName{"eu-west"} },
		"still has members in [us-west]":         func(b *backup.Backup, _ *install.InitOptions) { c.growSince(b) },
		"use another backup":                     func(b *backup.Backup, _ *install.InitOptions) { b.SavedCopy = []byte("damaged") },
		"of federation prod, not of staging":     func(_ *backup.Backup, o *install.InitOptions) { o.Federation = "staging" },
		`the members know it as "us-east"`:       func(_ *backup.Backup, o *install.InitOptions) { o.Cluster = "us-west" },
		"confirm that with --region eu-west":     func(b *backup.Backup, _ *install.InitOptions) { b.Values.Set("cluster.region", "eu-west") },
		"only the root CA that is in the backup": func(_ *backup.Backup, o *install.InitOptions) { o.Issuer = "own" },
		"leave out --store-endpoints":            func(_ *backup.Backup, o *install.InitOptions) { o.StoreEndpoints = []string{"https://127.0.0.1:1"} },
		"image.repository is missing":            func(_ *backup.Backup, o *install.InitOptions) { o.ImageRepository = "" },
		"there is no ClusterIssuer own": func(b *backup.Backup, _ *install.InitOptions) { // a stored backup may lack the kind
			b.Values.Set("issuer.create", false)
			b.Values.Set("issuerRef.name", "own")
		},
	} {
		b, o := c.lostFounder(), restoreOptions()
		change(b, &o)
		if _, err := install.PlanRestore(t.Context(), c.as("dev"), b, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if controllertest.Exists(t, c.kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: release.Namespace}}) {
		t.Error("the namespace was created")
	}
}

func TestARestoreKeepsGenerationsAndCanBeRepeated(t *testing.T) {
	c := usable(t)
	b := c.lostFounder(
		`{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {namespace: default, name: eu, generation: 4},
  spec: {targetSelector: {}, residency: {allowedJurisdictions: [EU]}}}`,
		`{apiVersion: federation.causeway.dev/v1alpha1, kind: Drain, metadata: {name: over, creationTimestamp: "2020-01-01T00:00:00Z"},
  spec: {region: eu-west, for: 1h, by: somebody}}`,
	)
	c.addFences(b, published("eu", 4, federation.Active{}))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for range 2 {
		ctl := c.as("dev")
		plan, err := install.PlanRestore(ctx, ctl, b, restoreOptions())
		c.must(err)
		c.must(ctl.Apply(ctx, plan))
	}
	c.must(b.Put(ctx, c.kube)) // as after an interruption before the chart
	c.wantFencesPaused(b)
	c.wantSoleVoterWarning()

	var policy api.RoutingPolicy
	var f api.MeshFederation
	c.must(c.kube.Get(ctx, client.ObjectKey{Namespace: "default", Name: "eu"}, &policy))
	c.must(c.kube.Get(ctx, client.ObjectKey{Name: "prod"}, &f))
	if policy.Generation != 4 || policy.Spec.MaxRecordAge != nil || policy.Spec.Residency == nil || f.Spec.Cluster.InstanceID != "lost" {
		t.Errorf("got generation %d with %+v, and the cluster %+v", policy.Generation, policy.Spec, f.Spec.Cluster)
	}
	if controllertest.Exists(t, c.kube, &api.Drain{ObjectMeta: metav1.ObjectMeta{Name: "over"}}) {
		t.Error("a drain whose time is over was restored")
	}
	if _, err := install.PlanRestore(ctx, c.as("dev"), c.lostFounder(), restoreOptions()); err == nil || !strings.Contains(err.Error(), "needs a cluster without Causeway") {
		t.Errorf("another backup: got %v, want a refusal", err)
	}
}
