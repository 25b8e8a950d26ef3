package plan

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/internal/destination"
	"github.com/causeway-mesh/causeway/federation/routing"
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
