package telemetry

import (
	"maps"
	"net/netip"
	"slices"
	"unique"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// caller is an exported service of this cluster, in a form that is cheap to hash. The zero value is any other client.
type caller = unique.Handle[federation.ServiceName]

// otherCaller is the label value of the zero caller. A service's name has a slash.
const otherCaller = "other"

func nameOf(c caller) federation.ServiceName {
	if c == (caller{}) {
		return federation.ServiceName{}
	}
	return c.Value()
}

// callerIndex tells which exported service has an endpoint at an address. It is never changed.
type callerIndex struct {
	served    map[federation.ServicePort]table.Served
	byAddress map[netip.Addr]caller
}

func newCallerIndex(served map[federation.ServicePort]table.Served) *callerIndex {
	index := &callerIndex{served: served, byAddress: map[netip.Addr]caller{}}
	for port, s := range served {
		service := unique.Make(port.Service)
		for _, endpoint := range slices.AppendSeq(slices.Concat(s.Endpoints, s.Drained), maps.Values(s.Pods)) {
			at, err := netip.ParseAddrPort(endpoint)
			if err != nil {
				continue
			}
			address := at.Addr().Unmap()
			if had, taken := index.byAddress[address]; taken && had != service {
				index.byAddress[address] = caller{} // nothing tells for which of its services a pod calls
			} else {
				index.byAddress[address] = service
			}
		}
	}
	return index
}

// SetCallers makes the endpoints of a table's exports the known callers. One goroutine at a time may call it.
func (r *Requests) SetCallers(t *table.Table) {
	same := func(a, b table.Served) bool {
		return slices.Equal(a.Endpoints, b.Endpoints) && slices.Equal(a.Drained, b.Drained) && maps.Equal(a.Pods, b.Pods)
	}
	if was := r.pairs.callers.Load(); was == nil || !federation.SameMap(was.served, t.Served) && !maps.EqualFunc(was.served, t.Served, same) {
		r.pairs.callers.Store(newCallerIndex(t.Served))
	}
}

// callerAt goes by the present endpoints, and not by those of a connection's start: a pool opens before its pod is ready,
// and a new pod may get an address that the table still lists for another.
func (p *pairs) callerAt(address netip.Addr) caller {
	if index := p.callers.Load(); index != nil {
		return index.byAddress[address.Unmap()]
	}
	return caller{}
}
