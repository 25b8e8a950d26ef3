package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// The reasons for which a run does not begin. Only those of findings that Force overrules
// are given up for it.
const (
	ReasonUnknownTarget = "UnknownTarget"
	ReasonTooLong       = "TooLong"
	ReasonOverlaps      = "Overlaps"
	ReasonQuietHours    = "QuietHours"
	ReasonBlastRadius   = "BlastRadius"
	ReasonUnhealthy     = "AlreadyFailing"
	ReasonNoCoordinator = "NoOtherCoordinator"

	ReasonNoHome      = "NoHomeLeft"      // forced
	ReasonCapacity    = "OverCapacity"    // forced
	ReasonOutOfReach  = "ObjectiveMissed" // forced
	ReasonHeld        = "ClusterHeld"     // forced
	ReasonWouldPass   = "WouldBegin"
	ReasonBeginsAfter = "MeasuringBaseline"
)

// detection is how long a gateway bears silence at least before a path is dead: the
// default of gateway/tunnel's PathConfig.Silence.
const detection = 600 * time.Millisecond

// Finding is a word against a run; the zero value is none.
type Finding struct{ Reason, Message string }

// Preflight predicts what the failure would do, by the code that routes, while others are under
// way. It finds services that would be left without a home, objectives that would be broken,
// capacity that would not do, and a recovery that no failover can reach.
func Preflight(f routing.Fleet, spec federation.DrillSpec, others ...federation.DrillSpec) Finding {
	if out := cmp.Or(active(f, spec), held(f, spec)); out.Reason != "" || !takesHomes(spec) {
		return cmp.Or(out, hopeless(f, spec))
	}
	before, all := losses(f.Inputs.Members, others), slices.Concat(others, []federation.DrillSpec{spec})
	if after := losses(f.Inputs.Members, all); len(after) > len(before) {
		if out := lost(f, after); out.Reason != "" {
			return out
		}
	}
	if out := deaf(f, all); out.Reason != "" {
		return out
	}
	return cmp.Or(hopeless(f, spec), outOfReach(spec))
}

// active finds a service whose active cluster the drill would take out, or keep from renewing its lease.
func active(f routing.Fleet, s federation.DrillSpec) Finding {
	for _, p := range f.Inputs.Policies {
		if !p.Active.IsSet() || !s.Target.Hits(f.Inputs.Members[p.Active.Cluster]) {
			continue
		}
		down := takesHomes(s) && s.Target.Gateway == ""
		leaseEnds := s.Target.ControlPlane == federation.PartPolicyStore && !s.Fault.Kind.Soft() && 2*s.Duration > p.Active.Lease
		for _, service := range p.Targets {
			if leaseEnds || down && s.Target.Covers(service) {
				return Finding{ReasonNoHome, fmt.Sprintf("%s is the active cluster of %s, which would stop: nothing fails over until `causewayctl promote`", p.Active.Cluster, service)}
			}
		}
	}
	return Finding{}
}

// held finds a service of the target that waits for a manual failback. The drill would rehearse nothing, or send its callers to the held cluster.
func held(f routing.Fleet, s federation.DrillSpec) Finding {
	for _, service := range slices.SortedFunc(maps.Keys(f.Inputs.Holds), federation.ServiceName.Compare) {
		exports := f.Inputs.Exports[service]
		i := slices.IndexFunc(exports, func(e federation.Export) bool { return f.Inputs.Holds.Has(service, e.Cluster) })
		if i >= 0 && checksStandbys(s) && s.Target.Covers(service) && serves(s.Target, f.Inputs.Members, exports) {
			return Finding{ReasonHeld, fmt.Sprintf("%s is awaiting failback to %s: run `causewayctl failback %[1]s`, or add the service to target.except", service, exports[i].Cluster)}
		}
	}
	return Finding{}
}

// takesHomes says whether a drill leaves services with fewer homes: routes do not depend on a
// control plane, and what is slower or smaller is still a home.
func takesHomes(s federation.DrillSpec) bool {
	return s.Target.ControlPlane == "" && !s.Fault.Kind.Soft()
}

