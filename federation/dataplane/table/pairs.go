package table

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// MaxReportedPairs bounds the entries of a GatewayReport's Pairs whose caller is known. A gateway counts further
// callers among the other clients. As many entries again are for those.
const MaxReportedPairs = 4096

// Pairs holds the calls of the last UseWindow by who has made them.
type Pairs map[PairTarget]PairStats

// PairTarget is a pair with the cluster that was tried last. That is empty if none was tried, and for open calls.
type PairTarget struct {
	federation.CallPair
	Cluster federation.ClusterName
}

// PairStats counts calls as RequestStats does.
type PairStats struct {
	// Count includes the calls that have Failed or were denied, and those whose caller has Left before an answer.
	Count, Failed, Left uint32
	// Time is the sum of their times until the answer began.
	Time time.Duration
	// Open is the number of requests and connections that are under way. It is counted for known callers only.
	Open uint32
}

// PairCalls is the sum of a pair's counts over a cluster's gateways. It is zero for an idle pair.
type PairCalls struct {
	PairStats
	// Clusters has the ended calls by the cluster that was tried last.
	Clusters map[federation.ClusterName]PairStats
}

// Plus returns the sum of two counts.
func (s PairStats) Plus(o PairStats) PairStats {
	return PairStats{s.Count + o.Count, s.Failed + o.Failed, s.Left + o.Left, s.Time + o.Time, s.Open + o.Open}
}

// Rate is in calls per second.
func (s PairStats) Rate() float64 { return float64(s.Count) / UseWindow.Seconds() }

// Mean is the time of the average call; 0 without any.
func (s PairStats) Mean() time.Duration { return s.Time / time.Duration(max(s.Count, 1)) }
