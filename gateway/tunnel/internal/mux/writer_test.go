package mux

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
)

func TestSmallFramesGoTogetherAndBeforeTheBulkThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		w := NewWriter(near, func(error) {})
		const size = 2 * recordSize
		for _, fill := range "ABC" {
			go func() { _ = w.Write(bytes.Repeat([]byte{byte(fill)}, size), nil) }()
			synctest.Wait()
		}
		for _, small := range "xyz" {
			w.Queue([]byte{byte(small)})
			w.FlushSoon(true)
		}
		synctest.Wait()
		got := make([]byte, 3*size+3)
		if _, err := io.ReadFull(far, got); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if around := string(got[size-1 : size+4]); around != "AxyzB" || w.Records() != 3*2+1 {
			t.Errorf("the wire has %q, in %d records", around, w.Records())
		}
	})
}

func TestAWriteThatWaitsForItsTurnCanBeCalledOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, _ := net.Pipe()
		failed := make(chan error, 1)
		w := NewWriter(near, func(err error) { failed <- err })
		go func() { _ = w.Write([]byte("stuck"), nil) }()
		synctest.Wait()
		cancel := make(chan struct{})
		close(cancel)
		if err := w.Write([]byte("second"), cancel); !errors.Is(err, ErrCanceled) {
			t.Errorf("it ends with %v", err)
		}
		_ = near.Close()
		if first := <-failed; !errors.Is(w.Write([]byte("third"), nil), first) {
			t.Error("a write succeeds after one has failed")
		}
	})
}

func TestAFlushFailsOnlyIfWhatWasQueuedIsLost(t *testing.T) {
	near, far := net.Pipe()
	defer near.Close()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	written, dropped := NewWriter(near, func(error) {}), NewWriter(near, func(error) {})
	written.Queue([]byte("FIN"))
	if err := errors.Join(written.Finish(net.ErrClosed), written.Write(nil, nil)); err != nil {
		t.Errorf("after Finish has written the queue: %v", err)
	}
	dropped.Queue([]byte("FIN"))
	dropped.Close(net.ErrClosed)
	if err := dropped.Write(nil, nil); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close has dropped the queue: %v", err)
	}
}
