package main

import (
	"context"
	"fmt"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// namesTime is how long a restarted DNS gets to answer with the new rule.
const namesTime = 20 * time.Second

// tryNames has the new operator resolve clusterset.local, and returns what the user should know of it. loading says
// that the cluster's DNS has yet to load the rule.
func tryNames(ctx context.Context, query func(context.Context) (explain.DNS, error), loading bool) (lines []string) {
	found, err := query(ctx)
	failed := func() bool {
		return found.Reason != "" && !found.Resolves && (!loading || found.Reason != api.ReasonNotForwarded)
	}
	for deadline := time.Now().Add(namesTime); (err != nil || failed()) && time.Now().Before(deadline); found, err = query(ctx) {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
	if err != nil {
		return []string{fmt.Sprintf("warning: names in clusterset.local were not tried, so run `causewayctl check`: %v", err)}
	}
	if failed() {
		lines = append(lines, fmt.Sprintf("warning: names in clusterset.local do not resolve: %s. %s", found.Message, found.Remedy))
	}
	for _, r := range check.NodeNetwork(found.Nodes) {
		if r.Status != check.OK {
			lines = append(lines, fmt.Sprintf("warning: %s. %s", r.Message, r.Fix))
		}
	}
	return lines
}
