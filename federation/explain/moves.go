package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/plan"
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
}

// Progress is what keeps the drain from being empty, in one line.
func (d Drain) Progress() string {
	const shown = 4
	parts := slices.Concat(d.Left[:min(len(d.Left), shown)], d.Unknown[:min(len(d.Unknown), shown)])
	if more := len(d.Left) + len(d.Unknown) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more members", more))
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
	return fmt.Sprintf("%s has been held away from %s since %s (%s): `causewayctl failback %[1]s` ends that",
		h.Service, h.Cluster, h.Since.UTC().Format("2006-01-02 15:04 MST"), h.Cause)
}
