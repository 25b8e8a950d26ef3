package endpoint

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// Order lists the endpoints in the order in which Connect would try them, for a caller that dials
// by itself. The list is not empty unless there is an error.
func Order(served table.Served, r Request) ([]string, error) {
	switch {
	case r.Pod != "":
		address, ok := served.Pods[r.Pod]
		if !ok {
			return nil, fmt.Errorf("%w: %q", ErrUnknownPod, r.Pod)
		}
		return []string{address}, nil
	case len(served.Endpoints) == 0:
		return nil, ErrNone
	case served.Affinity && r.Client.IsValid():
		return rank(served.Endpoints, rendezvous.Client{Cluster: r.Cluster, Addr: r.Client}), nil
	default:
		start, found := slices.BinarySearch(served.Endpoints, r.First)
		if !found {
			start = rand.IntN(len(served.Endpoints))
		}
		return slices.Concat(served.Endpoints[start:], served.Endpoints[:start]), nil
	}
}
