package explain

import (
	"encoding/json"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// Authority is the answer to GET /v1/authority: the authors, the members' locations, and what authors have signed.
type Authority struct {
	// Cluster is the one that answers. Current is false while its operator does not follow the policy store.
	Cluster string  `json:"cluster"`
	Current bool    `json:"current"`
	Charter Charter `json:"charter"`
	// Recover is as in Store.
	Recover string `json:"recover,omitempty"`
	// Overrides says that the answering cluster's settings differ from the charter, and win.
	Overrides bool `json:"overrides,omitempty"`
	// Obstacle says why the answering cluster may not change the charter.
	Obstacle string `json:"obstacle,omitempty"`
	// Authors is empty where every member is one.
	Authors       []string          `json:"authors"`
	Members       []AuthorityMember `json:"members"`
	Disagreements []Disagreement    `json:"disagreements,omitempty"`
	// Values are the policies by their order, then the export rules, then the drains.
	Values []AuthoredValue `json:"values"`
}

// Charter is the signed value in force, whatever a cluster's settings say.
type Charter struct {
	// Sequence is 0 without one.
	Sequence uint64   `json:"sequence"`
	Authors  []string `json:"authors,omitempty"`
	Voters   []string `json:"voters,omitempty"`
}

// AgreementRemedy is what makes a member follow the charter.
const AgreementRemedy = "delete authority.authors and authority.locations from the values of the cluster that differs; in the founder, leave only its own name in authority.authors"

// Owns reports whether a value is that of an object in the answering cluster.
func (a Authority) Owns(v AuthoredValue) bool {
	return v.Origin == a.Cluster && v.Heir == "" && !v.KeptRule
}

// AuthorityMember is one member in an Authority.
type AuthorityMember struct {
	Name   string `json:"name"`
	Author bool   `json:"author"`
	// Region and Jurisdiction are where residency rules place it, provided that Region is RegisteredRegion.
	Region           string `json:"region"`
	Jurisdiction     string `json:"jurisdiction"`
	RegisteredRegion string `json:"registeredRegion"`
	// Away: its operator does not reach the policy store. Pending: it has not applied the charter yet.
	Away    bool `json:"away,omitempty"`
	Pending bool `json:"pending,omitempty"`
}

// Disagreement says in what a member differs from the answering cluster.
type Disagreement struct {
	Cluster   string `json:"cluster"`
	Authors   bool   `json:"authors,omitempty"`
	Locations bool   `json:"locations,omitempty"`
}

func (d Disagreement) String() string {
	switch {
	case d.Authors && d.Locations:
		return d.Cluster + " goes by other authors and locations"
	case d.Authors:
		return d.Cluster + " goes by other authors"
	}
	return d.Cluster + " goes by other locations"
}

// ValueKind is the kind of an AuthoredValue.
type ValueKind string

// The kinds of values.
const (
	KindPolicy    ValueKind = "RoutingPolicy"
	KindDefaults  ValueKind = "Defaults"
	KindExporters ValueKind = "Exporters"
	KindDrain     ValueKind = "Drain"
)

// AuthoredValue is a policy, a drain, or an author's defaults or export rules.
type AuthoredValue struct {
	Kind      ValueKind `json:"kind"`
	Origin    string    `json:"origin"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name"`
	Order     uint64    `json:"order,omitempty"`
	// Heir is the author that keeps it in force for an origin that has gone.
	Heir string `json:"heir,omitempty"`
	// Says is its content in words, and Residency the part of that which is a residency rule.
	Says      string       `json:"says"`
	Residency string       `json:"residency,omitempty"`
	Drain     *DrainTarget `json:"drain,omitempty"`
	// Active is a policy's active cluster, which may be Paused. Targets are the names of its services.
	Active  string   `json:"active,omitempty"`
	Paused  bool     `json:"paused,omitempty"`
	Targets []string `json:"targets,omitempty"`
	// Promotion, Halted and Unnumbered are as in federation.Active. LastPromotion is the highest number that a policy or an
	// exporter has for one of the targets.
	Promotion     uint32 `json:"promotion,omitempty"`
	Halted        bool   `json:"halted,omitempty"`
	Unnumbered    bool   `json:"unnumbered,omitempty"`
	LastPromotion uint32 `json:"lastPromotion,omitempty"`
	// Replaced says that another cluster has taken the name of the active one, which pauses it.
	Replaced bool `json:"replaced,omitempty"`
	// Unchecked are the clusters that export a target with neither a health check nor a primary check.
	Unchecked []string `json:"unchecked,omitempty"`
	// Rivals are the clusters with a copy of a target's data that has not yet been marked as a standby, if no other policy places that target.
	Rivals []string `json:"rivals,omitempty"`
	// KeptFence says that this is a fence which has outlived its RoutingPolicy.
	KeptFence bool `json:"keptFence,omitempty"`
	// KeptRule says that this is an access or residency rule of one service which has outlived its object.
	KeptRule bool `json:"keptRule,omitempty"`
	// Spec is that of an equal RoutingPolicy. Only the policies that the request names have one.
	Spec json.RawMessage `json:"spec,omitempty"`
	// LosesTo is an older policy with other rules that decides one of its services.
	LosesTo string `json:"losesTo,omitempty"`
}

// DrainTarget is what a drain takes traffic from.
type DrainTarget struct {
	Region  string `json:"region,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	Service string `json:"service,omitempty"`
	Zone    string `json:"zone,omitempty"`
}

// Title is the value's name in commands: namespace/name, "defaults" or "exporters"; of a drain, drain/name.
func (v AuthoredValue) Title() string {
	switch v.Kind {
	case KindPolicy:
		return v.Namespace + "/" + v.Name
	case KindDrain:
		return "drain/" + v.Name
	default:
		return strings.ToLower(string(v.Kind))
	}
}

// Revocation is what deletes the value.
func (v AuthoredValue) Revocation() federation.Revocation {
	return federation.Revocation{Origin: federation.ClusterName(v.Origin), Namespace: v.Namespace, Name: v.Name, Order: v.Order}
}
