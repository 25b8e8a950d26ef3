package explain

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

// MaxPlanBytes bounds the body of a PlanRequest, and MaxPlanItems each of its lists: a tiny
// element takes many times its length in memory.
const (
	MaxPlanBytes = 4 << 20
	MaxPlanItems = 10_000
)

// PlanList is a list of at most MaxPlanItems, read one by one.
type PlanList[T any] []T

// UnmarshalJSON ends with an error at the first element too many.
func (l *PlanList[T]) UnmarshalJSON(data []byte) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	if begin, err := dec.Token(); err != nil || begin != json.Delim('[') {
		return json.Unmarshal(data, (*[]T)(l)) // null, or an error that says what it is
	}
	*l = PlanList[T]{}
	for dec.More() {
		if len(*l) == MaxPlanItems {
			return fmt.Errorf("a list of more than %d: plan it in parts", MaxPlanItems)
		}
		var one T
		if err := dec.Decode(&one); err != nil {
			return err
		}
		*l = append(*l, one)
	}
	return nil
}

// PlanRequest is the body of POST /v1/plan. Nothing is written on account of it.
type PlanRequest struct {
	// Policies are RoutingPolicy objects as the API server would store them.
	Policies PlanList[json.RawMessage] `json:"policies"`
	// Delete are "namespace/name" of RoutingPolicies of the answering cluster.
	Delete PlanList[string] `json:"delete"`
	// Drain are drains that the answering cluster would ask for.
	Drain PlanList[PlanDrain] `json:"drain,omitempty"`
}

