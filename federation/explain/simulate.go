package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

const (
	// MaxSimulateBytes bounds the body of a SimulateRequest.
	MaxSimulateBytes = 4 << 20
	// MaxLosses bounds what one simulation takes away.
	MaxLosses = 64
)

// SimulateRequest is the body of POST /v1/simulate. Nothing is written on account of it.
type SimulateRequest struct {
	// Lose is what is taken away together, each as routing.ParseLoss reads it.
	Lose []string `json:"lose"`
	// EachRegion takes away one region after the other, each beside Lose.
	EachRegion bool `json:"eachRegion,omitempty"`
	// Calls is how much capacity each cluster's calls to a service ("namespace/name") use, in
	// endpoints or their weights. Services that are not in it are as measured.
	Calls map[string]map[string]float64 `json:"calls,omitempty"`
	// Except are the services that stay, and are left out of the result.
	Except federation.ServiceSet `json:"except,omitempty"`
}

// Simulation is what a loss would do, once everything has moved that will. The answer is a
// list of these.
type Simulation struct {
	// Cluster answered: what it knows of the others is what was predicted from.
	Cluster string   `json:"cluster"`
	Lost    []string `json:"lost"`
	// Broken: a service would go dark somewhere, break its objectives, or rely on a standby that has failed a check or a drill.
	Broken bool `json:"broken"`
	// Unjudged: a service promises an availability, and nobody can tell whether it is kept.
	Unjudged bool     `json:"unjudged,omitempty"`
	Services []Impact `json:"services"`
	// Calls has no part in Broken.
	Calls *CallEffects `json:"calls,omitempty"`
	// Headline tells the worst outcome in a sentence. Tone is ToneBad exactly if Broken is set.
	Headline string `json:"headline,omitempty"`
	Tone     Tone   `json:"tone,omitempty"`
	// Takeovers are the regions that would get the traffic, the largest share first.
	Takeovers []Takeover `json:"takeovers,omitempty"`
}

// Impact is what it does to one service port.
type Impact struct {
	Service string `json:"service"`
	Port    uint16 `json:"port"`
	// Protocol is "UDP", and absent for TCP.
	Protocol federation.Protocol `json:"protocol,omitempty"`
	Callers  []ImpactCaller      `json:"callers"`
	Targets  []ImpactTarget      `json:"targets"`
	Unserved float64             `json:"unserved"` // part of the remaining calls, 0 to 1
	Broken   []string            `json:"broken"`
	// Unjudged are clusters that would take calls and do not tell their capacity and load, where
	// an availability is promised.
	Unjudged []string `json:"unjudged,omitempty"`
	// HTTPRoutes are the answering cluster's routes that send requests from or to the port. The prediction ignores them.
	HTTPRoutes []string `json:"httpRoutes,omitempty"`
	// Standbys are the clusters that would serve it; none if some caller would be left unserved.
	Standbys []string `json:"standbys,omitempty"`
	Headroom Headroom `json:"headroom,omitempty"`
	// Proof is what drills have found, if the loss is that of one region.
	Proof *Proof `json:"proof,omitempty"`
	// FailedDestinations are the clusters that would gain calls, and are known to fail. Each is among Broken too.
	FailedDestinations []Destination `json:"failedDestinations,omitempty"`
	// Held are the clusters that wait for a manual failback, and serve as a last resort.
	Held []federation.ClusterName `json:"held,omitempty"`
	// DarkAlready are the callers that have no eligible endpoints even before the loss. They are not among Callers.
	DarkAlready []federation.ClusterName `json:"darkAlready,omitempty"`
	// Drained, FailingCheck and Promotable are as in routing.Impact.
	Drained      []federation.ClusterName `json:"drained,omitempty"`
	FailingCheck []federation.ClusterName `json:"failingCheck,omitempty"`
	Promotable   []federation.ClusterName `json:"promotable,omitempty"`
	// Recover is the command that brings the policy store back, if the loss would stop the service by taking that.
	Recover string `json:"recover,omitempty"`
	// Outcome follows from the fields above. Why is its reason and Next the step to take, both in whole sentences.
	Outcome LossOutcome `json:"outcome,omitempty"`
	Why     string      `json:"why,omitempty"`
	Next    string      `json:"next,omitempty"`
}

// ImpactCaller is where one cluster's new connections go, in parts of 1 by cluster.
type ImpactCaller struct {
	Cluster string             `json:"cluster"`
	Before  map[string]float64 `json:"before"`
	After   map[string]float64 `json:"after"`
	Dark    bool               `json:"dark,omitempty"`
	Shed    float64            `json:"shed,omitempty"`
	// Forbidden are residencies that keep the service from clusters that would be left.
	Forbidden []string `json:"forbidden,omitempty"`
	// Entry is as in Service.
	Entry string `json:"entry,omitempty"`
}

// ImpactTarget is how much of its capacity one cluster needs; null is unknown.
type ImpactTarget struct {
	Cluster string   `json:"cluster"`
	Before  *float64 `json:"before"`
	After   *float64 `json:"after"`
	// The rest holds if the lost clusters' users come to the remaining ones; see routing.Surge. WithUsers is its Load.
	WithUsers  *float64 `json:"withUsers,omitempty"`
	PerPod     float64  `json:"perPod,omitempty"`
	Pods       uint32   `json:"pods,omitempty"`
	PodsNeeded uint32   `json:"podsNeeded,omitempty"`
}

