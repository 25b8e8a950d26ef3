package inflight

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// Pacer bounds what a client sends to another cluster: its stream, or all requests of its session.
type Pacer interface{ SetPace(bytesPerSecond int64) }

// Flow is a client's connection as a user of the bandwidth to another cluster.
type Flow struct {
	Client *socket.Conn
	// Target is where the client's bytes go now. A nil Pacer is this cluster, or nowhere yet.
	Target func() (upstream.Destination, federation.ClusterName, Pacer)

	seen     traffic
	pacer    Pacer           // the one that up.Pace is set on
	up, down resilience.Flow // towards the other cluster, and from it
}

// Shaper shares the bandwidth to and from each cluster: bulk transfers get what the others leave.
type Shaper struct {
	Limit resilience.Bandwidth
	// Paced gets the number of paced flows, by cluster and direction.
	Paced *prometheus.GaugeVec

	mu    sync.Mutex
	flows map[*Flow]struct{}
}

// Add measures a flow until the returned function is called.
func (s *Shaper) Add(f *Flow) (remove func()) {
	if !s.Limit.Bounded() {
		return func() {}
	}
	f.up.Pace, f.down.Pace = resilience.Unpaced, resilience.Unpaced
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flows == nil {
		s.flows = map[*Flow]struct{}{}
	}
	s.flows[f] = struct{}{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.flows, f)
		f.follow(nil)
	}
}

// Pace measures what each flow has moved since the last call, and sets its pace.
func (s *Shaper) Pace(t *table.Table, elapsed time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	groups := map[federation.ClusterName][]*Flow{}
	for f := range s.flows {
		to, c, pacer := f.Target()
		if pacer == nil {
			f.unpace()
			continue
		}
		now, err := trafficOf(f.Client)
		if err != nil {
			continue
		}
		f.up.Rate, f.down.Rate = perSecond(now.received-f.seen.received, elapsed), perSecond(now.sent-f.seen.sent, elapsed)
		route, _ := to.Route(t)
		class := resilience.Class(route.Priority)
		f.seen, f.up.Class, f.down.Class = now, class, class
		groups[c] = append(groups[c], f)
		f.follow(pacer)
	}
	s.Paced.Reset()
	for c, group := range groups {
		s.Paced.WithLabelValues(string(c), "out").Set(float64(share(s.Limit, group, (*Flow).upward)))
		s.Paced.WithLabelValues(string(c), "in").Set(float64(share(s.Limit, group, (*Flow).downward)))
	}
}

// follow notes the flow's pacer, and lifts the bound from the one before.
func (f *Flow) follow(p Pacer) {
	if f.pacer != p && f.up.Pace != resilience.Unpaced {
		f.pacer.SetPace(resilience.Unpaced)
		f.up.Pace = resilience.Unpaced
	}
	f.pacer = p
}

// unpace lifts both bounds of a client that is served in its own cluster.
func (f *Flow) unpace() {
	f.follow(nil)
	if f.down.Pace != resilience.Unpaced && setPace(f.Client, resilience.Unpaced) == nil {
		f.down.Pace = resilience.Unpaced
	}
}

// upward is the direction to the other cluster, and what paces it.
func (f *Flow) upward() (*resilience.Flow, func(int64) error) {
	return &f.up, func(pace int64) error { f.pacer.SetPace(pace); return nil }
}

// downward is the direction from it. The client's socket is paced; the stream's credit then slows the sender.
func (f *Flow) downward() (*resilience.Flow, func(int64) error) {
	return &f.down, func(pace int64) error { return setPace(f.Client, pace) }
}

func perSecond(n uint64, elapsed time.Duration) int64 { return int64(float64(n) / elapsed.Seconds()) }

// share paces one direction of the flows to a cluster, and returns how many are paced.
func share(limit resilience.Bandwidth, group []*Flow, direction func(*Flow) (*resilience.Flow, func(int64) error)) (paced int) {
	lately := make([]resilience.Flow, len(group))
	for i, f := range group {
		one, _ := direction(f)
		lately[i] = *one
	}
	paces := limit.Paces(lately)
	for _, f := range group {
		one, set := direction(f)
		want := int64(resilience.Unpaced)
		if pace := paces[one.Class]; one.Wants(pace) {
			want = pace
			paced++
		}
		if want != one.Pace && set(want) == nil {
			one.Pace = want
		}
	}
	return paced
}
