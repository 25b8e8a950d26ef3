package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

// Destination says whether a cluster would serve a port's callers; see federation.Judgement.
type Destination struct {
	Service  string                      `json:"service"`
	Port     uint16                      `json:"port"`
	Cluster  string                      `json:"cluster"`
	State    federation.DestinationState `json:"state"`
	Cause    string                      `json:"cause,omitempty"`
	Evidence federation.DrillEvidence    `json:"evidence,omitempty"`
	Source   string                      `json:"source,omitempty"`
	At       time.Time                   `json:"at,omitzero"`
	Live     bool                        `json:"live,omitempty"`
	// Load is the fraction of the cluster's capacity that the plan would use. It is omitted if unknown.
	Load float64 `json:"load,omitempty"`
	// Text is the judgement as a sentence.
	Text string `json:"text"`
}

// DestinationOf converts a judgement.
func DestinationOf(j federation.Judgement) Destination {
	return Destination{
		Service: j.Service.Service.String(), Port: j.Service.Port, Cluster: string(j.Cluster), State: j.State, Cause: j.Cause,
		Evidence: j.Evidence, Source: j.Source, At: j.At, Live: j.Live, Text: j.String(),
	}
}

func planDestination(d plan.Destination) Destination {
	out := DestinationOf(d.Judgement)
	out.Load = d.Load
	return out
}

// Drain describes an active drain and its progress.
type Drain struct {
	Name   string    `json:"name"`
	Origin string    `json:"origin"`
	Place  string    `json:"place"`
	By     string    `json:"by"`
	Why    string    `json:"why,omitempty"`
	EndsAt time.Time `json:"endsAt,omitzero"`
	// Empty says that every member has answered, and that none has a share, a recent call or a connection left there.
	Empty bool `json:"empty"`
	// Left describes the traffic that remains at the drained place. Unknown explains missing counts, such as a member that has not
	// answered. Worse lists the destinations at which the moved calls now fail.
	Left    []string `json:"left,omitempty"`
	Unknown []string `json:"unknown,omitempty"`
	Worse   []string `json:"worse,omitempty"`
	// Stays names the headless services that have pods there, which no drain moves.
	Stays string `json:"stays,omitempty"`
}

// Progress is what keeps the drain from being empty, in one line.
func (d Drain) Progress() string {
	const shown = 4
	parts := slices.Concat(d.Left[:min(len(d.Left), shown)], d.Unknown[:min(len(d.Unknown), shown)])
	if more := len(d.Left) + len(d.Unknown) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more members", more))
	}
	if d.Stays != "" {
		parts = slices.Insert(parts, 0, d.Stays)
	}
	return strings.Join(parts, "; ")
}

// Hold is a cluster that waits for a service's manual failback.
type Hold struct {
	Service string    `json:"service"`
	Cluster string    `json:"cluster"`
	Since   time.Time `json:"since"`
	Cause   string    `json:"cause"`
	// Release is the number that the policy's failback.release must exceed to end the hold.
	Release uint32 `json:"release"`
	// Policy is "origin:namespace/name".
	Policy string `json:"policy"`
	// Fault is set while the cluster is still known to fail.
	Fault string `json:"fault,omitempty"`
}

// String says what is held, and how that ends.
func (h Hold) String() string {
	return fmt.Sprintf("%s has been awaiting failback to %s since %s (%s): `causewayctl failback %[1]s` ends that",
		h.Service, h.Cluster, h.Since.UTC().Format("2006-01-02 15:04 MST"), h.Cause)
}

// Unheld is a cluster that fails a service with manual failback, and is not held. Calls would return to it by themselves.
type Unheld struct {
	Service string       `json:"service"`
	Cluster string       `json:"cluster"`
	Fault   string       `json:"fault"`
	Reason  UnheldReason `json:"reason"`
}

// UnheldReason says why a cluster is not held.
type UnheldReason string

// The reasons.
const (
	// UnheldPending means that no other cluster has yet served in its place for failback.after.
	UnheldPending UnheldReason = "Pending"
	// UnheldNeverServed means that this member has not seen it serve, as with an idle standby or a first deployment.
	UnheldNeverServed UnheldReason = "NeverServed"
	// UnheldOverLimit means that another member holds it, and that this one already has federation.MaxHolds.
	UnheldOverLimit UnheldReason = "OverLimit"
)

// String says what fails, and what will come of it.
func (u Unheld) String() string {
	switch u.Reason {
	case UnheldOverLimit:
		return fmt.Sprintf("%s is awaiting failback to %s in another member (%s), but not in this one, which has reached its limit of %d such clusters", u.Service, u.Cluster, u.Fault, federation.MaxHolds)
	case UnheldNeverServed:
		return fmt.Sprintf("%s still fails in %s (%s), which this cluster has not seen serve, and will not hold: to keep calls away, run `causewayctl drain service %[1]s --cluster %[2]s`",
			u.Service, u.Cluster, u.Fault)
	case UnheldPending:
	}
	return fmt.Sprintf("%s still fails in %s (%s), which will await a manual failback once another cluster has served for failback.after", u.Service, u.Cluster, u.Fault)
}
