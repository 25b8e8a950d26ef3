package serviceimport

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// grace is how long a gateway that vanished stays in the slices, if another one is
// left: shorter would flap on a reconnect, longer would cost clients more refusals.
const grace = 3 * time.Second

// lookup is how much longer one stays whose gateway has never been connected to this replica:
// gateways look for operators every 5 s, and may have yet to find it.
const lookup = 5 * time.Second

// sightings remembers when each gateway address was last usable. Safe for
// concurrent use.
type sightings struct {
	mu    sync.Mutex
	known map[string]sighting
}

type sighting struct {
	usable time.Time // when last
	asked  time.Time // when anybody last wanted to know
	// serves: its gateway took clients at the last look, which may be minutes ago. Every change of
	// a gateway brings a look, so the one that finds otherwise is the end of its use.
	serves bool
}

// see notes which addresses are usable now, and gives the time that each of the
// known ones was last usable. An address that it has never seen (written before
// this process began) counts as seen now, once; or lookup later if it is not that of a
// gateway that was met.
func (s *sightings) see(now time.Time, gateways []reconcile.GatewayView, usable, existing []string) map[string]time.Time {
	wasMet := met(gateways)
	serves := met(slices.DeleteFunc(slices.Clone(gateways), func(g reconcile.GatewayView) bool { return !g.Connected || g.Silent || g.Draining }))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[string]sighting{}
	}
	for _, address := range usable {
		s.known[address] = sighting{now, now, true}
	}
	out := map[string]time.Time{}
	for _, address := range existing {
		one, known := s.known[address]
		if one.asked = now; !known {
			one.usable = now
			if !wasMet[address] {
				one.usable = now.Add(lookup)
			}
		}
		if one.serves && !serves[address] {
			one.usable, one.serves = now, false
		}
		s.known[address], out[address] = one, one.usable
	}
	for address, one := range s.known { // forget what no slice holds any more
		if now.Sub(one.asked) > 10*time.Minute {
			delete(s.known, address)
		}
	}
	return out
}

// away says since when no gateway has been usable, if that is longer than grace, and else
// when to look again; zero while one is.
func away(now time.Time, usable []string, last map[string]time.Time) (since time.Time, wait time.Duration) {
	if len(usable) > 0 || len(last) == 0 {
		return time.Time{}, 0
	}
	since = slices.MaxFunc(slices.Collect(maps.Values(last)), time.Time.Compare)
	if left := grace - now.Sub(since); left > 0 {
		return time.Time{}, left
	}
	return since, 0
}

// met are the addresses of gateways that are connected, or were.
func met(gateways []reconcile.GatewayView) map[string]bool {
	out := map[string]bool{}
	for _, g := range gateways {
		for _, address := range g.Addresses() {
			out[address.String()] = true
		}
	}
	return out
}

// candidates splits the local gateways, as far as one import is concerned, into
// those that take new clients and those that say of themselves that they do not:
// draining, or without a listener on one of the import's ports. A silent one is among the latter,
// and so is a starting, isolated or drained one while another is usable.
func candidates(gateways []reconcile.GatewayView, d derived) (usable, declined []string) {
	var isolated []string
	for _, g := range gateways {
		if !g.Connected && !g.Silent {
			continue
		}
		for _, address := range g.Addresses() {
			if g.Silent || g.Draining || failsAny(g, d.servicePorts()) {
				declined = append(declined, address.String())
			} else if g.Starting || g.Isolated || g.Drained {
				isolated = append(isolated, address.String())
			} else {
				usable = append(usable, address.String())
			}
		}
	}
	if len(usable) == 0 {
		usable, isolated = isolated, nil
	}
	declined = append(declined, isolated...)
	slices.Sort(usable)
	return slices.Compact(usable), declined
}

func failsAny(g reconcile.GatewayView, ports []federation.ServicePort) bool {
	for _, port := range ports {
		if _, failed := g.FailedPorts[port]; failed {
			return true
		}
	}
	return false
}

// next decides which addresses the slices hold. It never goes from some to none.
// wait is when to look again because a vanished gateway is still in, 0 if none is.
func next(now time.Time, existing, usable, declined []string, last map[string]time.Time) (out []string, wait time.Duration) {
	if len(usable) == 0 {
		return existing, 0
	}
	out = slices.Clone(usable)
	for _, address := range existing {
		if slices.Contains(out, address) || slices.Contains(declined, address) {
			continue
		}
		left := grace - now.Sub(last[address])
		if left <= 0 {
			continue
		}
		out = append(out, address)
		if wait == 0 || left < wait {
			wait = left
		}
	}
	slices.Sort(out)
	return out, wait
}
