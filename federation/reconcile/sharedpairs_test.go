package reconcile

import (
	"fmt"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

func TestOnlyTheBusiestPairsOfKnownCallersAreShared(t *testing.T) {
	seen := &diagnosis.Report{Pairs: map[federation.CallPair]table.PairCalls{{}: {PairStats: table.PairStats{Count: 1 << 20}}}}
	for i := range uint32(1000) {
		seen.Pairs[federation.CallPair{Caller: federation.ServiceName{Namespace: "shop", Name: fmt.Sprint(i)}}] = table.PairCalls{PairStats: table.PairStats{Count: 10 * i}}
	}
	for _, limit := range []int{0, ratesInAll / 250, 1000} {
		rates, more := busiestPairs(seen, limit)
		if len(rates) != limit || more != (limit < 1000) {
			t.Errorf("%d pairs for a limit of %d, more: %v", len(rates), limit, more)
		}
		for pair, rate := range rates {
			if !pair.Known() || rate < float64(1000-limit) {
				t.Errorf("%v with %v calls a second is among the busiest %d", pair, rate, limit)
			}
		}
	}
}
