// Package explain is how an operator tells a person what it knows and what it
// decided: the JSON of its admin endpoint, read by causewayctl.
//
// It owns the shape of the answers. It leaves to others to decide anything: a
// value here is copied from the engine's view, never worked out again.
//
// Plain values; any goroutine.
//
// Invariants:
//  1. Ages are in milliseconds at the moment of the answer.
//  2. Fields are only added; a reader ignores those it does not know.
package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Status is the answer to GET /v1/status.
type Status struct {
	Version      string    `json:"version"`
	Replica      string    `json:"replica"`
	Leading      bool      `json:"leading"`
	Epoch        uint64    `json:"epoch"`
	Cluster      string    `json:"cluster"`
	Federation   string    `json:"federation"`
	Store        Store     `json:"policyStore"`
	Gossip       Gossip    `json:"gossip"`
	NameConflict string    `json:"nameConflict,omitempty"`
	Registration string    `json:"registrationError,omitempty"`
	Members      []Member  `json:"members"`
	Gateways     []Gateway `json:"gateways"`
	Services     []Service `json:"services"`
	// IgnoredExports are those of all services, by service and cluster.
	IgnoredExports []IgnoredExport `json:"ignoredExports,omitempty"`
	// Matrix is how far the regions are from each other, as the clusters measure it.
	Matrix []Leg `json:"matrix"`
	// APIServerLost: the answering operator's own API server does not answer it.
	APIServerLost bool `json:"apiServerLost,omitempty"`
	// LeaseLost: it could not renew its Lease. It follows endpoints as long as it can read, and changes no object.
	LeaseLost bool `json:"leaseLost,omitempty"`
	// CallersUnknown is the error that has kept it from identifying this cluster's pods for longer than the gateways' lease.
	CallersUnknown string `json:"callersUnknown,omitempty"`
	// Removed are the clusters that are out of the federation, by name.
	Removed []RemovedCluster `json:"removed,omitempty"`
	// Authors is empty where every member is one. Disagreements are the members that go by other authors or locations.
	Authors       []string       `json:"authors,omitempty"`
	Disagreements []Disagreement `json:"disagreements,omitempty"`
	// AuthorsWarning says what the loss of one region would mean, if all authors are in it.
	AuthorsWarning string `json:"authorsWarning,omitempty"`
	// Fences are those of the services that have an active cluster, by service.
	Fences []Fence `json:"fences,omitempty"`
	// FailingHTTPRules are by service and rule.
	FailingHTTPRules []FailingHTTPRule `json:"failingHttpRules,omitempty"`
	// HTTPRouteWarnings describe the HTTPRoutes and GRPCRoutes that are not accepted, or cannot be read.
	HTTPRouteWarnings []string `json:"httpRouteWarnings,omitempty"`
	Drains            []Drain  `json:"drains,omitempty"`
	// FailedDestinations are the exporters that drills, checks or callers have found to fail.
	FailedDestinations []Destination  `json:"failedDestinations,omitempty"`
	Holds              []Hold         `json:"holds,omitempty"`
	Unheld             []Unheld       `json:"unheld,omitempty"`
	Drills             []RunningDrill `json:"drills,omitempty"`
	ResidencyGaps      []ResidencyGap `json:"residencyGaps,omitempty"`
}

// Leg is one directed pair of clusters.
type Leg struct {
	From       string  `json:"from"`
	FromRegion string  `json:"fromRegion"`
	To         string  `json:"to"`
	ToRegion   string  `json:"toRegion"`
	State      string  `json:"state"` // Up, Down, Unknown
	RTTMS      float64 `json:"rttMs,omitempty"`
	JitterMS   float64 `json:"jitterMs,omitempty"`
	Loss       float64 `json:"loss,omitempty"` // 0 to 1
	AgeMS      int64   `json:"ageMs"`
	// Estimated: nobody measures the round trip; network coordinates tell it.
	Estimated bool `json:"estimated,omitempty"`
	// UsualMS is the usual round trip of a link that is up and slow, as PairSlow defines that; absent for any other.
	UsualMS float64 `json:"usualMs,omitempty"`
}

// Version is the answer to GET /v1/version, of operators and gateways alike.
type Version struct {
	Version string `json:"version"`
}

