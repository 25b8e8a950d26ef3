package federation

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/rotation"
)

// referenceOf returns the authors that a newcomer can dial; nil if there is none, or if members are not admitted.
func (c *Controller) referenceOf(v *engine.View, s engine.Settings) *api.FederationReference {
	var authors []api.ReferencedAuthor
	for _, m := range v.Members {
		admits := slices.Contains(v.Authors, m.Name) || len(v.Authors) == 0 && m.Self && c.kept.role == founder
		if !admits || m.TrustDomain != federation.ClusterTrustDomain(s.Federation, m.Name) || len(authors) == federation.MaxAuthors {
			continue
		}
		bundle := s.Bundles[m.TrustDomain]
		if a, admitted := v.Admissions[m.Name]; admitted && !m.Self {
			bundle = []byte(a.Bundle)
		}
		author := api.ReferencedAuthor{Cluster: api.ClusterName(m.Name), Addresses: m.JoinAddresses(), Roots: string(rotation.Encode(rotation.Certificates(bundle)...))}
		if len(author.Addresses) > 0 && author.Roots != "" && len(author.Roots) <= rotation.MaxRootsBytes {
			authors = append(authors, author)
		}
	}
	if len(authors) == 0 {
		return nil
	}
	return &api.FederationReference{Authors: authors}
}

// references reports whether a reference gives a cluster one of these roots.
func references(r *api.FederationReference, cluster federation.ClusterName, roots []identity.KeyID) bool {
	return slices.ContainsFunc(r.Authors, func(a api.ReferencedAuthor) bool {
		return string(a.Cluster) == string(cluster) && overlap(rootKeys(a.Roots), roots)
	})
}

func overlap[T comparable](a, b []T) bool {
	return slices.ContainsFunc(a, func(v T) bool { return slices.Contains(b, v) })
}

// reference writes status.reference and the condition SafeToRebuild.
func (c *Controller) reference(f *api.MeshFederation, v *engine.View, s engine.Settings) {
	if c.awaitsAdmission() {
		f.Status.Reference = nil
	} else {
		f.Status.Reference = cmp.Or(c.referenceOf(v, s), f.Status.Reference)
	}
	// An author that trusts the others by its settings finds them in the user's etcd again.
	mayRefound := c.kept.role == founder && (s.StoreServerName != "" || trustsNoOther(&f.Spec))
	if f.Status.Reference == nil || !mayRefound && !declares(f) {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionSafeToRebuild)
		return
	}
	c.rebuildFinding(f, v).write(f, api.ConditionSafeToRebuild)
}

func (c *Controller) rebuildFinding(f *api.MeshFederation, v *engine.View) finding {
	const remedy = ": put status.reference into spec.reference (the chart's federation.reference)"
	given := f.Spec.Reference
	switch {
	case v.NoNewFence != "":
		return finding{reason: api.ReasonVotersUnknown, message: v.NoNewFence}
	case given == nil && declares(f):
		return finding{reason: api.ReasonNoReference, message: "with this manifest, a new or rebuilt cluster cannot find the federation" + remedy}
	case given == nil:
		return finding{reason: api.ReasonNoReference, message: "with this manifest, a rebuilt cluster would found a second federation" + remedy + ", or run `causewayctl upgrade`"}
	case c.kept.role == founder && slices.Contains(v.Authors, v.Self) && !references(given, v.Self, c.kept.roots):
		return finding{reason: api.ReasonWrongReference, message: "spec.reference has no root that this cluster has ever had" + remedy}
	}
	for _, now := range f.Status.Reference.Authors {
		dialable := slices.ContainsFunc(given.Authors, func(a api.ReferencedAuthor) bool {
			return a.Cluster == now.Cluster && overlap(a.Addresses, now.Addresses)
		})
		if declares(f) && (!dialable || !references(given, federation.ClusterName(now.Cluster), rootKeys(now.Roots))) {
			return finding{reason: api.ReasonOutdated, message: fmt.Sprintf("spec.reference lacks the present addresses or root of the author %s%s", now.Cluster, remedy)}
		}
	}
	return finding{ok: true, reason: api.ReasonReferenced, message: "with this manifest, a rebuilt cluster founds no second federation"}
}
