package main

import (
	"context"
	"os"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// apiServer is started by the first test that needs it, so that `go test -run Page` needs no `make assets`.
var apiServer *controllertest.APIServer

func TestMain(m *testing.M) {
	code := m.Run()
	if apiServer != nil {
		_ = apiServer.Stop()
	}
	os.Exit(code)
}

// sharedServer has the namespaces causeway-system and shop. A test's drains, policies and leases end with it, and it
// must not be parallel.
func sharedServer(t *testing.T) *controllertest.APIServer {
	t.Helper()
	testneed.Require(t, testneed.Assets())
	if apiServer == nil {
		var err error
		if apiServer, err = controllertest.Start(controllertest.Causeway); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"causeway-system", "shop"} {
			controllertest.Create(t, apiServer.Client, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
		}
	}
	t.Cleanup(func() {
		for _, list := range []client.ObjectList{&api.DrainList{}, &api.RoutingPolicyList{}, &coordinationv1.LeaseList{}} {
			if err := deleteAll(context.WithoutCancel(t.Context()), apiServer.Client, list); err != nil {
				t.Error(err)
			}
		}
	})
	return apiServer
}

func deleteAll(ctx context.Context, kube client.Client, list client.ObjectList) error {
	if err := kube.List(ctx, list); err != nil {
		return err
	}
	return meta.EachListItem(list, func(item runtime.Object) error {
		o := item.(client.Object)
		if err := kube.Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))); err != nil {
			return err
		}
		return client.IgnoreNotFound(kube.Delete(ctx, o))
	})
}