// PlanDrain is a place that is drained: a region or a cluster, of all services or of one.
type PlanDrain struct {
	Region  string `json:"region,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	Service string `json:"service,omitempty"` // namespace/name
	// Zone makes the place that zone, of Cluster or else of every member.
	Zone string `json:"zone,omitempty"`
	// Except are the services that stay.
	Except federation.ServiceSet `json:"except,omitempty"`
}

// Drain reads it; its ID is the caller's to give.
func (d PlanDrain) Drain() (federation.Drain, error) {
	out := federation.Drain{Region: federation.Region(d.Region), Cluster: federation.ClusterName(d.Cluster), Zone: federation.Zone(d.Zone), Except: d.Except}
	if d.Service != "" {
		var err error
		if out.Service, err = federation.ParseServiceName(d.Service); err != nil {
			return out, err
		}
	}
	return out, out.Validate()
}

// Plan is the answer to it.
type Plan struct {
	// Cluster answered: what it knows of the others is what was predicted from.
	Cluster string `json:"cluster"`
	// Assumes are the assumptions behind the prediction, in sentences.
	Assumes  []string      `json:"assumes"`
	Policies []PlanPolicy  `json:"policies"`
	Services []PlanService `json:"services"`
	// Dormant are services whose rules change and that no cluster exports.
	Dormant []string `json:"dormant"`
	// Drains say in words what would be drained; Homeless are the services that would lose
	// their last target that is more than a last resort.
	Drains   []string `json:"drains"`
	Homeless []string `json:"homeless"`
	// FailingHomes names the targets that such a service would be left with, if they fail their health check.
	FailingHomes string `json:"failingHomes,omitempty"`
	// CutOffHomes names a dead link for which such a service has no other target, and the remedy.
	CutOffHomes string `json:"cutOffHomes,omitempty"`
	// DrainsActive names a service whose active cluster would be drained, and the remedy.
	DrainsActive string `json:"drainsActive,omitempty"`
	// Zones are what drains of zones take out of each cluster.
	Zones []PlanZone `json:"zones,omitempty"`
	// Stale says for how long the policy store has not been heard: what was written since is not
	// in the plan. Empty is that it is up to date.
	Stale string `json:"stale,omitempty"`
	// Changes: something would be other than it is; Refused: a policy would not be accepted.
	Changes bool `json:"changes"`
	Refused bool `json:"refused"`
	// FailedDestinations names those for which a drain or a gated wave is refused, unless its checks clear them.
	FailedDestinations string `json:"failedDestinations,omitempty"`
	// HeldHomes names a held cluster that a service would be left with, and the remedy.
	HeldHomes string `json:"heldHomes,omitempty"`
	// Misspelled tell of the services that a drain names and nobody exports.
	Misspelled []string `json:"misspelled,omitempty"`
	// Stays tells of the headless services that a drain cannot move.
	Stays []string `json:"stays,omitempty"`
	// Calls has no part in Changes or Refused.
	Calls *CallEffects `json:"calls,omitempty"`
}

// PlanPolicy is what becomes of one policy.
type PlanPolicy struct {
	Policy     string        `json:"policy"` // origin:namespace/name
	Action     string        `json:"action"` // Create, Update, Delete, Unchanged, Refused
	Why        string        `json:"why,omitempty"`
	Loses      []PlanContest `json:"loses,omitempty"`
	Overrides  []PlanContest `json:"overrides,omitempty"`
	Unexported []string      `json:"unexported,omitempty"`
	Unplaced   string        `json:"unplaced,omitempty"` // what its residency speaks of and nobody stands in
	Waves      []PlanWave    `json:"waves,omitempty"`
	// Ineffective says where its rules would do nothing, and Releases which holds it would end.
	Ineffective []string `json:"ineffective,omitempty"`
	Releases    []string `json:"releases,omitempty"`
}

// PlanContest is one target that another policy speaks of as well.
type PlanContest struct {
	Service string `json:"service"`
	Other   string `json:"other"`
	Order   uint64 `json:"order"`
	// Settings are those that the two disagree on; absent if one is another cluster's copy of the other.
	Settings []string `json:"settings,omitempty"`
}

// PlanWave is one step of a rollout.
type PlanWave struct {
	Clusters []string `json:"clusters"`
	Rest     bool     `json:"rest,omitempty"`
}

// PlanService is one service port for which something changes.
type PlanService struct {
	Service string `json:"service"`
	Port    uint16 `json:"port"`
	// Protocol is "UDP", and absent for TCP.
	Protocol  federation.Protocol `json:"protocol,omitempty"`
	Consumers []PlanConsumer      `json:"consumers"`
	// Importers is how many clusters call it; Before and After are the parts of their new
	// connections by region, 0 to 1, and Moved is the part that goes elsewhere.
	Importers int                `json:"importers"`
	Before    map[string]float64 `json:"before"`
	After     map[string]float64 `json:"after"`
	Moved     float64            `json:"moved"`
	// Evacuates are the regions that take connections now and would take none.
	Evacuates []string `json:"evacuates"`
	// Denials are the clusters that access rules keep from an exporter.
	Denials []PlanDenial `json:"denials,omitempty"`
	// Destinations are the clusters that would gain calls.
	Destinations []Destination `json:"destinations,omitempty"`
}

// PlanConsumer is one cluster in which a service's route or rules change.
type PlanConsumer struct {
	Cluster string   `json:"cluster"`
	Region  string   `json:"region"`
	Before  PlanSide `json:"before"`
	After   PlanSide `json:"after"`
	// Moved is the part of this cluster's new connections that goes elsewhere, 0 to 1.
	Moved float64 `json:"moved"`
}

// PlanSide is a route at one time.
type PlanSide struct {
	Rule           string `json:"rule"`
	OnPartition    string `json:"onPartition"`
	MaxRecordAgeMS int64  `json:"maxRecordAgeMs,omitempty"`
	// Rules are all others that are set, in words.
	Rules []string `json:"rules,omitempty"`
	// Tiers are tried in order; none is no target.
	Tiers [][]PlanTarget     `json:"tiers"`
	Share map[string]float64 `json:"share"` // by region, 0 to 1
	// ClusterShare is Share by cluster, where the rules name clusters.
	ClusterShare map[string]float64 `json:"clusterShare,omitempty"`
	// HTTP is as in Service. What a policy sets of it is among Rules too.
	HTTP *HTTP `json:"http,omitempty"`
	// Entry is as in Service. Held are the clusters that wait for a manual failback.
	Entry string   `json:"entry,omitempty"`
	Held  []string `json:"held,omitempty"`
	// Settings are those that a policy sets.
	Settings []Setting `json:"settings,omitempty"`
}

// PlanTarget is a cluster that serves.
type PlanTarget struct {
	Cluster    string `json:"cluster"`
	Weight     uint32 `json:"weight"`
	LastResort bool   `json:"lastResort,omitempty"`
}

// planAssumes holds for every plan.
var planAssumes = []string{
	"every cluster is assumed to see what this one sees, except for the round-trip times and dead links that it reports itself",
	"other clusters are assumed to import every exported service that they may call",
	"every cluster is assumed to send the same amount of traffic",
}

// PlanOf converts a plan.
func PlanOf(p plan.Plan) Plan {
	return Plan{
		Cluster: string(p.Self), Assumes: planAssumes, Changes: p.Changes(), Refused: p.Refused(),
		Policies: each(p.Policies, planPolicy), Services: each(p.Services, planService), Dormant: each(p.Dormant, federation.ServiceName.String),
		Drains: each(p.Drains, federation.Drain.Place), Homeless: each(p.Homeless(), federation.ServiceName.String), DrainsActive: p.DrainsActive(), FailingHomes: p.FailingHomes(),
		Zones: planZones(p.Zones), FailedDestinations: p.FailedDestinations(), HeldHomes: p.HeldHomes(), CutOffHomes: p.CutOffHomes(), Misspelled: p.Misspelled, Stays: p.Stays,
	}
}

func planPolicy(o plan.Outcome) PlanPolicy {
	return PlanPolicy{
		Policy: o.Policy.String(), Action: string(o.Action), Why: o.Why, Loses: each(o.Loses, planContest), Overrides: each(o.Overrides, planContest),
		Unexported: each(o.Unexported, federation.ServiceName.String), Unplaced: o.Unplaced, Waves: each(o.Waves, planWave), Ineffective: o.Ineffective, Releases: o.Releases,
	}
}

func planContest(c plan.Contest) PlanContest {
	return PlanContest{Service: c.Target.String(), Other: c.Other.String(), Order: c.Order, Settings: texts(c.Settings)}
}

func planWave(w plan.Wave) PlanWave { return PlanWave{Clusters: texts(w.Clusters), Rest: w.Rest} }

func planService(s plan.Service) PlanService {
	consumers := each(s.Consumers, func(c plan.Consumer) PlanConsumer { return planConsumer(c, s.Port) })
	return PlanService{
		Service: s.Port.Service.String(), Port: s.Port.Port, Protocol: s.Port.Protocol, Consumers: consumers, Importers: s.Importers,
		Before: byRegion(s.Before), After: byRegion(s.After), Moved: plan.Moved(s.Before, s.After), Evacuates: texts(s.Evacuated()),
		Denials: planDenials(s.Denials), Destinations: each(s.Destinations, planDestination),
	}
}

func planConsumer(c plan.Consumer, port federation.ServicePort) PlanConsumer {
	return PlanConsumer{
		Cluster: string(c.Cluster), Region: string(c.Region), Before: planSide(c.Before, port), After: planSide(c.After, port),
		Moved: plan.Moved(c.Before.Shares, c.After.Shares),
	}
}

func planSide(s plan.Side, port federation.ServicePort) PlanSide {
	return PlanSide{
		Rule: s.Rule, Entry: s.Entry.String(), Held: s.Held, Settings: settingsOf(s.Ruling), OnPartition: string(s.Rules.OnPartition.Or()), MaxRecordAgeMS: s.Rules.MaxRecordAge.Milliseconds(),
		Rules: otherRules(s), Share: byRegion(s.Shares), ClusterShare: byCluster(s), Tiers: each(s.Tiers, planTier), HTTP: httpOf(s.Rules.HTTP, whyNotHTTP(port, s.AppProtocol, s.Headless)),
	}
}

// otherRules are those that a PlanSide has no field for; the order of regions is its tiers'.
func otherRules(s plan.Side) []string {
	r := s.Rules
	r.Regions, r.OnPartition, r.MaxRecordAge, r.Residency = nil, "", 0, federation.Residency{}
	out := r.Words()
	for _, bound := range s.Residencies {
		out = append(out, bound.Words()...)
	}
	return out
}

func planTier(t table.Tier) []PlanTarget {
	return each(t.Targets, func(t table.Target) PlanTarget {
		return PlanTarget{Cluster: string(t.Cluster), Weight: t.Weight, LastResort: t.LastResort}
	})
}

// byCluster is nil unless the rules name clusters.
func byCluster(s plan.Side) map[string]float64 {
	if len(s.Rules.NamedClusters()) == 0 {
		return nil
	}
	out := map[string]float64{}
	for _, tier := range s.Tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 {
				out[string(t.Cluster)] = float64(t.Share) / 1000
			}
		}
	}
	return out
}

func byRegion(s plan.Shares) map[string]float64 {
	out := map[string]float64{}
	for region, part := range s {
		out[string(region)] = part
	}
	return out
}

// each is never nil, so that JSON shows a list.
func each[T, U any](in []T, f func(T) U) []U {
	out := make([]U, 0, len(in))
	for _, one := range in {
		out = append(out, f(one))
	}
	return out
}

func texts[T ~string](in []T) []string { return each(in, func(s T) string { return string(s) }) }

// Summary is a plan in one line.
func (p Plan) Summary() string {
	clusters, services := map[string]bool{}, map[string]bool{}
	leaves := map[string]map[string]bool{} // services by region
	for _, s := range p.Services {
		services[s.Service] = true
		for _, c := range s.Consumers {
			clusters[c.Cluster] = true
		}
		for _, region := range s.Evacuates {
			if leaves[region] == nil {
				leaves[region] = map[string]bool{}
			}
			leaves[region][s.Service] = true
		}
	}
	var parts []string
	if len(services) == 0 {
		parts = append(parts, "no service changes")
	} else {
		parts = append(parts, Plural(len(services), "service changes", "services change")+" in "+Plural(len(clusters), "cluster", "clusters"))
	}
	for _, region := range slices.Sorted(maps.Keys(leaves)) {
		parts = append(parts, Plural(len(leaves[region]), "service evacuates ", "services evacuate ")+region)
	}
	if n := len(p.Dormant); n > 0 {
		parts = append(parts, Plural(n, "service that nobody exports gets other rules", "services that nobody exports get other rules"))
	}
	if n := len(p.Homeless); n > 0 {
		parts = append(parts, Plural(n, "service is left with NO ELIGIBLE ENDPOINTS", "services are left with NO ELIGIBLE ENDPOINTS"))
	}
	refused := 0
	for _, o := range p.Policies {
		if o.Action == string(plan.Refused) {
			refused++
		}
	}
	if refused > 0 {
		parts = append(parts, Plural(refused, "policy would be refused", "policies would be refused"))
	}
	return "Plan: " + strings.Join(append(parts, "nothing is written"), "; ")
}
