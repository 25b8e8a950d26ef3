package egress

import (
	"context"
	"net/netip"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// Callers tells which pod of this cluster has an address. Both methods return false for a caller
// that cannot be identified.
type Callers interface {
	// Lookup does not wait.
	Lookup(netip.Addr) (access.Caller, bool)
	// Await is for a new connection: it waits briefly for a pod whose address is not yet known.
	Await(context.Context, netip.Addr) (access.Caller, bool)
}

// noCallers identifies nobody.
type noCallers struct{}

func (noCallers) Lookup(netip.Addr) (access.Caller, bool) { return access.Caller{}, false }

func (noCallers) Await(context.Context, netip.Addr) (access.Caller, bool) {
	return access.Caller{}, false
}
