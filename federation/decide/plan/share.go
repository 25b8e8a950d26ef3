package plan

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Shares are parts of a service's new connections, 0 to 1, by the region that takes them.
// They add up to 1, or to less where there are consumers without a target.
type Shares map[federation.Region]float64

// shares is where one consumer's new connections go, by the table.
func shares(members map[federation.ClusterName]federation.Member, tiers []table.Tier) Shares {
	out := Shares{}
	for _, tier := range tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 {
				out[members[t.Cluster].Region] += float64(t.Share) / 1000
			}
		}
	}
	return out
}

// mean weighs all consumers equally: nobody tells how much each one calls.
func mean(each []Shares) Shares {
	out := Shares{}
	for _, s := range each {
		for region, part := range s {
			out[region] += part / float64(len(each))
		}
	}
	return out
}

// negligible is what rounding may leave of a share.
const negligible = 1e-9

// Moved is the part of the connections that goes elsewhere, 0 to 1.
func Moved(before, after Shares) float64 {
	var lost, won float64
	for region, part := range before {
		lost += max(0, part-after[region])
	}
	for region, part := range after {
		won += max(0, part-before[region])
	}
	if moved := max(lost, won); moved > negligible {
		return min(1, moved)
	}
	return 0
}
