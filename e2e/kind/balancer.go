package kind

import (
	"context"
	"strings"
	"time"
)

// balancerLabel marks the containers that are load balancers.
const balancerLabel = "e2e.causeway.dev/balancer"

// Balancer says how a load balancer of the lab behaves; see `app balance`.
type Balancer struct {
	// TrustAfter is how long a target must pass health checks before it gets connections.
	TrustAfter time.Duration
	// Internal makes it refuse everybody outside its own network namespace.
	Internal bool
	// ProxyProtocol makes it send a PROXY protocol header.
	ProxyProtocol bool
}

// BalancerLog is what a balancer has printed: changes of its targets' health, and idle timeouts.
func BalancerLog(ctx context.Context, hostname string) (string, error) {
	return run(ctx, nil, "docker", "logs", hostname)
}

// RemoveBalancers removes all that Provision has started, also in earlier runs.
func RemoveBalancers(ctx context.Context) error {
	ids, err := run(ctx, nil, "docker", "ps", "--all", "--quiet", "--filter", "label="+balancerLabel)
	if err != nil || strings.TrimSpace(ids) == "" {
		return err
	}
	_, err = run(ctx, nil, "docker", append([]string{"rm", "--force"}, strings.Fields(ids)...)...)
	return err
}
