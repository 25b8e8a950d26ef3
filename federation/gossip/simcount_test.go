//go:build !race

package gossip

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// idle measures the bytes that a node sends in a while, per second, frames' headers included. Nothing
// happens but that each measures its legs, which vary by 2 % either way.
func (f *fleet) idle(d time.Duration) float64 {
	live := func(d time.Duration) (sent int) {
		for began := time.Now(); time.Since(began) < d; time.Sleep(5 * time.Second) {
			for _, x := range f.nodes {
				legs := f.legs(x)
				for i, l := range legs {
					legs[i].RTT += rand.N(l.RTT/25) - l.RTT/50
				}
				x.PublishLegs(legs)
			}
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.bytes
	}
	before := live(10 * time.Second) // all have been told once
	return float64(live(d)-before) / d.Seconds() / float64(len(f.nodes))
}

// legs are a node's ways, by name as the engine tells them.
func (f *fleet) legs(x *node) (all []federation.Leg) {
	for _, o := range f.nodes {
		if o != x {
			all = append(all, federation.Leg{To: o.cfg.Cluster, Up: true, RTT: 2 * oneWay(x.name, o.name)})
		}
	}
	slices.SortFunc(all, func(a, b federation.Leg) int { return cmp.Compare(a.To, b.To) })
	return all
}
