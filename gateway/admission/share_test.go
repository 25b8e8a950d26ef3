package admission

import (
	"math"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAServiceGetsNineTenthsOfTheMemory(t *testing.T) {
	leaking, other := federation.ServiceName{Namespace: "a", Name: "a"}, federation.ServiceName{Namespace: "b", Name: "b"}
	for name, take := range map[string]func(*Room, federation.ServiceName) bool{
		"connections":    func(r *Room, s federation.ServiceName) bool { return r.TakeFor(s) == "" },
		"HTTP/2 streams": (*Room).TakeStream,
	} {
		r, held := &Room{Memory: &Memory{}}, 0
		for ; held < 1000 && take(r, leaking); held++ {
			r.Memory.use.Store(math.Float64bits(shedFrom * float64(held) / 1000))
		}
		if held < 890 || held > 910 || !take(r, other) {
			t.Errorf("%s: one service has got %d of 1000, or the other none", name, held)
		}
		for range held {
			r.GiveStream(leaking)
		}
		if !take(r, leaking) {
			t.Errorf("%s: the share has not come back", name)
		}
	}
}
