package kept

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// Service is what the policy store has about one service.
type Service struct {
	Name    federation.ServiceName
	Exports []federation.Export
	// Shared is sorted by cluster.
	Shared   []access.Shared
	Policies *Policies
	Members  map[federation.ClusterName]federation.Member
	Revoked  []federation.Revocation
}

// Local is what one cluster knows of its own objects for a service.
type Local struct {
	Cluster federation.ClusterName
	// Export is the UID of its ServiceExport; empty if it has none, or that is being deleted.
	Export string
	// Published says that the export is in the policy store, or is about to be written.
	Published bool
	// Forbidden says that the cluster may not export from the namespace, so that its copies would count for nothing.
	Forbidden bool
	// Isolation says whether a NetworkPolicy isolates the export's pods.
	Isolation Isolation
	// Access are its enforced AccessPolicies for the service, unless AccessUnread is set.
	Access       []access.Policy
	AccessUnread bool
	// OtherAccess names the namespace's other AccessPolicies: those in mode Audit, and those for other services.
	OtherAccess []string
	// Routing are the routing policies in force in the cluster that may select the service.
	Routing []*federation.Policy
	// Swept has the Order of each of its routing policies that was still in the store after its object had gone.
	// Nobody knows what else went with that object.
	Swept []uint64

	// Losses matter only while Service.NeedsLosses holds.
	Losses
	// Waited is how long the same rules have been without their objects. After Delay, the deletion counts as deliberate.
	Waited, Delay time.Duration

	// recent are the AccessPolicies that were deleted within the last Delay. Service.Remember sets it, and the next field.
	recent []access.Policy
	// briefIsolation says that the isolation in the cluster's word has lasted for less than Delay.
	briefIsolation bool
}

// Losses are the accidents that delete policies. NamespaceGone includes a namespace that is terminating.
type Losses struct{ NamespaceGone, AccessKindGone, RoutingKindGone bool }

// Isolation is what is known of the NetworkPolicies of an export's pods.
type Isolation uint8

// The values of Isolation.
const (
	IsolationUnknown Isolation = iota
	NotIsolated
	Isolated
)

const (
	// DefaultDelay is the usual Local.Delay. It is the time that a tool has between deleting a policy and deleting the export.
	DefaultDelay = 45 * time.Second
	// MinDelay is the wait where no other cluster's export depends on it: before the origin opens its own export,
	// and before an author without an export lifts a residency rule.
	MinDelay = 2 * time.Second
)

const (
	// compactLevel is the first protocol level that reads a compact access.Shared.
	compactLevel federation.Level = 11
	// compactBytes is the size of policies from which a value is compact.
	compactBytes = 2 << 10
)

// unknownExport stands for the UID of a ServiceExport that has gone before its cluster wrote it down.
const unknownExport = "unknown"

// SharedBy returns what a cluster has told, which is empty if it has told nothing.
func (s *Service) SharedBy(cluster federation.ClusterName) *access.Shared {
	for i := range s.Shared {
		if s.Shared[i].Cluster == cluster {
			return &s.Shared[i]
		}
	}
	return &access.Shared{}
}

// Deleted names the rules whose objects a cluster has deleted, and about which it has yet to decide; empty is none.
func (s *Service) Deleted(l *Local) string {
	names := s.deletedAccess(l)
	for _, c := range s.residencies() {
		if c.deleted && !c.Retired && c.Source.Origin == l.Cluster {
			names = append(names, fmt.Sprint(c.Source.Name, "@", c.Order))
		}
	}
	return strings.Join(names, ",")
}

// NeedsLosses says whether Next depends on l.Losses.
func (s *Service) NeedsLosses(l *Local) bool {
	return s.Deleted(l) != "" || s.beginsIsolation(l)
}

