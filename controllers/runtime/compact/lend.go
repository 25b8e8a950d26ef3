package compact

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

// Lender lets managers that come and go read Services, EndpointSlices and ServiceExports from the cache of one that stays.
// So these watches do not end with them, and no object is cached twice.
type Lender struct {
	Cache cache.Cache
	// indexed has a key for each index that a borrower has added. An informer cannot drop one.
	indexed sync.Map
}

// Lend returns the cache for one manager, which keeps all other kinds in own. When ctx ends, the manager's event handlers are removed.
func (l *Lender) Lend(ctx context.Context, own cache.Cache) cache.Cache {
	return &loan{Cache: own, lender: l, afterEnd: func(f func()) { context.AfterFunc(ctx, f) }}
}

type loan struct {
	cache.Cache
	lender   *Lender
	afterEnd func(func())
}

func lent(o runtime.Object) bool {
	switch o.(type) {
	case *corev1.Service, *corev1.ServiceList, *discoveryv1.EndpointSlice, *discoveryv1.EndpointSliceList, *mcs.ServiceExport, *mcs.ServiceExportList:
		return true
	}
	return false
}

func (l *loan) readerOf(o runtime.Object) client.Reader {
	if lent(o) {
		return l.lender.Cache
	}
	return l.Cache
}

func (l *loan) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	return l.readerOf(o).Get(ctx, key, o, options...)
}

func (l *loan) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return l.readerOf(list).List(ctx, list, options...)
}

func (l *loan) WaitForCacheSync(ctx context.Context) bool {
	return l.lender.Cache.WaitForCacheSync(ctx) && l.Cache.WaitForCacheSync(ctx)
}

func (l *loan) IndexField(ctx context.Context, o client.Object, field string, extract client.IndexerFunc) error {
	if !lent(o) {
		return l.Cache.IndexField(ctx, o, field, extract)
	}
	key := fmt.Sprintf("%T %s", o, field)
	if _, added := l.lender.indexed.Load(key); added {
		return nil
	}
	if err := l.lender.Cache.IndexField(ctx, o, field, extract); err != nil {
		return err
	}
	l.lender.indexed.Store(key, true)
	return nil
}

func (l *loan) GetInformer(ctx context.Context, o client.Object, options ...cache.InformerGetOption) (cache.Informer, error) {
	if !lent(o) {
		return l.Cache.GetInformer(ctx, o, options...)
	}
	informer, err := l.lender.Cache.GetInformer(ctx, o, options...)
	if err != nil {
		return nil, err
	}
	return lentInformer{Informer: informer, loan: l}, nil
}

type lentInformer struct {
	cache.Informer
	loan *loan
}

func (i lentInformer) AddEventHandler(h toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.untilEnd(i.Informer.AddEventHandler(h))
}

func (i lentInformer) AddEventHandlerWithResyncPeriod(h toolscache.ResourceEventHandler, period time.Duration) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.untilEnd(i.Informer.AddEventHandlerWithResyncPeriod(h, period))
}

func (i lentInformer) AddEventHandlerWithOptions(h toolscache.ResourceEventHandler, options toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.untilEnd(i.Informer.AddEventHandlerWithOptions(h, options))
}

func (i lentInformer) untilEnd(handler toolscache.ResourceEventHandlerRegistration, err error) (toolscache.ResourceEventHandlerRegistration, error) {
	if err == nil {
		i.loan.afterEnd(func() { _ = i.RemoveEventHandler(handler) }) // it fails only for another informer's handler
	}
	return handler, err
}
