package plan

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// World is what one operator knows, from which it predicts for all members.
type World struct {
	// Inputs are those of its own cluster's last decision; Policies in them are not read.
	// Egress nil is unknown: it is taken to import every exported port, as the others are.
	Inputs routing.Inputs
	// State and Now are what Compute was given with them.
	State routing.State
	Now   time.Duration
	// Published are the newest policies of the store, by Order.
	Published []*federation.Policy
	// InForce are the policies that hold in a member now, by Order.
	InForce func(federation.Member) []*federation.Policy
	// Legs are the ways between the clusters, as far as they are known.
	Legs []federation.Leg
	// Locations are where clusters stand by the MeshFederation's spec.authority, members or not.
	Locations map[federation.ClusterName]federation.Location
	// Rates, Presence and Runs tell of the destinations' load and findings; each may be nil.
	Rates    map[federation.ClusterName]federation.CallRates
	Presence map[federation.ClusterName]federation.Presence
	Runs     map[string]federation.DrillRun
}

// atlas is a World, and what it lets us know of other clusters.
type atlas struct {
	World
	others *routing.Atlas
	// exported are all ports that gateways could carry.
	exported map[federation.ServicePort]routing.EgressPort
	// carried are the services with such a port.
	carried  map[federation.ServiceName]bool
	evidence destination.Evidence
}

func survey(w World) atlas {
	a := atlas{World: w, carried: map[federation.ServiceName]bool{}}
	a.others = routing.NewAtlas(routing.Fleet{Inputs: w.Inputs, State: w.State, Now: w.Now, Legs: w.Legs, Rates: w.Rates})
	a.evidence = destination.Gather(w.Inputs.Members, w.Presence, w.Runs)
	a.exported = a.others.Exported()
	for port := range a.exported {
		a.carried[port.Service] = true
	}
	return a
}

// inputs are what consumer would decide by, as far as we can know, for the given
// services: our own inputs for ourselves.
func (a atlas) inputs(consumer federation.ClusterName, policies []*federation.Policy, services map[federation.ServiceName]bool) routing.Inputs {
	in := a.others.Inputs(consumer)
	in.Policies, in.Drains = policies, a.Inputs.Drains
	imported := in.Egress
	in.Egress = map[federation.ServicePort]routing.EgressPort{}
	for port, egress := range imported {
		if services[port.Service] {
			in.Egress[port] = egress
		}
	}
	return in
}

func (a atlas) drainedZones(drains []federation.Drain) (out []DrainedZone, err error) {
	all := slices.Concat(a.Inputs.Drains, drains)
	for _, d := range drains {
		if d.Zone == "" {
			continue
		}
		if err := a.Inputs.CheckZone(d.Zone, d.Cluster); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnknownZone, err)
		}
		for _, name := range slices.Sorted(maps.Keys(a.Inputs.Members)) {
			m := a.Inputs.Members[name]
			if d.Cluster != "" && d.Cluster != name || d.Covers(m, federation.ServiceName{}) {
				continue
			}
			z := DrainedZone{Cluster: name, Zone: d.Zone, Gateways: m.GatewaysIn(d.Zone), Pods: a.readyIn(name, d.Zone)}
			if len(z.Gateways) > 0 || z.Pods > 0 {
				z.Obstacle = obstacle(m, z, federation.DrainedZones(all, name))
				out = append(out, z)
			}
		}
	}
	return out, nil
}

func (a atlas) readyIn(cluster federation.ClusterName, zone federation.Zone) (n uint32) {
	for _, exports := range a.Inputs.Exports {
		for i := range exports {
			if exports[i].Cluster == cluster {
				n += a.Inputs.ReadyIn(&exports[i], []federation.Zone{zone})
			}
		}
	}
	return n
}

func obstacle(m federation.Member, z DrainedZone, drained []federation.Zone) string {
	switch {
	case !slices.ContainsFunc(m.Gateways, func(g federation.GatewayAddress) bool { return g.Zone != "" }):
		return fmt.Sprintf("cluster %s does not tell the zones of its gateways, so it may not follow a drain of %s: label its gateways' nodes", m.Name, z.Zone)
	case len(z.Gateways) > 0 && len(m.GatewaysIn(drained...)) == len(m.Gateways):
		return fmt.Sprintf("%s is the last zone with gateways of cluster %s: start one in another zone, or drain the cluster", z.Zone, m.Name)
	}
	return ""
}

// denials lists the members that may not call every exporter of a port, by name.
func (a atlas) denials(port federation.ServicePort, members []federation.ClusterName) (out []Denial) {
	for _, member := range members {
		d := Denial{Cluster: member, NoImport: true}
		for _, export := range a.Inputs.Exports[port.Service] {
			for p := range export.CarriedPorts() {
				switch {
				case p.Of(port.Service) != port:
				case export.Audience.Admits(member):
					d.NoImport = false
				default:
					d.Exporters = append(d.Exporters, export.Cluster)
				}
			}
		}
		if len(d.Exporters) > 0 {
			out = append(out, d)
		}
	}
	return out
}

// maxTypo is how many adjacent characters may differ between a name and the one that is suggested for it.
const maxTypo = 3

func (a atlas) misspelled(drains []federation.Drain) (out []string) {
	for _, d := range drains {
		for _, name := range append(d.Except.Names(), d.Service.String()) {
			if service, err := federation.ParseServiceName(name); err == nil && len(a.Inputs.Exports[service]) == 0 {
				out = append(out, "no cluster exports "+name+a.suggestion(service))
			}
		}
	}
	return out
}

// suggestion names the exported service that is nearest to a name, or that has it in another namespace.
func (a atlas) suggestion(wanted federation.ServiceName) (text string) {
	nearest := maxTypo + 1
	for _, service := range slices.SortedFunc(maps.Keys(a.Inputs.Exports), federation.ServiceName.Compare) {
		n := differing(wanted.String(), service.String())
		if service.Name == wanted.Name {
			n = min(n, maxTypo)
		}
		if n < nearest {
			nearest, text = n, " (did you mean "+service.String()+"?)"
		}
	}
	return text
}

// differing is the length of what remains of two texts without their common beginning and end.
func differing(a, b string) int {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b))
}

// judge fills in a service's destinations.
func (a atlas) judge(s *Service, m *moves) {
	s.Sources = slices.Compact(slices.Sorted(slices.Values(m.from)))
	for _, rates := range a.Rates {
		s.Rate += rates.Ports[s.Port]
	}
	shift := destination.Shift{
		Port: s.Port, From: s.Sources, To: slices.Compact(slices.Sorted(slices.Values(m.to))), Unhealthy: m.unhealthy, FromFails: m.fromFails,
		Loads: map[federation.ClusterName]float64{},
	}
	for _, b := range a.others.Burdens(s.Port, m.callers) {
		shift.Loads[b.Cluster] = b.After
	}
	assessed := a.evidence.Assess(federation.MoveWave, shift) // drains and releases are assessed alike
	s.Escape = assessed.Escape
	for _, d := range assessed.Destinations {
		s.Destinations = append(s.Destinations, Destination(d))
	}
}

// Denial is a cluster that access rules keep from some or all exporters of a port.
type Denial struct {
	Cluster   federation.ClusterName
	Exporters []federation.ClusterName
	// NoImport says that these are all exporters, so that the cluster does not import the port.
	NoImport bool
}
