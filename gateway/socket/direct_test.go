package socket

import (
	"errors"
	"io"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

type pairs func(*testing.T) (near, far *Conn)

// eitherWay runs a test on new connections, and on such whose readers have moved over to Go's poller.
func eitherWay(t *testing.T, test func(*testing.T, pairs)) {
	t.Run("new", func(t *testing.T) { test(t, pair) })
	t.Run("talkative", func(t *testing.T) { test(t, talkativePair) })
}

func talkativePair(t *testing.T) (near, far *Conn) {
	t.Helper()
	near, far = pair(t)
	if err := rally(near, far, talkative+1); err != nil {
		t.Fatal(err)
	}
	if near.in.direct == nil || far.in.direct == nil {
		t.Fatal("the readers have not moved over")
	}
	return near, far
}

// rally sends a byte there and back n times: with one wake-up that is lost it never ends.
func rally(near, far *Conn, n int) error {
	play := func(first, then func([]byte) (int, error)) func() error {
		return func() (err error) {
			for i, ball := 0, []byte{0}; i < n && err == nil; i++ {
				if _, err = first(ball); err == nil {
					_, err = then(ball)
				}
			}
			return err
		}
	}
	var both errgroup.Group
	both.Go(play(near.Write, near.Read))
	both.Go(play(far.Read, far.Write))
	return both.Wait()
}

func TestNoReaderSleepsThroughItsBytes(t *testing.T) {
	var all errgroup.Group
	for range 4 {
		near, far := pair(t)
		_, _ = near.SetDeadline(time.Now().Add(time.Minute)), far.SetDeadline(time.Now().Add(time.Minute))
		all.Go(func() error { return rally(near, far, 5000) })
	}
	if err := all.Wait(); err != nil {
		t.Error(err)
	}
}

// splice stops in front of an urgent byte for ever, and says the same of it as of the end.
func TestMoveGoesPastAnUrgentByte(t *testing.T) {
	eitherWay(t, func(t *testing.T, pair pairs) {
		client, src := pair(t)
		dst, endpoint := pair(t)
		err := client.do(func(fd int) error { return unix.Sendto(fd, []byte("before!"), unix.MSG_OOB, nil) })
		_, werr := client.Write([]byte("behind"))
		if err := errors.Join(err, werr, client.CloseWrite(), src.SetDeadline(time.Now().Add(time.Minute))); err != nil {
			t.Fatal(err)
		}
		if _, err := Move(dst, src, 1<<20); !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		_ = dst.Close()
		if got, err := io.ReadAll(endpoint); string(got) != "beforebehind" {
			t.Errorf("%q has arrived: %v", got, err)
		}
	})
}
