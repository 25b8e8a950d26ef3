package federation

import (
	"errors"
	"fmt"
	"time"
)

// Active names the one cluster that may serve a policy's targets. The zero value names none, and fences nothing.
type Active struct {
	Cluster ClusterName
	// Lease is how long the cluster goes on serving without a confirmation by the policy store.
	Lease time.Duration
	// Paused keeps the cluster closed too.
	Paused bool
}

// The default and the bounds of Active.Lease.
const (
	DefaultActiveLease = 30 * time.Second
	MinActiveLease     = 5 * time.Second
	MaxActiveLease     = 10 * time.Minute
)

// IsSet says whether there is an active cluster, paused or not.
func (a Active) IsSet() bool { return a.Cluster != "" }

// Serving is the cluster that may serve; empty while it is paused.
func (a Active) Serving() ClusterName {
	if a.Paused {
		return ""
	}
	return a.Cluster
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
}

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
