package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// release removes holds on p's services from the draft if p has a higher release number, or the service no longer has manual failback.
func (d *draft) release(a atlas, p *federation.Policy, o *Outcome) {
	if len(d.holds) == 0 {
		return
	}
	after := d.over(a.Published)
	d.holds = maps.Clone(d.holds)
	for _, service := range a.reached(p.ID, p.PolicyVersion) {
		decider := routing.Rule(after, service, a.Inputs.Exports[service]).ManualFailback()
		d.holds[service] = slices.DeleteFunc(slices.Clone(d.holds[service]), func(h federation.Hold) bool {
			ends := decider == nil || decider.ID.Name == p.ID.Name && p.Release > h.Release
			if ends {
				o.Releases, d.services[service] = append(o.Releases, fmt.Sprintf("%s in %s", service, h.Cluster)), true
			}
			return ends
		})
	}
	if o.Action == Unchanged && len(o.Releases) > 0 {
		o.Action = Update
	}
}

// HeldHomes returns a message, with the remedy, about a service whose callers would have only held clusters left, or "" if there is none.
func (p Plan) HeldHomes() string {
	for _, s := range p.Services {
		for _, c := range s.Consumers {
			if c.homeless() && len(c.After.Held) > 0 {
				return fmt.Sprintf("%s is awaiting failback to %s: first run `causewayctl failback %[1]s`", s.Port.Service, strings.Join(c.After.Held, ", "))
			}
		}
	}
	return ""
}
