package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/gossip"
)

// healthCache has the health records of all clusters, ours included. It is updated in place from what
// has changed: with 10,000 services in twelve clusters a copy is too much for each round.
type healthCache struct {
	records map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord
	// read gives their ages. Those in the records are as of time zero, and may be negative.
	read map[federation.ClusterName]routing.Reading
	own  map[federation.ServicePort]federation.Health
	// ended are the withdrawals that gossip has forgotten, of exports that we still know.
	ended map[recordKey]bool
}

type recordKey struct {
	cluster federation.ClusterName
	port    federation.ServicePort
}

// update takes in what is new, and returns the ports that have to be decided again.
func (h *healthCache) update(told map[federation.ClusterName]gossip.News, self federation.ClusterName, own map[federation.ServicePort]federation.Health,
	exports map[federation.ServiceName][]federation.Export, now time.Duration,
) routing.News {
	var news routing.News
	if h.records == nil {
		h.records = map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}
		h.read = map[federation.ClusterName]routing.Reading{}
		h.ended = map[recordKey]bool{}
	}
	for c := range h.records {
		if _, held := told[c]; !held && c != self {
			news.All = true
			delete(h.records, c)
			delete(h.read, c)
		}
	}
	for c, n := range told {
		if c != self {
			h.take(c, n, now, &news)
		}
	}
	h.forget(exports, &news)
	h.takeOwn(self, own, &news)
	return news
}

// forget drops a withdrawal that gossip has forgotten once the store no longer has the export. While the
// store is lost the export would otherwise look like one of unknown health, and be a target again.
func (h *healthCache) forget(exports map[federation.ServiceName][]federation.Export, news *routing.News) {
	for w := range h.ended {
		if exported(exports, w) {
			continue
		}
		delete(h.ended, w)
		delete(h.records[w.cluster], w.port)
		news.Ports = append(news.Ports, w.port)
	}
}

func exported(exports map[federation.ServiceName][]federation.Export, w recordKey) bool {
	return slices.ContainsFunc(exports[w.port.Service], func(x federation.Export) bool { return x.Cluster == w.cluster })
}

func (h *healthCache) take(c federation.ClusterName, n gossip.News, now time.Duration, news *routing.News) {
	old := h.records[c]
	if n.All || old == nil {
		h.records[c] = make(map[federation.ServicePort]federation.HeldRecord, len(n.Records))
		for p := range old {
			if _, held := n.Records[p]; !held {
				h.drop(c, p, old[p], news)
			}
		}
	}
	for _, p := range n.Gone {
		h.drop(c, p, old[p], news)
	}
	for p, r := range n.Records {
		delete(h.ended, recordKey{c, p})
		was, held := old[p]
		note(news, p, held && was.Withdrawn == r.Withdrawn, health(was), health(r))
		r.Age -= now
		h.records[c][p] = r.Follows(was)
	}
	h.read[c] = routing.Reading{Ago: now, Renewed: n.Renewed}
}

// drop removes a record that gossip no longer holds. A withdrawal is left to forget.
func (h *healthCache) drop(c federation.ClusterName, p federation.ServicePort, was federation.HeldRecord, news *routing.News) {
	if was.Withdrawn {
		h.records[c][p], h.ended[recordKey{c, p}] = was, true
		return
	}
	delete(h.records[c], p)
	news.Ports = append(news.Ports, p)
}

// takeOwn replaces our own records, which are always current.
func (h *healthCache) takeOwn(self federation.ClusterName, own map[federation.ServicePort]federation.Health, news *routing.News) {
	if _, wasPeer := h.read[self]; wasPeer || h.records[self] == nil {
		h.records[self] = make(map[federation.ServicePort]federation.HeldRecord, len(own))
	}
	records := h.records[self]
	for p := range h.own {
		if _, said := own[p]; !said {
			delete(records, p)
			news.Ports = append(news.Ports, p)
		}
	}
	for p, is := range own {
		was, said := h.own[p]
		note(news, p, said, was, is)
		r := federation.HeldRecord{HealthRecord: is.Record(self, p, federation.Version{})}
		if r.Ready == 0 {
			r = r.Follows(records[p])
		}
		records[p] = r
	}
	h.own = own
	delete(h.read, self)
}

// note names a port whose counts have changed. Loads are read when a decision is due anyway.
func note(news *routing.News, p federation.ServicePort, held bool, was, is federation.Health) {
	if !held || !was.SameCounts(is) {
		news.Ports = append(news.Ports, p)
	}
}

func health(r federation.HeldRecord) federation.Health {
	return federation.Health{Ready: r.Ready, Total: r.Total, Capacity: r.Capacity, Load: r.Load, Errors: r.Errors, Zones: r.Zones, Failing: r.Failing}
}

// snapshot is a copy with true ages, for readers that outlast the round.
func (h *healthCache) snapshot() map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord {
	out := make(map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord, len(h.records))
	for c, records := range h.records {
		out[c] = make(map[federation.ServicePort]federation.HeldRecord, len(records))
		for p, r := range records {
			r.Age = h.read[c].Age(r)
			out[c][p] = r
		}
	}
	return out
}

// ages are the ages of the oldest live record of each other cluster: none is older than its owner's
// last renewal.
func (h *healthCache) ages() map[federation.ClusterName]time.Duration {
	out := map[federation.ClusterName]time.Duration{}
	for name, read := range h.read {
		for _, r := range h.records[name] {
			if !r.Withdrawn {
				out[name] = read.Renewed
				break
			}
		}
	}
	return out
}
