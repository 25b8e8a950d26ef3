package resilience

import "github.com/causeway-mesh/causeway/federation/dataplane/degraded"

// Standing is how far a target is doubted: a degraded.State under the names that metrics use.
type Standing uint8

// The standings of a target.
const (
	Trusted   = Standing(degraded.Trusted)   // takes its turn
	Held      = Standing(degraded.Held)      // goes behind the others
	OnTrial   = Standing(degraded.OnTrial)   // so too, but for single trials
	Ramping   = Standing(degraded.Shifting)  // takes a part of its turns
	Suspected = Standing(degraded.Suspected) // takes all turns but those of a comparison
)

func (s Standing) String() string {
	return [...]string{Trusted: "Trusted", Held: "Held", OnTrial: "OnTrial", Ramping: "Ramping", Suspected: "Suspected"}[s]
}
