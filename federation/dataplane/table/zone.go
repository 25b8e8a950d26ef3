package table

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// ServedZone is the endpoints of a served port in one zone.
type ServedZone struct {
	Zone federation.Zone
	// Endpoints is not empty, and sorted.
	Endpoints []string
	// Keep is the part of their calls that the zone's own gateways send here, in thousandths.
	Keep uint16
	// Spare is the zone's weight for the calls that gateways do not keep in theirs.
	Spare uint16
}

func (z ServedZone) equal(o ServedZone) bool {
	return z.Zone == o.Zone && z.Keep == o.Keep && z.Spare == o.Spare && slices.Equal(z.Endpoints, o.Endpoints)
}

// DrawZone returns the endpoints that a gateway in a zone tries first for its next call; nil is no preference.
// random returns a number in [0, n).
func (s *Served) DrawZone(own federation.Zone, random func(n int) int) []string {
	spare := 0
	for _, z := range s.Zones {
		if z.Zone == own && random(1000) < int(z.Keep) {
			return z.Endpoints
		}
		spare += int(z.Spare)
	}
	if spare == 0 {
		return nil
	}
	at := random(spare)
	for _, z := range s.Zones {
		if at -= int(z.Spare); at < 0 {
			return z.Endpoints
		}
	}
	return nil
}
