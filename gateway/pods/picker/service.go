package picker

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// Pod is one endpoint of a service port. It stays the same for as long as the table has its address.
type Pod struct {
	// Address is its "ip:port".
	Address string
	// ID is never 0, and means something only to the gateways of this cluster.
	ID uint32

	at netip.AddrPort
	// The service's lock guards the rest.
	health      *degraded.Target
	load        int  // picks that are not done
	marks       rank // what the table, the health check and the probes say
	closedUntil time.Duration
	failures    failures
	// statuses are the answers such as 401 and 404, where those can eject a pod. Many are usual, so they would hide whose the failures are.
	statuses failures
}

// Port is the one in its Address.
func (p *Pod) Port() uint16 { return p.at.Port() }

var epoch = time.Now()

func (s *service) newPod(address string, group *degraded.Group) *Pod {
	at, _ := netip.ParseAddrPort(address) // dialing it tells what is wrong
	return &Pod{Address: address, at: at, health: group.Add(address), ID: podID(s.instance, address)}
}

// service is the pods of one service port.
type service struct {
	port     federation.ServicePort
	instance string
	usedAt   time.Duration // guarded by the Watch's lock

	mu    sync.Mutex
	group *degraded.Group
	// endpoints, drained and terminating are as the table has them. pods are those of the first two, in the same order.
	endpoints, drained, terminating []string
	pods                            []*Pod
	// listed are the pods, and behind them the terminating ones.
	listed    []*Pod
	byAddress map[netip.AddrPort]*Pod
	byID      map[uint32]*Pod // filled on demand

	// failuresOnly says that slow answers cost a pod no calls. The service has sessions until sessionsUntil.
	failuresOnly  bool
	sessionsUntil time.Duration

	outliers table.Outliers // as Watch.Outliers has last found them

	marked   markers // what the pods' marks are of
	markedAt time.Duration

	tiers   []tier            // the best first; none is empty
	zones   map[listID][]tier // filled on demand
	ranking rendezvous.Ranking
	ranked  bool // ranking has the pods of the best tier
}

// markers are what marks depend on, beside the table.
type markers struct {
	valid    bool
	checked  *table.Served
	result   *checkResult
	silences uint64
}

func same(a, b []string) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// update follows the table. It costs nothing for the same slices as before.
func (s *service) update(served *table.Served) {
	if same(served.Endpoints, s.endpoints) && same(served.Drained, s.drained) && same(served.Terminating, s.terminating) {
		return
	}
	old := s.byAddress
	s.byID = nil
	s.endpoints, s.drained, s.terminating = served.Endpoints, served.Drained, served.Terminating
	s.marked, s.listed, s.byAddress = markers{}, nil, map[netip.AddrPort]*Pod{}
	for _, address := range slices.Concat(s.endpoints, s.drained, s.terminating) {
		at, _ := netip.ParseAddrPort(address)
		p := cmp.Or(old[at], s.byAddress[at])
		if p == nil {
			p = s.newPod(address, s.group)
		}
		s.listed, s.byAddress[at] = append(s.listed, p), p
		delete(old, at)
	}
	for _, gone := range old {
		s.group.Remove(gone.health)
	}
	s.pods = s.listed[:len(s.endpoints)+len(s.drained)]
	s.group.MaxDegraded = max(1, 2*len(s.pods)/3)
}

func (s *service) findAddress(address string) *Pod {
	at, _ := netip.ParseAddrPort(address)
	return s.find(at)
}

// find returns the pod at an address. If the table has just dropped it, that is a new one which is compared with no other.
func (s *service) find(at netip.AddrPort) *Pod {
	if p := s.byAddress[at]; p != nil {
		return p
	}
	return s.newPod(at.String(), degraded.NewGroup(degraded.DefaultConfig()))
}

// best are the addresses of the pods of the best standing.
func (s *service) best(now time.Duration) []string {
	addresses, least := make([]string, 0, len(s.pods)), ^rank(0)
	for _, p := range s.pods {
		if r := p.standing(now); r < least {
			addresses, least = append(addresses[:0], p.Address), r
		} else if r == least {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}
