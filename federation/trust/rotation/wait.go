package rotation

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Peer is another member, as the rotating cluster sees it.
type Peer struct {
	Name   federation.ClusterName
	Domain federation.TrustDomain
	// Live is false for a member that neither reaches the store nor answers on a gateway.
	Live bool
	Statement
}

// Obstacle is why a rotation does not go on.
type Obstacle struct {
	Message string `json:"message"`
	// Refusal says that going on would lock somebody out, and that only a person can change that.
	Refusal bool `json:"refusal,omitempty"`
}

// Wait is an obstacle that ends by itself, or with the user's next step.
func Wait(format string, args ...any) Obstacle {
	return Obstacle{Message: fmt.Sprintf(format, args...)}
}

// Refuse is an obstacle with Refusal set.
func Refuse(format string, args ...any) Obstacle {
	return Obstacle{Message: fmt.Sprintf(format, args...), Refusal: true}
}

// Audience is the members that a cluster's rotation concerns.
type Audience struct {
	Self   federation.ClusterName
	Domain federation.TrustDomain
	Peers  []Peer
}

// HasRoot returns who would be locked out if the cluster used root now. A member that is away catches up
// from the history, unless it shares the trust domain.
func (a Audience) HasRoot(root identity.KeyID) (out []Obstacle) {
	for _, p := range a.Peers {
		r, answered := p.Receipts[a.Self]
		switch shared := p.Domain == a.Domain; {
		case !p.Live && !shared:
		case slices.Contains(r.Roots, root):
		case shared:
			out = append(out, Wait("%s shares the trust domain and does not have the new root: run `causewayctl trust rotate root` there too, for the same root", p.Name))
		case answered && r.Static:
			out = append(out, Refuse("%s has fixed roots for %s, and would be locked out: add the new root (`causewayctl trust status -o json`, rotation.roots) to its spec.trustBundles beside the one in use, "+
				"or remove that entry if this cluster joined by token", p.Name, a.Domain))
		default:
			out = append(out, Wait("%s has not confirmed the new root", p.Name))
		}
	}
	return out
}

// UsesRoot returns a member of the same trust domain that has certificates under root, or is getting them.
func (a Audience) UsesRoot(root identity.KeyID) (peer federation.ClusterName, uses bool) {
	for _, p := range a.Peers {
		if p.Domain == a.Domain && (p.Root == root || p.Kind == Root && p.Phase == Activate) {
			return p.Name, true
		}
	}
	return "", false
}

// HasUpdate returns the live members that lack an update.
func (a Audience) HasUpdate(sequence uint64) (out []Obstacle) {
	for _, p := range a.Peers {
		if p.Live && p.Receipts[a.Self].Sequence < sequence {
			out = append(out, Wait("%s has not confirmed the update", p.Name))
		}
	}
	return out
}

// Drained returns the live members with tunnels that depend on a retiring key.
func (a Audience) Drained() (out []Obstacle) {
	for _, p := range a.Peers {
		if p.Live && p.Receipts[a.Self].Tunnels {
			out = append(out, Wait("%s has open tunnels under the old key", p.Name))
		}
	}
	return out
}

// LeftRoots returns the members of the same trust domain that still depend on one of the old roots, or do not say.
func (a Audience) LeftRoots(old []identity.KeyID) (out []Obstacle) {
	for _, p := range a.Peers {
		if p.Domain == a.Domain && (p.Root == "" || slices.Contains(old, p.Root) || p.Kind == Root && p.Phase != Retire) {
			out = append(out, Wait("%s shares the trust domain and still uses the old root", p.Name))
		}
	}
	return out
}

// AtStore returns the members whose receipt for the store does not satisfy ok; lacks says what is missing.
// Every member counts, because one that is away could not reach the store again.
func (a Audience) AtStore(ok func(StoreReceipt) bool, lacks string) (out []Obstacle) {
	for _, p := range a.Peers {
		switch {
		case p.Store != nil && ok(*p.Store):
		case !p.Live:
			out = append(out, Wait("%s is away, and would be locked out of the store: bring it back, or remove it from the federation", p.Name))
		default:
			out = append(out, Wait("%s %s", p.Name, lacks))
		}
	}
	return out
}
