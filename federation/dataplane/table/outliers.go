package table

import (
	"cmp"
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// PodSymptom is how a pod differs from the others of its service, the mildest first. Its values are part of the wire formats
// of the route feed and the tunnel.
type PodSymptom uint8

// The symptoms.
const (
	PodIsSlow PodSymptom = iota + 1
	// PodDiffers is statuses that the others do not give, and that are no failures.
	PodDiffers
	PodFailsCheck
	PodHangs
	PodRefuses
	PodFails
)

// Known is false for none, and for a symptom of a later release.
func (s PodSymptom) Known() bool { return s >= PodIsSlow && s <= PodFails }

// MaxReportedOutliers bounds a GatewayReport's Outliers.
const MaxReportedOutliers = 256

// MaxReportedPools bounds a GatewayReport's Pools.
const MaxReportedPools = 1024

// Outlier is a pod of the gateway's own cluster that serves worse than the others of its service port.
type Outlier struct {
	Port federation.ServicePort
	// Address is the pod's "ip:port".
	Address string
	Symptom PodSymptom
	// Avoided says that the gateway sends it only the calls that test it.
	Avoided bool
}

// Outliers is all that other clusters learn of a port's outliers: it names no pod. The zero value is none.
type Outliers struct {
	// Count is the number of pods that have the gravest Symptom, and Avoided of those among them that are avoided.
	Symptom        PodSymptom
	Count, Avoided uint8
}

// With adds a pod.
func (o Outliers) With(pod Outlier) Outliers {
	if pod.Symptom > o.Symptom {
		o = Outliers{Symptom: pod.Symptom}
	}
	if pod.Symptom == o.Symptom && o.Count < math.MaxUint8 {
		if o.Count++; pod.Avoided {
			o.Avoided++
		}
	}
	return o
}

// Graver chooses between the views of two gateways, or of two moments.
func (o Outliers) Graver(other Outliers) Outliers {
	if cmp.Or(cmp.Compare(other.Symptom, o.Symptom), cmp.Compare(other.Count, o.Count), cmp.Compare(other.Avoided, o.Avoided)) > 0 {
		return other
	}
	return o
}

// Checked is o if it can be true, and else none.
func (o Outliers) Checked() Outliers {
	if !o.Symptom.Known() || o.Count == 0 || o.Avoided > o.Count {
		return Outliers{}
	}
	return o
}

// Pool is the open connections of local clients to one port that the gateway carries unread.
type Pool struct {
	// Busy of the Open ones have carried a byte in the last UseWindow.
	Open, Busy uint32
	// Waiting counts those on which the client has sent last, at least MinWait ago. LongestWait is the longest such time.
	Waiting     uint32
	LongestWait time.Duration
}

// MinWait is the time from which a connection counts as waiting.
const MinWait = 250 * time.Millisecond

// Plus returns the sum of two counts.
func (p Pool) Plus(o Pool) Pool {
	return Pool{p.Open + o.Open, p.Busy + o.Busy, p.Waiting + o.Waiting, max(p.LongestWait, o.LongestWait)}
}
