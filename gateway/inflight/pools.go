package inflight

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Pools counts the connections that are carried unread, by port; nil without any. Beyond table.MaxReportedPools it keeps the busiest ports.
func (c *Closer) Pools() (pools map[federation.ServicePort]table.Pool) {
	for _, p := range c.open.all() {
		if p.Session == nil {
			continue
		}
		one := table.Pool{Open: 1}
		if ago, client, spoken := p.Session.Conn.LastByte(); spoken {
			if ago <= table.UseWindow {
				one.Busy = 1
			}
			if client && ago >= table.MinWait {
				one.Waiting, one.LongestWait = 1, ago
			}
		}
		if pools == nil {
			pools = map[federation.ServicePort]table.Pool{}
		}
		pools[p.Port] = pools[p.Port].Plus(one)
	}
	if len(pools) > table.MaxReportedPools {
		busier := func(a, b federation.ServicePort) int {
			return cmp.Or(cmp.Compare(pools[b].Busy, pools[a].Busy), a.Compare(b))
		}
		for _, port := range slices.SortedFunc(maps.Keys(pools), busier)[table.MaxReportedPools:] {
			delete(pools, port)
		}
	}
	return pools
}
