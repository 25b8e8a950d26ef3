package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// steady is the number of a sixth service. Every cluster exports it with endpoints that never change, and its
// policy keeps it out of one region.
const steady = services

// symptom is what an ill cluster does to a call.
type symptom string

const (
	failing symptom = "fail"
	hanging symptom = "hang"
	lagging symptom = "be slow"
)

// everywhere is the cluster of an illness that all have.
const everywhere = -1

// illness spoils calls while the pods stay ready. The zero value is none.
type illness struct {
	from, to time.Duration
	cluster  int
	symptom  symptom
	// share of the calls has the symptom.
	share float64
}

// strikes says whether a cluster is ill at a moment.
func (i illness) strikes(cluster int, now time.Duration) bool {
	return (i.cluster == cluster || i.cluster == everywhere) && i.from <= now && now < i.to
}

// moves says whether the illness may move a service's calls. Slowness does only where a policy asks for that.
func (i illness) moves(service int) bool { return i.symptom != lagging || service == steady }

func (i illness) String() string {
	where := "everywhere"
	if i.cluster != everywhere {
		where = "in " + string(clusterName(i.cluster))
	}
	return fmt.Sprintf("%7s for %6s  %.0f %% of the calls %s %s", i.from, i.to-i.from, 100*i.share, i.symptom, where)
}

// drawIllness adds the steady service and one illness, which ends before the other faults do. It draws from a source
// of its own, so the rest of the plan does not depend on it.
func (p *Plan) drawIllness() {
	rng := rand.New(rand.NewPCG(p.Seed, 2)) //nolint:gosec // a simulation
	ill := rng.IntN(p.Clusters)
	p.denied = regionOf(ill + 1 + rng.IntN(len(regions)-1))
	p.addSteady(regionOf(rng.IntN(len(regions))))

	const shortest = 25 * time.Second
	if p.faultsEnd()-p.Warm < shortest {
		return
	}
	from := between(rng, p.Warm, p.faultsEnd()-shortest)
	p.illness = illness{
		from: from, to: between(rng, from+shortest, p.faultsEnd()), cluster: ill,
		symptom: []symptom{failing, hanging, lagging}[rng.IntN(3)], share: []float64{1, 1, 0.5}[rng.IntN(3)],
	}
	if rng.IntN(4) == 0 {
		p.illness.cluster = everywhere
	}
}

// addSteady exports the steady service, with a policy that prefers a region. That may be the denied one.
func (p *Plan) addSteady(preferred federation.Region) {
	name := serviceName(steady)
	for c := range p.Clusters {
		p.Exports[name] = append(p.Exports[name], federation.Export{
			Cluster: clusterName(c), Service: name, Order: uint64(c + 1), //nolint:gosec // small
			Ports: []federation.ExportedPort{{Name: "http", Port: 80, Protocol: federation.TCP}},
		})
	}
	policy := &federation.Policy{ID: federation.PolicyID{Origin: "c0", Namespace: name.Namespace, Name: "resident"}, Order: steady}
	policy.Targets, policy.Regions = []federation.ServiceName{name}, []federation.Region{preferred}
	policy.Degraded = federation.DegradedMove // the other service has the default
	policy.Residency.DeniedRegions = []federation.Region{p.denied}
	p.Policies = append(p.Policies, policy)
}
