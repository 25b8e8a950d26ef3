package invite

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// snapshot is what one redemption or round decides from. Its methods do no I/O.
type snapshot struct {
	view      *reconcile.View
	authority engine.Authority
	owner     *api.MeshFederation
	// builtIn says that the federation has the built-in store, and storeAdmin that this cluster has a CA for it.
	builtIn, storeAdmin bool
}

// current reports whether the view is what the policy store holds now.
func (s snapshot) current() bool { return s.view.StoreSynced && s.view.Store.Connected }

func (s snapshot) member(c federation.ClusterName) (federation.Member, bool) {
	for m := range s.view.Registered() {
		if m.Name == c {
			return m, true
		}
	}
	return federation.Member{}, false
}

// obstacle says why this cluster may not admit others; "" if it may.
func (s snapshot) obstacle() string {
	switch {
	case s.view.NoAuthor:
		return fmt.Sprintf("cluster %s is not an author of the federation, and only authors admit: create the token in one of %v", s.view.Self, s.authority.Authors)
	case s.builtIn && !s.storeAdmin && len(s.view.Authors) == 0:
		return fmt.Sprintf("cluster %s cannot give access to the built-in policy store: create the token in the cluster in which `causewayctl init` ran", s.view.Self)
	case s.builtIn && !s.storeAdmin:
		return fmt.Sprintf("cluster %s has no CA for the built-in policy store yet, which another author's operator issues: try again in a minute, "+
			"check with `causewayctl authors` that the others have it as an author, or create the token in the cluster in which `causewayctl init` ran", s.view.Self)
	}
	return ""
}

// taken says of each name that cannot be admitted why not. An admission by this cluster alone takes
// no name: a new token replaces it.
func (s snapshot) taken() map[federation.ClusterName]string {
	out := map[federation.ClusterName]string{}
	take := func(c federation.ClusterName, by, remedy string) {
		out[c] = fmt.Sprintf("the name %s is taken by %s: choose another name, or %s", c, by, remedy)
	}
	for c, a := range s.view.Admissions {
		if a.Author != s.view.Self {
			take(c, "a cluster that "+string(a.Author)+" has admitted", "give --replace if that cluster is gone")
		}
	}
	for td := range s.authority.Bundles {
		if c, ok := federation.ClusterOfTrustDomain(s.owner.Spec.Federation, td); ok {
			take(c, "the trust bundle for "+string(td), "remove that bundle from every member")
		}
	}
	for _, seed := range s.owner.Spec.Seeds {
		take(federation.ClusterName(seed.Cluster), "a seed", "remove it from spec.seeds of every member")
	}
	for m := range s.view.Registered() {
		take(m.Name, "a member", "first run `causewayctl leave` in that cluster; if it is gone, run `causewayctl token create --replace "+string(m.Name)+"`")
	}
	for c, r := range s.view.Removed {
		out[c] = fmt.Sprintf("the name %s is taken by a cluster that %s has removed, and cannot be used again: choose another name", c, r.Author)
	}
	return out
}

// status is what the CLI and the standbys are told. awaited is that of the last one.
func (s snapshot) status(awaited []federation.ClusterName) tokenstore.Status {
	self, _ := s.member(s.view.Self)
	domain := federation.TrustDomain(s.owner.Spec.TrustDomain)
	out := tokenstore.Status{
		Federation: s.owner.Spec.Federation, ExternalStore: !s.builtIn, Obstacle: s.obstacle(), Taken: s.taken(), Awaited: s.awaited(awaited),
		Holders: s.replaceable(), Charter: s.view.Charter,
		Inviter: jointoken.Inviter{Cluster: s.view.Self, TrustDomain: domain, Bundle: string(rotation.Encode(rotation.Certificates(s.authority.Bundles[domain])...))},
		Admissions: slices.SortedFunc(maps.Values(s.view.Admissions), func(a, b federation.Admission) int {
			return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Cluster, b.Cluster))
		}),
	}
	out.Inviter.Addresses = self.JoinAddresses()
	return out
}

// awaited are the admitted clusters whose registration a restore of the policy store may have lost.
// Their absence does not show that they have left.
func (s snapshot) awaited(before []federation.ClusterName) []federation.ClusterName {
	if s.view.Store.Reason == string(policystore.Rewound) {
		all := slices.Sorted(maps.Keys(s.view.Admissions))
		if founder := s.view.Charter.Founder; founder != "" {
			all = append(all, founder)
		}
		return all
	}
	return slices.DeleteFunc(slices.Clone(before), func(c federation.ClusterName) bool {
		_, registered := s.member(c)
		_, admitted := s.view.Admissions[c]
		return s.current() && (registered || !admitted && c != s.view.Charter.Founder)
	})
}

// welcome is this cluster's static trust, and the charter. What rests on its own admission is left out, so
// that it ends for the newcomer too when this cluster leaves.
func (s snapshot) welcome() join.Welcome {
	w := join.Welcome{Authors: s.authority.Authors, Charter: s.view.Charter, Bundles: map[federation.TrustDomain]string{}}
	for td, pem := range s.authority.Bundles {
		if td != s.view.Admissions[s.view.Self].TrustDomain {
			w.Bundles[td] = string(pem)
		}
	}
	for _, c := range slices.Sorted(maps.Keys(s.authority.Locations)) {
		at := s.authority.Locations[c]
		w.Locations = append(w.Locations, join.Location{Cluster: c, Region: at.Region, Jurisdiction: at.Jurisdiction})
	}
	return w
}
