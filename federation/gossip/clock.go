package gossip

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/codec"
)

// clock notes how far the peer's clock is ahead of ours. That is short by the time that the
// frame took at best, for one way is not told from the other.
func (in *incoming) clock(body []byte, held time.Duration) error {
	if len(body) != 8 {
		in.metrics.refuse(refuseMalformed)
		return fmt.Errorf("%w: clock reading of %d bytes", codec.ErrMalformed, len(body))
	}
	shown := time.UnixMilli(int64(binary.BigEndian.Uint64(body))) //nolint:gosec // what is absurd is shown as such
	in.metrics.skew.WithLabelValues(string(in.peer)).Set(time.Until(shown.Add(held)).Seconds())
	return nil
}

// forget takes a cluster that has left out of the metrics.
func (m *metrics) forget(c federation.ClusterName) { m.skew.DeleteLabelValues(string(c)) }
