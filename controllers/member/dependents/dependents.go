// Package dependents decides whether other members depend on a cluster, and words the hand-over.
//
// It owns that rule. It leaves the condition SafeToUninstall to controllers/member/federation, and the refusal
// to controllers/setup/cleanup and the chart's admission policy.
//
// It is pure, so any goroutine may call it.
//
// Invariants:
//  1. Nobody depends on a cluster that is the only member.
//  2. An author that is not registered takes over nothing.
package dependents

import (
	"fmt"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// maxNames is how many dependents a message names.
const maxNames = 8

// Cluster is one cluster's place in its federation.
type Cluster struct {
	Name federation.ClusterName
	// Others are the other registered members.
	Others []federation.ClusterName
	// Authors is empty if every member is one.
	Authors []federation.ClusterName
	// Voters run the voting members of the built-in store. It is empty with any other store.
	Voters []federation.ClusterName
}

// Dependence is why other members depend on a cluster.
type Dependence struct {
	// Reason is api.ReasonStoreVoter or api.ReasonOnlyAuthor.
	Reason string
	// Message names the dependents and the hand-over.
	Message string
}

// On reports whether other members depend on c.
func On(c Cluster) (Dependence, bool) {
	if len(c.Others) == 0 {
		return Dependence{}, false
	}
	isAuthor := func(name federation.ClusterName) bool { return slices.Contains(c.Authors, name) }
	onlyAuthor := isAuthor(c.Name) && !slices.ContainsFunc(c.Others, isAuthor)
	votes := slices.Contains(c.Voters, c.Name)

	const addAuthor = "`causewayctl authors add NAME` here"
	removeMember := fmt.Sprintf("`causewayctl store remove-member %s` in another author", c.Name)
	reason, role, handOver := api.ReasonStoreVoter, "runs a voting member of the policy store", removeMember
	switch {
	case votes && len(c.Voters) == 1:
		role, handOver = "holds the policy store", "`causewayctl store grow`, then "+removeMember
	case votes && onlyAuthor:
		handOver = addAuthor + ", then " + removeMember
	case onlyAuthor:
		reason, role, handOver = api.ReasonOnlyAuthor, "is the only author", addAuthor
	case !votes:
		return Dependence{}, false
	}
	role += ", on which " + names(c.Others) + " depend"
	if votes && onlyAuthor {
		role += ", and is the only author"
	}
	if votes {
		handOver += ", and give this cluster a minute to learn of it"
	}
	return Dependence{reason, fmt.Sprintf("this cluster %s. To hand over, run %s. Or let the other members leave first", role, handOver)}, true
}

func names(clusters []federation.ClusterName) string {
	return federation.Abridge(clusters, ", ", maxNames)
}
