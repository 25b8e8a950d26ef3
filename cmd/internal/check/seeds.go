package check

import (
	"encoding/json"
	"fmt"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// seedAdvice has the command that gives another cluster the addresses of this one's gateways. It is empty while this
// cluster reaches a peer, because gossip then spreads them.
func seedAdvice(j judge) string {
	status := j.Status.Value
	seed := api.Seed{Cluster: j.federation.Spec.Cluster.Name}
	for _, g := range status.Gateways {
		if address := api.Address(g.Advertise); g.Connected && address != "" && !dialsOutOnly([]string{g.Advertise}) && !slices.Contains(seed.Addresses, address) {
			seed.Addresses = append(seed.Addresses, address)
		}
	}
	reached := func(m explain.Member) bool { return m.Verdict == string(federation.Reachable) }
	if peers := j.peers(); len(seed.Addresses) == 0 || len(peers) == 0 || slices.ContainsFunc(peers, reached) {
		return ""
	}
	// Each cluster has its own field manager, so that its entry replaces no other.
	manifest, _ := json.Marshal(map[string]any{ //nolint:errchkjson // strings cannot fail
		"apiVersion": api.GroupVersion.String(), "kind": "MeshFederation", "metadata": map[string]string{"name": j.federation.Name},
		"spec": map[string][]api.Seed{"seeds": {seed}},
	})
	return fmt.Sprintf(" No other cluster is reached. If the clusters have new addresses, run this in each other cluster, and then the check there: "+
		"`echo '%s' | kubectl apply --server-side --force-conflicts --field-manager=seed-%s --filename -`", manifest, seed.Cluster)
}
