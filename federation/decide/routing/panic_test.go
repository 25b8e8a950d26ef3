package routing

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// panicWorld is two services that a and b export. Until the test ends, the solver panics on the one called ill.
type panicWorld struct {
	Router
	inputs Inputs
	ill    string
	now    time.Duration
	told   []string
}

func panicPort(name string) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
}

func newPanicWorld(t *testing.T) *panicWorld {
	p := &panicWorld{inputs: Inputs{
		Self: "c", Members: map[federation.ClusterName]federation.Member{}, Locations: map[federation.ClusterName]federation.Location{},
		Exports: map[federation.ServiceName][]federation.Export{}, Egress: map[federation.ServicePort]EgressPort{panicPort("x"): {Port: 1}, panicPort("y"): {Port: 2}},
	}}
	for _, c := range []federation.ClusterName{"a", "b", "c"} {
		p.inputs.Members[c], p.inputs.Locations[c] = federation.Member{Name: c, Region: federation.Region(c)}, federation.Location{Region: federation.Region(c)}
	}
	for port := range p.inputs.Egress {
		for _, c := range []federation.ClusterName{"a", "b"} {
			p.inputs.Exports[port.Service] = append(p.inputs.Exports[port.Service],
				federation.Export{Cluster: c, Service: port.Service, Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}})
		}
	}
	p.OnPanic = func(port string, _ any) { p.told = append(p.told, port) }
	sound := sharedChecks[CheckHealth]
	t.Cleanup(func() { sharedChecks[CheckHealth] = sound })
	sharedChecks[CheckHealth] = func(w *weighing, c *Candidate, x *exporter) finding {
		if w.port.Service.Name == p.ill {
			panic("injected")
		}
		return sound(w, c, x)
	}
	return p
}

func (p *panicWorld) targets(name string) (out string) {
	for _, tier := range p.Table().Routes[panicPort(name)].Tiers {
		for _, target := range tier.Targets {
			out += string(target.Cluster)
		}
	}
	return out
}

func TestAPanicInTheSolverKeepsOneRouteAndItsRestrictions(t *testing.T) {
	for name, news := range map[string]News{"a whole round": {All: true}, "single ports": {}} {
		t.Run(name, func(t *testing.T) {
			p := newPanicWorld(t)
			step := func(what, x, y string, edit func(*federation.Policy)) {
				t.Helper()
				policy := &federation.Policy{ID: federation.PolicyID{Origin: "c", Namespace: "shop", Name: "p"}}
				policy.Targets = []federation.ServiceName{panicPort("x").Service, panicPort("y").Service}
				edit(policy)
				p.inputs.Policies, p.now = []*federation.Policy{policy}, p.now+time.Minute
				if p.Update(p.inputs, news, p.now); p.targets("x") != x || p.targets("y") != y {
					t.Fatalf("%s: the targets are %q and %q, want %q and %q", what, p.targets("x"), p.targets("y"), x, y)
				}
			}
			prefer := func(c federation.ClusterName) func(*federation.Policy) {
				return func(p *federation.Policy) { p.Clusters = []federation.ClusterName{c} }
			}
			p.ill = "x"
			step("without a last route", "ab", "ba", prefer("b"))
			p.ill = ""
			step("cured", "ba", "ba", prefer("b"))
			p.ill = "x"
			step("the last route", "ba", "ab", prefer("a"))
			if d, _ := p.Explain(panicPort("x")); d.Rule != rulePanicked || !slices.Equal(slices.Compact(p.told), []string{"shop/x:80"}) {
				t.Errorf("explain says %q, and the reports are %q", d.Rule, p.told)
			}
			step("a residency", "a", "a", func(p *federation.Policy) { p.Residency.DeniedRegions = []federation.Region{"b"} })
			if new(p.Table()).PermitsTarget(panicPort("x"), "b", 0) == nil {
				t.Error("gateways would keep their connections to a forbidden cluster")
			}
			step("a promotion", "b", "b", func(p *federation.Policy) { p.Active.Cluster = "b" })
			step("a pause", "", "", func(p *federation.Policy) { p.Active = federation.Active{Cluster: "b", Paused: true} })
		})
	}
}
