package ingress

import (
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/internal/share"
)

// streamShares counts each service's streams, in all and by the calling cluster.
type streamShares struct {
	counts share.Counts
	all    atomic.Int32
}

func (s *streamShares) add(ofAll, ofPeer share.Key, n int32) {
	s.counts.Add(ofAll, n)
	s.counts.Add(ofPeer, n)
	s.all.Add(n)
}

// takeStream counts a stream, if its service is within its share of all streams and of the caller's.
func (g *Ingress) takeStream(service federation.ServiceName, caller federation.ClusterName) bool {
	s, ofAll, fits := &g.shares, share.KeyOf(service), true
	ofPeer := ofAll.From(caller)
	taken := g.streams.TakeIf(caller, func(used int) bool {
		fits = s.counts.Held(ofPeer).Fits(g.cfg.MaxStreamsPerPeer-used) && s.counts.Held(ofAll).Fits(g.cfg.MaxStreams-int(s.all.Load()))
		return fits
	})
	if taken {
		s.add(ofAll, ofPeer, 1)
	} else if !fits {
		g.deps.Recorder.OverShare(service)
	}
	return taken
}

func (g *Ingress) giveStream(service federation.ServiceName, caller federation.ClusterName) {
	ofAll := share.KeyOf(service)
	g.shares.add(ofAll, ofAll.From(caller), -1)
	g.streams.Give(caller)
}

func (g *Ingress) takeMemory(service federation.ServiceName) bool {
	refusal := g.deps.Room.TakeFor(service)
	if refusal == admission.NoShare {
		g.deps.Recorder.OverShare(service)
	}
	return refusal == ""
}
