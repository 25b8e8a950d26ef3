package routing

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Inputs is everything a decision may depend on.
type Inputs struct {
	Self       federation.ClusterName
	Federation string
	// Members are the clusters of the federation, our own among them.
	Members map[federation.ClusterName]federation.Member
	// Exports are all exports, by service, sorted by Order. A list that has changed is another
	// one, and so is a policy: see Router.
	Exports map[federation.ServiceName][]federation.Export
	// Policies are those in force, sorted by Order. See Rule.
	Policies []*federation.Policy
	// Health is what owners said; our own cluster's records are in it too.
	Health map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord
	// Read says of clusters whose records in Health are older than this moment how old.
	Read map[federation.ClusterName]Reading
	// Verdicts are ours on the other members.
	Verdicts map[federation.ClusterName]federation.Verdict
	// Relays are, for members that our gateways reach only through others, those others, the nearest first.
	Relays map[federation.ClusterName][]federation.ClusterName
	// Drains are those in force now; what is over is not in it.
	Drains []federation.Drain
	// Holds count for the services whose policy has manual failback. A map that has changed is another one.
	Holds federation.Holds
	// Locations are the places that the federation's authority attests. A cluster that is
	// missing stands nowhere, and serves and calls nothing that has a residency.
	Locations map[federation.ClusterName]federation.Location
	// PolicyAge is how long ago the policy store has last proved that Policies, Drains and
	// Locations are current.
	PolicyAge time.Duration
	// Egress holds the imported ports that have a listening port allotted.
	Egress map[federation.ServicePort]EgressPort
	// PodEgress holds the listening ports that are allotted to pods of headless services.
	PodEgress map[table.PodPort]uint16
	// Served, Operators and Bundles go into the table as they are.
	Served    map[federation.ServicePort]table.Served
	Operators []table.Operator
	Bundles   map[federation.TrustDomain][]byte
}

// EgressPort is what the gateways listen on for one imported port.
type EgressPort struct {
	Port        uint16
	AppProtocol string
}

// Reading says when a cluster's health records were read, if not just now.
type Reading struct {
	// Ago is added to the ages that the records had then; Renewed is how long ago their
	// owner has renewed them all, and bounds it.
	Ago, Renewed time.Duration
}

// State is what one computation leaves for the next: the home of hysteresis, ramps and
// dwell times. It is opaque to callers, and never changed once it is handed out.
type State struct {
	book    *rulebook
	far     distances
	near    nearMap
	courses map[federation.ServicePort]course
}

// Settled is the state of a fleet in which nothing is on its way any more: what is computed
// from it is where connections go in the end.
func (s State) Settled() State {
	out := State{book: s.book, far: s.far, courses: make(map[federation.ServicePort]course, len(s.courses))}
	for port, c := range s.courses {
		settled := course{waits: c.waits}
		if c.reckoned != nil { // what is displaced stays so, and needs room
			settled.reckoned = &reckoning{demand: c.reckoned.demand}
		}
		if len(c.waits) > 0 || settled.reckoned != nil {
			out.courses[port] = settled
		}
	}
	return out
}

// standing is the state in which everything has arrived where it was on its way to, and from
// which the next decision moves everything at once.
func (s State) standing(now time.Duration) State {
	out := State{book: s.book, far: s.far, courses: make(map[federation.ServicePort]course, len(s.courses))}
	for port, c := range s.courses {
		out.courses[port] = course{parts: c.parts, goal: c.goal, cause: c.cause, following: c.following, waits: c.waits, shed: c.shed, reckoned: c.reckoned, born: max(now, 1)}
	}
	return out
}

// Result is a table without a version, and why it is as it is.
type Result struct {
	Table     table.Table
	Decisions map[federation.ServicePort]Decision
}

// Compute decides every imported port. now is the caller's monotonic clock, read
// by rules that need time to pass. Router does the same for less where little has changed.
func Compute(in Inputs, prev State, now time.Duration) (Result, State) {
	ground := survey(&in, prev.far.measure(in, now), prev.book)
	ground.near, _ = prev.near.update(&in, &ground, News{All: true}, now)
	return compute(in, ground, prev, now, (*weighing).solve)
}

func compute(in Inputs, ground ground, prev State, now time.Duration, solve solver) (Result, State) {
	book := ground.book
	out := Result{Table: frame(&in, book), Decisions: make(map[federation.ServicePort]Decision, len(in.Egress))}
	out.Table.Routes = make(map[federation.ServicePort]table.Route, len(in.Egress))
	next := State{book: book, far: ground.far, near: ground.near, courses: make(map[federation.ServicePort]course, len(in.Egress))}
	w := weighing{in: &in, ground: &ground, now: now}
	for port := range in.Egress {
		d, r, c := solve(&w, port, prev.courses[port])
		if len(d.Candidates) == 0 {
			continue
		}
		out.Decisions[port], out.Table.Routes[port], next.courses[port] = d, r, c
	}
	return out, next
}

