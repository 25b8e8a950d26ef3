package federation

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/internal/founding"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/rotation"
)

// role is how a cluster comes to be in its federation.
type role int

const (
	// byTrust is a member that the others trust by their settings.
	byTrust role = iota
	// founder is trusted by the clusters that it admits.
	founder
	// newcomer needs an admission, or has one.
	newcomer
	// secondFounder is set up to found a federation that exists already. It stays out of every policy store.
	secondFounder
)

// origin is what a cluster's role follows from.
type origin struct {
	// record is nil unless the cluster has founded this federation.
	record *founding.Record
	store  builtinstore.Config
	// admitted says that it has redeemed a token, and restored that it was made from a founder's backup.
	admitted, restored bool
	// returns says that the cluster has the root in its reference, and an etcd of the user's, which has outlived it.
	returns bool
}

func declares(f *api.MeshFederation) bool { return len(f.Spec.Members) > 0 }

// roleOf decides. A manifest with members or a reference never makes a founder by itself.
func roleOf(f *api.MeshFederation, o origin) role {
	waited := meta.FindStatusCondition(f.Status.Conditions, api.ConditionJoined) != nil
	running, told := f.Status.MemberCount > 0 && !waited, f.Annotations[api.AnnotationFound] == string(f.UID)
	switch reference := f.Spec.Reference; {
	case o.admitted || f.Spec.Join != nil && !declares(f):
		return newcomer
	case !declares(f) && !foundingSpec(f):
		return byTrust
	case reference == nil && waited && !told && (o.record != nil || !declares(f)):
		return secondFounder // an older manifest has come back
	case o.record != nil && reference != nil && !o.record.Joined && !references(reference, o.record.Cluster, o.record.Roots):
		return secondFounder // a wrong reference stops no founder on which others depend
	case o.record != nil || o.restored || o.returns || running && foundingSpec(f):
		return founder
	case running:
		return byTrust
	case !declares(f) && reference != nil:
		return secondFounder
	case !declares(f) || reference == nil && told && mayFound(f, o.store):
		return founder
	}
	return newcomer
}

// foundingSpec reports whether a spec is a founder's: the cluster has a trust domain of its own, and is a named author or
// trusts no other domain.
func foundingSpec(f *api.MeshFederation) bool {
	spec := &f.Spec
	if spec.TrustDomain != string(federation.ClusterTrustDomain(spec.Federation, federation.ClusterName(spec.Cluster.Name))) {
		return false
	}
	if spec.Authority != nil && len(spec.Authority.Authors) > 0 {
		return slices.Contains(spec.Authority.Authors, api.ClusterName(spec.Cluster.Name))
	}
	return trustsNoOther(spec)
}

// trustsNoOther reports whether a spec gives no other trust domain its roots.
func trustsNoOther(spec *api.MeshFederationSpec) bool {
	return !slices.ContainsFunc(spec.TrustBundles, func(b api.TrustBundle) bool { return b.TrustDomain != spec.TrustDomain }) &&
		!slices.ContainsFunc(spec.Seeds, func(s api.Seed) bool { return s.Bundle != "" })
}

// mayFound reports whether a cluster is declared as an author, and has a policy store.
func mayFound(f *api.MeshFederation, store builtinstore.Config) bool {
	return (store.Role != "" || len(f.Spec.PolicyStore.Endpoints) > 0) && slices.ContainsFunc(f.Spec.Members, func(m api.DeclaredMember) bool {
		return string(m.Name) == f.Spec.Cluster.Name && m.Author && !m.Replace && !m.Removed
	})
}

// assume finds the cluster's role, and adds what follows from it to s.
func (c *Controller) assume(ctx context.Context, f *api.MeshFederation, s *engine.Settings) (o origin, err error) {
	if o, err = c.origin(ctx, f); err != nil {
		return o, err
	}
	o.returns = !declares(f) && o.store.Role == "" && f.Spec.Reference != nil && references(f.Spec.Reference, s.Cluster, rootKeys(string(s.Bundles[s.TrustDomain])))
	if c.kept.role = roleOf(f, o); c.kept.role != founder {
		return o, nil
	}
	if declares(f) && len(s.Authors) == 0 {
		if s.Authors = []federation.ClusterName{s.Cluster}; o.record != nil {
			s.Authors = o.record.Authors
		}
	}
	if o.restored && o.record != nil { // no manifest from before the restore has the original's ID
		s.InstanceID = cmp.Or(f.Spec.Cluster.InstanceID, o.record.InstanceID)
	}
	// Nobody has admitted a founder, so it states its own location. A list of authors that names only itself, as `init`
	// writes it, is where the charter starts from, and no setting.
	locate(s, s.Cluster, federation.Location{Region: s.Region, Jurisdiction: s.Jurisdiction})
	s.Initial.Founder = slices.Contains(s.Authors, s.Cluster)
	s.Initial.Authors = s.Initial.Founder && (len(s.Authors) == 1 || f.Spec.Authority == nil || len(f.Spec.Authority.Authors) == 0)
	s.UnknownVoters, err = c.unknownVoters(ctx, o.store)
	return o, err
}

