package ingress

import (
	"fmt"
	"net"
)

// Store is where a member of the built-in policy store listens inside the cluster, as "host:port". It is
// configuration and no part of the route table, so that the store is reached while no operator runs.
type Store struct {
	// Client is for the operators of other clusters, and Peer for the store's other members. An empty
	// one is not relayed to.
	Client, Peer string
}

// Validate refuses an address that cannot be dialled.
func (s Store) Validate() error {
	for _, address := range []string{s.Client, s.Peer} {
		if _, _, err := net.SplitHostPort(address); err != nil && address != "" {
			return fmt.Errorf("address %q of the policy store's member: want host:port", address)
		}
	}
	return nil
}
