package schema

import (
	"fmt"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// Root is the prefix of the keys of all federations.
const Root = "/causeway/v1/"

// Kind is the first part of a key below its federation's prefix.
type Kind string

// The kinds of keys that hold an object of the federation.
const (
	Members   Kind = "members"   // members/<cluster>
	Exports   Kind = "exports"   // exports/<cluster>/<namespace>/<name>
	Policies  Kind = "policies"  // policies/<cluster>/<namespace>/<name>
	Drains    Kind = "drains"    // drains/<cluster>/<name>
	Drills    Kind = "drills"    // drills/<cluster>/<name>
	Rollouts  Kind = "rollouts"  // rollouts/<cluster>/<namespace>/<name>, named after the policy
	DrillRuns Kind = "drillruns" // drillruns/<name>
	Presence  Kind = "presence"  // presence/<cluster>

	Admissions Kind = "admissions" // admissions/<author>/<cluster>/<token>
)

// The kinds of keys that clients coordinate with. Parse does not accept them.
const (
	Elections Kind = "elections" // elections/<name>/<lease>
	Order     Kind = "order"     // the counter that orders exports and policies
	Accepted  Kind = "accepted"  // the last Acceptance
	// Credentials holds what the authors have issued, for a built-in store, to each cluster.
	Credentials Kind = "credentials" // credentials/<cluster>
	// RevokedKeys holds the keys that a built-in store refuses.
	RevokedKeys Kind = "revoked" // revoked/<key>
)

// Coordinated reports whether values of the kind are written by an elected coordinator,
// and not by the cluster that the key names.
func (k Kind) Coordinated() bool { return k == Rollouts || k == DrillRuns }

// Keys builds and parses the keys of one federation.
type Keys struct{ prefix string }

// NewKeys returns the keys of a federation.
func NewKeys(federationName string) Keys { return Keys{Root + federationName + "/"} }

// Prefix is the prefix of all keys of the federation.
func (k Keys) Prefix() string { return k.prefix }

// All is the prefix of all keys of a kind.
func (k Keys) All(kind Kind) string { return k.prefix + string(kind) + "/" }

// Of is the prefix of one cluster's exports, policies, drains or drills.
func (k Keys) Of(kind Kind, c federation.ClusterName) string { return k.All(kind) + string(c) + "/" }

// Owned are the prefixes of everything that a cluster signs, apart from its registration.
func (k Keys) Owned(c federation.ClusterName) []string {
	return []string{k.Of(Exports, c), k.Of(Policies, c), k.Of(Drains, c), k.Of(Drills, c), k.Of(Admissions, c)}
}

// Member is the key of a cluster's registration.
func (k Keys) Member(c federation.ClusterName) string { return k.All(Members) + string(c) }

// Presence is the key of a cluster's presence.
func (k Keys) Presence(c federation.ClusterName) string { return k.All(Presence) + string(c) }

// Export is the key of a cluster's export of a service.
func (k Keys) Export(c federation.ClusterName, s federation.ServiceName) string {
	return k.Of(Exports, c) + s.String()
}

// Policy is the key of a policy.
func (k Keys) Policy(id federation.PolicyID) string {
	return k.Of(Policies, id.Origin) + id.Namespace + "/" + id.Name
}

// Rollout is the key of a policy's rollout.
func (k Keys) Rollout(id federation.PolicyID) string {
	return k.Of(Rollouts, id.Origin) + id.Namespace + "/" + id.Name
}

// Drain is the key of a drain.
func (k Keys) Drain(id federation.PolicyID) string { return k.Of(Drains, id.Origin) + id.Name }

// Drill is the key of a cluster's request for a drill.
func (k Keys) Drill(c federation.ClusterName, name string) string { return k.Of(Drills, c) + name }

// DrillRun is the key of a drill's last run.
func (k Keys) DrillRun(name string) string { return k.All(DrillRuns) + name }

// Election is the key below which the candidates of an election register.
func (k Keys) Election(name string) string { return k.All(Elections) + name }

// Order is the key of the order counter.
func (k Keys) Order() string { return k.prefix + string(Order) }

// Accepted is the key of the last Acceptance.
func (k Keys) Accepted() string { return k.prefix + string(Accepted) }

// Credentials is the key of a cluster's certificates for the built-in store.
func (k Keys) Credentials(c federation.ClusterName) string { return k.All(Credentials) + string(c) }

// Trial is the key that marks the federation as a try-out's.
func (k Keys) Trial() string { return k.prefix + "trial" }

// TrialHeld is the key that exists, on a lease, while a try-out runs.
func (k Keys) TrialHeld() string { return k.prefix + "trial-held" }

// KindOf returns the kind that a key of the federation claims, without validating the key.
func (k Keys) KindOf(key string) Kind {
	kind, _, _ := strings.Cut(strings.TrimPrefix(key, k.prefix), "/")
	return Kind(kind)
}

// Ref is a parsed key. Parts that its kind does not have are empty.
type Ref struct {
	Kind            Kind
	Cluster         federation.ClusterName
	Namespace, Name string
	// Origin is the author whose value Cluster has inherited.
	Origin federation.ClusterName
}

// Parse parses the key of an object. Any other well-formed key is ErrUnknownKey.
func (k Keys) Parse(key string) (Ref, error) {
	rest, ok := strings.CutPrefix(key, k.prefix)
	if !ok {
		return Ref{}, ErrUnknownKey
	}
	p := strings.Split(rest, "/")
	for _, s := range p {
		if !ValidKeyPart(s) {
			return Ref{}, fmt.Errorf("key %q: part %q is not a name", key, s)
		}
	}
	if ref, ok := parsePlain(p); ok {
		return ref, nil
	}
	if ref, ok := parseNested(rest, p); ok {
		return ref, nil
	}
	return Ref{}, ErrUnknownKey
}

// keyShape is the first part of a key below the federation's prefix, and the number of its parts.
type keyShape struct {
	first Kind
	parts int
}

// parsePlain parses the parts of a key that begins with its own kind.
func parsePlain(p []string) (Ref, bool) {
	kind := Kind(p[0])
	switch (keyShape{kind, len(p)}) {
	case keyShape{DrillRuns, 2}:
		return Ref{Kind: kind, Name: p[1]}, true
	case keyShape{Members, 2}, keyShape{Presence, 2}:
		return Ref{Kind: kind, Cluster: federation.ClusterName(p[1])}, true
	case keyShape{Drains, 3}, keyShape{Drills, 3}:
		return Ref{Kind: kind, Cluster: federation.ClusterName(p[1]), Name: p[2]}, true
	case keyShape{Exports, 4}, keyShape{Policies, 4}, keyShape{Rollouts, 4}, keyShape{Admissions, 4}:
		return Ref{Kind: kind, Cluster: federation.ClusterName(p[1]), Namespace: p[2], Name: p[3]}, true
	}
	return Ref{}, false
}

// parseNested parses a key, with the parts p, that is stored below the prefix of another kind.
func parseNested(key string, p []string) (Ref, bool) {
	switch (keyShape{Kind(p[0]), len(p)}) {
	case keyShape{Policies, 3}:
		return Ref{Kind: ExportRules, Cluster: federation.ClusterName(p[1])}, Kind(p[2]) == ExportRules
	case keyShape{Admissions, 3}:
		return Ref{Kind: Charters, Cluster: federation.ClusterName(p[1])}, Kind(p[2]) == Charters
	case keyShape{Exports, 3}:
		return Ref{Kind: Endorsements, Cluster: federation.ClusterName(p[1])}, Kind(p[2]) == Endorsements
	case keyShape{Exports, 5}:
		kind := Kind(p[4])
		return Ref{Kind: kind, Cluster: federation.ClusterName(p[1]), Namespace: p[2], Name: p[3]}, kind == SharedAccess || kind == AccessPolicies
	case keyShape{Admissions, 5}:
		return Ref{Kind: Removals, Cluster: federation.ClusterName(p[1]), Name: p[2]}, strings.HasSuffix(key, removalSuffix)
	case keyShape{Policies, 5}:
		return Ref{Kind: Inherited, Cluster: federation.ClusterName(p[1]), Origin: federation.ClusterName(p[2]), Namespace: p[3], Name: p[4]}, true
	}
	return Ref{}, false
}

// maxKeyPart is the maximum number of bytes between two slashes of a key.
const maxKeyPart = 253

// ValidKeyPart reports whether a name may appear between two slashes of a key: letters, digits,
// dots and dashes, a letter or digit at both ends. It runs for every event, so it uses no regexp.
func ValidKeyPart(s string) bool {
	if s == "" || len(s) > maxKeyPart || !alphanumeric(s[0]) || !alphanumeric(s[len(s)-1]) {
		return false
	}
	for i := range len(s) {
		if c := s[i]; !alphanumeric(c) && c != '.' && c != '-' {
			return false
		}
	}
	return true
}

func alphanumeric(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}

// Endorsement is the key of a cluster's endorsement.
func (k Keys) Endorsement(c federation.ClusterName) string {
	return k.Of(Exports, c) + string(Endorsements)
}

// ExportRanges are the ranges [from, to) of a cluster's exports, without its endorsement.
func (k Keys) ExportRanges(c federation.ClusterName) [][2]string {
	const afterSlash = "0"
	return [][2]string{{k.Of(Exports, c), k.Endorsement(c)}, {k.Endorsement(c) + "\x00", k.All(Exports) + string(c) + afterSlash}}
}

// Charter is the key of an author's copy of the charter.
func (k Keys) Charter(author federation.ClusterName) string {
	return k.Of(Admissions, author) + string(Charters)
}

// Inherited is the key of an heir's copy of another author's value.
func (k Keys) Inherited(heir federation.ClusterName, id federation.PolicyID) string {
	return k.Of(Policies, heir) + string(id.Origin) + "/" + id.Namespace + "/" + id.Name
}

// Admission is the key of an admission.
func (k Keys) Admission(a federation.Admission) string {
	return k.Of(Admissions, a.Author) + string(a.Cluster) + "/" + a.Token
}

// ExportRules is the key of an author's export rules.
func (k Keys) ExportRules(author federation.ClusterName) string {
	return k.Of(Policies, author) + string(ExportRules)
}

const removalSuffix = "/removed/v1"

// Removal is the key of an author's removal of a cluster.
func (k Keys) Removal(author, cluster federation.ClusterName) string {
	return k.Of(Admissions, author) + string(cluster) + removalSuffix
}

// SharedAccess is the key of what a cluster tells about access to a service.
func (k Keys) SharedAccess(c federation.ClusterName, s federation.ServiceName) string {
	return k.Export(c, s) + "/" + string(SharedAccess)
}

// Namespace is the prefix of a cluster's exports in a namespace, and of what it tells about access to them.
func (k Keys) Namespace(c federation.ClusterName, namespace string) string {
	return k.Of(Exports, c) + namespace + "/"
}

// AccessPolicies is the key of the policies that a stand-in refers to.
func (k Keys) AccessPolicies(c federation.ClusterName, namespace, ref string) string {
	return k.Namespace(c, namespace) + ref + "/" + string(AccessPolicies)
}
