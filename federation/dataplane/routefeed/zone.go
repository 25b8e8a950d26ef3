package routefeed

import (
	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func zonesToPB(zones []table.ServedZone) (out []*pb.ServedZone) {
	for _, z := range zones {
		out = append(out, &pb.ServedZone{Zone: string(z.Zone), Endpoints: z.Endpoints, Keep: uint32(z.Keep), Spare: uint32(z.Spare)})
	}
	return out
}

func zonesFromPB(zones []*pb.ServedZone) (out []table.ServedZone) {
	for _, z := range zones {
		if len(z.GetEndpoints()) > 0 {
			out = append(out, table.ServedZone{Zone: federation.Zone(z.GetZone()), Endpoints: z.GetEndpoints(), Keep: perMille(z.GetKeep()), Spare: perMille(z.GetSpare())})
		}
	}
	return out
}

func replicasToPB(replicas map[string]table.Replica) map[string]*pb.Replica {
	out := make(map[string]*pb.Replica, len(replicas))
	for instance, r := range replicas {
		out[instance] = &pb.Replica{Zone: string(r.Zone), Drained: r.Drained}
	}
	return out
}

func replicasFromPB(replicas map[string]*pb.Replica) map[string]table.Replica {
	if len(replicas) == 0 {
		return nil
	}
	out := make(map[string]table.Replica, len(replicas))
	for instance, r := range replicas {
		out[instance] = table.Replica{Zone: federation.Zone(r.GetZone()), Drained: r.GetDrained()}
	}
	return out
}