// Store is how the operator stands with the policy store.
type Store struct {
	Connected bool   `json:"connected"`
	Reason    string `json:"reason"`
	Message   string `json:"message,omitempty"`
	Revision  uint64 `json:"revision"`
	AgeMS     int64  `json:"ageMs"`
	// Warning says what the loss of one region would mean for the built-in store, unless it would survive that.
	Warning string `json:"warning,omitempty"`
	// Withheld says why the store grants this cluster no lease, and what to do.
	Withheld string `json:"withheld,omitempty"`
	// Recover is the command that starts a new store, while a majority of the built-in one's clusters does not answer.
	Recover string `json:"recover,omitempty"`
}

// Gossip is how the operator stands with the other operators.
type Gossip struct {
	Running bool   `json:"running"`
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
	Alive   int    `json:"alive"`
}

// Member is a cluster with the verdict on it.
type Member struct {
	Name     string   `json:"name"`
	Region   string   `json:"region"`
	Zone     string   `json:"zone,omitempty"`
	Self     bool     `json:"self,omitempty"`
	Verdict  string   `json:"verdict"`
	Reason   string   `json:"reason,omitempty"`
	Cause    string   `json:"cause"`
	AgeMS    int64    `json:"ageMs"`
	ProofMS  int64    `json:"proofAgeMs"`
	RTTMS    float64  `json:"rttMs,omitempty"`
	JitterMS float64  `json:"jitterMs,omitempty"`
	Loss     float64  `json:"loss,omitempty"` // 0 to 1
	Gateways []string `json:"gateways"`
	// Outdated says that it has registered a protocol level below the one that this operator needs.
	Outdated bool `json:"outdated,omitempty"`
	// Transit says that it relays tunnels between other members.
	Transit bool `json:"transit,omitempty"`
	// Via are the relays through which it is reached while the direct path is dead, the nearest first.
	Via []string `json:"via,omitempty"`
}

// Gateway is one replica of the own cluster.
type Gateway struct {
	Instance    string            `json:"instance"`
	Connected   bool              `json:"connected"`
	Advertise   string            `json:"advertise"`
	TableEpoch  uint64            `json:"tableEpoch"`
	Table       uint64            `json:"tableSequence"`
	Behind      bool              `json:"behind,omitempty"`
	Draining    bool              `json:"draining,omitempty"`
	FailedPorts map[string]string `json:"failedPorts,omitempty"`
	Untrusted   map[string]string `json:"trustErrors,omitempty"`
	// Starting says that it is new, and gets no clients until it reaches the peers that the other gateways reach.
	Starting bool `json:"starting,omitempty"`
	// Isolated says that it reaches no peer while another gateway does, and gets no new clients.
	Isolated bool `json:"isolated,omitempty"`
	// Zone is that of its node. Drained says that the zone is out of use.
	Zone    string `json:"zone,omitempty"`
	Drained bool   `json:"drained,omitempty"`
	// NotReachedBy are the other members that have no connection to this gateway and are not known to be down.
	NotReachedBy []string `json:"notReachedBy,omitempty"`
	// DegradedPaths are its paths that are up and carry badly.
	DegradedPaths []DegradedPath `json:"degradedPaths,omitempty"`
	// ShortOfCPU is nil for a gateway that keeps up with its calls.
	ShortOfCPU *CPUShortage `json:"shortOfCPU,omitempty"`
	// ShedByPeers are the calls of its clients that have failed because the gateways of other clusters are short of CPU.
	ShedByPeers []ShedCalls `json:"shedByPeers,omitempty"`
}

