package routing

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Loss is something that a simulation takes away: the exports of a region's clusters or of
// one cluster. Service narrows it to one service; without it the clusters' own calls are gone
// as well.
type Loss struct {
	Region  federation.Region
	Cluster federation.ClusterName
	Service federation.ServiceName
	// Zone makes it the gateways and pods of that zone, in Cluster or else in every member.
	Zone federation.Zone `json:",omitempty"`
	// Except are the services that stay.
	Except federation.ServiceSet `json:",omitempty"`
}

// ParseLoss reads "region=NAME" or "cluster=NAME", each with ",service=NAMESPACE/NAME" if
// wanted, or "zone=NAME", with ",cluster=NAME" if wanted.
func ParseLoss(s string) (Loss, error) {
	var l Loss
	for field := range strings.SplitSeq(s, ",") {
		key, value, paired := strings.Cut(field, "=")
		var err error
		switch {
		case !paired && field != "" && !slices.Contains([]string{"region", "cluster", "zone", "service"}, key):
			err = fmt.Errorf("say what it is: write region=%[1]s, cluster=%[1]s or zone=%[1]s", field)
		case value == "":
			err = fmt.Errorf("%q has no value", key)
		case key == "region":
			l.Region = federation.Region(value)
		case key == "cluster":
			l.Cluster = federation.ClusterName(value)
		case key == "zone":
			l.Zone = federation.Zone(value)
		case key == "service":
			l.Service, err = federation.ParseServiceName(value)
		default:
			err = fmt.Errorf("%q is none of region, cluster, zone and service", key)
		}
		if err != nil {
			return l, fmt.Errorf("loss %q: %w", s, err)
		}
	}
	if l.Zone != "" && (l.Region != "" || l.Service != federation.ServiceName{}) {
		return l, fmt.Errorf("loss %q: a zone may be combined only with a cluster", s)
	}
	if l.Zone == "" && (l.Region == "") == (l.Cluster == "") {
		return l, fmt.Errorf("loss %q: name a region or a cluster, and not both", s)
	}
	return l, nil
}

// String is what ParseLoss reads.
func (l Loss) String() string {
	out := "region=" + string(l.Region)
	switch {
	case l.Zone != "" && l.Cluster != "":
		out = "zone=" + string(l.Zone) + ",cluster=" + string(l.Cluster)
	case l.Zone != "":
		out = "zone=" + string(l.Zone)
	case l.Cluster != "":
		out = "cluster=" + string(l.Cluster)
	}
	if l.Service != (federation.ServiceName{}) {
		out += ",service=" + l.Service.String()
	}
	return out
}

// place is the loss as a drain, which names places in the same way.
func (l Loss) place() federation.Drain {
	return federation.Drain{Region: l.Region, Cluster: l.Cluster, Zone: l.Zone, Service: l.Service, Except: l.Except}
}

// Calls is how much capacity each cluster's calls to a service use, in the unit of
// federation.Health.Capacity.
type Calls map[federation.ServiceName]map[federation.ClusterName]float64

// Simulation is what a loss would do, once everything has moved that will.
type Simulation struct {
	Lost []Loss
	// Services are the ports that a lost cluster exports or relays, and those that follow them, sorted.
	Services []Impact
}

// Broken says whether a service would go dark somewhere, or break its objectives.
func (s Simulation) Broken() bool {
	return slices.ContainsFunc(s.Services, func(i Impact) bool { return len(i.Broken) > 0 })
}

// Unjudged says whether a service's availability may be broken, for all that is known.
func (s Simulation) Unjudged() bool {
	return slices.ContainsFunc(s.Services, func(i Impact) bool { return len(i.Unjudged) > 0 })
}

