package routefeed

import (
	"math"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
)

// A cluster's gateways pool their counts of calls. Each sends its own beside its reports, and the leading operator answers
// with the sum of what the others have sent meanwhile. Counts that are lost only make a sample smaller.

// A message has at most maxCountedTargets with maxCounts in all, of which one has at most maxTargetCounts, each of maxCalls.
const maxCountedTargets, maxCounts, maxTargetCounts, maxCalls = 1024, 4096, 128, math.MaxUint16

// ownCounts is a gateway's latest counts, which all of its streams send.
type ownCounts struct {
	mu      sync.Mutex
	message *pb.Counts
	taken   time.Time
}

func (o *ownCounts) latest(take func() degraded.Counts) *pb.Counts {
	if take == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.taken) >= degraded.PoolEvery*9/10 { // a tick may be early
		next := countsToPB(take())
		next.Sequence = o.message.GetSequence() + 1
		o.message, o.taken = next, time.Now()
	}
	return o.message
}

// pooledCounts is what an operator has yet to relay to one gateway.
type pooledCounts struct {
	due chan struct{} // from the stream's receiver to its sender; buffer 1, full = already told

	mu       sync.Mutex
	sequence uint64 // of the gateway's own latest counts; 0 if it does not pool
	others   degraded.Counts
}

// pool adds a gateway's counts, if they are new, to what the others will get.
func (s *Server) pool(from *feed, in *pb.Counts) {
	if in == nil || !from.pool.advance(in.GetSequence()) {
		return
	}
	if leading, _ := s.get(); leading == nil {
		return
	}
	counts := countsFromPB(in)
	s.feedsMu.Lock()
	defer s.feedsMu.Unlock()
	for _, f := range s.feeds {
		if f != from {
			f.pool.add(counts)
		}
	}
}

// advance says whether a sequence number is new, and then has the gateway answered.
func (p *pooledCounts) advance(sequence uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if sequence <= p.sequence {
		return false
	}
	p.sequence = sequence
	select {
	case p.due <- struct{}{}:
	default:
	}
	return true
}

func (p *pooledCounts) add(counts degraded.Counts) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sequence == 0 {
		return
	}
	if p.others == nil {
		p.others = degraded.Counts{}
	}
	for key, some := range counts {
		sum, known := p.others[key]
		if !known && len(p.others) == maxCountedTargets {
			continue
		}
		for _, n := range some {
			sum = degraded.AddCount(sum, n)
		}
		p.others[key] = sum[:min(len(sum), maxTargetCounts)]
	}
}

func (p *pooledCounts) take() (counts degraded.Counts) {
	p.mu.Lock()
	defer p.mu.Unlock()
	counts, p.others = p.others, nil
	return counts
}

// countsToPB leaves out whole targets beyond the bounds, at random.
func countsToPB(counts degraded.Counts) *pb.Counts {
	out, left := &pb.Counts{}, maxCounts
	for key, some := range counts {
		if left -= len(some); left < 0 || len(out.Targets) == maxCountedTargets {
			break
		}
		t := &pb.TargetCounts{Port: portToPB(key.Port), Cluster: string(key.Cluster)}
		for _, n := range some {
			t.Counts = append(t.Counts, &pb.Count{Write: n.Write, Outcome: uint32(n.Outcome), TookUs: micros(n.Took), Calls: n.Calls})
		}
		out.Targets = append(out.Targets, t)
	}
	return out
}

// countsFromPB skips what it cannot read.
func countsFromPB(in *pb.Counts) degraded.Counts {
	out := degraded.Counts{}
	for _, t := range in.GetTargets()[:min(len(in.GetTargets()), maxCountedTargets)] {
		port, err := portFromPB(t.GetPort())
		if err != nil || len(t.GetCounts()) > maxTargetCounts {
			continue
		}
		var some []degraded.Count
		for _, n := range t.GetCounts() {
			some = append(some, degraded.Count{Write: n.GetWrite(), Outcome: degraded.Outcome(min(n.GetOutcome(), math.MaxUint8)), //nolint:gosec // bounded
				Took: latencyFromPB(n.GetTookUs()), Calls: min(n.GetCalls(), maxCalls)})
		}
		out[degraded.Key{Port: port, Cluster: federation.ClusterName(t.GetCluster())}] = some
	}
	return out
}
