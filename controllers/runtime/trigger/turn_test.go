package trigger

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestUnchangedServicesAreLookedAtInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services, every = 250, 10 * time.Second
		view, elected := &reconcile.View{}, make(chan struct{})
		cfg := Config{
			Signal:  signalFunc(func() (<-chan struct{}, func()) { return nil, func() {} }),
			Elected: elected, Every: every, View: func() *reconcile.View { return view },
			Requests: func(context.Context) (all []ctrl.Request) {
				for i := range 2 * services { // controllers list a service for its object and for its export
					all = append(all, ctrl.Request{NamespacedName: types.NamespacedName{Name: strconv.Itoa(i % services)}})
				}
				return all
			},
		}
		var mu sync.Mutex
		seen := map[string]bool{}
		go loop(t.Context(), cfg, func(r ctrl.Request) {
			mu.Lock()
			defer mu.Unlock()
			seen[r.Name] = true
		})
		expect := func(when string, wait time.Duration, want int) {
			time.Sleep(wait)
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if len(seen) != want {
				t.Errorf("%s: %d services were looked at, want %d", when, len(seen), want)
			}
			clear(seen)
		}
		expect("at the start", 0, services)
		expect("in one turn", every, turnSize)
		expect("in three turns", 3*every, services)
		close(elected)
		expect("as the new leader", 0, services)
	})
}
