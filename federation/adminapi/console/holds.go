package console

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// holdEvents has one event for the services whose hold of a cluster has begun, or has ended, in the same way.
func (t *timeline) holdEvents(v *reconcile.View) (out []event) {
	type change struct {
		title, detail string
		tone          tone
	}
	services := map[change][]string{}
	for service, holds := range v.Holds {
		for _, h := range holds {
			if !t.holds.Has(service, h.Cluster) {
				c := change{string(h.Cluster) + " waits for a manual failback", h.Cause, toneWarn}
				services[c] = append(services[c], service.String())
			}
		}
	}
	for service, holds := range t.holds {
		for _, h := range holds {
			if !v.Holds.Has(service, h.Cluster) {
				c := change{string(h.Cluster) + " was released", howReleased(v, service, h), toneGood}
				services[c] = append(services[c], service.String())
			}
		}
	}
	t.holds = v.Holds
	for c, names := range services {
		out = append(out, event{Kind: kindHold, Tone: c.tone, Title: c.title, Detail: c.detail}.naming(names))
	}
	return sortedByTitle(out)
}

func howReleased(v *reconcile.View, service federation.ServiceName, h federation.Hold) string {
	if p := routing.Rule(v.InForce(), service, v.Exports[service]).ManualFailback(); p != nil && p.Release > h.Release {
		return fmt.Sprintf("by release %d of the policy %s", p.Release, h.Policy)
	}
	return "its policy or its export has changed"
}
