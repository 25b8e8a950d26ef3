package explain

import "time"

// RemovedCluster is a cluster that is out of the federation.
type RemovedCluster struct {
	Name   string    `json:"name"`
	Author string    `json:"author"`
	Reason string    `json:"reason,omitempty"`
	Time   time.Time `json:"time"`
}

// Removal is the answer to GET /v1/removal: what removing a cluster would do, or how far it has come.
type Removal struct {
	Cluster     string `json:"cluster"`
	TrustDomain string `json:"trustDomain,omitempty"`
	// Current is false while the operator does not follow the policy store. The rest is then as last read.
	Current bool `json:"current"`
	// Known says that the name is that of a member, a seed, or an admitted or removed cluster.
	Known bool `json:"known"`
	// Obstacle says why the answering cluster may not remove it, and Failure why the last attempt has failed.
	Obstacle string `json:"obstacle,omitempty"`
	Failure  string `json:"failure,omitempty"`
	// Values are the policies and export rules that count by its signature, and Admitted the clusters that it
	// has admitted. The answering cluster inherits them, unless they are dropped.
	Values   []AuthoredValue `json:"values,omitempty"`
	Admitted []string        `json:"admitted,omitempty"`
	// Dependents are the clusters whose admissions end with it if its admissions are dropped.
	Dependents []string `json:"dependents,omitempty"`
	// SharesDomainWith are the members in its trust domain, for which its CA can sign.
	SharesDomainWith []string `json:"sharesDomainWith,omitempty"`

	// Removed is nil before the removal.
	Removed *RemovedCluster `json:"removed,omitempty"`
	// Enrolled says that the built-in store may still have its user.
	Enrolled bool `json:"enrolled,omitempty"`
	// Members are all others, by name.
	Members []RemovalProgress `json:"members"`
}

// RemovalProgress is how far one member is with a removal.
type RemovalProgress struct {
	Name  string       `json:"name"`
	State RemovalState `json:"state"`
}

// RemovalState is what a member's registration and presence say of a removal.
type RemovalState string

// The states of a RemovalProgress.
const (
	// RemovalPending is a member that has not applied the removal yet.
	RemovalPending RemovalState = "Pending"
	// RemovalApplied is a member whose operator and connected gateways refuse the cluster.
	RemovalApplied RemovalState = "Applied"
	// RemovalIgnored is a member for which the removal's author has no authority.
	RemovalIgnored RemovalState = "Ignored"
	// RemovalAway is a member whose operator does not reach the policy store.
	RemovalAway RemovalState = "Away"
)
