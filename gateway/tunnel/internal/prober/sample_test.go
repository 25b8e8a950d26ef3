package prober

import (
	"net"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// answering is a connection whose latest PONG came at a given time.
type answering struct {
	Conn
	at time.Duration
}

func (c *answering) LastPong() time.Duration { return c.at }
func (c *answering) Socket() net.Conn        { return nil }

func TestOnlyThePathsOwnRepeatedDelaysDegradeIt(t *testing.T) {
	const usual, late = 50 * time.Millisecond, 400 * time.Millisecond
	for name, c := range map[string]struct {
		apart, timerLate time.Duration
		want             bool
	}{
		"the path delays one probe after another": {apart: time.Second, want: true},
		"this process is not scheduled":           {apart: time.Second, timerLate: 200 * time.Millisecond},
		"one stall holds up many probes":          {apart: time.Millisecond},
	} {
		degraded, conn := false, &answering{at: time.Minute}
		w := &watch{conn: conn, prober: New(Config{}, Deps{
			Now: func() time.Duration { return conn.at }, Bulk: func() bool { return false }, Compare: func() {},
			Degraded: func(federation.Degradation) { degraded = true },
		})}
		w.sample(usual)
		for range 20 {
			conn.at += c.apart
			w.sampler.due.Store(int64(conn.at - c.timerLate))
			w.sample(late)
		}
		if degraded != c.want {
			t.Errorf("%s: degraded is %t", name, degraded)
		}
	}
}