// Next returns what a cluster has to tell from now on. It begins to share rules only while it publishes an export.
func (s *Service) Next(l *Local) access.Shared {
	was, unpublished := s.SharedBy(l.Cluster), l.Export != "" && !l.Published && !l.Forbidden
	if s.export(l.Cluster) != nil && !l.Published { // it is about to be withdrawn, and what binds it must be shared before
		was, l = new(*was), new(*l)
		was.Export, l.Published = cmp.Or(was.Export, l.Export, unknownExport), true
	}
	next := access.Shared{Cluster: l.Cluster, Service: s.Name, Export: cmp.Or(l.Export, was.Export), Unpublished: unpublished}
	s.nextAccess(l, was, &next)
	s.nextResidencies(l, was, &next)
	if len(access.Encoded(next.Policies))+len(access.Encoded(next.Kept)) >= compactBytes {
		next.Compact = true
		for _, m := range s.Members {
			next.Compact = next.Compact && m.Level >= compactLevel
		}
	}
	return next
}

// exported says whether any cluster exports the service, as far as this one knows.
func (s *Service) exported(l *Local) bool {
	return l.Export != "" || len(s.Exports) > 0 || slices.ContainsFunc(s.Shared, func(o access.Shared) bool { return o.Unpublished && o.Cluster != l.Cluster })
}

// copying says whether a cluster keeps copies: while it has a ServiceExport, and afterwards, if it has some, while any cluster exports.
func (s *Service) copying(l *Local, hasCopies bool) bool {
	return l.Published || !l.Forbidden && (l.Export != "" || hasCopies && s.exported(l))
}

// exportStays says whether a cluster has the ServiceExport that it had when it last wrote, or has never had one.
func exportStays(l *Local, was *access.Shared) bool {
	return !l.NamespaceGone && (was.Export == "" || was.Export == l.Export)
}

// Rule is a kept rule, for people.
type Rule struct {
	// ID and Order are what revokes it. Order is a digest of its content.
	ID    federation.PolicyID
	Order uint64
	// Says is its content in words, and Residency says whether it is a residency rule.
	Says      string
	Residency bool
}

// Rules lists the kept rules that bind the service.
func (s *Service) Rules() (out []Rule) {
	for _, r := range s.accessRules() {
		if r.kept {
			out = append(out, Rule{ID: federation.KeptAccessOf(r.owner, s.Name), Order: r.digest(), Says: r.words()})
		}
	}
	for _, c := range s.residencies() {
		says := strings.Join(c.Residency.Words(), "; ") + ", from " + c.Source.Name
		out = append(out, Rule{ID: federation.KeptResidencyOf(c.Source.Origin, s.Name), Order: residencyDigest(&c.ResidencyCopy), Says: says, Residency: true})
	}
	return out
}

// revokes says whether an author has ended a kept rule. digest is called only if a revocation has the rule's name.
func (s *Service) revokes(id federation.PolicyID, digest func() uint64) bool {
	return slices.ContainsFunc(s.Revoked, func(r federation.Revocation) bool { return r.ID() == id && r.Order == digest() })
}

// digestOf fits into a JSON number.
func digestOf(content []byte) uint64 {
	sum := sha256.Sum256(content)
	return binary.BigEndian.Uint64(sum[:]) >> 12
}

// Without returns what clusters have told, without the rules of those that may not export the service, and without the
// copies of such rules. Their word on their own RoutingPolicies stays. It is the list itself if nothing is left out.
func Without(all []access.Shared, forbidden func(federation.ClusterName) bool) (out []access.Shared) {
	ofForbidden := func(c federation.ResidencyCopy) bool {
		return onExport(&c) && forbidden(c.Source.Origin) || c.Labelled != "" && forbidden(c.Labelled)
	}
	if !slices.ContainsFunc(all, func(s access.Shared) bool {
		return forbidden(s.Cluster) || slices.ContainsFunc(access.Owners(s.Kept), forbidden) || slices.ContainsFunc(s.Residencies, ofForbidden)
	}) {
		return all
	}
	for _, shared := range all {
		if forbidden(shared.Cluster) {
			if len(shared.Deletions) > 0 {
				out = append(out, access.Shared{Cluster: shared.Cluster, Service: shared.Service, Export: shared.Export, Deletions: shared.Deletions})
			}
			continue
		}
		var inherited []access.Inherited
		for _, one := range shared.Kept {
			if one.Owners = slices.DeleteFunc(slices.Clone(one.Owners), forbidden); len(one.Owners) > 0 {
				inherited = append(inherited, one)
			}
		}
		shared.Kept, shared.Residencies = inherited, slices.DeleteFunc(slices.Clone(shared.Residencies), ofForbidden)
		out = append(out, shared)
	}
	return out
}
