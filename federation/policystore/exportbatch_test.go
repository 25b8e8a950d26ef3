package policystore_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func TestConcurrentExportsShareTransactionsAndEachHasItsOwnPlaceAndResult(t *testing.T) {
	const n, tooLarge = 100, 7
	s := startStore(t)
	c := s.client(t, "a")
	c.register(t, "a")
	first := s.head(t)
	exports, errs := make([]federation.Export, n), make([]error, n)
	var calls sync.WaitGroup
	for i := range n {
		x := federation.Export{Cluster: "a", Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("s", i)}}
		if i%2 == 0 {
			x.Created = time.Now()
		}
		if i == tooLarge {
			x.Labels = map[string]string{"a": strings.Repeat("x", policystore.MaxValueBytes)}
		}
		calls.Go(func() { exports[i], errs[i] = c.PutExport(t.Context(), x) })
	}
	calls.Wait()
	if revisions := s.head(t) - first; revisions > n/2 {
		t.Errorf("%d exports took %d transactions", n, revisions)
	}
	await(t, "all exports to be read", func() bool { return len(c.State().Exports) == n-1 })
	orders := map[uint64]bool{}
	for i, x := range exports {
		if i == tooLarge {
			if !errors.Is(errs[i], policystore.ErrTooLarge) {
				t.Errorf("the export that is too large: %v", errs[i])
			}
			continue
		}
		if stored := c.State().Exports[x.Service]; errs[i] != nil || orders[x.Order] || stored[0].Order != x.Order {
			t.Errorf("%s has the order %d, stored is %+v: %v", x.Service, x.Order, stored, errs[i])
		}
		orders[x.Order] = true
	}
}
