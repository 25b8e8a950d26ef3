package membership

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/controllers/member/founding"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// founder is what a Founder adds to the engine's settings.
type founder struct {
	instanceID string
	authors    []federation.ClusterName
	// pinnedAuthors is true if the spec names several clusters as policy authors. Otherwise authors is only the initial
	// list, which the federation's charter may change later.
	pinnedAuthors bool
	unknownVoters []federation.ClusterName
}

func founderOf(f *api.MeshFederation, s *engine.Settings, o origin) founder {
	out := founder{instanceID: s.InstanceID, authors: s.Authors, pinnedAuthors: len(s.Authors) > 1}
	if settings.DeclaresMembers(f) && len(s.Authors) == 0 {
		out.authors = []federation.ClusterName{s.Cluster}
		if o.record != nil {
			out.authors = o.record.Authors
		}
	}
	if o.restored && o.record != nil { // a manifest from before the restore lacks the original cluster's ID
		out.instanceID = cmp.Or(f.Spec.Cluster.InstanceID, o.record.InstanceID)
	}
	return out
}

func (f founder) apply(s *engine.Settings) {
	s.InstanceID, s.Authors, s.UnknownVoters = f.instanceID, f.authors, f.unknownVoters
	s.Initial.Founder = slices.Contains(f.authors, s.Cluster)
	s.Initial.Authors = s.Initial.Founder && !f.pinnedAuthors
	// A cluster's location normally comes from its admission. The founder has no admission, so it sets its own location.
	locate(s, s.Cluster, federation.Location{Region: s.Region, Jurisdiction: s.Jurisdiction})
}

// unknownVoters returns the clusters that the founder's Helm values list as voters of the built-in store, but that are not enrolled in it.
func (d *Driver) unknownVoters(ctx context.Context, store builtinstore.Config) ([]federation.ClusterName, error) {
	if len(store.Members) == 0 {
		return nil, nil
	}
	enrolled, err := builtinstore.Enrolled(ctx, d.Reader, d.Namespace)
	return slices.DeleteFunc(slices.Clone(store.Members), func(name federation.ClusterName) bool { return slices.Contains(enrolled, name) }), err
}

// recordFounding writes the founder's record if it has changed. The record keeps every root that the cluster has had.
func (d *Driver) recordFounding(ctx context.Context, f *api.MeshFederation, s *engine.Settings, m Membership) error {
	was := m.origin.record
	next := founding.Record{Federation: s.Federation, Cluster: s.Cluster, InstanceID: m.founder.instanceID, Authors: m.founder.authors, Joined: f.Status.MemberCount > 1}
	if was != nil {
		next.Roots, next.Joined = was.Roots, next.Joined || was.Joined
	}
	next.Roots = slices.Compact(slices.Sorted(slices.Values(slices.Concat(next.Roots, ownRoots(s)))))
	if d.roots = next.Roots; reflect.DeepEqual(was, &next) {
		return nil
	}
	return founding.Write(ctx, d.Client, d.Namespace, next)
}

func ownRoots(s *engine.Settings) []identity.KeyID { return rootKeys(string(s.Bundles[s.TrustDomain])) }

func rootKeys(pem string) []identity.KeyID {
	return rotation.KeysOf(rotation.Certificates([]byte(pem)))
}

func foundCommand(f *api.MeshFederation) string {
	return fmt.Sprintf("kubectl annotate meshfederation %s --overwrite %s=%s", f.Name, api.AnnotationFound, f.UID)
}

func alreadyFounded(f *api.MeshFederation) finding.Finding {
	return finding.False(api.ReasonAlreadyFounded, fmt.Sprintf("a manifest has shown that federation %s exists, and this cluster has not founded it, so it founds no second one. "+
		"Uninstall Causeway here, and delete its namespace with the store's volume. Then join in place of the old %s, with `replace: true` in spec.members or with `causewayctl token create --replace`. "+
		"If no other author is left, run `causewayctl init --restore`. Only if that federation is gone for good, remove spec.reference, and run: %s", f.Spec.Federation, f.Spec.Cluster.Name, foundCommand(f)))
}

// noReference is the condition Joined of a newcomer that lacks spec.reference.
func noReference(f *api.MeshFederation, store builtinstore.Config) finding.Finding {
	message := "this cluster does not know where its federation is: put status.reference of a member into spec.reference (the chart's federation.reference)"
	if mayFound(f, store) {
		message += fmt.Sprintf(". Only if federation %s does not exist yet, found it, in one cluster: %s", f.Spec.Federation, foundCommand(f))
	} else if f.Annotations[api.AnnotationFound] != "" {
		message += ". It cannot found one: that needs an entry in spec.members with author and voter, and without replace"
	}
	return finding.False(api.ReasonNoReference, message)
}
