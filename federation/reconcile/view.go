package reconcile

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// View is what an operator knows at one moment. It is immutable. The part that a field is in decides which controllers
// are woken when it changes. changes.go compares the parts, and each field outside them by a rule of its own.
type View struct {
	ReplicaState
	AuthorityState
	RuleState
	ServiceState
	Observations

	// Checks are the results of our exports' health checks; a service without one has none yet. Read only.
	Checks    map[federation.ServiceName]table.CheckResult
	Store     StoreStatus
	Gossip    GossipStatus
	Members   []MemberView                   // by name
	Gateways  []GatewayView                  // by instance
	DrillRuns map[string]federation.DrillRun // the last of each drill
	// HTTPRouting has the rules of HTTPRoutes and GRPCRoutes. It is zero while this replica makes no tables.
	HTTPRouting HTTPRouting
}

// ReplicaState is this operator's role in its cluster, and that cluster's in the federation.
type ReplicaState struct {
	// Configured: settings are in force. Leading: this replica leads.
	Configured, Leading bool
	// StoreSynced: the store has been read in full at least once since this replica began to
	// lead, this time. Before that nothing may be deleted on account of this View.
	StoreSynced bool
	Epoch       uint64
	Self        federation.ClusterName
	// NameConflict is not empty when another cluster holds our name.
	NameConflict string
	// Registration is not empty when registering failed, with the reason.
	Registration string
	// APIServerLost: our leader's API server does not answer it.
	APIServerLost bool
	// LeaseLost: our leader could not renew its Lease, so no controller writes.
	LeaseLost bool
	// FlatPodNetwork: our pods reach those of other members at their own addresses.
	FlatPodNetwork bool
}

// AuthorityState says who may write policies and export services, and which clusters belong to the federation.
type AuthorityState struct {
	// NoAuthor: by our MeshFederation's spec.authority our own policies and drains do not
	// count.
	NoAuthor bool
	// NoNewFence says why this cluster opens no fence for the first time; "" if it does.
	NoNewFence string
	// Authors are the federation's authors as this cluster sees them; empty is every member. Read only.
	Authors []federation.ClusterName
	// Charter is the one in force, and Steward the author that does what any author could. Read only.
	Charter federation.Charter
	Steward federation.ClusterName
	// Voters are those of the built-in store. Read only.
	Voters []federation.ClusterName
	// LatestRecovery is the last that this cluster knows of.
	LatestRecovery federation.Recovery
	// Revoked are this cluster's values in the store that another author has deleted, with that author.
	// Policies, Drains and ExportRules lack them. Read only.
	Revoked map[federation.PolicyID]federation.ClusterName
	// Locations are where clusters stand by our MeshFederation's spec.authority. Read only.
	Locations map[federation.ClusterName]federation.Location
	// Admissions are those in force, by the admitted cluster. Locations includes theirs. Read only.
	Admissions Admitted
	// Removed are the clusters that are out of the federation. If Self is, NameConflict says so. Read only.
	Removed map[federation.ClusterName]policystore.Removed
	// ExportRules are those in force, by author. OwnExportRules are ours in the store, in force or not. Read only.
	ExportRules    []federation.ExportRules
	OwnExportRules []federation.ExportRule
}

// RuleState is what the authors have asked for, and what follows from that. A change may concern any service.
type RuleState struct {
	Policies []*HeldPolicy // by Order
	// Unpublished are the residency rules in this cluster's objects that the store lacks. They bind only this cluster.
	Unpublished []*federation.Policy `json:",omitempty"`
	// RefusedBy are the members, by name, that do not follow policies of ours.
	RefusedBy map[federation.PolicyID][]rollout.Refusal
	Drains    []HeldDrain // by ID
	Drills    []federation.Drill
	// Untold are the ports that are not announced, because there are too many.
	Untold []federation.ServicePort
	// ForbiddenPods are, by headless service, the clusters whose pods a residency keeps ours from.
	ForbiddenPods map[federation.ServiceName][]federation.ClusterName
}

