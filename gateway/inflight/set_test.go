package inflight

import (
	"math/rand/v2"
	"testing"
)

func TestASetHoldsWhatWasAddedAndNotRemoved(t *testing.T) {
	type item struct{ member member[item] }
	var s set[item]
	items, want := make([]item, 500), map[*item]bool{}
	random := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // a test
	for range 5000 {
		x := &items[random.IntN(len(items))]
		if !want[x] && random.IntN(2) == 0 {
			s.add(x, &x.member)
			want[x] = true
			continue
		}
		if removed := x.member.remove(); removed != want[x] {
			t.Fatalf("remove says %t of an item that was held: %t", removed, want[x])
		}
		delete(want, x)
	}
	for _, x := range s.all() {
		if !want[x] {
			t.Fatal("an item is listed twice, or after its removal")
		}
		delete(want, x)
	}
	if len(want) > 0 {
		t.Errorf("%d items are missing", len(want))
	}
}
