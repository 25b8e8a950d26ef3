package compact

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/features"
	featuretest "k8s.io/client-go/features/testing"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

func sliceOf(endpoints int) *discoveryv1.EndpointSlice {
	s := &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4, ObjectMeta: metav1.ObjectMeta{Namespace: "kube-public", Name: fmt.Sprintf("web-%03d", endpoints)}}
	if endpoints%2 == 0 {
		s.Annotations = map[string]string{"owner": "shop"}
	}
	for i := range endpoints {
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{fmt.Sprint("10.0.0.", i+1)}, Conditions: discoveryv1.EndpointConditions{Ready: new(i%3 > 0)}, Zone: new("a"),
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: fmt.Sprint("web-", i), UID: uuid.NewUUID()},
		})
	}
	return s
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadersGetWhatTheAPIServerHas(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start()
	must(t, err)
	defer server.Stop()
	for n := range pageSize + 1 {
		must(t, server.Client.Create(t.Context(), sliceOf(n)))
	}
	for _, streaming := range []bool{false, true} {
		t.Run(fmt.Sprint("streaming=", streaming), func(t *testing.T) {
			featuretest.SetFeatureDuringTest(t, features.WatchListClient, streaming)
			var continued atomic.Bool
			config := rest.CopyConfig(server.Config)
			config.Wrap(func(next http.RoundTripper) http.RoundTripper {
				return roundTripper(func(r *http.Request) (*http.Response, error) {
					continued.CompareAndSwap(false, r.URL.Query().Has("continue"))
					return next.RoundTrip(r)
				})
			})
			c, err := NewCache(config, cache.Options{})
			must(t, err)
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			running.Go(func() { _ = c.Start(ctx) })
			c.WaitForCacheSync(ctx)

			changed := sliceOf(30)
			key := client.ObjectKeyFromObject(changed)
			must(t, c.Get(ctx, key, changed))
			changed.Endpoints = changed.Endpoints[1:]
			must(t, server.Client.Update(ctx, changed))
			var got discoveryv1.EndpointSlice
			controllertest.Await(t, "the change", func() bool { return c.Get(ctx, key, &got) == nil && cmp.Equal(got.Endpoints, changed.Endpoints) })
			want := listed(t, server.Client)
			for _, shared := range []client.UnsafeDisableDeepCopyOption{true, false} {
				if diff := cmp.Diff(want, listed(t, c, shared), cmpopts.IgnoreTypes(metav1.TypeMeta{}, []metav1.ManagedFieldsEntry{})); diff != "" {
					t.Error(diff)
				}
			}

			if must(t, c.(unpacking).Cache.Get(ctx, key, &got)); got.Endpoints != nil || got.Size() > changed.Size()/2 {
				t.Errorf("%d endpoints and %d of %d bytes are stored", len(got.Endpoints), got.Size(), changed.Size())
			}
			if err := server.Client.Update(ctx, &got); !apierrors.IsInvalid(err) {
				t.Errorf("writing the stored form back: %v", err)
			}
			if !streaming && !continued.Load() {
				t.Error("the list came in one piece")
			}
		})
	}
}

func TestAListOfMetadataIsTrimmedPageByPage(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server, err := controllertest.Start()
	must(t, err)
	defer server.Stop()
	for n := range pageSize + 1 {
		must(t, server.Client.Create(t.Context(), sliceOf(n)))
	}
	featuretest.SetFeatureDuringTest(t, features.WatchListClient, false)
	var trimmed, beforeLastPage atomic.Int32
	config := rest.CopyConfig(server.Config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(r *http.Request) (*http.Response, error) {
			if r.URL.Query().Has("continue") {
				beforeLastPage.Store(trimmed.Load())
			}
			return next.RoundTrip(r)
		})
	})
	c, err := NewCache(config, cache.Options{DefaultTransform: func(o any) (any, error) { trimmed.Add(1); return o, nil }})
	must(t, err)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running.Go(func() { _ = c.Start(ctx) })
	c.WaitForCacheSync(ctx)
	list := &metav1.PartialObjectMetadataList{APIVersion: "discovery.k8s.io/v1", Kind: "EndpointSliceList"}
	if must(t, c.List(ctx, list)); len(list.Items) <= pageSize || beforeLastPage.Load() != pageSize {
		t.Errorf("of %d objects, %d were trimmed before the last page", len(list.Items), beforeLastPage.Load())
	}
}

func listed(t *testing.T, from client.Reader, options ...client.ListOption) []discoveryv1.EndpointSlice {
	var list discoveryv1.EndpointSliceList
	must(t, from.List(t.Context(), &list, append(options, client.InNamespace("kube-public"))...))
	slices.SortFunc(list.Items, func(a, b discoveryv1.EndpointSlice) int { return strings.Compare(a.Name, b.Name) })
	return list.Items
}
