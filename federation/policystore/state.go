package policystore

import (
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// State is the store's content at one revision. Nobody may change it.
type State struct {
	Members  map[federation.ClusterName]federation.Member
	Exports  map[federation.ServiceName][]federation.Export // by Order
	Policies []*federation.Policy                           // by Order; each is as immutable as the State
	Drains   []federation.Drain                             // by ID
	// SharedAccess is what clusters tell about the restrictions of each service, by cluster.
	SharedAccess map[federation.ServiceName][]access.Shared
	// SpareAccessKeys hold access policies that nothing in SharedAccess refers to. Their cluster deletes them.
	SpareAccessKeys []string
	// ExportRules are those of every cluster that has written any, by author. Exports has the exports
	// that they forbid, too: only the reader knows who may author.
	ExportRules []federation.ExportRules
	// Inherited and InheritedRules are the copies that heirs have signed, by heir. Only the reader knows
	// which of them count.
	Inherited      []*federation.Policy
	InheritedRules []federation.ExportRules
	// Charter is the one in force. CharterRevision is that of its oldest copy in the store, and 0 without one.
	// CharterSigned says that this cluster's copy is there.
	Charter         federation.Charter
	CharterRevision uint64
	CharterSigned   bool
	// DrainsSeen is when this cluster first read each drain as it is, by its own wall clock; an
	// earlier process counts.
	DrainsSeen map[federation.PolicyID]time.Time
	Rollouts   map[federation.PolicyID]federation.Rollout
	Drills     []federation.Drill // by origin and name
	// DrillRuns are the last runs, by the drills' name.
	DrillRuns map[string]federation.DrillRun
	// Presence are the clusters whose lease in the store stands, as far as we were told:
	// losing the store takes nobody out.
	Presence map[federation.ClusterName]federation.Presence
	// Refused are policies whose value, or that of their rollout, was refused: of those we
	// have the last good version, or none.
	Refused map[federation.PolicyID]Refused
	// UntrustedMembers are the other clusters whose registration is signed under a CA that we do
	// not trust, with the error. They are in Members only if an earlier registration was good.
	UntrustedMembers map[federation.ClusterName]string
	// Removed are the clusters that are out of the federation. No other field has anything of theirs.
	Removed map[federation.ClusterName]Removed
	// IgnoredRemovals are the clusters whose removal is in the store and does not count here, the newest first.
	IgnoredRemovals []federation.ClusterName
	// UnverifiedTrust is federation.Member.Trust of those registrations. Only its updates may be used:
	// they have signatures of their own, and may lead to the CA that we lack.
	UnverifiedTrust map[federation.ClusterName]string
	Revision        uint64
	// Kept: it was not read from the store, but kept by an earlier process; what has
	// changed since is not known. Nothing may be deleted for its sake.
	Kept bool
	// ContentRevision is the revision of the last change that is neither presence nor a
	// drill's run, or of the last full read. A State that differs from the one before in
	// Presence and DrillRuns alone has the same; no route has to be computed anew then. Those
	// that differ in Presence alone come at most every 500 ms.
	ContentRevision uint64
}

// Refused is why a policy's newest value is not taken.
type Refused struct {
	// Rollout: it is not the policy that is refused, but the record of its rollout.
	Rollout bool
	Why     string
	// Revision is the refused value's.
	Revision uint64
}

// Reason says how the client stands with the store.
type Reason string

// The reasons of a Status.
const (
	Connected   Reason = "Connected"
	Unreachable Reason = "Unreachable"
	Untrusted   Reason = "Untrusted"
	Forbidden   Reason = "Forbidden"
	NotSynced   Reason = "NotSynced"
	// Rewound: the store is another one than before, or an older state of it. Nothing is
	// taken from it or written to it until a person accepts it.
	Rewound Reason = "Rewound"
	// NoSpace: we are connected, but the store takes no writes.
	NoSpace Reason = "NoSpace"
)

// Status is how the client stands with the store, and what to do about it.
type Status struct {
	// Connected while the watch stands, which it may with Reason NoSpace too.
	Connected bool
	Reason    Reason
	Message   string
	// Revision is the State's.
	Revision uint64
	// Age is the time since the store last proved that the State is current, to an earlier
	// process if the State was kept by one; 0 before there is a State. Synced is false
	// before the first full read.
	Age    time.Duration
	Synced bool
	// Known is for Config.Known of the next process. It changes with each revision.
	Known Known
}

// The errors that callers tell apart.
var (
	// ErrNameTaken: another cluster (another InstanceID) is registered by our name.
	ErrNameTaken = errors.New("cluster name is taken")
	// ErrUnreachable: no endpoint answered in time.
	ErrUnreachable = etcdclient.ErrUnreachable
	// ErrUntrusted: the store's certificate or ours was refused.
	ErrUntrusted = etcdclient.ErrUntrusted
	// ErrForbidden: the store knows us and says no.
	ErrForbidden = etcdclient.ErrForbidden
	// ErrTooLarge: a value exceeds MaxValueBytes.
	ErrTooLarge = schema.ErrTooLarge
	// ErrInvalid: no reader would take the value.
	ErrInvalid = errors.New("value is invalid")
	// ErrNoSigner: there is no identity to sign with that readers would believe. Try again.
	ErrNoSigner = signature.ErrNoSigner
	// ErrRewound: the store went back, or is another one, and nobody has accepted it.
	ErrRewound = errors.New("policy store was restored from a backup or replaced")
	// ErrNoSpace: the store's quota is used up, it takes no writes.
	ErrNoSpace = etcdclient.ErrNoSpace
	// ErrDeposed: somebody else leads by now.
	ErrDeposed = errors.New("no longer the leader")
)

// MaxValueBytes bounds one value in the store.
const MaxValueBytes = schema.MaxValueBytes
