package crds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcsalpha "sigs.k8s.io/mcs-api/pkg/apis/v1alpha1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

const imports = "serviceimports.multicluster.x-k8s.io"

// oldCluster has MCS CRDs from before v1beta1, installed by somebody else.
func oldCluster(t *testing.T) *controllertest.APIServer {
	t.Helper()
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start(controllertest.CertManager)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	all, err := read()
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range all {
		if !d.shared {
			continue
		}
		controllertest.Create(t, server.Client, changed(t, d.object, func(crd *apiextensionsv1.CustomResourceDefinition) {
			crd.Labels = map[string]string{"installed-by": "another"}
			crd.Spec.Versions = crd.Spec.Versions[:1]
			crd.Spec.Versions[0].Storage = true
		}))
	}
	return server
}

func changed(t *testing.T, u *unstructured.Unstructured, change func(*apiextensionsv1.CustomResourceDefinition)) *unstructured.Unstructured {
	t.Helper()
	crd, err := typed(u)
	if err != nil {
		t.Fatal(err)
	}
	change(crd)
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(crd)
	if err != nil {
		t.Fatal(err)
	}
	return &unstructured.Unstructured{Object: object}
}

func TestOldMCSCRDsAreNamedAndUpgradedOnRequest(t *testing.T) {
	server := oldCluster(t)
	c, ctx := server.Client, t.Context()
	var said strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&said, format+"\n", args...) }
	if err := mcsalpha.Install(c.Scheme()); err != nil {
		t.Fatal(err)
	}
	clientset, err := kubernetes.NewForConfig(server.Config)
	if err != nil {
		t.Fatal(err)
	}
	editImports := func(change func(*apiextensionsv1.CustomResourceDefinition)) {
		controllertest.Await(t, "the edit of the CRD", func() bool { return c.Update(ctx, changed(t, definitionOf(t, c, imports), change)) == nil })
	}
	upgrade := func() {
		t.Helper()
		if err := UpgradeMCS(ctx, c, say); err != nil {
			t.Fatal(err)
		}
		said.Reset()
		if err := Apply(ctx, c, say); err != nil || strings.Contains(said.String(), "warning") {
			t.Fatalf("after the upgrade: %v\n%s", err, &said)
		}
	}

	if err := Apply(ctx, c, say); err == nil || !strings.Contains(err.Error(), imports+" serves [v1alpha1] but not v1beta1") || !strings.Contains(err.Error(), "--upgrade-mcs") {
		t.Fatalf("Apply: %v", err)
	}
	controllertest.Await(t, "the operator's advice", func() bool {
		absent, _ := kinds.FindAbsent(ctx, clientset.Discovery())
		return strings.Contains(absent.String(), imports+" as v1alpha1 but not as v1beta1: run `causeway-operator crds --upgrade-mcs`") && len(absent.Missing) == 0
	})
	stored := &mcsalpha.ServiceImport{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "web"},
		Spec:       mcsalpha.ServiceImportSpec{Type: mcsalpha.ClusterSetIP, IPs: []string{"192.0.2.1"}, Ports: []mcsalpha.ServicePort{{Name: "http", Port: 80, Protocol: "TCP"}}},
	}
	controllertest.Create(t, c, stored)

	upgrade()
	controllertest.Await(t, "every kind", func() bool {
		absent, err := kinds.FindAbsent(ctx, clientset.Discovery())
		return err == nil && absent.String() == ""
	})
	var beta mcs.ServiceImport
	controllertest.Await(t, "the stored object as v1beta1", func() bool { return c.Get(ctx, client.ObjectKeyFromObject(stored), &beta) == nil })
	want := mcs.ServiceImportSpec{Type: mcs.ClusterSetIP, IPs: []string{"192.0.2.1"}, Ports: []mcs.ServicePort{{Name: "http", Port: 80, Protocol: "TCP"}}}
	if diff := cmp.Diff(want, beta.Spec); diff != "" || beta.UID != stored.UID || !controllertest.Exists(t, c, stored) {
		t.Errorf("the stored object has changed: %s", diff)
	}
	if labels := definitionOf(t, c, imports).GetLabels(); labels["installed-by"] != "another" {
		t.Errorf("labels: %v", labels)
	}

	// A newer CRD that has stopped serving v1alpha1 keeps its own schema.
	editImports(func(crd *apiextensionsv1.CustomResourceDefinition) {
		crd.Spec.Versions[0].Served = false
		crd.Spec.Versions[1].Schema.OpenAPIV3Schema.Description = "newer"
	})
	if err := Apply(ctx, c, say); err != nil || !strings.Contains(said.String(), "warning: "+imports+" does not serve v1alpha1") {
		t.Errorf("without v1alpha1: %v\n%s", err, &said)
	}
	upgrade()
	if crd, err := typed(definitionOf(t, c, imports)); err != nil || crd.Spec.Versions[1].Schema.OpenAPIV3Schema.Description != "newer" {
		t.Errorf("the newer schema was replaced (%v)", err)
	}
}
