package socket

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

func TestADelayReachesAReaderThatWaitsAlreadyAndEnds(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		near, far := pair(t)
		const delay = 50 * time.Millisecond
		arrived := make(chan time.Time)
		go func() {
			defer close(arrived)
			for _, err := near.Read(make([]byte, 1)); err == nil; _, err = near.Read(make([]byte, 1)) {
				arrived <- time.Now()
			}
		}()
		cross := func() time.Duration {
			sent := time.Now()
			far.Write([]byte{1})
			return (<-arrived).Sub(sent)
		}
		cross()
		var by atomic.Int64
		by.Store(int64(delay))
		near.Delay(func() time.Duration { return time.Duration(by.Load()) }, 1<<20)
		if took := min(cross(), cross()); took < delay {
			t.Errorf("a byte has arrived after %s, want at least %s", took, delay)
		}
		by.Store(0)
		cross()
		if cross(); near.delayed.Load() != nil {
			t.Error("the delay line has outlived its delay")
		}
		near.Close()
		<-arrived
	})
}

// A delay for each read would take 25 s.
func TestADelayKeepsOrderAndDoesNotAddUp(t *testing.T) {
	near, far := pair(t)
	const delay = 100 * time.Millisecond
	near.Delay(func() time.Duration { return delay + rand.N(delay/10) }, 1<<20)
	want := make([]byte, 4<<20)
	for i := range want {
		want[i] = byte(rand.Uint32())
	}
	go func() { far.Write(want); far.CloseWrite() }()
	began := time.Now()
	got, err := io.ReadAll(near)
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%d of %d bytes, or in another order: %v", len(got), len(want), err)
	}
	if took := time.Since(began); took < 4*delay || took > 10*time.Second {
		t.Errorf("four times the limit took %s, with a delay of %s", took, delay)
	}
}

func TestCloseEndsTheWaitForDelayedBytes(t *testing.T) {
	near, far := pair(t)
	asked, ended := make(chan struct{}, 2), make(chan error)
	near.Delay(func() time.Duration { asked <- struct{}{}; return time.Hour }, 1)
	far.Write([]byte{1})
	go func() { _, err := near.Read(make([]byte, 1)); ended <- err }()
	<-asked // by the read
	<-asked // by the arrival
	near.Close()
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the read has ended with %v", err)
	}
}