// Impact is what a loss does to one service port.
type Impact struct {
	Port federation.ServicePort
	// Callers are the clusters that are left and import it, by name.
	Callers []Reroute
	// Targets are the clusters that take its connections before or after, by name.
	Targets []Burden
	// Unserved is the part of the remaining calls that nobody takes, 0 to 1.
	Unserved float64
	// Objectives are the service's; Broken says in sentences what of them would not be kept,
	// and where it goes dark.
	Objectives federation.Objectives
	Broken     []string
	// Active is the service's active cluster; empty is none.
	Active federation.ClusterName
	// Unjudged are the clusters that would take calls and do not tell whether they can, where
	// an availability is promised: it may be kept or not.
	Unjudged []federation.ClusterName
	// Held are the clusters that wait for a manual failback.
	Held []federation.ClusterName `json:",omitempty"`
	// Drained are the drained clusters that would get calls, and FailingCheck those whose pods all fail the health check.
	Drained, FailingCheck []federation.ClusterName `json:",omitempty"`
	// Promotable are the clusters that could serve after a promotion, where the active one no longer does.
	Promotable []federation.ClusterName `json:",omitempty"`
	// DarkAlready are the clusters that are left, and have nobody to serve them even before the loss. They are not among Callers.
	DarkAlready []federation.ClusterName `json:",omitempty"`
}

// Reroute is where one cluster's new connections go.
type Reroute struct {
	Cluster       federation.ClusterName
	Before, After Shares
	// Dark: nobody is left that may serve it, can be reached and passes its check. Forbidden are those that could, but for a
	// residency.
	Dark      bool
	Forbidden []table.Forbidden
	// Shed is the part that is refused for want of headroom, in thousandths.
	Shed uint16
	// Entry is as in Decision.
	Entry federation.Entry `json:",omitempty"`
}

// Shares are parts of new connections by cluster, in thousandths.
type Shares map[federation.ClusterName]uint16

// Burden is how much one cluster bears. Before and After are parts of its capacity, and mean
// something only if Known: it tells its capacity, and the calls are measured or given.
type Burden struct {
	Cluster       federation.ClusterName
	Before, After float64
	Known         bool
	// Takes says that it gets calls after the loss. Only then it has a Surge.
	Takes bool
	Surge Surge
}

// Simulate says where everything would go if something were lost. calls may be nil: they are
// then told from the loads that the clusters measure. It changes nothing.
func Simulate(f Fleet, lost []Loss, calls Calls) Simulation {
	s := simulation{atlas: NewAtlas(f), calls: calls, impacts: map[federation.ServicePort]*Impact{}}
	for _, l := range lost {
		s.places = append(s.places, l.place())
	}
	s.without()
	callers := s.callers()
	if len(calls) > 0 {
		s.strain(callers)
		callers = s.callers()
	}
	s.left = s.bereft()
	for _, c := range callers {
		s.reroute(c)
	}
	out := Simulation{Lost: lost}
	for _, port := range slices.SortedFunc(maps.Keys(s.impacts), federation.ServicePort.Compare) {
		i := s.impacts[port]
		if len(s.gone[port.Service]) == 0 && !slices.ContainsFunc(i.Callers, func(r Reroute) bool { return !maps.Equal(r.Before, r.After) }) {
			continue // a follower that stays
		}
		s.bear(i)
		s.judge(i)
		out.Services = append(out.Services, *i)
	}
	return out
}

// simulation is one in the making.
type simulation struct {
	atlas  *Atlas
	places []federation.Drain // that are lost
	calls  Calls
	// gone are the exporters of each service that loses one. Those that lose only a zone or a relay are false. A follower may have none.
	gone map[federation.ServiceName]map[federation.ClusterName]bool
	// left is the health book without them.
	left    map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord
	impacts map[federation.ServicePort]*Impact
	// before is where each cluster's calls go now, those of the lost ones too.
	before map[federation.ServicePort]map[federation.ClusterName]Shares
}

// caller is a cluster that is left, with where its connections go before.
type caller struct {
	in     Inputs
	before Outlook
}

// takes says whether a member no longer serves a service or, with the zero value, is gone altogether. It is
// also gone with the zones of all its gateways.
func (s *simulation) takes(m federation.Member, svc federation.ServiceName) bool {
	return losesGateways(m, federation.DrainedZones(s.places, m.Name)) || slices.ContainsFunc(s.places, func(d federation.Drain) bool { return d.Covers(m, svc) })
}

