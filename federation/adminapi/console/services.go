package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// routeState says where a port's traffic stands.
type routeState string

const (
	routeUnserved  routeState = "Unserved"  // no reachable cluster takes it
	routeShedding  routeState = "Shedding"  // a part is refused for want of capacity
	routeDegraded  routeState = "Degraded"  // a cluster that serves badly keeps much of it
	routeMoved     routeState = "Moved"     // it has left its home
	routeReturning routeState = "Returning" // a ramp brings it back to its home
	routeMoving    routeState = "Moving"    // a ramp takes it to other clusters
	routeSpilling  routeState = "Spilling"  // a part goes elsewhere, because too few endpoints are ready
	routeAdvised   routeState = "Advised"   // it would move, but for the mode Advise
	routeReduced   routeState = "Reduced"   // it is at home, but another cluster is impaired
	routeOK        routeState = "OK"
)

// objectiveState says whether a service's objectives hold, by the burn of its error budget.
type objectiveState string

const (
	objectiveNone    objectiveState = "None"    // it has no objectives
	objectiveUnknown objectiveState = "Unknown" // too few calls
	objectiveMet     objectiveState = "Met"
	objectiveLate    objectiveState = "Late"    // its responses are, and its budget does not count them
	objectiveMissed  objectiveState = "Missed"  // in the last 5 minutes
	objectiveBurning objectiveState = "Burning" // fast enough to stop rollouts and drills
)

// port is one imported service port, as this cluster's clients see it.
type port struct {
	Service string     `json:"service"`
	Port    string     `json:"port"`
	State   routeState `json:"state"`
	// Tone is the severity of all that is wrong with it, wherever a page shows that. Cause and Finding are those of its diagnosis, if that names anything.
	Tone    tone          `json:"tone"`
	Cause   explain.Cause `json:"cause,omitempty"`
	Finding string        `json:"finding,omitempty"`
	// Label is the state or the cause in words. Headline continues the port's name, such as "goes to us-west".
	// Destination is the clusters that get its traffic, in words.
	Label       label  `json:"label"`
	Headline    string `json:"headline"`
	Destination string `json:"destination"`
	// Progress is how far a ramp has come, 0 to 1; nil without one. Ramp is that in words, such as "Returning: 30 %".
	Progress *float64 `json:"progress,omitempty"`
	Ramp     string   `json:"ramp,omitempty"`
	// To is the best cluster that takes traffic. From is the home that it has left, for the reason Why.
	To         place      `json:"to"`
	From       *place     `json:"from"`
	Why        string     `json:"why"`
	Requests   requests   `json:"requests"`
	Objectives objectives `json:"objectives"`
	// Degraded has the evidence against each degraded cluster, as "cluster: evidence".
	Degraded []string `json:"degraded,omitempty"`
	// Drift is the part of the requests that go elsewhere than intended; nil with too few of them.
	Drift *float64 `json:"drift"`
	// The remaining fields are only in the answer for one service.
	Targets []target             `json:"targets,omitempty"`
	History []explain.SplitPoint `json:"history,omitempty"`
	// Explained is the answer of GET /v1/explain. Labels are by exporting cluster, and Notes are whole sentences.
	Explained *explain.Service `json:"explained,omitempty"`
	Labels    map[string]label `json:"labels,omitempty"`
	Notes     []string         `json:"notes,omitempty"`

	key        federation.ServicePort
	degradedIn []federation.ClusterName
}

type place struct {
	Cluster federation.ClusterName `json:"cluster"`
	Region  federation.Region      `json:"region"`
}

type target struct {
	Cluster  federation.ClusterName `json:"cluster"`
	Intended float64                `json:"intended"`
	Actual   float64                `json:"actual"`
	Requests requests               `json:"requests"`
}

// requests are those of the last table.UseWindow. On TCP and UDP ports a request is a connection.
type requests struct {
	PerSecond float64 `json:"perSecond"`
	Errors    float64 `json:"errors"` // 0 to 1
	P50MS     float64 `json:"p50Ms"`
	P99MS     float64 `json:"p99Ms"`
	// Statuses counts the HTTP responses of the classes 2xx to 5xx.
	Statuses [4]uint32 `json:"statuses,omitzero"`
	// Denied is the share that access rules have refused, 0 to 1.
	Denied float64 `json:"denied,omitempty"`
	// Left counts the callers that have left before an answer.
	Left uint32 `json:"left,omitempty"`
}

