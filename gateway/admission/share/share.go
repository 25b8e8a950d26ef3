// Package share keeps one service, or one namespace, from using up a limit that all have in common.
//
// It owns the counts and the rule: a service may hold 9 times what is still free, and a namespace 19 times. Alone,
// they get 90 % and 95 % of the limit. Switches share their buffers so ("dynamic thresholds"). It leaves the
// limit itself, and measuring what is free, to its callers.
//
// Any goroutine may call it.
//
// Invariants:
//  1. As a limit fills, the largest holder is refused first.
//  2. Nothing here allocates or locks, and nothing is kept for a service that holds nothing.
package share

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
)

const serviceFactor, namespaceFactor = 9, 19

// Held is what a service holds, and its whole namespace.
type Held struct{ Service, Namespace int }

// Fits says whether the service may take one more while so many are free.
func (h Held) Fits(free int) bool {
	return h.Service < serviceFactor*free && h.Namespace < namespaceFactor*free
}

// Key names the counts of a service and of its namespace.
type Key struct{ service, namespace uint64 }

var seed = maphash.MakeSeed()

// KeyOf is the key of all of a service's calls.
func KeyOf(s federation.ServiceName) Key {
	return Key{maphash.Comparable(seed, s), maphash.String(seed, s.Namespace)}
}

// From is the key of those that come from one cluster.
func (k Key) From(c federation.ClusterName) Key {
	mix := maphash.Comparable(seed, federation.ServiceName{Name: string(c)})
	return Key{k.service ^ mix, k.namespace ^ mix}
}

const width = 4096

// Counts is a count-min sketch: a name has a counter in each of two rows, and the smaller one is its count. So a
// service is mistaken for a given other one with a chance of 1 in 16 million. The zero value is ready.
type Counts struct{ rows [2][width]atomic.Int32 }

// Add counts n more, which may be negative.
func (c *Counts) Add(k Key, n int32) {
	for _, hash := range [...]uint64{k.service, k.namespace} {
		c.rows[0][hash%width].Add(n)
		c.rows[1][hash/width%width].Add(n)
	}
}

// Held is what is counted now.
func (c *Counts) Held(k Key) Held { return Held{c.count(k.service), c.count(k.namespace)} }

func (c *Counts) count(hash uint64) int {
	return int(min(c.rows[0][hash%width].Load(), c.rows[1][hash/width%width].Load()))
}
