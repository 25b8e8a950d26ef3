package admission

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestABurstBetweenTwoLooksGetsNoMoreThanThereIsMemoryFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := NewRoom()
		room.Memory.look = func() memory { return memory{needed: 1699 * connectionBytes / 2, limit: 1000 * connectionBytes} }
		go room.Memory.Run(t.Context())
		burst := func(after time.Duration) (taken int) {
			time.Sleep(after)
			for range 1000 {
				if room.Take() {
					taken++
				}
			}
			return taken
		}
		if got := burst(time.Millisecond); got != 100 {
			t.Errorf("%d are taken where 100 fit", got)
		}
		room.Give()
		if got := burst(2 * lookEvery); got != 1 {
			t.Errorf("%d more before their cost can show, and after one has gone", got)
		}
		if got := burst(3 * showsWithin); got != 100 {
			t.Errorf("%d more after they have cost nothing, want 100", got)
		}
	})
}

func TestConnectionsWhoseCostShowsAtOnceDoNotCountTwice(t *testing.T) {
	var c credit
	for look := range time.Duration(9) {
		c.grant(memory{needed: uint64(c.held.Load()) * connectionBytes, limit: 1000 * connectionBytes}, time.Unix(1, 0).Add(look*lookEvery))
		for range 150 {
			c.take()
		}
	}
	if got := c.held.Load(); got < 949 || got > 950 {
		t.Errorf("%d are taken where 950 fit", got)
	}
}