// ServiceState is what is known of each service. A change concerns only that service.
type ServiceState struct {
	Exports map[federation.ServiceName][]federation.Export
	// IgnoredExports are the exports in the store that the export rules forbid; Exports has none of those. Read only.
	IgnoredExports map[federation.ServiceName][]federation.ExportRefusal
	// Fences are what our exports have to state; none for a service that is missing. Read only.
	Fences map[federation.ServiceName]federation.Fence
	// Access gives the access rules and the audience of our exports.
	Access Access
}

// Observations are measurements and decisions, which change all the time. No controller is woken for them.
type Observations struct {
	// Revision is the policy store's that Members, Exports, Policies and Drains are of.
	Revision uint64
	// Disagreements are the members that go by other authors or locations. Read only.
	Disagreements []explain.Disagreement
	// Decisions are the solver's, with the gateways' evidence of degraded targets and the shares that follow from it.
	Decisions map[federation.ServicePort]routing.Decision
	Table     table.Version
	// Legs are the directed links between clusters, measured or estimated, by both ends; they
	// were put together LegsAge ago, by which each is older than it says. Read only.
	Legs    []federation.Leg
	LegsAge time.Duration
	// RecordAges are the ages of the oldest health record held of each other cluster.
	RecordAges map[federation.ClusterName]time.Duration
	// Own is what this cluster says of the service ports that it exports.
	Own map[federation.ServicePort]federation.Health
	// Burns are the burn rates of error budgets, from our own clients' calls; see routing.Burn.Fast.
	Burns map[federation.ServiceName]routing.Burn
	// Responses are those of our clients' requests to the ports that have a latencyP99. Read only.
	Responses map[federation.ServicePort]Responses
	// Failovers are the latest moves that this replica has decided as the leader, the oldest first. Read only.
	Failovers []FailoverEvent
	// CallersUnknown says why this operator cannot tell its gateways who their callers are; "" if it can, or need not.
	CallersUnknown string
	// FenceWaits say what keeps this cluster from acknowledging a fence, or from closing. Read only.
	FenceWaits map[federation.ServiceName]string
	// Presence is what the members tell in the policy store. Read only.
	Presence map[federation.ClusterName]federation.Presence
	// AbsentChecks has the last results of preflight checks in the members that have no presence now. Read only.
	AbsentChecks map[federation.ClusterName]federation.Presence `json:",omitempty"`
	// Holds are those of manual failback. HoldRecord is what the next leader must know of them; it is nil until this one
	// has read its predecessor's, and another one after each change. Read only.
	Holds      federation.Holds
	HoldRecord *federation.HoldRecord
	// Unheld are the clusters that fail a service with manual failback, and are not held. Read only.
	Unheld []explain.Unheld `json:",omitempty"`
	// Diagnoses say why calls are slow or fail; nil unless this replica leads. Read only.
	Diagnoses *diagnosis.Report `json:",omitempty"`
}

// StoreStatus is the state of the connection to the policy store.
type StoreStatus struct {
	StoreState
	Message  string
	Revision uint64
	Age      time.Duration // since the store last proved that what we hold is current
}

// StoreState is the part of a StoreStatus that controllers are woken for.
type StoreState struct {
	Connected bool
	Reason    string // Connected, Unreachable, Untrusted, Forbidden, NotSynced, NotConfigured
	Warning   string // what the built-in store would not survive
	// Withheld is the reason for which the store grants this cluster no lease, and WhyWithheld its cause and remedy.
	Withheld, WhyWithheld string
	// Recover is the command for the case that the voters which do not answer are lost.
	Recover string
}

// GossipStatus is the state of this cluster's gossip member.
type GossipStatus struct {
	GossipState
	Alive int // other members that answer
}

// GossipState is the part of a GossipStatus that does not depend on other members.
type GossipState struct {
	Running bool
	Epoch   uint64
	Reason  string // Running, NoIdentity, NotLeading, NotConfigured, Failed
	Message string
}

// MemberView is a member with our verdict on it.
type MemberView struct {
	federation.Member
	MemberContact
	Self    bool
	Verdict federation.Verdict
}

