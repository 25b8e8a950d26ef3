package policystore_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
)

// Whether a write comes before, during or after Unregister, the store keeps nothing of it.
func TestAClusterThatHasLeftPublishesNothingUntilItRegistersAgain(t *testing.T) {
	s := startStore(t)
	c, other, raw := s.client(t, "a"), s.client(t, "b"), s.raw(t)
	other.register(t, "b")
	for round := range 3 {
		c.register(t, "a")
		if _, err := c.PutExport(t.Context(), export("a", "first")); err != nil {
			t.Fatalf("round %d: a registered cluster cannot publish: %v", round, err)
		}
		var writes sync.WaitGroup
		for i := range 20 * round {
			writes.Go(func() { _, _ = c.PutExport(t.Context(), export("a", fmt.Sprint("s", i))) })
		}
		if err := c.Unregister(t.Context()); err != nil {
			t.Fatal(err)
		}
		writes.Wait()
		if _, err := c.PutExport(t.Context(), export("a", "late")); err == nil {
			t.Errorf("round %d: an export was accepted after its cluster had left", round)
		}
		drain := federation.Drain{ID: federation.PolicyID{Origin: "a", Name: "late"}, Region: "r"}
		if _, err := c.PutDrain(t.Context(), drain, 0); err == nil {
			t.Errorf("round %d: a drain was accepted after its cluster had left", round)
		}
		all, err := raw.Get(t.Context(), "/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil || all.Count == 0 {
			t.Fatalf("the store's keys: %v, %v", all, err)
		}
		for _, kv := range all.Kvs {
			if strings.Contains(string(kv.Key), "/a/") {
				t.Fatalf("round %d: the store keeps %s", round, kv.Key)
			}
		}
	}
}
