package routefeed

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func podToPB(p federation.PodID) *pb.PodID {
	return &pb.PodID{Cluster: string(p.Cluster), Name: p.Name}
}

func podFromPB(p *pb.PodID) federation.PodID {
	return federation.PodID{Cluster: federation.ClusterName(p.GetCluster()), Name: p.GetName()}
}

func podPortToPB(key table.PodPort) *pb.PodPort {
	return &pb.PodPort{Port: portToPB(key.Port), Pod: podToPB(key.Pod)}
}

func podRouteToPB(pod federation.PodID, r table.Route) *pb.PodRoute {
	return &pb.PodRoute{Pod: podToPB(pod), Route: routeToPB(r)}
}

// podRouteFromPB rejects a route that could lead to another pod than its own.
func podRouteFromPB(in *pb.PodRoute) (table.PodPort, table.Route, error) {
	route, err := routeFromPB(in.GetRoute())
	key := table.PodPort{Port: route.Port, Pod: podFromPB(in.GetPod())}
	if err != nil {
		return key, route, fmt.Errorf("route to pod %s: %w", key.Pod, err)
	}
	if key.Pod.Name == "" || key.Pod.Cluster == "" {
		return key, route, fmt.Errorf("a pod route of %s lacks the pod's name or cluster", key.Port)
	}
	for _, tier := range route.Tiers {
		for _, target := range tier.Targets {
			if target.Cluster != key.Pod.Cluster {
				return key, route, fmt.Errorf("route to pod %s of %s leads to cluster %s", key.Pod, key.Port, target.Cluster)
			}
		}
	}
	route.Pod = key.Pod.Name
	return key, route, nil
}

// fillPods adds routes to a table whose PodRoutes are nil or the caller's own.
func fillPods(t *table.Table, routes []*pb.PodRoute) error {
	if t.PodRoutes == nil && len(routes) > 0 {
		t.PodRoutes = make(map[table.PodPort]table.Route, len(routes))
	}
	for _, r := range routes {
		key, route, err := podRouteFromPB(r)
		if err != nil {
			return err
		}
		t.PodRoutes[key] = route
	}
	return nil
}