// MemberContact says by which means a member and this cluster are in contact.
type MemberContact struct {
	// Via are the relays through which our gateways reach it while the direct path is dead, the nearest first.
	Via []federation.ClusterName `json:",omitempty"`
	// Present says that its operator holds a lease in the policy store.
	Present bool
	// Advertised is the gateway address that another member spreads by gossip, which needs no policy store.
	// Nothing proves it, and it may be empty or malformed.
	Advertised string
	// DialsUs says that another member has a gossip link to this cluster, so it knows one of our addresses.
	DialsUs bool
}

// Registered are the members as the policy store has them.
func (v *View) Registered() iter.Seq[federation.Member] {
	return func(yield func(federation.Member) bool) {
		for _, m := range v.Members {
			if !yield(m.Member) {
				return
			}
		}
	}
}

// ForService returns the View as it applies to one service. Clients must not reach the pods of a
// guarded export at their own addresses, so for its service the pod network is not flat.
func (v *View) ForService(service federation.ServiceName) *View {
	if !v.FlatPodNetwork || !slices.ContainsFunc(v.Exports[service], func(e federation.Export) bool { return e.Audience.IsGuarded() }) {
		return v
	}
	separate := *v
	separate.FlatPodNetwork = false
	return &separate
}

// NotAnAuthor begins the message for an object that this cluster may not publish.
func (v *View) NotAnAuthor() string {
	return fmt.Sprintf("cluster %s is no author of the federation (the authors are %s)", v.Self, strings.Join(names(v.Authors), ", "))
}

// UnknownPlace says that no member is in a drain's region or cluster; "" if one is.
func (v *View) UnknownPlace(d federation.Drain) string {
	everywhere := federation.Drain{Region: d.Region, Cluster: d.Cluster}
	if d.Zone != "" || slices.ContainsFunc(v.Members, func(m MemberView) bool { return everywhere.Covers(m.Member, d.Service) }) {
		return ""
	}
	return "no member matches " + everywhere.Place() + ": look up the name with `causewayctl status`"
}

func (v *View) removedClusters() (out []explain.RemovedCluster) {
	for _, c := range slices.Sorted(maps.Keys(v.Removed)) {
		out = append(out, removedCluster(v.Removed[c].Removal))
	}
	return out
}

// SelfRemoved reports whether this cluster is out of the federation.
func (v *View) SelfRemoved() bool {
	_, removed := v.Removed[v.Self]
	return removed
}

// HasAllRules says whether this leader has made a table from the policy store, the AccessPolicies and the routes as
// it has read them in its own term. Until then, a rule that the View lacks may still exist.
func (v *View) HasAllRules() bool {
	return v.StoreSynced && v.Leading && v.Table.Epoch == v.Epoch && !v.Access.Pending && v.Access.Unreadable == "" && !v.HTTPRouting.declared.pending(v.Epoch)
}

// GatewayFamilies are the IP families of which this cluster's gateways have an address, the
// primary one first. It is nil while no gateway is known, or one does not list its addresses.
func (v *View) GatewayFamilies() []federation.IPFamily {
	var out []federation.IPFamily
	for _, g := range v.Gateways {
		if g.LocalIPs == nil {
			return nil
		}
		for _, address := range g.Addresses() {
			if family := federation.FamilyOf(address); !slices.Contains(out, family) {
				out = append(out, family)
			}
		}
	}
	return out
}

// PeerAddresses are the gateway addresses that the other members have registered.
func (v *View) PeerAddresses() (out []string) {
	for _, m := range v.Members {
		for _, g := range m.Gateways {
			if !m.Self {
				out = append(out, g.Address)
			}
		}
	}
	return out
}

func (v *View) members() map[federation.ClusterName]federation.Member {
	out := make(map[federation.ClusterName]federation.Member, len(v.Members))
	for m := range v.Registered() {
		out[m.Name] = m
	}
	return out
}

func (v *View) regions() map[federation.ClusterName]federation.Region {
	out := make(map[federation.ClusterName]federation.Region, len(v.Members))
	for _, m := range v.Members {
		out[m.Name] = m.Region
	}
	return out
}

// Fencing returns the View's answers about fences and promotions.
func (v *View) Fencing() Fencing { return Fencing{v} }

// Diagnoser returns the View's explanations of calls.
func (v *View) Diagnoser() Diagnoser { return Diagnoser{v} }
