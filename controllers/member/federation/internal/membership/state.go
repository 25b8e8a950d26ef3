package membership

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/settings"
	"github.com/causeway-mesh/causeway/controllers/member/founding"
	"github.com/causeway-mesh/causeway/federation"
)

// State is how a cluster belongs to its federation.
type State int

const (
	// MemberByTrust needs no admission: the other members' own settings make them trust it.
	MemberByTrust State = iota
	// Founder has started the federation. The clusters that it admits trust it.
	Founder
	// Newcomer joins by being admitted by an existing member. It keeps this state after the admission.
	Newcomer
	// SecondFounder is set up to found a federation that exists already. It stays out of every policy store.
	SecondFounder
)

// origin is what objects other than the MeshFederation say about the cluster's past.
type origin struct {
	// record is nil unless the cluster has founded this federation.
	record *founding.Record
	store  builtinstore.Config
	// admitted is true if the cluster has joined, with a token or with the secret for its entry in spec.members.
	admitted bool
	// restored is true if the cluster was made from a founder's backup.
	restored bool
	// returns is true for a reinstalled founder whose external etcd has survived. It is recognized by spec.reference listing
	// the cluster's current root CA.
	returns bool
}

// facts are all that the State depends on.
type facts struct {
	hasJoin      bool // spec.join is set
	hasMembers   bool // spec.members is not empty
	hasReference bool // spec.reference is set
	founderSpec  bool // see foundingSpec
	mayFound     bool // see mayFound
	toldToFound  bool // the annotation api.AnnotationFound has this object's UID

	waited     bool // the status has the condition Joined, so the last state was Newcomer or SecondFounder
	sawMembers bool // the status counts members, so the cluster has read a policy store

	admitted         bool // see origin
	recovered        bool // a founder was restored or has returned; see origin
	recorded         bool // the cluster has a founder's record
	othersJoined     bool // the record says that another cluster has been a member
	foreignReference bool // spec.reference gives this cluster none of the record's roots
}

func factsOf(f *api.MeshFederation, o origin) facts {
	is := facts{
		hasJoin:      f.Spec.Join != nil,
		hasMembers:   settings.DeclaresMembers(f),
		hasReference: f.Spec.Reference != nil,
		founderSpec:  foundingSpec(f),
		mayFound:     mayFound(f, o.store),
		toldToFound:  f.Annotations[api.AnnotationFound] == string(f.UID),
		waited:       meta.FindStatusCondition(f.Status.Conditions, api.ConditionJoined) != nil,
		sawMembers:   f.Status.MemberCount > 0,
		admitted:     o.admitted,
		recovered:    o.restored || o.returns,
	}
	if r := o.record; r != nil {
		is.recorded, is.othersJoined = true, r.Joined
		is.foreignReference = is.hasReference && !references(f.Spec.Reference, r.Cluster, r.Roots)
	}
	return is
}

// decide returns the cluster's State, following the diagram in the package comment.
func decide(f facts) State {
	switch {
	case f.admitted, f.hasJoin && !f.hasMembers:
		return Newcomer
	case !f.hasMembers && !f.founderSpec:
		return MemberByTrust
	case f.foundedElsewhere():
		return SecondFounder
	case f.foundedHere():
		return Founder
	case f.running():
		return MemberByTrust
	case !f.hasMembers && f.hasReference:
		return SecondFounder
	case !f.hasMembers:
		return Founder
	case !f.hasReference && f.toldToFound && f.mayFound:
		return Founder
	}
	return Newcomer
}

// foundedElsewhere reports whether this or an earlier manifest has shown that another cluster is the founder.
func (f facts) foundedElsewhere() bool {
	if f.hasReference {
		return f.foreignReference && !f.othersJoined // invariant 2
	}
	// Rolling back to a manifest without a reference must not turn a waiting cluster into a founder.
	wouldFound := f.recorded || !f.hasMembers
	return wouldFound && f.waited && !f.toldToFound
}

// foundedHere reports whether this cluster founded the federation. A founder's stored state may lack the founding.Record, so a running
// member with a founder's spec counts too.
func (f facts) foundedHere() bool {
	unrecorded := f.running() && f.founderSpec
	return f.recorded || f.recovered || unrecorded
}

// running reports whether the cluster is a member already, without having needed an admission.
func (f facts) running() bool { return f.sawMembers && !f.waited }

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

// trustsNoOther reports whether spec has no root CAs for another trust domain, and none in its seeds.
func trustsNoOther(spec *api.MeshFederationSpec) bool {
	return !slices.ContainsFunc(spec.TrustBundles, func(b api.TrustBundle) bool { return b.TrustDomain != spec.TrustDomain }) &&
		!slices.ContainsFunc(spec.Seeds, func(s api.Seed) bool { return s.Bundle != "" })
}

// mayFound reports whether a cluster is declared as an author, and has a policy store.
func mayFound(f *api.MeshFederation, store builtinstore.Config) bool {
	hasStore := store.Role != "" || len(f.Spec.PolicyStore.Endpoints) > 0
	return hasStore && slices.ContainsFunc(f.Spec.Members, func(m api.DeclaredMember) bool {
		original := !m.Replace && !m.Removed
		return string(m.Name) == f.Spec.Cluster.Name && m.Author && original
	})
}
