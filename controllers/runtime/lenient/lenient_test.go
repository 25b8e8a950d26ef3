package lenient

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func TestAnUndecodableObjectDoesNotStopTheCache(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start(controllertest.Causeway)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	object := func(text string) *unstructured.Unstructured {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatal(err)
		}
		return o
	}
	crd := object("{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: routingpolicies." + api.GroupName + "}}")
	const asBefore136 = `[{"op":"remove","path":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/active/properties/promotion/format"}]`
	if err := server.Client.Patch(t.Context(), crd, client.RawPatch(types.JSONPatchType, []byte(asBefore136))); err != nil {
		t.Fatal(err)
	}
	create := func(name string, promotion int64) {
		o := object(fmt.Sprintf("{apiVersion: %s/v1alpha1, kind: RoutingPolicy, metadata: {namespace: default, name: %s}, spec: {targetRefs: [{name: db}], active: {cluster: a, promotion: %d}}}", api.GroupName, name, promotion))
		controllertest.Await(t, name+" to be admitted", func() bool { return server.Client.Create(t.Context(), o) == nil })
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	start := func() cache.Cache {
		informers := Informers{Client: dynamic.NewForConfigOrDie(server.Config), Scheme: controllertest.Scheme(), Log: slog.New(slog.DiscardHandler)}
		c, err := cache.New(server.Config, cache.Options{Scheme: informers.Scheme, NewInformer: informers.New})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() { _ = c.Start(ctx) })
		return c
	}
	await := func(c cache.Cache, name string, promotion int32) {
		controllertest.Await(t, name+" in the cache", func() bool {
			var p api.RoutingPolicy
			return c.Get(ctx, client.ObjectKey{Namespace: "default", Name: name}, &p) == nil && p.Spec.Active.Promotion == promotion
		})
	}
	watching := start()
	create("before", 1)
	await(watching, "before", 1)
	create("timestamp", 202612301200)
	for i, c := range []cache.Cache{watching, start()} {
		await(c, "timestamp", -1)
		create(fmt.Sprint("after-", i), 2)
		await(c, fmt.Sprint("after-", i), 2)
	}
}
