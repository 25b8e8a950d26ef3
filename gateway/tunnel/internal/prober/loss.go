package prober

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// lossMeter is the part of our segments that had to be sent again, newer ones counting more. That is
// what the link has lost, and now and then a segment that was only late.
type lossMeter struct{ sent, resent float64 }

// add takes what one connection has sent in some time.
func (m *lossMeter) add(was, is tcpinfo.Segments, in time.Duration, decay float64) {
	left := math.Pow(decay, in.Seconds())
	m.sent = m.sent*left + float64(is.Sent-was.Sent)
	m.resent = m.resent*left + float64(is.Resent-was.Resent)
}

// ratio lies between 0 and 1.
func (m *lossMeter) ratio() float64 {
	if m.sent <= 0 {
		return 0
	}
	return min(1, m.resent/m.sent)
}