func (s *simulation) takesRelay(via, _ federation.Member) bool {
	return s.takes(via, federation.ServiceName{})
}

// takesDrained says whether only pods in drained zones serve an export, and such a zone is lost.
func (s *simulation) takesDrained(e *federation.Export) bool {
	in, lost := &s.atlas.Fleet.Inputs, federation.DrainedZones(s.places, e.Cluster)
	for p := range e.CarriedPorts() {
		if RankPods(e.Cluster, in.Health[e.Cluster][p.Of(e.Service)].HealthRecord, in.Drains)&RankDrained != 0 {
			return slices.ContainsFunc(federation.DrainedZones(in.Drains, e.Cluster), func(z federation.Zone) bool { return slices.Contains(lost, z) })
		}
	}
	return false
}

// thins says whether an export loses ready endpoints with a zone.
func (s *simulation) thins(e *federation.Export) bool {
	return s.atlas.Fleet.Inputs.ReadyIn(e, federation.DrainedZones(s.places, e.Cluster)) > 0
}

// without finds the services that lose an exporter, or a relay to one.
func (s *simulation) without() {
	s.gone = map[federation.ServiceName]map[federation.ClusterName]bool{}
	in, behind := &s.atlas.Fleet.Inputs, map[federation.ClusterName]bool{}
	for name := range in.Members {
		for to, relays := range s.atlas.Inputs(name).Relays {
			behind[to] = behind[to] || slices.ContainsFunc(relays, func(via federation.ClusterName) bool { return s.takesRelay(in.Members[via], in.Members[to]) })
		}
	}
	for svc, exports := range in.Exports {
		for _, e := range exports {
			m, ok := in.Members[e.Cluster]
			wholly := s.takes(m, svc) || s.takesDrained(&e)
			if !ok || !wholly && !s.thins(&e) && !behind[e.Cluster] {
				continue
			}
			if s.gone[svc] == nil {
				s.gone[svc] = map[federation.ClusterName]bool{}
			}
			s.gone[svc][e.Cluster] = wholly
		}
	}
	for _, follower := range Followers(maps.Keys(s.gone), in.Policies, in.Exports) {
		s.gone[follower] = map[federation.ClusterName]bool{}
	}
}

// callers are the clusters that are left, by name, with their imports that lose an exporter.
func (s *simulation) callers() (out []caller) {
	members := s.atlas.Fleet.Inputs.Members
	s.before = map[federation.ServicePort]map[federation.ClusterName]Shares{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		in := s.atlas.Inputs(name)
		egress := in.Egress
		in.Egress = map[federation.ServicePort]EgressPort{}
		for port, e := range egress {
			if s.gone[port.Service] != nil {
				in.Egress[port] = e
			}
		}
		before := s.atlas.Settle(in)
		for port, d := range before.Decisions {
			if s.before[port] == nil {
				s.before[port] = map[federation.ClusterName]Shares{}
			}
			s.before[port][name] = sharesOf(d)
		}
		if !s.takes(members[name], federation.ServiceName{}) {
			out = append(out, caller{in, before})
		}
	}
	return out
}

// strain puts the calls as given in the place of the loads as measured.
func (s *simulation) strain(callers []caller) {
	used := map[federation.ServicePort]map[federation.ClusterName]float64{}
	for _, c := range callers {
		for port, d := range c.before.Decisions {
			if used[port] == nil {
				used[port] = map[federation.ClusterName]float64{}
			}
			for name, share := range sharesOf(d) {
				used[port][name] += s.calls[port.Service][c.in.Self] * float64(share) / whole
			}
		}
	}
	s.atlas.Fleet.Inputs.Health = rewritten(s.atlas.Fleet.Inputs.Health, func(r federation.HeldRecord) federation.HeldRecord {
		if _, given := s.calls[r.Port.Service]; given && r.Capacity > 0 {
			part := used[r.Port][r.Cluster] / float64(r.Capacity)
			r.Load = federation.Measure{Known: true, PerMille: uint16(min(part*whole, math.MaxUint16))}
		}
		return r
	})
}

