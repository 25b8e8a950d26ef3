package picker

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// A pod is described by its newest latestCalls reads and writes of the last latestFor, if there are at least fewestCalls.
	latestCalls, fewestCalls, latestFor = 8, 5, 30 * time.Second
	// A slow pod takes slowTimes as long as the others, and slowMargin more.
	slowTimes, slowMargin = 3, 50 * time.Millisecond
	// maxDescribed bounds the pods of a service whose calls are read. In a larger one a single pod makes no trouble that needs
	// a culprit, and only those that are avoided are listed.
	maxDescribed = 64
)

// findOutliers finds none where all pods have a symptom. The caller holds the lock.
func (s *service) findOutliers(now time.Duration) (out []table.Outlier) {
	if len(s.pods) < 2 {
		return nil
	}
	latest := make([]latestOf, len(s.pods))
	for i := 0; i < len(s.pods) && len(s.pods) <= maxDescribed; i++ {
		latest[i] = readLatest(s.pods[i], now)
	}
	for i, p := range s.pods {
		o := table.Outlier{Port: s.port, Address: p.Address, Symptom: p.avoidedFor(&latest[i], now), Avoided: true}
		if o.Symptom == 0 {
			o.Symptom, o.Avoided = latest[i].among(latest), false
		}
		if o.Symptom != 0 {
			out = append(out, o)
		}
	}
	if len(out) == len(s.pods) {
		return nil
	}
	return out
}

// avoidedFor is why calls pass the pod over; 0 if they do not.
func (p *Pod) avoidedFor(latest *latestOf, now time.Duration) table.PodSymptom {
	switch state := p.health.State(); {
	case p.marks&rankFailing != 0:
		return table.PodFailsCheck
	case p.marks&rankSilent != 0:
		return table.PodHangs
	case now < p.closedUntil:
		return table.PodRefuses
	case state != degraded.Held && state != degraded.OnTrial:
		return 0
	case 2*latest.refused > latest.calls:
		return table.PodRefuses
	}
	evidence, _ := p.health.Evidence(now)
	return map[federation.Symptom]table.PodSymptom{
		federation.SymptomFailed: table.PodFails, federation.SymptomAbandoned: table.PodHangs,
		federation.SymptomSlow: table.PodIsSlow, federation.SymptomDifferent: table.PodDiffers,
	}[evidence.Symptom]
}

// latestOf counts the latest calls of a pod.
type latestOf struct {
	calls, failed, refused, abandoned, answers int
	// short and long are the times of the fastest and the slowest answer, without one in eight at each end.
	short, long time.Duration
}

func readLatest(p *Pod, now time.Duration) (l latestOf) {
	var calls [2 * latestCalls]degraded.Ended
	took := make([]time.Duration, 0, len(calls))
	for _, c := range p.health.AppendLatest(calls[:0], latestCalls, now-latestFor, now) {
		switch l.calls++; c.Outcome {
		case degraded.Failed:
			l.failed++
		case degraded.Refused:
			l.refused++
		case degraded.Abandoned:
			l.abandoned++
		default:
			took = append(took, c.Took)
		}
	}
	if n := len(took); n > 0 {
		slices.Sort(took)
		l.answers, l.short, l.long = n, took[n/8], took[n-1-n/8]
	}
	return l
}

// among is how a pod's calls differ from those of all pods; 0 if they do not. Nearly all of its calls must have the symptom, and nearly
// none at two thirds of the others, so that a mix of requests does not single it out by chance.
func (l *latestOf) among(all []latestOf) table.PodSymptom {
	symptom := table.PodIsSlow
	switch most := max(l.failed, l.refused, l.abandoned); {
	case l.calls < fewestCalls, l.answers > l.calls/8 && l.answers < fewestCalls:
		return 0
	case l.answers > l.calls/8:
	case most == l.failed:
		symptom = table.PodFails
	case most == l.refused:
		symptom = table.PodRefuses
	default:
		symptom = table.PodHangs
	}
	pods, calls := 0, 0
	for i := range all {
		if o := &all[i]; o.answers > 0 && o.answers >= o.calls-o.calls/8 && (symptom != table.PodIsSlow || l.short >= slowTimes*o.long+slowMargin) {
			pods, calls = pods+1, calls+o.calls
		}
	}
	if 3*pods < 2*(len(all)-1) || calls < latestCalls {
		return 0
	}
	return symptom
}
