// Package rendezvous scores the places that a client can go to, for rendezvous (highest random
// weight) hashing: the client goes to the place with the highest score. When a place comes or
// goes, only the clients for which it scores highest move.
//
// Scores are pure and unseeded. Gateways of all clusters and versions must agree on
// them: a change here moves clients back and forth during an upgrade.
package rendezvous

import (
	"encoding/binary"
	"math"
	"net/netip"

	"github.com/cespare/xxhash/v2"

	"github.com/causeway-mesh/causeway/federation"
)

// Client is a client's address and, where addresses of several clusters meet, its cluster.
type Client struct {
	Cluster federation.ClusterName
	Addr    netip.Addr
}

// Score is uniformly distributed. An IPv4 address and its IPv6-mapped form score alike.
func (c Client) Score(place string) uint64 {
	var room [160]byte
	addr := c.Addr.As16()
	b := append(append(room[:0], addr[:]...), c.Cluster...)
	return xxhash.Sum64(append(append(b, 0), place...))
}

// Weighted is a score by which each place wins in proportion to its weight.
func (c Client) Weighted(place string, weight uint64) float64 {
	uniform := (float64(c.Score(place)>>12) + 0.5) / (1 << 52) // in (0, 1)
	return -float64(weight) / math.Log(uniform)
}

// OfSession is the client that a session's key stands for. It is the same from every cluster.
func OfSession(key uint64) Client {
	var addr [16]byte
	binary.BigEndian.PutUint64(addr[:], key)
	return Client{Addr: netip.AddrFrom16(addr)}
}

// Fraction is Score as a number from [0, 1).
func (c Client) Fraction(place string) float64 { return float64(c.Score(place)>>11) / (1 << 53) }
