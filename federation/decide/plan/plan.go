package plan

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// MaxDecisions bounds what one plan asks of Compute: service ports times clusters.
const MaxDecisions = 1 << 18

// ErrTooLarge: a change would take more than MaxDecisions, or has more than MaxPolicies.
var ErrTooLarge = errors.New("the plan is too large: plan fewer policies at a time")

// Plan is what a change would do.
type Plan struct {
	// Self is the cluster from whose knowledge it was predicted, and which would author
	// the policies.
	Self federation.ClusterName
	// Policies are the outcomes: the applied ones in their order, then the deleted.
	Policies []Outcome
	// Drains are the new ones.
	Drains []federation.Drain
	// Zones are what the new drains of zones take out, by cluster.
	Zones []DrainedZone
	// Services are the exported ports for which something changes, sorted.
	Services []Service
	// Dormant are services whose rules change and that no cluster exports.
	Dormant []federation.ServiceName
	// Misspelled say of each service that a drain names, and that nobody exports, which one may be meant.
	Misspelled []string
	// Stays names, for each new drain, the headless services that it cannot move.
	Stays []string
}

// Changes says whether anything would be other than it is: a table, or the rules that
// hold for a service. A policy that only says again what holds changes nothing.
func (p Plan) Changes() bool { return len(p.Services) > 0 || len(p.Dormant) > 0 || len(p.Zones) > 0 }

// Refused says whether a policy would not be accepted.
func (p Plan) Refused() bool {
	return slices.ContainsFunc(p.Policies, func(o Outcome) bool { return o.Why != "" })
}

// Service is one exported port with what changes.
type Service struct {
	Port federation.ServicePort
	// Consumers are the clusters in which something changes, by name.
	Consumers []Consumer
	// Importers is how many clusters call it, as far as is known.
	Importers int
	// Before and After are the predicted shares of the connections of all importers.
	Before, After Shares
	// Denials are the clusters that access rules keep from an exporter, by name.
	Denials []Denial
	// Destinations are the clusters that would gain calls, and Sources those that would lose some, by name.
	Destinations []Destination
	Sources      []federation.ClusterName
	// Escape says that the calls leave a cluster that fails them.
	Escape bool
	// Rate is the calls a second that the members have told.
	Rate float64
}

// Consumer is one cluster's route before and after.
type Consumer struct {
	Cluster       federation.ClusterName
	Region        federation.Region
	Before, After Side
}

// Side is a route at one time.
type Side struct {
	// Rule is as in routing.Decision; Rules are the settings in force, and Ruling says where each comes from.
	Rule   string
	Ruling routing.Ruling
	Rules  federation.Rules
	// Entry is that of the policy's callers whose order Rules has.
	Entry federation.Entry
	// Residencies bind whoever decides, each once.
	Residencies []federation.Residency
	// Active is the cluster that alone may serve; empty is none.
	Active federation.ClusterName
	Tiers  []table.Tier
	// Shares is where new connections go.
	Shares Shares
	// AppProtocol is the port's, Headless the service's. Rules.HTTP has an effect only where the
	// first promises HTTP and the second is false.
	AppProtocol string
	Headless    bool

	Rank routing.Rank // of the best target
	// Held are the targets that wait for a manual failback.
	Held    []string
	Failing []string // the targets that fail their health check
	CutOff  []string // the targets to which no path leads
}

// NoTarget says whether calls have nowhere to go.
func (s Side) NoTarget() bool { return len(s.Tiers) == 0 }

// homeless says whether the cluster's calls would go to a target of a worse rank. One that reaches none has none to lose.
// A relay only makes the path longer.
func (c Consumer) homeless() bool {
	return c.Before.rank() < routing.RankCutOff && c.After.rank()&^routing.RankRelayed > c.Before.rank()
}

// rank is Rank, or what the tiers say of a Side that was made without one.
func (s Side) rank() routing.Rank {
	if s.Rank != 0 || slices.ContainsFunc(s.Tiers, func(t table.Tier) bool {
		return slices.ContainsFunc(t.Targets, func(t table.Target) bool { return !t.LastResort })
	}) {
		return s.Rank
	}
	return routing.RankDrained
}

// Homeless says whether a cluster that calls the service would be left with last resorts, or with worse ones than before.
func (s Service) Homeless() bool { return slices.ContainsFunc(s.Consumers, Consumer.homeless) }