// Service is one imported port with the decision on it: the answer to
// GET /v1/explain?service=namespace/name[:port[/UDP]] is a list of these.
type Service struct {
	Service string `json:"service"`
	Port    uint16 `json:"port"`
	// Protocol is "UDP", and absent for TCP.
	Protocol federation.Protocol `json:"protocol,omitempty"`
	From     string              `json:"from"`
	Rule     string              `json:"rule"`
	Goes     string              `json:"goesTo"`
	// Active is the only cluster that may serve. Paused says that a promotion is, so that none does.
	Active string `json:"active,omitempty"`
	Paused bool   `json:"paused,omitempty"`
	// OnPartition and MaxRecordAgeMS are the rule's; 0 is no maximum.
	OnPartition    string `json:"onPartition,omitempty"`
	MaxRecordAgeMS int64  `json:"maxRecordAgeMs,omitempty"`
	// Mode is who moves traffic. Moving, Waiting and Advised say that shares are on their way to
	// what the rules want, will be after the dwell time, or would be but for the mode.
	Mode    string `json:"mode,omitempty"`
	Moving  bool   `json:"moving,omitempty"`
	Waiting bool   `json:"waiting,omitempty"`
	Advised bool   `json:"advised,omitempty"`
	// Stays is the setting that keeps traffic at a degraded cluster, such as "mode Manual".
	Stays string `json:"staysBecause,omitempty"`
	// Answers is absent if nobody here has called the port lately.
	Answers *Answers `json:"answers,omitempty"`
	// Late is set while more of their responses are late than latencyP99 allows.
	Late *Late `json:"late,omitempty"`
	// Burn is set while they use up the service's error budget so fast that rollouts wait and drills are refused.
	Burn *Burn `json:"burn,omitempty"`
	// Shed is the part of new connections that is refused for want of headroom, 0 to 1.
	Shed       float64     `json:"shed,omitempty"`
	Candidates []Candidate `json:"candidates"`
	// IgnoredExports are the exports of the service that are no candidates; only explain tells them.
	IgnoredExports []IgnoredExport `json:"ignoredExports,omitempty"`
	// InheritedAccess lists the exporters that enforce the AccessPolicies of others; only explain tells them.
	InheritedAccess []InheritedAccess `json:"inheritedAccess,omitempty"`
	// HTTP is absent for a port that carries no HTTP, unless its policy sets spec.http.
	HTTP *HTTP `json:"http,omitempty"`
	// AccessDenied says that the port is not imported, because the cluster may call none of its exporters.
	AccessDenied bool `json:"accessDenied,omitempty"`
	// HTTPRules pick an import for each request, in this order. Request is present if one was asked about.
	// Only explain tells these two.
	HTTPRules []HTTPRule     `json:"httpRules,omitempty"`
	Request   *RequestResult `json:"request,omitempty"`
	// Entry is that of the policy which orders this caller's clusters, such as "callers[0]"; absent for the top level.
	Entry string `json:"entry,omitempty"`
	// Follows says in a sentence what the policy's list near does to the order; absent without that list.
	Follows string `json:"follows,omitempty"`
	// Settings are those that a policy sets; only explain tells them.
	Settings []Setting `json:"settings,omitempty"`
	// DwellLeftMS is how much longer it is Waiting.
	DwellLeftMS int64 `json:"dwellLeftMs,omitempty"`
	// Diagnosis is absent from a replica that does not lead.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty"`
	// Recorded is set where the answer was read from the ServiceImport, for want of the right to ask the operator.
	// Only Service, Port, Protocol and Diagnosis are known then.
	Recorded *RecordedRoute `json:"recorded,omitempty"`
	// Calls are those that the service's pods make, and ResidencyGaps those that may leave its places. Only explain tells these two.
	Calls         []Pair         `json:"calls,omitempty"`
	ResidencyGaps []ResidencyGap `json:"residencyGaps,omitempty"`
}

// RecordedRoute is the message of a ServiceImport's condition Routed, and the time of its last transition.
type RecordedRoute struct {
	Text  string    `json:"text"`
	Since time.Time `json:"since,omitzero"`
}