func requestsOf(s table.RequestStats) requests {
	return requests{PerSecond: s.Rate(), Errors: s.ErrorRatio(), P50MS: explain.Millis(s.Quantile(0.5)), P99MS: explain.Millis(s.Quantile(0.99)), Statuses: s.Statuses,
		Denied: float64(s.Denied) / float64(max(s.Count, 1)), Left: s.Left()}
}

type objectives struct {
	State objectiveState `json:"state"`
	Label label          `json:"label"`
	// Availability (0 to 1) and LatencyMS are 0 where nothing is promised.
	Availability float64 `json:"availability"`
	LatencyMS    float64 `json:"latencyMs"`
	Burn5m       float64 `json:"burn5m"`
	Burn1h       float64 `json:"burn1h"`
	// Late is the share of the responses that began after LatencyMS, if that is more than a p99 allows.
	Late float64 `json:"late,omitempty"`
}

func objectivesOf(o federation.Objectives, b routing.Burn) objectives {
	out := objectives{State: objectiveMet, Availability: float64(o.Availability) / 1e6, LatencyMS: explain.Millis(o.LatencyP99), Burn5m: b.Short, Burn1h: b.Long}
	switch {
	case o == federation.Objectives{}:
		out.State = objectiveNone
	case !b.Known:
		out.State = objectiveUnknown
	case b.Fast():
		out.State = objectiveBurning
	case b.Short > 1:
		out.State = objectiveMissed
	}
	return out
}

// ports returns the ports of one service with their targets, or with nil those of all services. The
// most urgent come first.
func (m moment) ports(only *federation.ServiceName) []port {
	traffic := m.Traffic()
	out := []port{}
	for key, d := range m.Decisions {
		if only != nil && key.Service != *only {
			continue
		}
		p := m.port(d, traffic[key])
		if only != nil {
			p.History = m.SplitHistory(key)
			for _, t := range traffic[key].Targets {
				p.Targets = append(p.Targets, target{Cluster: t.Cluster, Intended: t.Intended, Actual: t.Actual, Requests: requestsOf(t.Requests)})
			}
		}
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b port) int {
		return cmp.Or(cmp.Compare(b.urgency(), a.urgency()), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Port, b.Port))
	})
	return out
}

func (m moment) port(d routing.Decision, traffic reconcile.PortTraffic) port {
	winner, served := d.Winner()
	p := port{
		key: d.Port, Service: d.Port.Service.String(), Port: d.Port.PortText(), State: routeOK, To: place{winner.Cluster, winner.Region},
		Requests: requestsOf(traffic.Total), Objectives: objectivesOf(d.Objectives, m.Burns[d.Port.Service]),
	}
	if got, o := m.Responses[d.Port], &p.Objectives; got.Missed() {
		if o.Late = got.LateShare(); o.State == objectiveMet || o.State == objectiveUnknown {
			o.State = objectiveLate
		}
	}
	p.Objectives.Label = objectiveLabels[p.Objectives.State]
	if traffic.DriftKnown {
		p.Drift = &traffic.Drift
	}
	if home, away := m.homes.left(d); away {
		p.From, p.Why = &place{home.Cluster, home.Region}, causeText(string(home.Reason))
	}
	for i := range d.Candidates {
		if c := &d.Candidates[i]; !c.Degraded.IsZero() {
			p.Degraded = append(p.Degraded, fmt.Sprintf("%s: %s", c.Cluster, c.Degraded.Describe(c.Cluster)))
			p.degradedIn = append(p.degradedIn, c.Cluster)
		}
	}
	direction := routeMoving
	if m.homes.returns(d) {
		direction = routeReturning
	}
	if d.Moving {
		p.Progress = new(progress(d))
		p.Ramp = string(direction) + ": " + federation.WholePercent(*p.Progress)
	}
	switch {
	case !served || winner.Verdict.Kind.Dead() && winner.Via == "":
		p.State = routeUnserved
	case d.Shed > 0:
		p.State = routeShedding
	case servesDegraded(d):
		p.State = routeDegraded
	case p.From != nil:
		p.State = routeMoved
	case direction == routeReturning:
		p.State = routeReturning
	case spills(d, winner):
		p.State = routeSpilling
	case d.Moving:
		p.State = routeMoving
	case d.Advised:
		p.State = routeAdvised
	case slices.ContainsFunc(d.Candidates, routing.Candidate.Impaired):
		p.State = routeReduced
	}
	why, _ := m.Diagnoser().Diagnosis(d.Port)
	if p.Tone = severity(p.State, &why); why.Cause != explain.CauseNone && why.Cause != explain.CauseUndecided {
		p.Cause = why.Cause
	}
	if p.Tone != toneGood {
		p.Finding = why.Finding
	}
	p.Label, p.Destination = label{p.Tone, p.stateText()}, destination(d)
	if p.Headline = "goes to " + p.Destination; p.State == routeUnserved {
		p.Headline, p.Destination = "has no reachable cluster", "nowhere"
	}
	return p
}