// FailingHomes names the targets that fail their health check, of the first service that would lose its home; "" is none.
func (p Plan) FailingHomes() string {
	for _, s := range p.Services {
		for _, c := range s.Consumers {
			if c.homeless() && len(c.After.Failing) > 0 {
				return fmt.Sprintf("%s fails its health check in %s", s.Port.Service, strings.Join(c.After.Failing, ", "))
			}
		}
	}
	return ""
}

// CutOffHomes names the first callers that would lose their home because they do not reach the other targets, and the
// remedy; "" is none.
func (p Plan) CutOffHomes() string {
	for _, s := range p.Services {
		for _, c := range s.Consumers {
			if c.homeless() && len(c.After.CutOff) > 0 {
				return fmt.Sprintf("%s does not reach %s, so its callers of %s would have no eligible endpoints: wait until `causewayctl latency` shows that link up",
					c.Cluster, strings.Join(c.After.CutOff, ", "), s.Port.Service)
			}
		}
	}
	return ""
}

// Homeless are the services that would lose their home, sorted.
func (p Plan) Homeless() []federation.ServiceName {
	var out []federation.ServiceName
	for _, s := range p.Services {
		if s.Homeless() {
			out = append(out, s.Port.Service)
		}
	}
	return slices.Compact(out)
}

// DrainsActive names a service whose active cluster would be drained, and the remedy; "" is none.
func (p Plan) DrainsActive() string {
	for _, s := range p.Services {
		for _, c := range s.Consumers {
			if len(p.Drains) > 0 && c.After.Active != "" && c.homeless() {
				return fmt.Sprintf("%s is the active cluster of %s, which no drain moves: first run `causewayctl promote %[2]s --to CLUSTER`", c.After.Active, s.Port.Service)
			}
		}
	}
	return ""
}

// Evacuated are the regions that take connections before and none after, sorted.
func (s Service) Evacuated() []federation.Region {
	var out []federation.Region
	for region := range s.Before {
		if s.After[region] <= negligible {
			out = append(out, region)
		}
	}
	slices.Sort(out)
	return out
}

// Make predicts what a change would do. It errs when the change as a whole cannot be
// planned: a policy of another cluster, one named twice, too many (ErrTooLarge), a zone that
// nobody has (ErrUnknownZone).
func Make(w World, c Change) (Plan, error) {
	if err := c.validate(w.Inputs.Self); err != nil {
		return Plan{}, err
	}
	a := survey(w)
	zones, err := a.drainedZones(c.Drain)
	if err != nil {
		return Plan{}, err
	}
	d := a.settle(c)
	out := Plan{Self: w.Inputs.Self, Policies: d.outcomes, Drains: c.Drain, Zones: zones, Misspelled: a.misspelled(c.Drain)}
	for _, drain := range c.Drain {
		if text := routing.Undrainable(drain, a.Inputs.Members, a.Inputs.Exports); text != "" {
			out.Stays = append(out.Stays, text)
		}
	}
	return a.predict(d, out)
}

// OfWave predicts what a published policy's newest version would do once some callers have it.
func OfWave(w World, p federation.Policy, callers []federation.ClusterName) (Plan, error) {
	a := survey(w)
	d := a.settle(Change{})
	d.callers = append([]federation.ClusterName{}, callers...)
	d.lay(&p, &p)
	d.touch(a.reached(p.ID, append(slices.Clip(p.History), p.PolicyVersion)...))
	return a.predict(d, Plan{Self: w.Inputs.Self})
}

func (a atlas) predict(d draft, out Plan) (Plan, error) {
	d.touch(routing.Followers(maps.Keys(d.services), slices.Concat(a.Published, d.put), a.Inputs.Exports))
	ports := 0
	for port := range a.exported {
		if d.services[port.Service] {
			ports++
		}
	}
	if n := ports * len(a.Inputs.Members); n > MaxDecisions {
		return Plan{}, fmt.Errorf("%w: %d service ports in %d clusters", ErrTooLarge, ports, len(a.Inputs.Members))
	}
	out.Services = a.compare(d)
	out.Dormant = a.dormant(d)
	return out, nil
}