// Candidate is one exporter as the operator weighed it.
type Candidate struct {
	Cluster     string `json:"cluster"`
	Region      string `json:"region"`
	In          bool   `json:"in"`
	Tier        int    `json:"tier"`
	LastResort  bool   `json:"lastResort,omitempty"`
	Reason      string `json:"reason"`
	Via         string `json:"via,omitempty"` // the relay that leads there while the direct path is dead
	HealthKnown bool   `json:"healthKnown"`
	Ready       uint32 `json:"ready"`
	Total       uint32 `json:"total"`
	// Capacity 0 and the measures' null are unknown.
	Capacity       uint32  `json:"capacity,omitempty"`
	LoadPerMille   *uint16 `json:"loadPerMille,omitempty"`
	ErrorsPerMille *uint16 `json:"errorsPerMille,omitempty"`
	Zones          []Zone  `json:"zones,omitempty"`
	HealthAgeMS    int64   `json:"healthAgeMs"`
	Verdict        string  `json:"verdict"`
	VerdictCause   string  `json:"verdictCause"`
	VerdictAgeMS   int64   `json:"verdictAgeMs"`
	RTTMS          float64 `json:"rttMs,omitempty"`
	Order          uint64  `json:"order"`
	// Share is the part of new connections that it takes, Want what the rules ask for; 0 to 1.
	Share float64 `json:"share"`
	Want  float64 `json:"want"`
	// Degraded is absent unless it serves badly.
	Degraded *Degraded `json:"degraded,omitempty"`
	// Answers is absent if it has had no calls from here lately.
	Answers *Answers `json:"answers,omitempty"`
	// Steps are the rules that it went through; only explain tells them.
	Steps []Step `json:"steps,omitempty"`
	// Held says that it waits for a manual failback.
	Held bool `json:"held,omitempty"`
	// Behind says that it comes after clusters that are nearer to the services of the policy's list near.
	Behind bool `json:"behind,omitempty"`
}

// Zone is the part of a candidate's endpoints that stands in one zone.
type Zone struct {
	Zone  string `json:"zone"`
	Ready uint32 `json:"ready"`
	Total uint32 `json:"total"`
}

// Services converts decisions, sorted by port. An empty name means all.
func Services(decisions map[federation.ServicePort]routing.Decision, only func(federation.ServicePort) bool) []Service {
	out := []Service{}
	for port, d := range decisions {
		if only == nil || only(port) {
			out = append(out, service(d))
		}
	}
	slices.SortFunc(out, func(a, b Service) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	return out
}

func service(d routing.Decision) Service {
	s := Service{
		Service: d.Port.Service.String(), Port: d.Port.Port, Protocol: d.Port.Protocol, From: string(d.Consumer), Rule: d.Rule,
		OnPartition: string(d.OnPartition), MaxRecordAgeMS: d.MaxRecordAge.Milliseconds(),
		Mode: string(d.Mode), Moving: d.Moving, Waiting: d.Waiting, Advised: d.Advised, Shed: float64(d.Shed) / 1000,
		Candidates: make([]Candidate, 0, len(d.Candidates)), HTTP: httpOf(d.HTTP, whyNotHTTP(d.Port, d.AppProtocol, false)),
		AccessDenied: d.Denied(), Active: string(d.Fence.Active), Paused: d.Fence.On && d.Fence.Active == "", Stays: stays(&d),
		Entry: d.Entry.String(), Follows: d.Follows(), DwellLeftMS: d.DwellLeft.Milliseconds(),
	}
	if w, ok := d.Winner(); ok {
		s.Goes = string(w.Cluster)
	}
	for _, c := range d.Candidates {
		s.Candidates = append(s.Candidates, Candidate{
			Cluster: string(c.Cluster), Region: string(c.Region), In: c.In, Tier: c.Tier, LastResort: c.LastResort, Via: string(c.Via),
			Reason: string(c.Reason), HealthKnown: c.HealthKnown, Ready: c.Ready, Total: c.Total, HealthAgeMS: c.HealthAge.Milliseconds(),
			Verdict: string(c.Verdict.Kind), VerdictCause: c.Verdict.Cause, VerdictAgeMS: c.Verdict.Age.Milliseconds(),
			RTTMS: Millis(c.Verdict.RTT), Order: c.Order,
			Capacity: c.Capacity, LoadPerMille: perMille(c.Load), ErrorsPerMille: perMille(c.Errors), Zones: zones(c.Zones),
			Share: float64(c.Share) / 1000, Want: float64(c.Want) / 1000, Degraded: degradedOf(c.Cluster, c.Degraded), Held: c.Held, Behind: c.Behind,
		})
	}
	return s
}

// perMille is nil for what has not been measured.
func perMille(m federation.Measure) *uint16 {
	if !m.Known {
		return nil
	}
	return &m.PerMille
}

func zones(in []federation.ZoneCount) []Zone {
	var out []Zone
	for _, z := range in {
		out = append(out, Zone{Zone: string(z.Zone), Ready: z.Ready, Total: z.Total})
	}
	return out
}

// Millis is a duration in milliseconds with its fraction, for people.
func Millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
