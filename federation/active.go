package federation

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Active names the one cluster that may serve a policy's targets. The zero value names none, and fences nothing.
type Active struct {
	Cluster ClusterName
	// Lease is how long the cluster goes on serving without a confirmation by the policy store.
	Lease time.Duration
	// Paused keeps the cluster closed too.
	Paused bool
	// Promotion numbers the promotions of a service, from 1.
	Promotion uint32 `json:",omitempty"`
	// Unnumbered says that the policy was stored without a number, and so counts as 1.
	Unnumbered bool `json:",omitempty"`
	// Halted is set beside Paused if the cluster has been open under this number. Only a higher one opens it again.
	Halted bool `json:",omitempty"`
}

// The default and the bounds of Active.Lease.
const (
	DefaultActiveLease = 30 * time.Second
	MinActiveLease     = 5 * time.Second
	MaxActiveLease     = 10 * time.Minute
)

// MaxPromotion bounds Active.Promotion, as the API does.
const MaxPromotion = 1<<31 - 1

// IsSet says whether there is an active cluster, paused or not.
func (a Active) IsSet() bool { return a.Cluster != "" }

// Serving is the cluster that may serve; empty while it is paused.
func (a Active) Serving() ClusterName {
	if a.Paused {
		return ""
	}
	return a.Cluster
}

// Supersedes says whether a comes after o. Each number passes from paused to open to halted, and never back.
// Different clusters have one number only if a value is Unnumbered, and that gives way to one that is not.
func (a Active) Supersedes(o Active) bool {
	switch {
	case a.Promotion != o.Promotion:
		return a.Promotion > o.Promotion
	case a.Cluster != o.Cluster:
		return o.Unnumbered && !a.Unnumbered
	}
	return a.stage() > o.stage()
}

func (a Active) stage() int {
	switch {
	case a.Halted:
		return 2
	case a.Paused:
		return 0
	}
	return 1
}

// Replaced says whether another cluster has taken the name of the policy's active one. It has none of the
// data, so it counts as paused.
func (p *Policy) Replaced(members map[ClusterName]Member) bool {
	m, member := members[p.Active.Cluster]
	return member && p.ActiveInstance != "" && p.ActiveInstance != m.InstanceID
}

// keptFencePrefix has a capital, which no RoutingPolicy's name can have.
const keptFencePrefix = "Fence."

// KeptFenceOf names the policy in which an author keeps a service's active cluster after the RoutingPolicy
// has gone. Such a policy has no other rule, and no object.
func KeptFenceOf(origin ClusterName, service ServiceName) PolicyID {
	return PolicyID{Origin: origin, Namespace: service.Namespace, Name: keptFencePrefix + service.Name}
}

// KeptFence is the inverse of KeptFenceOf; false for any other policy.
func (id PolicyID) KeptFence() (ServiceName, bool) {
	name, kept := strings.CutPrefix(id.Name, keptFencePrefix)
	return ServiceName{Namespace: id.Namespace, Name: name}, kept
}

// Fence is an exporter's statement on a service that has an active cluster. The zero value is that of an
// exporter that may be serving without a lease. See docs/design/adr/0033-one-active-cluster.md.
type Fence struct {
	State FenceState
	// Term numbers the exporter's last claim. Only the exporter with the highest term may serve.
	Term uint64
	// LastHeld is the last term in which it reached FenceHeld. The leases of all lower terms have ended.
	LastHeld uint64
	// Lease bounds the leases that its gateways hold; 0 in FenceClosed.
	Lease time.Duration
	// Promotion is the highest Active.Promotion that it has read. It opens under no lower one.
	Promotion uint32 `json:",omitempty"`
	// Lacks is what it would need to serve. Authors read it; so does the exporter, to tell whether it was serving.
	Lacks FenceLack `json:",omitempty"`
	// Answer is how a pod of the active cluster has last failed the primary check, while none passes.
	Answer string `json:",omitempty"`
}

// FenceLack is what an exporter lacks; empty is nothing. Stored statements may leave it out.
type FenceLack string

// What an exporter can lack.
const (
	// LacksGateway: no gateway is connected to its operator.
	LacksGateway FenceLack = "Gateway"
	// LacksLease: it has gateways, and none of them has taken a lease.
	LacksLease FenceLack = "Lease"
	// LacksPrimary: it may open, and none of its pods has passed the export's primary check yet.
	LacksPrimary FenceLack = "Primary"
)

// FenceState is how far an exporter has come in one term.
type FenceState string

// The states, in the order in which a term passes through them.
const (
	// FenceClaimed: it is the active cluster, and waits for the others to close.
	FenceClaimed FenceState = "Claimed"
	// FenceHeld: the others have closed, or their leases have run out.
	FenceHeld FenceState = "Held"
	// FenceClosed: none of its gateways serves, and none will before a new claim.
	FenceClosed FenceState = "Closed"
)

// IsSet says whether the exporter has acknowledged the fence.
func (f Fence) IsSet() bool { return f.State != "" }

// Supersedes says whether f is a later statement than o, so that o must not be written over it.
func (f Fence) Supersedes(o Fence) bool {
	if !f.IsSet() || !o.IsSet() || f.Term != o.Term {
		return o.IsSet() && f.Term > o.Term
	}
	return f.State != o.State && (f.State == FenceClosed || o.State == FenceClaimed)
}

func (f Fence) String() string { return fmt.Sprintf("fence %s in term %d", f.State, f.Term) }

// ClusterWeight is a cluster's share of new connections, beside the others' weights.
type ClusterWeight struct {
	Cluster ClusterName
	Weight  uint32
}

// NamedClusters are the clusters that the rules name.
func (r *Rules) NamedClusters() []ClusterName {
	out := append([]ClusterName(nil), r.Clusters...)
	for _, w := range r.ClusterWeights {
		out = append(out, w.Cluster)
	}
	if r.Active.IsSet() {
		out = append(out, r.Active.Cluster)
	}
	for i := range r.Callers {
		out = appendNew(out, new(r.Callers[i].Rules()).NamedClusters())
	}
	return out
}

// preferences counts the ways in which the rules say where traffic goes. More than one contradict each other.
func (r *Rules) preferences() (n int) {
	for _, length := range []int{len(r.Regions), len(r.Weights), len(r.Clusters), len(r.ClusterWeights), len(r.Active.Cluster)} {
		n += min(length, 1)
	}
	return n
}

func (v *PolicyVersion) validateClusters() error {
	switch a := v.Active; {
	case v.preferences() > 1:
		return errors.New("policy with more than one of regions, regionWeights, clusters, clusterWeights and active")
	case a.IsSet() && v.Scope != ScopeName:
		return errors.New("policy with an active cluster that does not name its targets")
	case a.IsSet() && (a.Lease < MinActiveLease || a.Lease > MaxActiveLease):
		return fmt.Errorf("policy with a lease of %s, which must lie between %s and %s", a.Lease, MinActiveLease, MaxActiveLease)
	}
	seen := map[ClusterName]bool{}
	for _, c := range v.NamedClusters() {
		if seen[c] {
			return fmt.Errorf("policy that names cluster %s twice", c)
		}
		seen[c] = true
	}
	return nil
}
