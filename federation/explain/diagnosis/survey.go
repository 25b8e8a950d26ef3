package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// survey is the part of the evidence that all ports share.
type survey struct {
	tracker *Tracker
	in      *Input
	// short is the gateway of this cluster that lacks CPU most; nil if all keep up.
	short    *explain.CPUShortage
	degraded map[target]latestFailure
	// ownOutliers are those of this cluster, by address.
	ownOutliers map[federation.ServicePort]map[string]table.Outlier
	pools       map[federation.ServicePort]table.Pool
}

type target struct {
	port    federation.ServicePort
	cluster federation.ClusterName
}

// latestFailure is how current the gateways' evidence against a degraded target is.
type latestFailure struct {
	// ago is 0 if no gateway knows. open counts the requests and connections that are under way there.
	ago  time.Duration
	open uint32
}

func newSurvey(t *Tracker, in *Input) *survey {
	s := &survey{tracker: t, in: in, degraded: map[target]latestFailure{}, ownOutliers: mergeOutliers(in.Gateways), pools: mergePools(in.Gateways)}
	for _, g := range in.Gateways {
		var one explain.Gateway
		if one.SetCPU(g.CPU); one.ShortOfCPU != nil && (s.short == nil || one.ShortOfCPU.Waiting > s.short.Waiting) {
			s.short = one.ShortOfCPU
		}
		for i := range g.Degraded {
			d := &g.Degraded[i]
			if !slices.Contains([]federation.Symptom{federation.SymptomFailed, federation.SymptomAbandoned}, d.Symptom) {
				continue
			}
			f := s.degraded[target{d.Port, d.Cluster}]
			if d.FailedAgo > 0 && (f.ago == 0 || d.FailedAgo < f.ago) {
				f.ago = d.FailedAgo
			}
			if d.Symptom == federation.SymptomAbandoned {
				f.open += d.Open
			}
			s.degraded[target{d.Port, d.Cluster}] = f
		}
	}
	return s
}

// examination is the evidence on one port, and what is found in it.
type examination struct {
	*survey
	port     *port
	decision *routing.Decision
	requests map[federation.ClusterName]table.RequestStats
	// all is the sum of requests, and calls the number of its callers, whether they have waited for an answer or not.
	all      table.RequestStats
	calls    uint32
	findings []finding
}

// candidate is zero for a cluster that does not export the port.
func (e *examination) candidate(cluster federation.ClusterName) *routing.Candidate {
	if i := slices.IndexFunc(e.decision.Candidates, func(c routing.Candidate) bool { return c.Cluster == cluster }); i >= 0 {
		return &e.decision.Candidates[i]
	}
	return &routing.Candidate{}
}

// baseline is empty for a target that has none.
func (e *examination) baseline(cluster federation.ClusterName) *baseline {
	if b := e.port.targets[cluster]; b != nil {
		return b
	}
	return &baseline{first: e.in.Now}
}

// link is zero for this cluster, and for one that has never been reached.
func (e *examination) link(cluster federation.ClusterName) *link {
	if l := e.tracker.links[cluster]; l != nil {
		return l
	}
	return &link{}
}

func (e *examination) split(cluster federation.ClusterName) explain.Split {
	s, b := e.requests[cluster].Split, e.baseline(cluster)
	out := explain.Split{Cluster: string(cluster), Gateways: partOf(&s.Gateways, &b.gateways), Link: partOf(&s.Link, &b.link)}
	if podKnown(&s) {
		out.Pod = partOf(&s.Pod, &b.pod)
	}
	return out
}

// partOf is nil without tries.
func partOf(now *table.Times, usual *times) *explain.Part {
	if now.Total() == 0 {
		return nil
	}
	p := &explain.Part{NowMS: explain.Millis(new(timesOf(now)).median(0))}
	if usual.total() >= minBaseline {
		p.UsualMS = explain.Millis(usual.median(0))
	}
	return p
}
