package egress

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
)

// pacer bounds what a client sends to another cluster: its stream, or all requests of its session.
type pacer interface{ SetPace(bytesPerSecond int64) }

// paceBurst is more than any part of a request has.
const paceBurst = 64 << 10

// SetPace implements pacer.
func (s *session) SetPace(bytesPerSecond int64) {
	if bytesPerSecond == resilience.Unpaced {
		s.pace.Store(nil)
		return
	}
	s.pace.Store(rate.NewLimiter(rate.Limit(max(bytesPerSecond, 1)), paceBurst))
}

// paced holds an exchange with another cluster to the session's pace.
func (s *session) paced(ctx context.Context, x httpproxy.Exchange) httpproxy.Exchange {
	if !s.e.cfg.Bandwidth.Bounded() {
		return x
	}
	return &pacedExchange{Exchange: x, s: s, ctx: ctx}
}

type pacedExchange struct {
	httpproxy.Exchange
	s   *session
	ctx context.Context
}

func (x *pacedExchange) Write(p httpproxy.Part) error {
	if limiter := x.s.pace.Load(); limiter != nil {
		pause(x.ctx, limiter.ReserveN(time.Now(), min(len(p.Data), paceBurst)).Delay())
	}
	return x.Exchange.Write(p)
}
