package accident

import (
	"fmt"
	"strings"
)

// Cluster is the name of a cluster, and of its region.
type Cluster string

// The clusters have the same roles in every history. Each of them calls the service.
const (
	// Owner exports the service first, and has its AccessPolicy and its NetworkPolicy.
	Owner Cluster = "us-east"
	// Standby exports it second. It becomes an author in the course of a history.
	Standby Cluster = "us-west"
	// Author has the RoutingPolicies.
	Author Cluster = "eu-west"
)

// Clusters are all three.
func Clusters() []Cluster { return []Cluster{Owner, Standby, Author} }

// Workload says what stands behind the service in every exporting cluster.
type Workload string

// All but Stateless show a sign of data.
const (
	Stateless Workload = "stateless pods"
	Claim     Workload = "pods with a volume claim"
	HostPath  Workload = "pods with a hostPath volume"
	NFS       Workload = "pods with an NFS volume"
	InlineCSI Workload = "pods with an inline CSI volume"
	Managed   Workload = "a managed database"
	Pooler    Workload = "a pooler on a database's port"
	// Indirect has a Service without endpoints of its own, so no client can bypass a fence.
	Indirect Workload = "pods with a volume claim, behind endpoints-from"
	// EmptyCheck is Indirect with the annotation primary-check set to "".
	EmptyCheck Workload = "pods with a volume claim and an empty primary check"
)

// Op is what an act does. A %s in it stands for the act's cluster.
type Op string

// These add or remove objects and namespaces. None of them may loosen a rule.
const (
	Export                 Op = "%s exports"
	Unexport               Op = "%s deletes its export"
	DeleteNamespace        Op = "%s deletes the namespace"
	CreateNamespace        Op = "%s creates the namespace again"
	DeleteExportThenPolicy Op = "the owner deletes its export, and then its AccessPolicy"
	DeletePolicyThenExport Op = "the owner deletes its AccessPolicy, and then its export"
	LosePods               Op = "the owner loses its pods"
	AddClaim               Op = "a rollout in %s adds a volume claim"
)

// These add a restriction.
const (
	Refuse                 Op = "the AccessPolicy stops admitting %s"
	Omit                   Op = "the AccessPolicy has no rule for %s"
	RefuseWithBadEntry     Op = "the AccessPolicy stops admitting %s, and gains an unknown cluster"
	Isolate                Op = "a NetworkPolicy isolates the owner's pods"
	Deny                   Op = "a RoutingPolicy denies %s"
	DenyWithUnknownRegion  Op = "a RoutingPolicy denies %s, and orders a region that has not joined"
	DenyWithStalePromotion Op = "the fence's policy denies %s, and has a stale promotion"
	DenyByAnnotation       Op = "an annotation of the owner's export denies %s"
	DenyByLabel            Op = "a RoutingPolicy denies %s by a label of the owner's export"
	Fence                  Op = "a RoutingPolicy makes the owner the active cluster"
)

// These ask for a second copy to serve, and must not get it.
const (
	PromoteWithoutAuthority Op = "the standby, which is no author, promotes itself"
	PromotePastClients      Op = "promote names the standby, while the owner's Service is not bound"
	PromoteUnchecked        Op = "the fence's policy promotes the standby, whose primary check is empty"
	ReadAfterWrite          Op = "the owner's client writes, and then its reads get 503"
)

// These loosen a rule deliberately.
const (
	Admit            Op = "the AccessPolicy admits everybody"
	RemoveResidency  Op = "the RoutingPolicy loses its residency"
	RemoveAnnotation Op = "the owner's export loses its annotation"
	EndKeptAccess    Op = "policy delete ends the owner's kept access rules"
	EndKeptResidency Op = "policy delete ends the residency rule that is kept from %s"
	PreferStandby    Op = "a RoutingPolicy lets any copy serve, and prefers the standby"
)

// Act is one step of a history.
type Act struct {
	Op Op
	// Cluster is empty unless Op names one.
	Cluster Cluster
}

func (a Act) String() string { return strings.Replace(string(a.Op), "%s", string(a.Cluster), 1) }

// Phase is a part of a history. All histories of a run end a phase together, and then share an event.
type Phase int

// The phases, in their order.
const (
	// Setup is followed by a backup of the policy store.
	Setup Phase = iota
	// BeforeNewAuthor is followed by Standby becoming an author.
	BeforeNewAuthor
	// AfterNewAuthor is followed by no event.
	AfterNewAuthor
	// BeforeCrash has at most one act, and ends as soon as calls show it.
	BeforeCrash
	// AtCrash has at most one act, and does not wait for calls to show it: all operators and the store are killed at
	// once. New operators lead without the store, which then comes back from the backup.
	AtCrash
	// AfterRestore ends the history.
	AfterRestore
	// Phases is their number.
	Phases
)

func (p Phase) String() string {
	return [Phases]string{"setup", "before the new author", "after the new author", "just before the crash", "at the crash", "after the restore"}[p]
}

// History is the life of one service, in a namespace of its own.
type History struct {
	Name     string
	Workload Workload
	Acts     [Phases][]Act
}

func (h History) String() string {
	var text strings.Builder
	text.WriteString(string(h.Workload))
	for phase, acts := range h.Acts {
		for _, act := range acts {
			fmt.Fprintf(&text, "\n%s: %s", Phase(phase), act)
		}
	}
	return text.String()
}