// rewritten is a health book in which each record is what change makes of it.
func rewritten(book map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord, change func(federation.HeldRecord) federation.HeldRecord) map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord {
	out := make(map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord, len(book))
	for c, records := range book {
		out[c] = make(map[federation.ServicePort]federation.HeldRecord, len(records))
		for port, r := range records {
			r.Cluster, r.Port = c, port
			out[c][port] = change(r)
		}
	}
	return out
}

// bereft is the health book when what is lost has nothing ready any more: so its connections
// are looked for room elsewhere, as when it happens.
func (s *simulation) bereft() map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord {
	in := &s.atlas.Fleet.Inputs
	out := rewritten(in.Health, func(r federation.HeldRecord) federation.HeldRecord {
		if !s.gone[r.Port.Service][r.Cluster] {
			return withoutZones(r, federation.DrainedZones(s.places, r.Cluster))
		}
		dead := federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: r.Cluster, Port: r.Port, Total: r.Total, Withdrawn: r.Withdrawn}, Age: r.Age}
		return dead.Follows(r)
	})
	for port := range s.atlas.Exported() { // nobody may have heard of it yet
		for c, wholly := range s.gone[port.Service] {
			if _, held := out[c][port]; wholly && !held {
				if out[c] == nil {
					out[c] = map[federation.ServicePort]federation.HeldRecord{}
				}
				out[c][port] = federation.HeldRecord{HealthRecord: federation.HealthRecord{Cluster: c, Port: port}}
			}
		}
	}
	return out
}

// reroute compares one cluster's routes.
func (s *simulation) reroute(c caller) {
	in := c.in
	in.Health, in.Relays = s.left, in.RelaysWithout(s.takesRelay)
	after := s.atlas.Then(c.before, in)
	for port, d := range c.before.Decisions {
		if s.impacts[port] == nil {
			s.impacts[port] = &Impact{Port: port, Active: d.Fence.Active, Objectives: Rule(in.Policies, port.Service, in.Exports[port.Service]).Rules().Objectives}
		}
		then := after.Decisions[port]
		r := Reroute{Cluster: in.Self, Entry: then.Entry, Before: sharesOf(d), After: sharesOf(then), Shed: then.Shed, Dark: !then.Rank().Works()}
		if !d.Rank().Works() { // pods serve on if all fail their check
			r.Dark = then.Rank() >= RankCutOff
		}
		if r.Dark && d.Rank() >= RankCutOff {
			s.impacts[port].DarkAlready = append(s.impacts[port].DarkAlready, in.Self)
			continue
		}
		for _, c := range then.Candidates {
			s.noteStandby(s.impacts[port], &c, r.Dark)
			if c.Reason == ReasonForbidden && !s.gone[port.Service][c.Cluster] {
				r.Forbidden = append(r.Forbidden, table.Forbidden{Port: port, Cluster: c.Cluster, Policy: c.ForbiddenBy, Rule: c.Forbidden})
			}
		}
		s.impacts[port].Callers = append(s.impacts[port].Callers, r)
	}
}

// noteStandby records what stands between a remaining cluster and a caller, which may be left unserved.
func (s *simulation) noteStandby(i *Impact, c *Candidate, unserved bool) {
	note := func(list *[]federation.ClusterName, applies bool) {
		if applies && !slices.Contains(*list, c.Cluster) {
			*list = append(*list, c.Cluster)
		}
	}
	note(&i.Held, c.Held)
	note(&i.Drained, c.Share > 0 && c.Drain != federation.PolicyID{})
	note(&i.FailingCheck, c.In && c.Rank()&RankFailing != 0)
	if unserved && i.Active != "" && c.Reason == ReasonNotActive {
		record, known := s.left[c.Cluster][i.Port]
		note(&i.FailingCheck, record.Failing.PerMille == whole)
		note(&i.Promotable, known && RankPods(c.Cluster, record.HealthRecord, nil).Works() && !c.Verdict.Kind.Dead())
	}
}

func sharesOf(d Decision) Shares {
	out := Shares{}
	for _, c := range d.Candidates {
		if c.Share > 0 {
			out[c.Cluster] = c.Share
		}
	}
	return out
}
