package tunnel

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/bulk"
)

// longestTurn is how long admission lets a transfer wait.
const longestTurn = 2 * time.Second

// pacedCPU has time for every new stream, and none for transfers while it is starved.
type pacedCPU struct {
	CPU
	starved *atomic.Bool
}

func (pacedCPU) Lag() time.Duration            { return 0 }
func (pacedCPU) InboundLag() time.Duration     { return 0 }
func (pacedCPU) TryStart(*Incoming) bool       { return true }
func (c pacedCPU) TryMove(bulk.Flow, int) bool { return !c.starved.Load() }

func (c pacedCPU) Move(bulk.Flow, int) {
	if c.starved.Load() {
		time.Sleep(longestTurn)
	}
}

func TestBytesBeforeAResetAreDeliveredThoughTheyWaitForTheirTurn(t *testing.T) {
	inBubble(t, func(x *fabric) {
		endpoint := newSink()
		endpoint.feed = make(chan []byte)
		x.local = func() Local { return endpoint }
		x.starved.Store(true)
		c := x.connect(plainOpen)
		defer c.Close()
		var got []byte
		var err error
		read := make(chan struct{})
		go func() { got, err = io.ReadAll(c); close(read) }()
		sent := randomBytes(bulk.PieceSize + 3<<10)
		for rest := sent; len(rest) > 0; rest = rest[1<<10:] {
			endpoint.feed <- rest[:1<<10]
			synctest.Wait()
		}
		_ = endpoint.Close()
		if <-read; !bytes.Equal(got, sent) || !errors.Is(err, ErrReset) {
			t.Errorf("read %d of %d bytes, error %v", len(got), len(sent), err)
		}
	})
}
