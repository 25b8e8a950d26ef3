package explain

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Degraded is the evidence that a candidate serves badly.
type Degraded struct {
	Symptom federation.Symptom `json:"symptom"`
	// Evidence has the figures in words, such as "41 % of calls got no answer in us-east, 0 % in us-west".
	Evidence string `json:"evidence"`
	// LimitMS is the time that the symptoms Slow and Queueing refer to.
	LimitMS float64 `json:"limitMs,omitempty"`
	// Here is how much has the symptom at the candidate, and There at Better; 0 to 1.
	Here  float64 `json:"here"`
	There float64 `json:"there"`
	// Better is absent if no cluster is known to do better.
	Better string `json:"better,omitempty"`
	// Moved is the part of the candidate's calls that goes elsewhere first, 0 to 1.
	Moved float64 `json:"moved"`
	// Only is "reads" or "writes" if the other calls are well.
	Only federation.CallClass `json:"only,omitempty"`
	// Veto says in words why a move was refused or taken back.
	Veto string `json:"veto,omitempty"`
	// Needs is the setting without which the symptom moves no call.
	Needs federation.MoveSetting `json:"needs,omitempty"`
	// Advisory says that the calls have changed, but do not fail.
	Advisory bool `json:"advisory,omitempty"`
	// AgeMS is how long ago the latest try failed, if that is over 10 s and none is under way. The figures are as old.
	AgeMS int64 `json:"ageMs,omitempty"`
}

// DegradedPath is a gateway's network path to a peer gateway that carries badly.
type DegradedPath struct {
	Cluster string `json:"cluster"`
	Address string `json:"address"`
	// Evidence is in words, such as "20 % of packets lost".
	Evidence string `json:"evidence"`
}

func (p DegradedPath) String() string {
	return fmt.Sprintf("the path to %s at %s is degraded: %s", p.Cluster, p.Address, p.Evidence)
}

func stays(d *routing.Decision) string {
	switch {
	case d.OnDegraded == federation.DegradedReport:
		return "degraded: Report"
	case !d.MovesDegraded():
		return "mode " + string(d.Mode)
	}
	return ""
}

// StaysSetting is Stays as a policy writes it, set off from the sentence around it.
func (s Service) StaysSetting() string {
	if s.Mode != "" && s.Mode != string(federation.ModeAutomatic) {
		return "`mode: " + s.Mode + "`"
	}
	return "`" + s.Stays + "`"
}

// degradedOf converts evidence, and returns nil for none.
func degradedOf(cluster federation.ClusterName, d federation.Degradation) *Degraded {
	if d.IsZero() {
		return nil
	}
	out := &Degraded{
		Only: d.Only, Needs: d.Needs, Advisory: d.Advisory(),
		Symptom: d.Symptom, Evidence: d.Describe(cluster), LimitMS: Millis(d.Limit),
		Here: float64(d.Here) / 1000, There: float64(d.There) / 1000, Better: string(d.Other), Moved: float64(d.Moved) / 1000,
	}
	if d.Veto.Cluster != "" {
		out.Veto = d.Veto.String()
	}
	return out
}

// DegradedText is a candidate's evidence, and what has become of its traffic; "" if it is not degraded.
func (s Service) DegradedText(c Candidate) string {
	switch d := c.Degraded; {
	case d == nil:
		return ""
	case d.AgeMS > 0:
		return fmt.Sprintf("%s; the last failure was %s ago", s.degradedText(c), (time.Duration(d.AgeMS) * time.Millisecond).Round(time.Second))
	case d.Symptom == federation.SymptomFailed && s.Answers != nil && s.Answers.Calls > 0 && s.Answers.Failed == 0:
		return s.degradedText(c) + "; retries have hidden these failures from all callers"
	}
	return s.degradedText(c)
}

func (s Service) degradedText(c Candidate) string {
	switch d := c.Degraded; {
	case d.Moved > 0 && (c.Share > 0 || c.Want > 0):
		return fmt.Sprintf("%s; %.0f %% of its traffic has moved", d.Evidence, 100*d.Moved)
	case c.Share == 0:
		return d.Evidence + "; it gets no traffic"
	case s.Stays != "":
		return fmt.Sprintf("%s; traffic stays because the RoutingPolicy has %s", d.Evidence, s.StaysSetting())
	case d.Needs == federation.NeedsMove && !d.Advisory && s.HTTP != nil && s.HTTP.NoEffect == "":
		return d.Evidence + ", or `http.reads` for the gRPC calls and POSTs that change nothing"
	case d.Better != "":
		return d.Evidence + "; no traffic has moved"
	}
	return c.Degraded.Evidence
}