// whole is the sum of a route's shares.
const whole = 1000

// progress is the part of their final share that the clusters have which gain traffic in a ramp.
func progress(d routing.Decision) float64 {
	var has, wants float64
	for i := range d.Candidates {
		if c := &d.Candidates[i]; c.Want > c.Share {
			has, wants = has+float64(c.Share), wants+float64(c.Want)
		}
	}
	if wants == 0 {
		return 1
	}
	return has / wants
}

// destination names the clusters that get a port's traffic, the best first, with their shares if there are several.
// The trial calls to a cluster that the gateways have left do not count.
func destination(d routing.Decision) string {
	var shares []string
	for i := range d.Candidates {
		if c := &d.Candidates[i]; c.In && c.Share > 0 && !c.Left {
			shares = append(shares, fmt.Sprintf("%s (%s)", c.Cluster, federation.WholePercent(float64(c.Share)/whole)))
		}
	}
	if winner, _ := d.Winner(); len(shares) < 2 {
		return string(winner.Cluster)
	}
	return explain.FewNames(shares)
}

// searchText has the words of the port's row in a list, and the names of its states.
func (p *port) searchText() string {
	words := []string{p.Service + ":" + p.Port, p.Label.Text, p.Destination, p.Why, p.Objectives.Label.Text, string(p.To.Region), string(p.State), string(p.Objectives.State), string(p.Cause)}
	if p.From != nil {
		words = append(words, string(p.From.Cluster))
	}
	return strings.Join(words, " ")
}

// matches says whether a text has every word of a filter, in any letter case.
func matches(text, filter string) bool {
	text = strings.ToLower(text)
	return !slices.ContainsFunc(strings.Fields(strings.ToLower(filter)), func(word string) bool { return !strings.Contains(text, word) })
}

// urgency is 0 for a port that needs no look.
func (p port) urgency() int {
	ascending := [...]bool{
		p.State == routeReduced, p.Cause != "", p.State == routeAdvised, p.State == routeSpilling, p.Progress != nil, p.State == routeMoved,
		p.Objectives.State == objectiveLate, p.Objectives.State == objectiveMissed, p.State == routeDegraded,
		p.Tone == toneBad, p.State == routeShedding, p.Objectives.State == objectiveBurning, p.State == routeUnserved,
	}
	for i, applies := range slices.Backward(ascending[:]) {
		if applies {
			return i + 1
		}
	}
	return 0
}

// spills reports whether a target is below the spill threshold, and has given up a part of its share.
func spills(d routing.Decision, c routing.Candidate) bool {
	return c.HealthKnown && c.Share < whole && uint64(c.Ready)*whole < uint64(c.Total)*uint64(d.Spill.Threshold)
}

// denied lists the services whose name matches filter and of which this cluster may call no exporter.
func (m moment) denied(filter string) (services []string) {
	for name, exports := range m.Exports {
		if len(exports) > 0 && len(federation.Callable(exports, m.Self)) == 0 && matches(name.String(), filter) {
			services = append(services, name.String())
		}
	}
	slices.Sort(services)
	return services
}
