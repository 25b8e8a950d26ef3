package routefeed

import (
	"math"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// placeToPB is nil for a place that is not attested.
func placeToPB(p table.Place) *pb.Place {
	if !p.Attested {
		return nil
	}
	return &pb.Place{Region: string(p.Region), Jurisdiction: string(p.Jurisdiction)}
}

func placeFromPB(p *pb.Place) table.Place {
	if p == nil {
		return table.Place{}
	}
	at := federation.Location{Region: federation.Region(p.GetRegion()), Jurisdiction: federation.Jurisdiction(p.GetJurisdiction())}
	return table.Place{Location: at, Attested: true}
}

func ageToPB(d time.Duration) uint64 { return uint64(max(0, d).Milliseconds()) } //nolint:gosec // never negative

// ageFromPB bounds an age so that two of them can be added.
func ageFromPB(ms uint64) time.Duration {
	return time.Duration(min(ms, math.MaxInt64/4/uint64(time.Millisecond))) * time.Millisecond //nolint:gosec // bounded
}

func residenciesToPB(in []table.BoundResidency) []*pb.Residency {
	var out []*pb.Residency
	for _, r := range in {
		out = append(out, &pb.Residency{
			Origin: string(r.Policy.Origin), Namespace: r.Policy.Namespace, Name: r.Policy.Name,
			AllowedRegions: words[string](r.AllowedRegions), DeniedRegions: words[string](r.DeniedRegions),
			AllowedJurisdictions: words[string](r.AllowedJurisdictions), DeniedJurisdictions: words[string](r.DeniedJurisdictions),
			MaxPolicyAgeMs: ageToPB(r.MaxPolicyAge),
		})
	}
	return out
}

func residenciesFromPB(in []*pb.Residency) []table.BoundResidency {
	var out []table.BoundResidency
	for _, r := range in {
		out = append(out, table.BoundResidency{
			Policy: federation.PolicyID{Origin: federation.ClusterName(r.GetOrigin()), Namespace: r.GetNamespace(), Name: r.GetName()},
			Residency: federation.Residency{
				AllowedRegions: words[federation.Region](r.GetAllowedRegions()), DeniedRegions: words[federation.Region](r.GetDeniedRegions()),
				AllowedJurisdictions: words[federation.Jurisdiction](r.GetAllowedJurisdictions()),
				DeniedJurisdictions:  words[federation.Jurisdiction](r.GetDeniedJurisdictions()),
				MaxPolicyAge:         ageFromPB(r.GetMaxPolicyAgeMs()),
			},
		})
	}
	return out
}

// words converts a list of one kind of name to another's; an empty one is nil.
func words[To, From ~string](in []From) []To {
	var out []To
	for _, w := range in {
		out = append(out, To(w))
	}
	return out
}

func perMille(n uint32) uint16 { return uint16(min(n, 1000)) } //nolint:gosec // bounded
