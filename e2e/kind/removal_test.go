//go:build e2ekind

package kind_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// removeCluster takes the cluster behind the firewall out from the founder. It stays installed, so that
// the next chapter shows that a removed cluster can leave.
func removeCluster(t *testing.T) {
	for _, cluster := range []string{lost, backup} { // under either policy, the founder has no import to look at
		kubectl(t, cluster, "--namespace", "shop", "delete", "accesspolicy", "checkout")
	}
	shop(t).awaitAccess(lost, "checkout", "")
	ctlIn(backup).Fails(t, "cluster remove "+lost+" --yes", "not an author")
	ctlIn(lost).Fails(t, "cluster remove "+backup, "nothing was removed")
	began := time.Now()
	story.Contains(t, ctl(t, lost, "cluster remove "+backup+" --reason incident-4711 --yes"), lost+" has applied the removal", "the policy store has no user "+backup)
	figure(t, "cluster_remove_s", time.Since(began).Seconds(), "s")
	awaitOutput(t, lost, lost, "get", "meshfederation", "demo", "-o", "jsonpath={.status.members[*].name}")
	awaitOutput(t, lost, lost, "--namespace", "shop", "get", "serviceimport", "checkout", "-o", "jsonpath={.status.clusters[*].cluster}")
	awaitOutput(t, backup, "Removed", "get", "meshfederation", "demo", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].reason}`)
	ctlIn(lost).Fails(t, "token create --cluster "+backup, "cannot be used again")
}
