package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// freshRecord is how old a health record may be for its error rate to count at a rollout's gate.
const freshRecord = 10 * time.Second

// gateClock numbers the coordinator's readings, as often as clusters measure: a figure that stays the
// same is a new reading all the same, and one cluster's may come from its clients or its endpoints.
type gateClock struct {
	count uint64
	at    time.Duration
}

func (c *gateClock) version(epoch uint64, now time.Duration) federation.Version {
	if c.count == 0 || now-c.at >= measureEvery {
		c.count, c.at = c.count+1, now
	}
	return federation.Version{Epoch: epoch, Sequence: c.count}
}

// RolloutInputs is what the rollout coordinator decides from. Later rounds do not change it.
func (s *State) RolloutInputs(in Inputs, now time.Duration) rollout.Inputs {
	r := s.begin(in, now)
	out := rollout.Inputs{
		Self: r.self, Policies: r.stored.Policies, Rollouts: r.stored.Rollouts, Members: r.stored.Members, Presence: r.stored.Presence,
		Readings: s.readings(r), Burning: burning(r.stored.Presence),
		Reached: r.gated().services,
	}
	return out
}

// gatedServices are those that the gates of the rollouts under way watch.
type gatedServices struct {
	// services has for each such policy the services that it reaches, and then their followers.
	services map[federation.PolicyID][]federation.ServiceName
	// by has for each of those services the oldest such policy.
	by map[federation.ServiceName]*federation.Policy
}

// gated works them out once in a round.
func (r *round) gated() *gatedServices {
	if r.rolling != nil {
		return r.rolling
	}
	r.rolling = &gatedServices{map[federation.PolicyID][]federation.ServiceName{}, map[federation.ServiceName]*federation.Policy{}}
	var graph routing.FollowerGraph
	for _, p := range r.stored.Policies {
		if !underWay(r.stored.Rollouts[p.ID]) {
			continue
		}
		if graph == nil {
			graph = routing.NewFollowerGraph(r.stored.Policies, r.stored.Exports)
		}
		own := selected(r, p)
		followers := graph.Of(slices.Values(own))
		slices.SortFunc(followers, federation.ServiceName.Compare)
		r.rolling.services[p.ID] = slices.Concat(own, followers)
		for _, service := range r.rolling.services[p.ID] {
			r.rolling.by[service] = cmp.Or(r.rolling.by[service], p)
		}
	}
	return r.rolling
}

// burning are the places whose callers report that a service's error budget burns too fast.
func burning(presence map[federation.ClusterName]federation.Presence) map[rollout.Spot]bool {
	out := map[rollout.Spot]bool{}
	for cluster, p := range presence {
		for _, c := range p.Calls {
			if c.Burning {
				out[rollout.Spot{Cluster: cluster, Service: c.Service}] = true
			}
		}
	}
	return out
}

// readings are the error rates of the watched services in each cluster: as its clients see them, or
// with too few calls, as its endpoints do.
func (s *State) readings(r *round) map[rollout.Spot]rollout.Reading {
	version := s.gates.version(r.Epoch, r.now)
	out := map[rollout.Spot]rollout.Reading{}
	for cluster := range r.stored.Members {
		for service, errors := range endpointErrors(s.health.records[cluster], s.health.read[cluster], r.gated()) {
			out[rollout.Spot{Cluster: cluster, Service: service}] = rollout.Reading{Errors: errors, Version: version}
		}
	}
	for cluster, p := range r.stored.Presence {
		for _, c := range p.Calls {
			spot := rollout.Spot{Cluster: cluster, Service: c.Service}
			reading, known := out[spot]
			if c.Errors.Known {
				reading, known = rollout.Reading{Errors: c.Errors, Latency: c.Latency, Version: version, Cause: failureOf(p.Moves.Calls, c.Service)}, true
			}
			if reading.LoneFailure = c.LoneFailure; known {
				out[spot] = reading
			}
		}
	}
	return out
}

// endpointErrors has the known error rates at a cluster's endpoints of the gated services, each that of its worst port.
func endpointErrors(records map[federation.ServicePort]federation.HeldRecord, read routing.Reading, gated *gatedServices) map[federation.ServiceName]federation.Measure {
	if len(gated.by) == 0 {
		return nil
	}
	out := map[federation.ServiceName]federation.Measure{}
	for port, r := range records {
		if r.Errors.Known && gated.by[port.Service] != nil && read.Age(r) <= freshRecord {
			out[port.Service] = out[port.Service].Worse(r.Errors)
		}
	}
	return out
}

func failureOf(found []federation.Finding, service federation.ServiceName) string {
	for _, f := range found {
		if f.Service.Service == service && f.Failure != "" {
			return fmt.Sprintf("in %s, %s", f.Cluster, f.Failure)
		}
	}
	return ""
}