func (c *Controller) origin(ctx context.Context, f *api.MeshFederation) (o origin, err error) {
	if f.Spec.Join != nil || declares(f) {
		if _, err := c.membershipSecret(ctx, f); err != nil {
			return o, err
		}
		o.admitted = c.kept.membership != nil
	}
	if o.admitted || !declares(f) && (f.Spec.Join != nil || !foundingSpec(f)) {
		return o, nil
	}
	if o.record, err = founding.Read(ctx, c.reader, c.namespace); err != nil {
		return o, err
	}
	if r := o.record; r != nil && (r.Federation != f.Spec.Federation || string(r.Cluster) != f.Spec.Cluster.Name) {
		o.record = nil
	}
	restore, err := builtinstore.ReadRestore(ctx, c.reader, c.namespace)
	if err != nil {
		return o, err
	}
	o.restored = !restore.Backup.IsZero()
	o.store, err = builtinstore.ReadConfig(ctx, c.reader, c.namespace)
	return o, err
}

// unknownVoters are the clusters that a founder's values name as voters, and that it has not enrolled.
func (c *Controller) unknownVoters(ctx context.Context, store builtinstore.Config) ([]federation.ClusterName, error) {
	if len(store.Members) == 0 {
		return nil, nil
	}
	enrolled, err := builtinstore.Enrolled(ctx, c.reader, c.namespace)
	return slices.DeleteFunc(slices.Clone(store.Members), func(name federation.ClusterName) bool { return slices.Contains(enrolled, name) }), err
}

// recordFounding keeps a founder's record, from when it has an identity.
func (c *Controller) recordFounding(ctx context.Context, f *api.MeshFederation, s *engine.Settings, was *founding.Record) error {
	if c.kept.role != founder || s.CertPEM == nil {
		return nil
	}
	next := founding.Record{Federation: s.Federation, Cluster: s.Cluster, InstanceID: s.InstanceID, Authors: s.Authors, Joined: f.Status.MemberCount > 1}
	if was != nil {
		next.Roots, next.Joined = was.Roots, next.Joined || was.Joined
	}
	next.Roots = slices.Compact(slices.Sorted(slices.Values(slices.Concat(next.Roots, rootKeys(string(s.Bundles[s.TrustDomain]))))))
	if c.kept.roots = next.Roots; reflect.DeepEqual(was, &next) {
		return nil
	}
	return founding.Write(ctx, c.client, c.namespace, next)
}

func rootKeys(pem string) []identity.KeyID {
	return rotation.KeysOf(rotation.Certificates([]byte(pem)))
}

func foundCommand(f *api.MeshFederation) string {
	return fmt.Sprintf("kubectl annotate meshfederation %s --overwrite %s=%s", f.Name, api.AnnotationFound, f.UID)
}

func alreadyFounded(f *api.MeshFederation) finding {
	return finding{reason: api.ReasonAlreadyFounded, message: fmt.Sprintf("a manifest has shown that federation %s exists, and this cluster has not founded it, so it founds no second one. "+
		"Uninstall Causeway here, and delete its namespace with the store's volume. Then join in place of the old %s, with `replace: true` in spec.members or with `causewayctl token create --replace`. "+
		"If no other author is left, run `causewayctl init --restore`. Only if that federation is gone for good, remove spec.reference, and run: %s", f.Spec.Federation, f.Spec.Cluster.Name, foundCommand(f))}
}

// noReference is what a newcomer without a reference waits for.
func noReference(f *api.MeshFederation, store builtinstore.Config) finding {
	message := "this cluster does not know where its federation is: put status.reference of a member into spec.reference (the chart's federation.reference)"
	if mayFound(f, store) {
		message += fmt.Sprintf(". Only if federation %s does not exist yet, found it, in one cluster: %s", f.Spec.Federation, foundCommand(f))
	} else if f.Annotations[api.AnnotationFound] != "" {
		message += ". It cannot found one: that needs an entry in spec.members with author and voter, and without replace"
	}
	return finding{reason: api.ReasonNoReference, message: message}
}
