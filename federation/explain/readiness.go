package explain

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Headroom says whether the clusters that would serve a port can take its calls.
type Headroom string

// The values. A port without a standby has none.
const (
	HeadroomEnough Headroom = "Enough"
	// HeadroomOver is beyond the capacity with the remaining callers alone, and HeadroomOverWithUsers once the lost ones' users come too.
	HeadroomOver          Headroom = "Over"
	HeadroomOverWithUsers Headroom = "OverWithUsers"
	HeadroomUnknown       Headroom = "Unknown"
)

// standbys are the clusters that would serve a port, with the worst of their headrooms.
func standbys(i routing.Impact) (names []string, worst Headroom) {
	if slices.ContainsFunc(i.Callers, func(r routing.Reroute) bool { return r.Dark }) {
		return nil, ""
	}
	sheds := slices.ContainsFunc(i.Callers, func(r routing.Reroute) bool { return r.Shed > 0 })
	ascending := []Headroom{"", HeadroomEnough, HeadroomUnknown, HeadroomOverWithUsers, HeadroomOver}
	for _, b := range i.Targets {
		if !b.Takes {
			continue
		}
		own := HeadroomEnough
		switch {
		case sheds || b.Known && b.After > 1:
			own = HeadroomOver
		case !b.Surge.LoadKnown:
			own = HeadroomUnknown
		case b.Surge.Load > 1:
			own = HeadroomOverWithUsers
		}
		if names = append(names, string(b.Cluster)); slices.Index(ascending, own) > slices.Index(ascending, worst) {
			worst = own
		}
	}
	return names, worst
}

// Proof is a drill's verdict on a port's standbys.
type Proof struct {
	Drill    string                   `json:"drill"`
	At       time.Time                `json:"at"`
	Passed   bool                     `json:"passed"`
	Evidence federation.DrillEvidence `json:"evidence"`
	// ChecksOnly says that no fault was injected.
	ChecksOnly bool `json:"checksOnly,omitempty"`
	// Old says that the drill has passed, but that all the pods it tested in a standby have since been replaced.
	Old bool `json:"old,omitempty"`
}

// outweighs prefers a failure, which only its own drill can clear, then a pass that has seen answers, and then the newer.
func (p *Proof) outweighs(o *Proof) bool {
	switch {
	case p.Passed != o.Passed:
		return !p.Passed
	case p.Proves() != o.Proves():
		return p.Proves()
	}
	return p.At.After(o.At)
}

// Proofs has for each port what the drills have found of a region's loss. A pass is marked as old if it rests on a finding that is outdated.
func Proofs(runs map[string]federation.DrillRun, region federation.Region, outdated func(federation.Finding) bool) map[federation.ServicePort]*Proof {
	out := map[federation.ServicePort]*Proof{}
	for _, name := range slices.Sorted(maps.Keys(runs)) {
		for _, p := range runs[name].Proofs {
			proof := &Proof{Drill: name, At: p.At, Passed: p.Passed, Evidence: p.Evidence, ChecksOnly: p.ChecksOnly}
			proof.Old = p.Passed && slices.ContainsFunc(runs[name].Findings, func(f federation.Finding) bool {
				return f.Service == p.Service && !f.At.Before(p.At) && outdated(f)
			})
			if p.Region == region && (out[p.Service] == nil || proof.outweighs(out[p.Service])) {
				out[p.Service] = proof
			}
		}
	}
	return out
}

// Proves says that the drill has passed, and has seen answers of pods that are still there. p may be nil.
func (p *Proof) Proves() bool {
	return p != nil && p.Passed && !p.Old && p.Evidence != federation.EvidenceConnections
}
