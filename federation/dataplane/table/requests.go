package table

import (
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// MaxReportedTargets bounds the entries of a GatewayReport's Requests, over all ports. A gateway
// with more reports its busiest ports.
const MaxReportedTargets = 4096

// Requests holds, for each imported port that was called, the requests by the cluster that was
// tried last. The empty name stands for requests for which no cluster was tried.
type Requests map[federation.ServicePort]map[federation.ClusterName]RequestStats

var durationBounds = [...]time.Duration{
	time.Millisecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	75 * time.Millisecond, 100 * time.Millisecond, 150 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

// DurationBounds returns the upper bounds of the buckets of RequestStats.Durations. They are part of
// the route feed's wire format.
func DurationBounds() []time.Duration { return slices.Clone(durationBounds[:]) }

// RequestStats counts the requests that ended within the last UseWindow. On a port that does not
// speak HTTP a request is a connection or UDP flow, and lasts until an endpoint accepts it.
type RequestStats struct {
	// Count is the number of all requests, and Failed of those that failed.
	Count, Failed uint32
	// Durations counts them by DurationBounds. The last bucket has no upper bound.
	Durations [len(durationBounds) + 1]uint32
	// Fine counts them again, in four buckets for each doubling from 100 µs on, as part of the route feed's
	// wire format.
	Fine [80]uint32 `json:",omitzero"`
	// Statuses counts the HTTP responses of the classes 2xx to 5xx.
	Statuses [4]uint32 `json:",omitzero"`
	// Denied counts those that access rules have refused. They are not among Failed, because they say nothing of the service.
	Denied uint32 `json:",omitzero"`
	// Answers counts them by what the callers got, and Writes those whose method is not safe.
	Answers, Writes federation.AnswerCounts `json:",omitzero"`
	Split           Split                   `json:",omitzero"`
	Outcomes        Outcomes                `json:",omitzero"`
}

// The middle of a fine bucket is within 9.1 % of its edges.
const (
	fineFloor       = 100 * time.Microsecond
	finePerDoubling = 4
)

// Observe counts one request.
func (s *RequestStats) Observe(took time.Duration, failed bool) {
	bucket, _ := slices.BinarySearch(durationBounds[:], took)
	s.Durations[bucket]++
	fine := int(finePerDoubling * math.Log2(float64(max(took, fineFloor))/float64(fineFloor)))
	s.Fine[min(fine, len(s.Fine)-1)]++
	if s.Count++; failed {
		s.Failed++
	}
}

// ObserveStatus counts the status of a request that Observe has counted; 0 is none.
func (s *RequestStats) ObserveStatus(status int) {
	if i := status/100 - 2; i >= 0 && i < len(s.Statuses) {
		s.Statuses[i]++
	}
}

// Plus returns the sum of two counts.
func (s RequestStats) Plus(o RequestStats) RequestStats {
	s.Count, s.Failed, s.Denied = s.Count+o.Count, s.Failed+o.Failed, s.Denied+o.Denied
	s.Answers, s.Writes = s.Answers.Plus(o.Answers), s.Writes.Plus(o.Writes)
	add(s.Durations[:], o.Durations[:])
	add(s.Statuses[:], o.Statuses[:])
	add(s.Fine[:], o.Fine[:])
	s.Split.Add(&o.Split)
	s.Outcomes.Add(&o.Outcomes)
	return s
}

// FailedBy counts Failed by source. Those that Split lacks are unknown.
func (s RequestStats) FailedBy() Failures {
	by := s.Split.Calls
	by[SourceUnknown] += s.Failed - min(by.Total(), s.Failed)
	return by
}

// Left counts the callers that have left before an answer. On a TCP port Answers has them as failed, and only Split tells them apart.
func (s RequestStats) Left() uint32 {
	return max(s.Answers[federation.AnswerAbandoned], s.Split.Calls[SourceCaller])
}

// Rate is in requests per second.
func (s RequestStats) Rate() float64 { return float64(s.Count) / UseWindow.Seconds() }

// ErrorRatio is the share of the requests that failed; 0 without any.
func (s RequestStats) ErrorRatio() float64 { return float64(s.Failed) / float64(max(1, s.Count)) }

// Quantile estimates a quantile of the durations, for q above 0 and up to 1. It is 0 without requests, and within
// 10 % from 100 µs to 100 s.
func (s RequestStats) Quantile(q float64) time.Duration {
	var total, counted uint32
	for _, n := range s.Fine {
		total += n
	}
	for i, n := range s.Fine {
		if counted += n; n > 0 && float64(counted) >= q*float64(total) {
			return time.Duration(float64(fineFloor) * math.Exp2((float64(i)+0.5)/finePerDoubling))
		}
	}
	return 0
}
