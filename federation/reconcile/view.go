package reconcile

import (
	"iter"
	"reflect"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/rollout"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// View is what an operator knows at one moment. It is immutable.
type View struct {
	// Configured: settings are in force. Leading: this replica leads.
	Configured, Leading bool
	// StoreSynced: the store has been read in full at least once since this replica began to
	// lead, this time. Before that nothing may be deleted on account of this View.
	StoreSynced bool
	Epoch       uint64
	// Revision is the policy store's that Members, Exports, Policies and Drains are of.
	Revision uint64
	Store    StoreStatus
	Gossip   GossipStatus
	// NameConflict is not empty when another cluster holds our name.
	NameConflict string
	// Registration is not empty when registering failed, with the reason.
	Registration string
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
	// Revoked are this cluster's values in the store that another author has deleted, with that author.
	// Policies, Drains and ExportRules lack them. Read only.
	Revoked map[federation.PolicyID]federation.ClusterName
	// Disagreements are the members that go by other authors or locations. Read only.
	Disagreements []explain.Disagreement
	Self          federation.ClusterName
	Members       []MemberView // by name
	// Locations are where clusters stand by our MeshFederation's spec.authority. Read only.
	Locations map[federation.ClusterName]federation.Location
	// Admissions are those in force, by the admitted cluster. Locations includes theirs. Read only.
	Admissions Admitted
	// Removed are the clusters that are out of the federation. If Self is, NameConflict says so. Read only.
	Removed  map[federation.ClusterName]policystore.Removed
	Exports  map[federation.ServiceName][]federation.Export
	Policies []*HeldPolicy // by Order
	// ExportRules are those in force, by author. IgnoredExports are the exports in the store that they
	// forbid; Exports has none of those. OwnExportRules are ours in the store, in force or not. Read only.
	ExportRules    []federation.ExportRules
	IgnoredExports map[federation.ServiceName][]federation.ExportRefusal
	OwnExportRules []federation.ExportRule
	// RefusedBy are the members, by name, that do not follow policies of ours.
	RefusedBy map[federation.PolicyID][]rollout.Refusal
	Drains    []HeldDrain   // by ID
	Gateways  []GatewayView // by instance
	Drills    []federation.Drill
	DrillRuns map[string]federation.DrillRun // the last of each drill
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
	// Checks are the results of our exports' health checks; a service without one has none yet. Read only.
	Checks map[federation.ServiceName]table.CheckResult
	// Untold are the ports that are not announced, because there are too many.
	Untold []federation.ServicePort
	// Burns are the burn rates of error budgets, from our own clients' calls; see routing.Burn.Fast.
	Burns map[federation.ServiceName]routing.Burn
	// Responses are those of our clients' requests to the ports that have a latencyP99. Read only.
	Responses map[federation.ServicePort]Responses
	// Failovers are the latest moves that this replica has decided as the leader, the oldest first. Read only.
	Failovers []FailoverEvent
	// APIServerLost: our leader's API server does not answer it.
	APIServerLost bool
	// LeaseLost: our leader could not renew its Lease, so no controller writes.
	LeaseLost bool
	// CallersUnknown says why this operator cannot tell its gateways who their callers are; "" if it can, or need not.
	CallersUnknown string
	// FlatPodNetwork: our pods reach those of other members at their own addresses.
	FlatPodNetwork bool
	// Access gives the access rules and the audience of our exports.
	Access Access
	// HTTPRouting has the rules of HTTPRoutes and GRPCRoutes. It is zero while this replica makes no tables.
	HTTPRouting HTTPRouting
	// Fences are what our exports have to state; none for a service that is missing. Read only.
	Fences map[federation.ServiceName]federation.Fence
	// FenceWaits say what keeps this cluster from acknowledging a fence, or from closing. Read only.
	FenceWaits map[federation.ServiceName]string
	// ForbiddenPods are, by headless service, the clusters whose pods a residency keeps ours from.
	ForbiddenPods map[federation.ServiceName][]federation.ClusterName
	// Presence is what the members tell in the policy store. Read only.
	Presence map[federation.ClusterName]federation.Presence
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
	Connected bool
	Reason    string // Connected, Unreachable, Untrusted, Forbidden, NotSynced, NotConfigured
	Message   string
	Revision  uint64
	Age       time.Duration // since the store last proved that what we hold is current
	Warning   string        // what the built-in store would not survive
}

// GossipStatus is the state of this cluster's gossip member.
type GossipStatus struct {
	Running bool
	Epoch   uint64
	Reason  string // Running, NoIdentity, NotLeading, NotConfigured, Failed
	Message string
	Alive   int // other members that answer
}

// MemberView is a member with our verdict on it.
type MemberView struct {
	federation.Member
	Self    bool
	Verdict federation.Verdict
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

// material is the part of a View that controllers act on: everything but ages and measurements.
func (v *View) material() View {
	m := *v
	// The revision moves with each write of a member's presence.
	m.Revision, m.Store.Age, m.Store.Revision, m.Store.Message = 0, 0, 0, ""
	m.Legs, m.LegsAge, m.RecordAges, m.Own, m.Burns, m.Responses = nil, 0, nil, nil, nil, nil
	m.Members, m.Failovers, m.Disagreements, m.FenceWaits = make([]MemberView, 0, len(v.Members)), nil, nil, nil
	for _, one := range v.Members {
		one.Verdict = federation.Verdict{Kind: one.Verdict.Kind}
		m.Members = append(m.Members, one)
	}
	m.Checks = make(map[federation.ServiceName]table.CheckResult, len(v.Checks))
	for service, result := range v.Checks {
		m.Checks[service] = checkState(result)
	}
	m.Gateways, m.Presence, m.Holds, m.HoldRecord, m.Unheld, m.Diagnoses = nil, nil, nil, nil, nil, nil
	for _, g := range v.Gateways {
		g.Age, g.Applied = 0, table.Version{}
		if g.Gone > 0 {
			g.Gone = 1
		}
		g.Paths, g.Uses, g.Calls, g.Drills, g.Faults, g.Unsettled = nil, nil, nil, nil, nil, nil
		g.Requests, g.Checks, g.Degraded, g.Relayed, g.Looks, g.Ramps = nil, nil, nil, nil, nil, nil
		g.CPU, g.Pairs, g.Outliers, g.Pools = table.CPUReport{}, nil, nil, nil
		m.Gateways = append(m.Gateways, g)
	}
	// With many services decisions change all the time, and no controller acts on them; but see advised.
	m.Decisions, m.Table, m.CallersUnknown = nil, table.Version{}, ""
	return m
}

// SameMaterial says whether two Views differ in nothing that a controller acts on.
func SameMaterial(a, b *View) bool {
	return reflect.DeepEqual(a.material(), b.material())
}

// SameMembership is SameMaterial without what changes far more often than the rest: services, drills,
// drains, and policies other than the federation's defaults.
func SameMembership(a, b *View) bool {
	return SameMaterial(a.membership(), b.membership())
}

func (v *View) membership() *View {
	m := *v
	m.Exports, m.IgnoredExports, m.Untold, m.ForbiddenPods, m.Access = nil, nil, nil, nil, Access{}
	m.Drills, m.DrillRuns, m.Drains, m.RefusedBy, m.Policies, m.Fences = nil, nil, nil, nil, nil, nil
	m.Checks, m.HTTPRouting = nil, HTTPRouting{}
	for _, p := range v.Policies {
		if p.ID == federation.DefaultsOf(p.ID.Origin) {
			m.Policies = append(m.Policies, p)
		}
	}
	return &m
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

// ChangedServices lists the services whose exports, shared access rules, health checks or exporters' verdicts differ from an earlier View's,
// and those for which a move is or was advised. all says that something has changed that may concern every service.
func (v *View) ChangedServices(since *View) (services []federation.ServiceName, all bool) {
	now, then := v.withoutLiveness(), since.withoutLiveness()
	now.Exports, then.Exports = nil, nil
	now.IgnoredExports, then.IgnoredExports = nil, nil
	now.Access.exports, now.Access.shared, then.Access.exports, then.Access.shared = nil, nil, nil, nil
	now.Fences, then.Fences = nil, nil
	now.Checks, then.Checks = nil, nil
	now.HTTPRouting, then.HTTPRouting = HTTPRouting{}, HTTPRouting{}
	now.DrillRuns, then.DrillRuns = nil, nil // a run changes with each reading, and is in no export or import
	if !SameMaterial(&now, &then) {
		return nil, true
	}
	judgedAnew := v.newVerdicts(since)
	for name, exports := range v.Exports {
		// The policy store replaces a list that changes, and never writes to it.
		was := since.Exports[name]
		if len(was) != len(exports) || len(was) > 0 && &was[0] != &exports[0] || exportedByAny(exports, judgedAnew) {
			services = append(services, name)
		}
	}
	for name := range since.Exports {
		if _, still := v.Exports[name]; !still {
			services = append(services, name)
		}
	}
	for _, view := range []*View{since, v} {
		for name := range view.IgnoredExports {
			if len(since.IgnoredExports[name]) != len(v.IgnoredExports[name]) {
				services = append(services, name)
			}
		}
		for name := range view.Access.shared {
			if !sameList(since.Access.shared[name], v.Access.shared[name]) {
				services = append(services, name)
			}
		}
		for name := range view.Fences {
			if since.Fences[name] != v.Fences[name] {
				services = append(services, name)
			}
		}
		for name := range view.Checks {
			if checkState(since.Checks[name]) != checkState(v.Checks[name]) {
				services = append(services, name)
			}
		}
		for port, d := range view.Decisions {
			if d.Advised {
				services = append(services, port.Service)
			}
		}
	}
	return services, false
}
