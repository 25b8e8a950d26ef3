package admission

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestOthersGetInWhenOneServiceHasMadeMemoryShort(t *testing.T) {
	for holders, want := range map[int]int{1: overdraft, 3: 0} {
		r, other := &Room{Memory: new(Memory)}, federation.ServiceName{Namespace: "shop", Name: "other"}
		holder := func(i int) federation.ServiceName {
			return federation.ServiceName{Namespace: "x", Name: "abc"[i : i+1]}
		}
		for i := range 900 {
			r.TakeFor(holder(i % holders))
		}
		r.Memory.shedding.Store(true)
		if r.TakeFor(holder(0)) != NoMemory || r.TakeStream(holder(0)) {
			t.Errorf("one of %d holders gets more", holders)
		}
		got := 0
		for got < 1000 && r.TakeFor(other) == "" {
			got++
		}
		if held := r.Memory.credit.held.Load(); got != want || held != int64(900+want) {
			t.Errorf("beside %d holders another service opens %d calls, want %d; %d are counted", holders, got, want, held)
		}
	}
}
