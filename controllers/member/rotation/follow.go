package rotation

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// Apply adds the saved updates to settings whose bundles are otherwise complete. reader must not cache.
func Apply(ctx context.Context, reader client.Reader, namespace string, f *api.MeshFederation, s *engine.Settings) error {
	saved, err := read[updates](ctx, reader, namespace, ConfigMapUpdates, f)
	if err != nil {
		return err
	}
	s.TrustVersion = saved.version()
	saved.value.apply(f, s)
	return nil
}

func (u updates) apply(f *api.MeshFederation, s *engine.Settings) {
	add := func(td federation.TrustDomain, text []byte) {
		if s.Bundles[td] != nil && len(text) > 0 {
			s.Bundles[td] = slices.Concat(s.Bundles[td], text)
		}
	}
	add(s.TrustDomain, []byte(u.BothRoots))
	add(s.TrustDomain, u.Own.Latest().Marks(s.Cluster))
	for _, cluster := range slices.Sorted(maps.Keys(u.Followed)) {
		switch followed := u.Followed[cluster]; {
		case followed.Origin == rotation.Static || static(f, followed.Domain):
			held := rotation.Certificates(s.Bundles[followed.Domain])
			for _, root := range rotation.Renewals(s.Bundles[followed.Domain], []byte(cmp.Or(followed.Renewed, followed.Roots))) {
				if !slices.ContainsFunc(held, root.Equal) {
					add(followed.Domain, rotation.Encode(root))
				}
			}
			add(followed.Domain, followed.Marks(cluster))
		case followed.Origin != rotation.Invited:
			if s.Rotated == nil {
				s.Rotated = map[federation.ClusterName]engine.RotatedBundle{}
			}
			s.Rotated[cluster] = engine.RotatedBundle{Token: string(followed.Origin), Bundle: string(followed.Bundle(cluster))}
		case s.Bundles[followed.Domain] != nil:
			s.Bundles[followed.Domain] = followed.Bundle(cluster)
		}
	}
}

// static reports whether the MeshFederation itself gives a trust domain its roots.
func static(f *api.MeshFederation, td federation.TrustDomain) bool {
	return f.Spec.TrustDomain == string(td) ||
		slices.ContainsFunc(f.Spec.TrustBundles, func(b api.TrustBundle) bool { return b.TrustDomain == string(td) }) ||
		slices.ContainsFunc(f.Spec.Seeds, func(s api.Seed) bool { return s.Bundle != "" && s.TrustDomain == string(td) })
}

// origin returns the zero update of a cluster, as of where this cluster has its roots from.
func (r *round) origin(cluster federation.ClusterName) rotation.Followed {
	own := federation.ClusterTrustDomain(r.owner.Spec.Federation, cluster)
	registered := federation.TrustDomain("")
	if i := slices.IndexFunc(r.view.Members, func(m reconcile.MemberView) bool { return m.Name == cluster }); i >= 0 {
		registered = r.view.Members[i].TrustDomain
	}
	f := rotation.Followed{Domain: cmp.Or(registered, r.updates.value.Followed[cluster].Domain, own), Origin: rotation.Static}
	switch a, admitted := r.view.Admissions[cluster]; {
	case f.Domain != own || static(r.owner, own):
	case r.deps.Engine.Authority().Bundles[own] != nil:
		f.Origin = rotation.Invited
	case admitted:
		f.Origin = rotation.Origin(a.Token)
	default:
		f.Origin = "" // it is not trusted, or not yet
	}
	return f
}

// follow takes the other clusters' new updates. A registration that this cluster cannot verify offers
// them too: its signer may be under a root that only those updates lead to.
func (r *round) follow() {
	offered := map[federation.ClusterName]rotation.History{}
	for _, p := range r.audience.Peers {
		offered[p.Name] = p.History
	}
	for cluster, text := range r.trust.Unverified {
		s, _ := rotation.ParseStatement(text)
		offered[cluster] = slices.Concat(offered[cluster], s.History)
	}
	u := &r.updates.value
	for cluster, history := range offered {
		if len(history) == 0 {
			continue
		}
		f := r.origin(cluster)
		if f.Origin == "" {
			continue
		}
		if held := u.Followed[cluster]; held.Origin == f.Origin && held.Domain == f.Domain {
			f = held
		}
		if f = f.Follow(r.owner.Spec.Federation, cluster, r.trust.Bundles[f.Domain], history); f.Sequence > 0 {
			if u.Followed == nil {
				u.Followed = map[federation.ClusterName]rotation.Followed{}
			}
			u.Followed[cluster] = f
		}
	}
	// What is held of a cluster outlasts its registration, or its retired keys could register again. It goes
	// only to make room, and only if its trust domain is not trusted any more.
	maps.DeleteFunc(u.Followed, func(cluster federation.ClusterName, f rotation.Followed) bool {
		_, listed := offered[cluster]
		return !listed && r.connected() && r.trust.Bundles[f.Domain] == nil && len(u.Followed) > federation.MaxAdmissions
	})
	if len(u.Own) == 0 {
		u.Own = r.registered.History // the ConfigMap was lost
	}
}

// gateways is what this cluster's connected gateways report together.
type gateways struct {
	// current: all hold the bundles in force.
	current bool
	tunnels bool
	keys    []identity.KeyID
}

func (r *round) lookAtGateways() gateways {
	g, digest := gateways{current: true}, identity.Digest(r.trust.Bundles)
	for _, one := range r.view.Gateways {
		if one.Connected {
			g.current = g.current && one.Trust.Bundles == digest
			g.tunnels = g.tunnels || one.Trust.RetiringTunnels > 0
			g.keys = append(g.keys, identity.KeyID(one.Trust.Key))
		}
	}
	// Gateways that have not found a new leader yet still carry traffic. Only those that are gone may be ignored.
	for _, one := range r.view.Gateways {
		g.current = g.current && (one.Connected || one.Gone > gatewayGrace)
	}
	g.current = g.current && len(r.view.Gateways) > 0
	return g
}

// receipts answer the rotations under way. Until the gateways have caught up, the last ones stand.
func (r *round) receipts() map[federation.ClusterName]rotation.Receipt {
	if !r.gateways.current {
		return r.registered.Receipts
	}
	out := map[federation.ClusterName]rotation.Receipt{}
	for _, p := range r.audience.Peers {
		if p.Phase.Ended() || p.Kind.OfStore() {
			continue
		}
		roots := rotation.KeysOf(rotation.Certificates(r.trust.Bundles[p.Domain]))
		out[p.Name] = rotation.Receipt{
			Sequence: r.updates.value.Followed[p.Name].Sequence, Roots: roots[:min(len(roots), rotation.MaxKeys)],
			Static: r.origin(p.Name).Origin == rotation.Static, Tunnels: r.gateways.tunnels,
		}
	}
	return out
}