// Decide ranks the clusters that export one port, best first, as if for the first time.
func Decide(in Inputs, port federation.ServicePort) Decision {
	var prev State
	const now = 0
	ground := survey(&in, prev.far.measure(in, now), prev.book)
	only := in
	only.Egress = map[federation.ServicePort]EgressPort{port: {}}
	ground.near, _ = prev.near.update(&only, &ground, News{All: true}, now)
	w := weighing{in: &in, ground: &ground, now: now}
	d, _ := w.weigh(port, prev.courses[port])
	return d
}

// ageStep is what Table.PolicyAge is rounded up to.
const ageStep = 10 * time.Second

// frame is a table without its routes.
func frame(in *Inputs, book *rulebook) table.Table {
	t := table.Table{
		Self: in.Self, Region: in.Members[in.Self].Region, Federation: in.Federation, Peers: peers(in),
		Served: in.Served, Operators: in.Operators, Bundles: in.Bundles, PodRoutes: podRoutes(in, book), Transit: in.Members[in.Self].Transit,
	}
	t.Place.Location, t.Place.Attested = in.Locations[in.Self]
	if book.restricts > 0 || keepsPolicyAge(in) {
		t.PolicyAge = (max(0, in.PolicyAge) + ageStep - 1) / ageStep * ageStep
	}
	if book.restricts+book.ejects > 0 || restricted(in) {
		t.Served = make(map[federation.ServicePort]table.Served, len(in.Served))
		for port, s := range in.Served {
			ruling := book.rule(port.Service, in.Exports[port.Service])
			s.Residencies, s.Degraded = ruling.Residencies, podPolicy(new(ruling.Rules()))
			t.Served[port] = s
		}
	}
	return t
}

// restricted says whether an export of a service that we serve asks for a residency, or has a kept one.
func restricted(in *Inputs) bool {
	for port := range in.Served {
		if slices.ContainsFunc(in.Exports[port.Service], func(e federation.Export) bool { return e.Residency.Asks() || len(e.Kept) > 0 }) {
			return true
		}
	}
	return false
}

// keepsPolicyAge says whether a kept residency bounds the age of the rules.
func keepsPolicyAge(in *Inputs) bool {
	for _, exports := range in.Exports {
		for i := 0; len(exports) > 0 && i < len(exports[0].Kept); i++ {
			if exports[0].Kept[i].Residency.MaxPolicyAge > 0 {
				return true
			}
		}
	}
	return false
}

func route(in *Inputs, d *Decision, egress EgressPort) table.Route {
	calls := d.CallSettings
	if calls.Priority == federation.PriorityNormal {
		calls.Priority = ""
	}
	tcp := d.Port.Protocol == ""
	if !tcp {
		egress.AppProtocol = ""
	}
	if !federation.IsHTTP(egress.AppProtocol) {
		calls.HTTP = federation.HTTPPolicy{}
	}
	return table.Route{
		Promise: d.Objectives.LatencyP99, CallSettings: calls, Affinity: federation.HasAffinity(in.Exports[d.Port.Service]),
		Port: d.Port, EgressPort: egress.Port, AppProtocol: egress.AppProtocol,
		EarlyData: tcp && earlyData(in.Exports[d.Port.Service]), Tiers: d.tiers(), Rule: d.Rule,
		Fence: d.Fence, Shed: d.Shed, Residencies: d.Residencies, Forbidden: d.forbidden(), NeedsCallers: needsCallers(in.Self, in.Exports[d.Port.Service]...),
		Unsettled: d.Moving || d.Waiting && d.Mode == federation.ModeAutomatic,
		Degraded:  d.degradedPolicy(),
	}
}

func peers(in *Inputs) map[federation.ClusterName]table.Peer {
	out := make(map[federation.ClusterName]table.Peer, len(in.Members))
	for name, m := range in.Members {
		if name == in.Self {
			continue
		}
		var place table.Place
		place.Location, place.Attested = in.Locations[name]
		out[name] = table.Peer{Cluster: name, Region: m.Region, TrustDomain: m.TrustDomain, Gateways: m.Gateways, Place: place,
			Drained: m.GatewaysIn(federation.DrainedZones(in.Drains, name)...), Transit: m.Transit}
	}
	return out
}

// earlyData needs every exporter's consent: the bytes may be sent to any of them.
func earlyData(exports []federation.Export) bool {
	for _, e := range exports {
		if !e.EarlyData {
			return false
		}
	}
	return len(exports) > 0
}

// podPolicy is what rules say about ejecting pods.
func podPolicy(r *federation.Rules) table.PodPolicy {
	if r.Degraded == federation.DegradedMove || r.Degraded == federation.DegradedReport {
		return table.PodPolicy{Action: r.Degraded}
	}
	return table.PodPolicy{LatencyP99: r.Objectives.LatencyP99, FailureCodes: r.FailureCodes}
}
