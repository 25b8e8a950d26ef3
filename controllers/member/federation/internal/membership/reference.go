package membership

import (
	"cmp"
	"fmt"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// Reference returns status.reference, which tells new clusters where to join. It returns previous while no author cluster's
// address is known, and nil while this cluster waits to be admitted.
func (m Membership) Reference(previous *api.FederationReference, v *reconcile.View, s engine.Settings) *api.FederationReference {
	if m.AwaitsAdmission() {
		return nil
	}
	return cmp.Or(m.referenceOf(v, s), previous)
}

// referenceOf returns the addresses and root CAs of the author clusters that a new cluster can dial to join. It returns nil
// if there are none, or if the federation does not use admissions.
func (m Membership) referenceOf(v *reconcile.View, s engine.Settings) *api.FederationReference {
	var authors []api.ReferencedAuthor
	for _, member := range v.Members {
		founderAdmits := len(v.Authors) == 0 && member.Self && m.state == Founder
		admits := founderAdmits || slices.Contains(v.Authors, member.Name)
		if !admits || member.TrustDomain != federation.ClusterTrustDomain(s.Federation, member.Name) || len(authors) == federation.MaxAuthors {
			continue
		}
		bundle := s.Bundles[member.TrustDomain]
		if a, admitted := v.Admissions[member.Name]; admitted && !member.Self {
			bundle = []byte(a.Bundle)
		}
		author := api.ReferencedAuthor{Cluster: api.ClusterName(member.Name), Addresses: member.JoinAddresses(), Roots: string(rotation.Encode(rotation.Certificates(bundle)...))}
		if len(author.Addresses) > 0 && author.Roots != "" && len(author.Roots) <= rotation.MaxRootsBytes {
			authors = append(authors, author)
		}
	}
	if len(authors) == 0 {
		return nil
	}
	return &api.FederationReference{Authors: authors}
}

// references reports whether r lists cluster as an author with at least one of the given root CAs.
func references(r *api.FederationReference, cluster federation.ClusterName, roots []identity.KeyID) bool {
	return slices.ContainsFunc(r.Authors, func(a api.ReferencedAuthor) bool {
		return string(a.Cluster) == string(cluster) && overlap(rootKeys(a.Roots), roots)
	})
}

func overlap[T comparable](a, b []T) bool {
	return slices.ContainsFunc(a, func(v T) bool { return slices.Contains(b, v) })
}

// SafeToRebuild returns the condition SafeToRebuild, and whether it applies to this cluster. The condition is True if a
// cluster rebuilt from this manifest would not found a second federation. f's status.reference must be current.
func (m Membership) SafeToRebuild(f *api.MeshFederation, v *reconcile.View, s engine.Settings) (safe finding.Finding, applies bool) {
	// A rebuilt founder could start a second federation, unless it uses an external etcd and its spec trusts the other
	// members. In that case it finds them in etcd again.
	mayRefound := m.state == Founder && (s.StoreServerName != "" || trustsNoOther(&f.Spec))
	if f.Status.Reference == nil || !mayRefound && !settings.DeclaresMembers(f) {
		return finding.Finding{}, false
	}
	return m.rebuildFinding(f, v), true
}

func (m Membership) rebuildFinding(f *api.MeshFederation, v *reconcile.View) finding.Finding {
	const remedy = ": put status.reference into spec.reference (the chart's federation.reference)"
	given := f.Spec.Reference
	switch {
	case v.NoNewFence != "":
		return finding.False(api.ReasonVotersUnknown, v.NoNewFence)
	case given == nil && settings.DeclaresMembers(f):
		return finding.False(api.ReasonNoReference, "with this manifest, a new or rebuilt cluster cannot find the federation"+remedy)
	case given == nil:
		return finding.False(api.ReasonNoReference, "with this manifest, a rebuilt cluster would found a second federation"+remedy+", or run `causewayctl upgrade`")
	case m.state == Founder && slices.Contains(v.Authors, v.Self) && !references(given, v.Self, m.roots):
		return finding.False(api.ReasonWrongReference, "spec.reference has no root that this cluster has ever had"+remedy)
	}
	for _, now := range f.Status.Reference.Authors {
		dialable := slices.ContainsFunc(given.Authors, func(a api.ReferencedAuthor) bool {
			return a.Cluster == now.Cluster && overlap(a.Addresses, now.Addresses)
		})
		if settings.DeclaresMembers(f) && (!dialable || !references(given, federation.ClusterName(now.Cluster), rootKeys(now.Roots))) {
			return finding.False(api.ReasonOutdated, fmt.Sprintf("spec.reference lacks the present addresses or root of the author %s%s", now.Cluster, remedy))
		}
	}
	return finding.True(api.ReasonReferenced, "with this manifest, a rebuilt cluster founds no second federation")
}
