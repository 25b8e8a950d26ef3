package prober

import (
	"math"
	"net"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// lossDecay is what a second leaves of the weight of a sample: half of it is gone after 69 s, some 700
// segments of fast heartbeats.
const lossDecay = 0.99

// recentLossDecay is the same for the loss of the last few seconds.
const recentLossDecay = 0.9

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

// noteSegments reads the counts of a connection, and returns them for the next time.
func (p *Prober) noteSegments(c net.Conn, was tcpinfo.Segments, ago time.Duration) tcpinfo.Segments {
	is, known := tcpinfo.Count(c)
	if !known {
		return was
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.loss.add(was, is, ago, lossDecay)
	p.grade.loss.add(was, is, ago, recentLossDecay)
	return is
}

// Loss is Status.Loss, or 0 while that rests on fewer than least lost segments.
func (p *Prober) Loss(least float64) float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.loss.resent < least {
		return 0
	}
	return p.loss.ratio()
}
