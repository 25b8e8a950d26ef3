package upgrade_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation/version"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.MCS, controllertest.Causeway))
}

// installed puts an operators' Deployment into a new namespace, and reads it.
func installed(t *testing.T, label, tag string, schema int, amend ...func(*appsv1.Deployment)) upgrade.Installed {
	t.Helper()
	labels := map[string]string{"app.kubernetes.io/version": label}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: controllertest.Namespace(t, kube, "upgrade"), Name: "causeway-operator", Labels: labels}}
	d.Spec.Selector, d.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "operator", Image: "example.org:5000/causeway-operator:" + tag}}
	if schema > 0 {
		d.Spec.Template.Annotations = map[string]string{"federation.causeway.dev/schema": strconv.Itoa(schema)}
	}
	for _, change := range amend {
		change(d)
	}
	if err := kube.Create(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	out, err := upgrade.ReadInstalled(t.Context(), kube, d.Namespace)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func find(t *testing.T, from upgrade.Installed) upgrade.Changes {
	t.Helper()
	changes, err := upgrade.Find(t.Context(), kube, from)
	if err != nil {
		t.Fatal(err)
	}
	return changes
}

func TestNoReleaseIsSkippedWhateverItIsCalled(t *testing.T) {
	latest := version.Latest()
	for _, c := range []struct {
		label, tag string
		schema     int
		own, says  string
	}{
		{"31fdecf5", "31fdecf5", 0, "ac1588cf", "from 0.2.0 to ac1588cf skips a release, and only consecutive releases work together: upgrade to 0.3.0 (commit 77b1f223) first"},
		{"ac1588cf", "ac1588cf", 8, "31fdecf5", "the older 31fdecf5"},
		{"e072c7d", "mine", 7, "ac1588cf", ""},
		{"v0.7.0", "v0.7.0", 7, "dev", "upgrade to 0.8.0"},
		{"dev", "1.0", 8, "dev", "upgrade to 0.9.0"},
		{"dev", "ac1588cf@sha256:" + strings.Repeat("0", 64), latest.Schema, "dev", "upgrade to 0.9.0"},
		{"dev", "mine", latest.Schema - 1, "dev", "upgrade to " + latest.Number},
		{"dev", "mine", 0, "dev", "0.5.0 or earlier"},
		{"dev", "mine", latest.Schema, "dev", ""},
		{latest.Commit[:8] + "-dirty", "mine", latest.Schema, "v1.0.0", ""},
		{"abcdef12", "abcdef12", latest.Schema + 1, "12abcdef", ""},
		{"abcdef12", "abcdef12", latest.Schema + 2, "12abcdef", "the older 12abcdef"},
	} {
		err := upgrade.CheckStep(installed(t, c.label, c.tag, c.schema), c.own)
		if (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAnOverlayIsToldOfTheNewImageNamesOnce(t *testing.T) {
	by := func(tool string, pull corev1.PullPolicy) func(*appsv1.Deployment) {
		return func(d *appsv1.Deployment) {
			d.Labels["app.kubernetes.io/managed-by"], d.Spec.Template.Spec.Containers[0].ImagePullPolicy = tool, pull
		}
	}
	schema := version.Latest().Schema
	changes := find(t, installed(t, "dev", "mine", schema, by("kustomize", corev1.PullIfNotPresent)))
	if refusal := fmt.Sprint(changes.Refusal(false, "give --yes")); !strings.Contains(refusal, "# To do: under images, write causeway.invalid/") || !strings.HasSuffix(refusal, "give --yes") {
		t.Errorf("the refusal is %s", refusal)
	}
	if err := changes.Refusal(true, ""); err != nil {
		t.Errorf("accepted changes stop the upgrade: %v", err)
	}
	for name, from := range map[string]upgrade.Installed{
		"an upgraded overlay":   installed(t, "dev", "mine", schema+1, by("kustomize", corev1.PullIfNotPresent)),
		"causeway-install.yaml": installed(t, "dev", "mine", schema, by("kustomize", corev1.PullNever)),
		"a Helm release":        installed(t, "dev", "mine", schema, by("Helm", corev1.PullIfNotPresent)),
	} {
		if changes := find(t, from); len(changes) > 0 {
			t.Errorf("%s has\n%s", name, changes)
		}
	}
}

func TestTheStoresVolumeCannotChange(t *testing.T) {
	labels := map[string]string{"app": "store"}
	store := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: controllertest.Namespace(t, kube, "store"), Name: "causeway-store"}}
	store.Spec.Selector, store.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
	store.Spec.Template.Spec.Containers = []corev1.Container{{Name: "store", Image: "store"}}
	store.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: new("fast"),
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("4Gi")}},
	}}}
	controllertest.Create(t, kube, store)
	for text, says := range map[string]string{
		`{"enabled": true, "size": "4096Mi", "storageClass": "fast"}`: "",
		`{"enabled": true, "size": "8Gi", "storageClass": "fast"}`:    "keep store.size=4Gi",
		`{"enabled": true, "size": "4Gi"}`:                            `keep store.storageClass="fast"`,
		`{"enabled": false, "size": "8Gi"}`:                           "",
	} {
		var values upgrade.Values
		if err := json.Unmarshal([]byte(text), &values.Store); err != nil {
			t.Fatal(err)
		}
		if err := upgrade.CheckStore(t.Context(), kube, store.Namespace, values); (err == nil) != (says == "") || !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("%s: got %v, want %q", text, err, says)
		}
		if err := upgrade.CheckStore(t.Context(), kube, metav1.NamespaceDefault, values); err != nil {
			t.Errorf("%s, for a first member: %v", text, err)
		}
	}
}
