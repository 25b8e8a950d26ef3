package picker

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// tier is pods with the same marks, in the order in which the last draw has left them.
type tier struct {
	marks rank
	pods  []*Pod
}

// listID identifies one of the table's lists of addresses, which never change.
type listID struct {
	first  *string
	length int
}

// regroup sorts the pods into tiers, after they or their marks have changed.
func (s *service) regroup() {
	byMarks := map[rank][]*Pod{}
	for _, p := range s.pods {
		byMarks[p.marks] = append(byMarks[p.marks], p)
	}
	s.tiers, s.zones, s.ranked = nil, map[listID][]tier{}, false
	for _, marks := range slices.Sorted(maps.Keys(byMarks)) {
		s.tiers = append(s.tiers, tier{marks, byMarks[marks]})
	}
}

// zone returns one tier: the pods without marks at some addresses, of which there must be one.
func (s *service) zone(addresses []string) []tier {
	id := listID{&addresses[0], len(addresses)}
	if s.zones[id] == nil {
		var unmarked tier
		for _, address := range addresses {
			at, _ := netip.ParseAddrPort(address)
			if p := s.byAddress[at]; p != nil && p.marks == 0 {
				unmarked.pods = append(unmarked.pods, p)
			}
		}
		s.zones[id] = []tier{unmarked}
	}
	return s.zones[id]
}

// top appends the first pods of the best tier to out, in the order of a client with affinity. There must be a pod.
func (s *service) top(out []string, r endpoint.Request) []string {
	if !s.ranked {
		addresses := make([]string, len(s.tiers[0].pods))
		for i, p := range s.tiers[0].pods {
			addresses[i] = p.Address
		}
		s.ranking.Set(addresses)
		s.ranked = true
	}
	return s.ranking.Top(out, rendezvous.Client{Cluster: r.Cluster, Addr: r.Client})
}

// pickSticky returns the client's own pod among those of the best standing. There must be a pod.
func (s *service) pickSticky(r endpoint.Request, now time.Duration) *Pod {
	for _, address := range s.top(make([]string, 0, rendezvous.Depth), r) {
		if p := s.findAddress(address); now >= p.closedUntil {
			return p
		}
	}
	order, _ := endpoint.Order(table.Served{Affinity: true, Endpoints: s.best(now)}, r) // fails only without a pod
	return s.findAddress(order[0])
}