// compare computes every consumer's table twice.
func (a atlas) compare(d draft) []Service {
	found := map[federation.ServicePort]*account{}
	then := a
	then.Inputs.Drains = d.drains
	health := a.Inputs.HealthAfter(d.drains)
	members := slices.Sorted(maps.Keys(a.Inputs.Members))
	for _, name := range members {
		before := a.InForce(a.Inputs.Members[name])
		now, after := a.others.Settle(a.inputs(name, before, d.services)), d.over(before)
		if d.callers != nil && !slices.Contains(d.callers, name) {
			after = before
		}
		had := a.sides(now, before)
		in := then.inputs(name, after, d.services)
		in.Health, in.Holds = health, d.holds
		later := a.others.Then(now, in)
		gets := a.sides(later, in.Policies)
		for port, side := range had {
			if found[port] == nil {
				found[port] = &account{Service: Service{Port: port}}
			}
			found[port].add(Consumer{Cluster: name, Region: a.Inputs.Members[name].Region, Before: side, After: gets[port]})
			found[port].moves.add(name, now.Decisions[port], later.Decisions[port])
		}
	}
	var out []Service
	for _, t := range found {
		if len(t.Consumers) > 0 {
			t.Denials = a.denials(t.Port, members)
			a.judge(&t.Service, &t.moves)
			out = append(out, t.close())
		}
	}
	slices.SortFunc(out, func(a, b Service) int { return a.Port.Compare(b.Port) })
	return out
}

// sides is one consumer's routes under policies.
func (a atlas) sides(result routing.Outlook, policies []*federation.Policy) map[federation.ServicePort]Side {
	out := make(map[federation.ServicePort]Side, len(result.Decisions))
	for port, decision := range result.Decisions {
		if decision.Denied() {
			continue // not imported
		}
		s := Side{Rule: decision.Rule, Ruling: decision.Ruling, Active: decision.Fence.Active, Tiers: result.Table.Routes[port].Tiers, AppProtocol: decision.AppProtocol}
		s.Rules, s.Residencies = rulesOf(policies, port.Service, a.Inputs.Exports[port.Service])
		s.Entry = decision.Entry
		s.Rules.Resolve(s.Entry)
		s.Headless = federation.HeadlessService(a.Inputs.Exports[port.Service])
		s.Shares = shares(a.Inputs.Members, s.Tiers)
		s.Rank = routing.RankOut
		for _, c := range decision.Candidates {
			if c.Held {
				s.Held = append(s.Held, string(c.Cluster))
			}
			if s.Rank = min(s.Rank, c.Rank()); c.Rank()&routing.RankFailing != 0 {
				s.Failing = append(s.Failing, string(c.Cluster))
			}
			if c.In && c.Rank()&routing.RankCutOff != 0 || c.Reason == routing.ReasonPartitioned {
				s.CutOff = append(s.CutOff, string(c.Cluster))
			}
		}
		s.Rank |= decision.Rank() & routing.RankFailing // the policy may keep the calls from a better one
		out[port] = s
	}
	return out
}

// account gathers one port's consumers.
type account struct {
	Service
	before, after []Shares
	moves         moves
}

func (t *account) add(c Consumer) {
	t.before, t.after = append(t.before, c.Before.Shares), append(t.after, c.After.Shares)
	if c.homeless() || !slices.Equal(c.Before.Held, c.After.Held) || !c.Before.Rules.SameRules(c.After.Rules) || !reflect.DeepEqual(c.Before.Residencies, c.After.Residencies) || !reflect.DeepEqual(c.Before.Tiers, c.After.Tiers) {
		t.Consumers = append(t.Consumers, c)
	}
}

func (t *account) close() Service {
	t.Importers, t.Before, t.After = len(t.before), mean(t.before), mean(t.after)
	return t.Service
}

// dormant are the services of a draft that nobody exports and whose rules change.
func (a atlas) dormant(d draft) []federation.ServiceName {
	var out []federation.ServiceName
	for svc := range d.services {
		if !a.carried[svc] && a.ruledAnew(svc, d) {
			out = append(out, svc)
		}
	}
	slices.SortFunc(out, federation.ServiceName.Compare)
	return out
}

func (a atlas) ruledAnew(svc federation.ServiceName, d draft) bool {
	for _, m := range a.Inputs.Members {
		before := a.InForce(m)
		exports := a.Inputs.Exports[svc]
		had, bound := rulesOf(before, svc, exports)
		gets, binds := rulesOf(d.over(before), svc, exports)
		if !had.SameRules(gets) || !reflect.DeepEqual(bound, binds) {
			return true
		}
	}
	return false
}

// rulesOf are the settings in force, and all residencies that bind.
func rulesOf(policies []*federation.Policy, svc federation.ServiceName, exports []federation.Export) (rules federation.Rules, bound []federation.Residency) {
	ruling := routing.Rule(policies, svc, exports)
	rules = ruling.Rules()
	for _, r := range ruling.Residencies {
		if !slices.ContainsFunc(bound, func(o federation.Residency) bool { return reflect.DeepEqual(o, r.Residency) }) {
			bound = append(bound, r.Residency)
		}
	}
	return rules, bound
}