// Questions are the losses that a request asks about, each one simulation, and the calls. What
// names no member, or no service that some cluster exports, is an error: it would lose nothing, and
// pass as harmless.
func (r SimulateRequest) Questions(members map[federation.ClusterName]federation.Member, exports map[federation.ServiceName][]federation.Export) ([][]routing.Loss, routing.Calls, error) {
	if len(r.Lose) > MaxLosses {
		return nil, nil, fmt.Errorf("%d losses: at most %d", len(r.Lose), MaxLosses)
	}
	for _, name := range r.Except.Names() {
		if service, err := federation.ParseServiceName(name); err != nil || len(exports[service]) == 0 {
			return nil, nil, fmt.Errorf("exception %.130q: no cluster exports it", name)
		}
	}
	var lost []routing.Loss
	for _, text := range r.Lose {
		l, err := routing.ParseLoss(text)
		if err != nil {
			return nil, nil, err
		}
		known := func(m federation.Member) bool { return m.Name == l.Cluster || l.Cluster == "" && m.Region == l.Region }
		if l.Zone == "" && !slices.ContainsFunc(slices.Collect(maps.Values(members)), known) { // the caller knows the zones
			return nil, nil, fmt.Errorf("loss %q: no member matches", text)
		}
		if l.Service != (federation.ServiceName{}) && len(exports[l.Service]) == 0 {
			return nil, nil, fmt.Errorf("loss %q: no cluster exports %s", text, l.Service)
		}
		l.Except = r.Except
		lost = append(lost, l)
	}
	calls := routing.Calls{}
	for text, by := range r.Calls {
		svc, err := federation.ParseServiceName(text)
		if err != nil {
			return nil, nil, fmt.Errorf("calls: %w", err)
		}
		if len(exports[svc]) == 0 {
			return nil, nil, fmt.Errorf("calls: no cluster exports %s", svc)
		}
		calls[svc] = map[federation.ClusterName]float64{}
		for c, n := range by {
			if _, ok := members[federation.ClusterName(c)]; !ok || !(n >= 0) {
				return nil, nil, fmt.Errorf("calls of %s: cluster %q is not a member, or %v is not a valid number of endpoints", text, c, n)
			}
			calls[svc][federation.ClusterName(c)] = n
		}
	}
	if !r.EachRegion {
		if len(lost) == 0 {
			return nil, nil, fmt.Errorf("nothing is lost: name a region or a cluster")
		}
		return [][]routing.Loss{lost}, calls, nil
	}
	regions := map[federation.Region]bool{}
	for _, m := range members {
		regions[m.Region] = true
	}
	var out [][]routing.Loss
	for _, region := range slices.Sorted(maps.Keys(regions)) {
		out = append(out, append(slices.Clone(lost), routing.Loss{Region: region, Except: r.Except}))
	}
	return out, calls, nil
}

// SimulationOf converts what a cluster has simulated.
func SimulationOf(self federation.ClusterName, s routing.Simulation) Simulation {
	return Simulation{
		Cluster: string(self), Lost: each(s.Lost, routing.Loss.String), Broken: s.Broken(), Unjudged: s.Unjudged(), Services: each(s.Services, impact),
	}
}

func impact(i routing.Impact) Impact {
	out := Impact{
		Service: i.Port.Service.String(), Port: i.Port.Port, Protocol: i.Port.Protocol, Unserved: i.Unserved, Broken: each(i.Broken, func(s string) string { return s }),
		Callers: each(i.Callers, impactCaller), Targets: each(i.Targets, impactTarget), Held: i.Held, DarkAlready: i.DarkAlready,
		Drained: i.Drained, FailingCheck: i.FailingCheck, Promotable: i.Promotable,
	}
	out.Standbys, out.Headroom = standbys(i)
	for _, c := range i.Unjudged {
		out.Unjudged = append(out.Unjudged, string(c))
	}
	slices.SortStableFunc(out.Callers, func(a, b ImpactCaller) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return out
}

func impactCaller(r routing.Reroute) ImpactCaller {
	parts := func(s routing.Shares) map[string]float64 {
		out := map[string]float64{}
		for c, share := range s {
			out[string(c)] = float64(share) / 1000
		}
		return out
	}
	out := ImpactCaller{Cluster: string(r.Cluster), Before: parts(r.Before), After: parts(r.After), Entry: r.Entry.String(), Dark: r.Dark, Shed: float64(r.Shed) / 1000}
	for _, f := range r.Forbidden {
		out.Forbidden = append(out.Forbidden, fmt.Sprintf("%s: %s of %s", f.Cluster, f.Rule, f.Policy))
	}
	return out
}

func impactTarget(b routing.Burden) ImpactTarget {
	out := ImpactTarget{Cluster: string(b.Cluster), PerPod: b.Surge.PerPod, Pods: b.Surge.Pods, PodsNeeded: b.Surge.PodsNeeded}
	if b.Surge.LoadKnown {
		out.WithUsers = &b.Surge.Load
	}
	if b.Known {
		out.Before, out.After = &b.Before, &b.After
	}
	return out
}
