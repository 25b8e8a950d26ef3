package socket

import (
	"io"
	"testing"
)

func TestASlowReaderGetsAllAfterAnOrderlyClose(t *testing.T) {
	near, far := pair(t)
	near.ResetOnExit()
	sent := 0
	for n := 1; n > 0; sent += n { // until the kernel holds all that it can
		n, _ = near.Give(make([]byte, 1<<20))
	}
	_ = near.Close()
	if got, err := io.ReadAll(far); len(got) != sent || err != nil {
		t.Errorf("%d of %d bytes, %v", len(got), sent, err)
	}
}
