package main

import (
	"io"
	"slices"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// callsText shows what a service's pods call.
func callsText(w io.Writer, s *explain.Service) {
	for _, p := range s.Calls {
		say(w, "Its pods call %s:%s: %s", p.Service, p.Port, p.Figures())
	}
	for _, gap := range s.ResidencyGaps {
		say(w, "Advisory: %s", gap)
	}
}

// callEffectsText is the part of a prediction that rests on observed calls.
func callEffectsText(w io.Writer, e *explain.CallEffects) {
	if e == nil {
		return
	}
	say(w, "\nFrom the calls that gateways have seen between services:")
	for _, b := range e.BreaksThrough {
		say(w, "  BROKEN %s", b)
	}
	for _, p := range e.PulledApart {
		say(w, "  APART %s", p)
	}
	for _, gap := range e.Residency {
		say(w, "  ADVISORY %s", gap)
	}
	if e.Omitted > 0 {
		say(w, "  and %d more", e.Omitted)
	}
	if slices.ContainsFunc(e.PulledApart, func(p explain.PulledApart) bool { return !p.Declared }) {
		say(w, "  To keep a pair together, list the called service in spec.near of the caller's RoutingPolicy.")
	}
	if e.Partial {
		say(w, "  This may not be all: a large federation shares and follows only a part of its pairs. The cluster that serves the calls knows most.")
	}
}

// breaksThroughText keeps a service's table from saying alone that it fails over.
func breaksThroughText(w io.Writer, service string, e *explain.CallEffects) {
	for i := 0; e != nil && i < len(e.BreaksThrough); i++ {
		if b := &e.BreaksThrough[i]; b.Service == service {
			say(w, "  BROKEN through %s, which it depends on", b.Root)
		}
	}
}
