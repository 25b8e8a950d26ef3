package egress

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// paceEvery is how often the flows to each cluster are weighed against each other.
const paceEvery = time.Second

// flow is a client's connection as a user of the way to another cluster.
type flow struct {
	client *socket.Conn
	port   federation.ServicePort
	pod    federation.PodID // zero unless the client has come for one pod
	// target is where it leads now; a nil pacer is our own cluster, or nowhere yet.
	target func() (federation.ClusterName, pacer)

	seen     use
	stream   pacer           // that up.Pace holds for
	up, down resilience.Flow // towards the other cluster, and from it
}

// flows keeps an eye on what a client moves until the returned function is called.
func (e *Egress) flows(f *flow) (gone func()) {
	if !e.cfg.Bandwidth.Bounded() {
		return func() {}
	}
	f.up.Pace, f.down.Pace = resilience.Unpaced, resilience.Unpaced
	e.mu.Lock()
	defer e.mu.Unlock()
	e.flowing[f] = struct{}{}
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.flowing, f)
		f.follow(nil)
	}
}

// follow notes where the client leads now.
func (f *flow) follow(s pacer) {
	if f.stream != s && f.up.Pace != resilience.Unpaced {
		f.stream.SetPace(resilience.Unpaced)
		f.up.Pace = resilience.Unpaced
	}
	f.stream = s
}

// home notes that the client is served in its own cluster, where nothing is narrow.
func (f *flow) home() {
	f.follow(nil)
	if f.down.Pace != resilience.Unpaced && setPace(f.client, resilience.Unpaced) == nil {
		f.down.Pace = resilience.Unpaced
	}
}

// pace shares the bandwidth to and from each cluster: bulk gets what the others leave.
func (e *Egress) pace(elapsed time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	table := e.deps.Table()
	groups := map[federation.ClusterName][]*flow{}
	for f := range e.flowing {
		c, s := f.target()
		now, err := lookAt(f.client)
		if s == nil {
			f.home()
		}
		if err != nil || s == nil {
			continue
		}
		f.up.Rate, f.down.Rate = perSecond(now.received-f.seen.received, elapsed), perSecond(now.sent-f.seen.sent, elapsed)
		route, _ := destination{f.port, f.pod}.route(table)
		class := resilience.Class(route.Priority)
		f.seen, f.up.Class, f.down.Class = now, class, class
		groups[c] = append(groups[c], f)
		f.follow(s)
	}
	e.metrics.paced.Reset()
	for c, group := range groups {
		e.metrics.paced.WithLabelValues(string(c), "out").Set(float64(share(e.cfg.Bandwidth, group, (*flow).upward)))
		e.metrics.paced.WithLabelValues(string(c), "in").Set(float64(share(e.cfg.Bandwidth, group, (*flow).downward)))
	}
}

// upward is the direction to the other cluster, and what paces it.
func (f *flow) upward() (*resilience.Flow, func(int64) error) {
	return &f.up, func(pace int64) error { f.stream.SetPace(pace); return nil }
}

// downward is the direction from it. The client's socket is paced; the stream's credit then slows the sender.
func (f *flow) downward() (*resilience.Flow, func(int64) error) {
	return &f.down, func(pace int64) error { return setPace(f.client, pace) }
}

func perSecond(n uint64, elapsed time.Duration) int64 { return int64(float64(n) / elapsed.Seconds()) }

// share paces one direction of the flows to a cluster, and returns how many are paced.
func share(limit resilience.Bandwidth, group []*flow, way func(*flow) (*resilience.Flow, func(int64) error)) (paced int) {
	lately := make([]resilience.Flow, len(group))
	for i, f := range group {
		one, _ := way(f)
		lately[i] = *one
	}
	paces := limit.Paces(lately)
	for _, f := range group {
		one, set := way(f)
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