// losses are what drills take away together. A cluster goes on as long as one of its gateway
// replicas does.
func losses(all members, specs []federation.DrillSpec) []routing.Loss {
	lost, replicas := map[routing.Loss]bool{}, map[federation.ClusterName]map[string]bool{}
	for _, s := range specs {
		t := s.Target
		if !takesHomes(s) || t.From != "" {
			continue
		}
		if t.Gateway != "" {
			if replicas[t.Cluster] == nil {
				replicas[t.Cluster] = map[string]bool{}
			}
			for _, replica := range t.Gateways(all[t.Cluster]) {
				replicas[t.Cluster][replica] = true
			}
			if t.Zone != "" {
				lost[routing.Loss{Cluster: t.Cluster, Zone: t.Zone}] = true
			}
			if len(replicas[t.Cluster]) < len(all[t.Cluster].Gateways) {
				continue
			}
		}
		lost[routing.Loss{Region: t.Region, Cluster: t.Cluster, Service: t.Service, Except: t.Except}] = true
	}
	return slices.SortedFunc(maps.Keys(lost), func(a, b routing.Loss) int { return strings.Compare(a.String(), b.String()) })
}

// lost looks at what is left when clusters are gone.
func lost(f routing.Fleet, gone []routing.Loss) Finding {
	var homeless, broken, crowded []string
	for _, i := range routing.Simulate(f, gone, nil).Services {
		if slices.ContainsFunc(i.Callers, func(r routing.Reroute) bool { return r.Dark }) || len(i.Callers) == 0 {
			homeless = append(homeless, i.Port.String())
		}
		for _, text := range i.Broken {
			broken = append(broken, i.Port.String()+": "+text)
		}
		for _, b := range i.Targets {
			if b.Known && b.After > 1 && b.After > b.Before {
				crowded = append(crowded, fmt.Sprintf("%s at %s with %.0f%%", i.Port, b.Cluster, 100*b.After))
			}
		}
	}
	switch {
	case len(homeless) > 0:
		return Finding{ReasonNoHome, "no healthy cluster would be left to serve " + some(homeless)}
	case len(broken) > 0:
		return Finding{ReasonOutOfReach, "objectives would be broken: " + some(broken)}
	case len(crowded) > 0:
		return Finding{ReasonCapacity, "the remaining clusters would be loaded beyond their capacity: " + some(crowded)}
	}
	return Finding{}
}

// deaf looks at what the two ends of a broken direction can still call: neither gets an answer
// from the other. They may have lost more by the other drills.
func deaf(f routing.Fleet, specs []federation.DrillSpec) Finding {
	specs = slices.DeleteFunc(slices.Clone(specs), func(s federation.DrillSpec) bool {
		return !takesHomes(s) || s.Target.Gateway != "" || s.Target.ByService()
	})
	atlas := routing.NewAtlas(f)
	for _, s := range specs {
		for _, end := range []federation.ClusterName{s.Target.From, s.Target.To} {
			if lost := unserved(atlas, end, specs); len(lost) > 0 {
				return Finding{ReasonNoHome, fmt.Sprintf("no other healthy cluster would serve %s to %s", some(lost), end)}
			}
		}
	}
	return Finding{}
}

// unserved are the ports that a cluster can call now, and not beside these drills. Of one that
// fails as a whole there are none: nobody serves it then.
func unserved(atlas *routing.Atlas, self federation.ClusterName, specs []federation.DrillSpec) []string {
	all := atlas.Fleet.Inputs.Members
	own, member := all[self]
	if !member || slices.ContainsFunc(specs, func(s federation.DrillSpec) bool { return s.Target.Hits(own) }) {
		return nil
	}
	in := atlas.Inputs(self)
	before := atlas.Settle(in)
	in.Verdicts = maps.Clone(in.Verdicts)
	for name, peer := range all {
		if slices.ContainsFunc(specs, func(s federation.DrillSpec) bool { return Broken(s.Target, own, peer) }) {
			in.Verdicts[name] = federation.Verdict{Kind: federation.LinkDown}
		}
	}
	in.Relays = in.RelaysWithout(func(via, to federation.Member) bool {
		return slices.ContainsFunc(specs, func(s federation.DrillSpec) bool { return Broken(s.Target, own, via) || Broken(s.Target, via, to) })
	})
	after := atlas.Then(before, in).Decisions
	var out []string
	for port, d := range before.Decisions {
		if d.Rank() < routing.RankCutOff && after[port].Rank()&^routing.RankRelayed > d.Rank() { // a relayed cluster serves
			out = append(out, port.String())
		}
	}
	slices.Sort(out)
	return out
}

func some(names []string) string { return federation.Abridge(names, ", ", 5) }

// outOfReach finds an objective that is shorter than it takes to notice the fault.
func outOfReach(spec federation.DrillSpec) Finding {
	want := spec.Objectives.Recovery
	if spec.Fault.Kind != federation.FaultBlackHole || want == 0 {
		return Finding{}
	}
	if want < detection {
		return Finding{ReasonOutOfReach, fmt.Sprintf("a recovery within %s cannot be met: a silent path is taken for dead after %s at the earliest", want, detection)}
	}
	return Finding{}
}
