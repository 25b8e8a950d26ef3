package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// seedTimeout is ample for the largest saved copy.
const seedTimeout = 2 * time.Minute

// Seed is policystore.Seed.
func (a *Admin) Seed(ctx context.Context, federationName string, savedCopy []byte, absent []federation.ClusterName) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, seedTimeout)
	defer cancel()
	seeded, err := policystore.Seed(ctx, a.client, federationName, savedCopy, absent)
	if err != nil {
		return false, fmt.Errorf("filling the new store of federation %s: %w", federationName, a.told(err))
	}
	return seeded, nil
}
