package downstream

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// paceBurst is more than any part of a request has.
const paceBurst = 64 << 10

// SetPace implements inflight.Pacer.
func (s *session) SetPace(bytesPerSecond int64) {
	if bytesPerSecond == resilience.Unpaced {
		s.pace.Store(nil)
		return
	}
	s.pace.Store(rate.NewLimiter(rate.Limit(max(bytesPerSecond, 1)), paceBurst))
}

// paced holds an exchange with another cluster to the session's pace.
func (s *session) paced(ctx context.Context, x httpproxy.Exchange) httpproxy.Exchange {
	if !s.srv.deps.Shaper.Limit.Bounded() {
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
		select {
		case <-x.ctx.Done():
		case <-time.After(limiter.ReserveN(time.Now(), min(len(p.Data), paceBurst)).Delay()):
		}
	}
	return x.Exchange.Write(p)
}
