package stateful

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// forgetful takes 100 ms for a write, never answers the ids 10 to 29, and has only those from 2 on.
type forgetful struct{ Client }

func (forgetful) Write(ctx context.Context, id int) error {
	if time.Sleep(100 * time.Millisecond); id >= 10 && id < 30 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (forgetful) Stored(context.Context) (ids []int, _ error) {
	for id := 1000; id >= 2; id-- {
		if id != 15 { // unacknowledged, so no loss
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func TestAWriterFindsStallsFailuresAndLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w, began := &Writer{Client: forgetful{}}, time.Now()
		time.AfterFunc(10*time.Second, func() {
			defer cancel()
			if s := w.Since(began); s.Failed != 20 || s.Stall != 21*writeEvery || s.Commit != 100*time.Millisecond {
				t.Errorf("got %+v", s)
			}
		})
		w.Run(ctx)
		if lost, err := w.Lost(t.Context()); lost != 2 || err != nil {
			t.Errorf("%d lost, %v", lost, err)
		}
	})
}
