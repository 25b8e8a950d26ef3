package worker

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// busy keeps n goroutines of a pool at work together, and lets them end.
func busy(p *Pool, n int) {
	var begun sync.WaitGroup
	begun.Add(n)
	for range n {
		p.Go(func() { begun.Done(); begun.Wait() })
	}
	begun.Wait()
	synctest.Wait()
}

func waiting(p *Pool) int {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.idle)
}

// A bubble fails if one of its goroutines is left.
func TestAsManyGoroutinesStayAsAreNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		busy(&p, maxIdle+10)
		if got := waiting(&p); got != maxIdle {
			t.Errorf("%d wait after a burst, want %d", got, maxIdle)
		}
		for range 20 {
			time.Sleep(linger / 7)
			busy(&p, 3)
		}
		if got := waiting(&p); got != 3 {
			t.Errorf("%d wait where 3 are needed", got)
		}
		time.Sleep(2 * linger)
		if got := waiting(&p); got != 0 {
			t.Errorf("%d wait where none is needed", got)
		}
	})
}

func TestAPoolThatIsClosedOrNilWorksAndKeepsNobody(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		var p Pool
		busy(&p, 5)
		p.Close()
		busy(&p, 2)
		busy(nil, 2)
	})
}
