package reconcile

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
)

// watchList is the services that one rollout or the drills watch, and the limits that apply to their calls.
type watchList struct {
	services []federation.ServiceName
	limits   federation.RolloutPlan
}

// watchLists has the services that the rollouts and drills under way affect. No list is empty.
func (s *State) watchLists(r *round, readings []federation.DrillReading) (lists []watchList) {
	for _, p := range r.stored.Policies {
		if underWay(r.stored.Rollouts[p.ID]) {
			list := watchList{services: r.gated().services[p.ID]}
			if p.Rollout != nil {
				list.limits = *p.Rollout
			}
			lists = append(lists, list)
		}
	}
	drilled := watchList{limits: federation.RolloutPlan{MaxErrors: federation.Measure{Known: true}}} // a guard may count any failure
	if r.Drills.Involved {
		drilled.services = failing(r, s.budgets.burns)
	}
	for _, reading := range readings {
		drilled.services = append(drilled.services, reading.Service.Service)
	}
	return slices.DeleteFunc(append(lists, drilled), func(l watchList) bool { return len(l.services) == 0 })
}

// watchedServices are the services of all lists, by name.
func watchedServices(lists []watchList) (all []federation.ServiceName) {
	for _, l := range lists {
		all = append(all, l.services...)
	}
	slices.SortFunc(all, federation.ServiceName.Compare)
	return slices.Compact(all)
}

// indexOfService finds a service in calls, which are sorted by service. It returns -1 if there is none.
func indexOfService(calls []federation.ServiceCalls, service federation.ServiceName) int {
	i, found := slices.BinarySearchFunc(calls, service, func(c federation.ServiceCalls, name federation.ServiceName) int { return c.Service.Compare(name) })
	if !found {
		return -1
	}
	return i
}

// worstCalls keeps as many of the watched services' calls as fit into a presence, beginning with those that exceed a limit.
// So a gate sees a failure among any number of services. Within each kind the lists take turns, and keep their order: a gate
// needs to see the same service fail several times in a row.
func worstCalls(calls []federation.ServiceCalls, lists []watchList) []federation.ServiceCalls {
	if len(calls) <= federation.MaxPresenceCalls {
		return calls
	}
	kept := map[federation.ServiceName]bool{}
	for _, wanted := range []func(federation.RolloutPlan, federation.ServiceCalls) bool{
		rollout.Exceeds,
		func(_ federation.RolloutPlan, c federation.ServiceCalls) bool { return c.Burning || c.LoneFailure },
		func(_ federation.RolloutPlan, c federation.ServiceCalls) bool { return c.Errors.Known },
	} {
		candidates := make([][]federation.ServiceName, len(lists))
		for i, l := range lists {
			for _, service := range l.services {
				if !kept[service] && wanted(l.limits, calls[indexOfService(calls, service)]) {
					candidates[i] = append(candidates[i], service)
				}
			}
		}
		for _, service := range roundRobin(candidates, federation.MaxPresenceCalls-len(kept)) {
			kept[service] = true
		}
	}
	return slices.DeleteFunc(calls, func(c federation.ServiceCalls) bool { return !kept[c.Service] })
}
