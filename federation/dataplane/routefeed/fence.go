package routefeed

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func fenceToPB(f table.Fence) *pb.Fence {
	if !f.On {
		return nil
	}
	return &pb.Fence{Origin: string(f.Policy.Origin), Namespace: f.Policy.Namespace, Name: f.Policy.Name, Active: string(f.Active), LeaseMs: ageToPB(f.Lease)}
}

func fenceFromPB(f *pb.Fence) table.Fence {
	if f == nil {
		return table.Fence{}
	}
	return table.Fence{
		On: true, Policy: federation.PolicyID{Origin: federation.ClusterName(f.GetOrigin()), Namespace: f.GetNamespace(), Name: f.GetName()},
		Active: federation.ClusterName(f.GetActive()), Lease: ageFromPB(f.GetLeaseMs()),
	}
}

// servedRulesToPB puts a fence among the residencies, as one that allows no place.
func servedRulesToPB(s table.Served) []*pb.Residency {
	out := residenciesToPB(s.Residencies)
	if f := fenceToPB(s.Fence); f != nil {
		out = append(out, &pb.Residency{Origin: f.GetOrigin(), Namespace: f.GetNamespace(), Name: f.GetName(), AllowedRegions: []string{string(federation.NoRegion)}, Fence: f})
	}
	return out
}

func servedRulesFromPB(in []*pb.Residency) ([]table.BoundResidency, table.Fence) {
	i := slices.IndexFunc(in, func(r *pb.Residency) bool { return r.GetFence() != nil })
	if i < 0 {
		return residenciesFromPB(in), table.Fence{}
	}
	return residenciesFromPB(slices.Concat(in[:i], in[i+1:])), fenceFromPB(in[i].GetFence())
}

// confirmation says that the policy store stood by a table at a moment.
type confirmation struct {
	version table.Version
	at      time.Time
}

// confirmStep is how much later a confirmation of the same table must be to be sent.
const confirmStep = 100 * time.Millisecond

// Confirm renews the leases of the gateways that have a table. at must have a monotonic reading.
func (s *Server) Confirm(version table.Version, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if version != s.confirmed.version || at.Sub(s.confirmed.at) >= confirmStep {
		s.confirmed = confirmation{version, at}
		s.stir()
	}
}

func (s *Server) lastConfirmation() confirmation {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.confirmed
}

// gatewayClock translates our times into a gateway's, and errs only towards its past. A confirmation that is
// delayed on its way, or that a frozen gateway reads late, therefore prolongs no lease.
type gatewayClock struct {
	zero atomic.Pointer[time.Time] // no earlier than when its clock showed 0; nil if it tells none
}

func (c *gatewayClock) read(microseconds int64) {
	if microseconds > 0 {
		c.zero.Store(new(time.Now().Add(-time.Duration(microseconds) * time.Microsecond)))
	}
}

// message is nil for a gateway that does not fence.
func (c *gatewayClock) message(of confirmation) *pb.OperatorMessage {
	zero := c.zero.Load()
	if zero == nil {
		return nil
	}
	body := &pb.Confirmation{Version: versionToPB(of.version), ClockUs: of.at.Sub(*zero).Microseconds()}
	return &pb.OperatorMessage{Body: &pb.OperatorMessage_Confirmation{Confirmation: body}}
}
