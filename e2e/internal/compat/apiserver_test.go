//go:build compat

package compat_test

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeschema "k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// shared is the API server at which the tests take turns: a start costs seconds, and each release needs a dozen empty clusters.
var shared struct {
	sync.Mutex // held for the whole of a test
	server     *controllertest.APIServer
	kinds      []kubeschema.GroupVersionKind
}

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard()) // without one, controller-runtime prints a stack trace
	code := m.Run()
	if shared.server != nil {
		if err := shared.server.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

func apiServer(t *testing.T) client.Client {
	t.Helper()
	return emptyAPIServer(t).Client
}

// emptyAPIServer is the test's alone until that ends, so a test may ask only once. Of earlier tests, only namespaces are left.
func emptyAPIServer(t *testing.T) *controllertest.APIServer {
	t.Helper()
	shared.Lock()
	t.Cleanup(shared.Unlock)
	if shared.server == nil {
		s, err := controllertest.Start(controllertest.Causeway, controllertest.MCS)
		must(t, err)
		shared.server = s
		shared.kinds = storedKinds(t, s)
	}
	for _, kind := range shared.kinds {
		deleteAll(t, shared.server.Client, kind)
	}
	return shared.server
}

// storedKinds are those that a release's data can have.
func storedKinds(t *testing.T, s *controllertest.APIServer) (kinds []kubeschema.GroupVersionKind) {
	t.Helper()
	groups := []string{corev1.GroupName, discoveryv1.GroupName, api.GroupName, mcs.GroupName}
	lists, err := discovery.NewDiscoveryClientForConfigOrDie(s.Config).ServerPreferredResources()
	must(t, err)
	for _, list := range lists {
		for _, r := range list.APIResources {
			kind := kubeschema.FromAPIVersionAndKind(list.GroupVersion, r.Kind)
			// No controller runs that would finish the deletion of a namespace.
			if slices.Contains(groups, kind.Group) && slices.Contains(r.Verbs, "delete") && r.Kind != "Namespace" {
				kinds = append(kinds, kind)
			}
		}
	}
	return kinds
}

// deleteAll leaves the API server's own objects.
func deleteAll(t *testing.T, kube client.Client, kind kubeschema.GroupVersionKind) {
	t.Helper()
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(kind)
	must(t, kube.List(t.Context(), &list))
	for _, o := range list.Items {
		if o.Namespace == metav1.NamespaceSystem || o.Namespace == metav1.NamespaceDefault && o.Name == "kubernetes" {
			continue
		}
		o.SetGroupVersionKind(kind)
		if len(o.Finalizers) > 0 {
			must(t, kube.Patch(t.Context(), &o, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		}
		must(t, client.IgnoreNotFound(kube.Delete(t.Context(), &o)))
	}
}

func ensureNamespace(t *testing.T, kube client.Client, name string) {
	t.Helper()
	must(t, client.IgnoreAlreadyExists(kube.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})))
}
