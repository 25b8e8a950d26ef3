package drill

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

var (
	cart = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "cart"}, Port: 80}
	noon = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)
)

// rig is a store, three clusters in regions of their own whose gateways measure, and a
// coordinator in "a". cart is served by b and c.
type rig struct {
	t        *testing.T
	in       Inputs
	now      time.Duration
	state    State
	revision uint64
	reads    map[federation.ClusterName]federation.DrillReading
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, in: Inputs{
		Self: "a", Runs: map[string]federation.DrillRun{}, Wall: noon,
		Members: map[federation.ClusterName]federation.Member{}, Presence: map[federation.ClusterName]federation.Presence{},
		Verdicts: map[federation.ClusterName]federation.Verdict{},
		World: routing.Fleet{Inputs: routing.Inputs{
			Self: "a", Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
			Exports: map[federation.ServiceName][]federation.Export{},
		}},
	}, reads: map[federation.ClusterName]federation.DrillReading{}}
	for _, name := range []federation.ClusterName{"a", "b", "c"} {
		r.in.Members[name] = federation.Member{Name: name, Region: federation.Region("region-" + name), Gateways: []federation.GatewayAddress{{Instance: "gw-1"}, {Instance: "gw-2"}}}
		r.in.Presence[name] = federation.Presence{Cluster: name}
		r.in.Verdicts[name] = federation.Verdict{Kind: federation.Reachable}
	}
	r.in.World.Inputs.Members, r.in.World.Inputs.Verdicts = r.in.Members, r.in.Verdicts
	r.serve("b", 1)
	r.serve("c", 1)
	return r
}

// serve makes a cluster export cart with that many ready endpoints.
func (r *rig) serve(c federation.ClusterName, ready uint32) {
	r.in.World.Inputs.Exports[cart.Service] = append(r.in.World.Inputs.Exports[cart.Service], federation.Export{
		Cluster: c, Service: cart.Service, Ports: []federation.ExportedPort{{Port: cart.Port, Protocol: federation.TCP}},
	})
	r.health(c, federation.Health{Ready: ready, Total: 1, Capacity: ready})
}

func (r *rig) health(c federation.ClusterName, h federation.Health) {
	r.in.World.Inputs.Health[c] = map[federation.ServicePort]federation.HeldRecord{cart: {HealthRecord: h.Record(c, cart, federation.Version{Epoch: 1, Sequence: 1})}}
}

// ask is one cluster's request for the loss of region-b.
func (r *rig) ask(name string, origin federation.ClusterName, edit func(*federation.Drill)) *federation.Drill {
	r.revision++
	d := federation.Drill{Origin: origin, Name: name, Revision: r.revision, Run: "1", DrillSpec: federation.DrillSpec{
		Target: federation.DrillTarget{Region: "region-b"}, Fault: federation.Fault{Kind: federation.FaultBlackHole}, Duration: 20 * time.Second,
		Guards: federation.DrillGuards{BlastRadius: 50, Concurrent: 1, MaxErrors: federation.Measure{Known: true, PerMille: 250}},
	}}
	if edit != nil {
		edit(&d)
	}
	r.in.Drills = append(r.in.Drills, d)
	return &r.in.Drills[len(r.in.Drills)-1]
}

// step lets the coordinator decide and write.
func (r *rig) step() {
	var d Decision
	d, r.state = Step(r.in, r.now, r.state)
	for _, put := range d.Put {
		r.revision++
		put.Revision = r.revision
		r.in.Runs[put.Name] = put
	}
	for _, name := range d.Delete {
		delete(r.in.Runs, name)
	}
}

// tick lets seconds pass in which the gateways measure what is asked, as good as it gets.
func (r *rig) tick(seconds int) {
	for range seconds {
		r.now += time.Second
		r.in.Wall = r.in.Wall.Add(time.Second)
		for name := range r.in.Presence {
			p := r.in.Presence[name]
			p.Drills = nil
			for _, run := range r.in.Runs {
				if o, concerned := Orders(name, run, r.in.Members); concerned && o.Measure {
					p.Drills = append(p.Drills, r.reading(name, run))
				}
			}
			r.in.Presence[name] = p
		}
		r.step()
	}
}

func (r *rig) reading(name federation.ClusterName, run federation.DrillRun) federation.DrillReading {
	out, special := r.reads[name]
	if !special {
		out = federation.DrillReading{From: "b", To: "c", Before: []uint32{10}}
		if run.Phase != federation.DrillBaseline {
			out.Steady, out.Connections = 800*time.Millisecond, 1000
		}
	}
	out.Drill, out.Run, out.Service = run.Name, run.Run, cart
	out.Injected = run.Phase != federation.DrillBaseline
	if out.Lifted = run.Phase == federation.DrillRestoring; out.Lifted && out.FailbackFailed == 0 {
		out.Failback = time.Second
	}
	return out
}

// burn lets a cluster's callers use up a service's error budget.
func (r *rig) burn(c federation.ClusterName, service federation.ServiceName) {
	p := r.in.Presence[c]
	p.Calls = []federation.ServiceCalls{{Service: service, Burning: true}}
	r.in.Presence[c] = p
}

func (r *rig) want(name string, phase federation.DrillPhase, reason string) {
	r.t.Helper()
	if got := r.in.Runs[name]; got.Phase != phase || got.Reason != reason {
		r.t.Fatalf("%s stands at %s, %s (%s); want %s, %s", name, got.Phase, got.Reason, got.Message, phase, reason)
	}
}
