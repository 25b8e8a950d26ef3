package federation

import "slices"

// FaultMeans is how a process makes a drill's fault.
type FaultMeans string

// The means. The first three lose incoming traffic, the most faithful one first.
const (
	// MeansSocketFilter is a BPF filter on the socket, by which the kernel drops segments. Newer
	// kernels allow it on TCP sockets only with CAP_NET_ADMIN.
	MeansSocketFilter FaultMeans = "SocketFilter"
	// MeansMinTTL sets the socket's minimum TTL to 255, so that the kernel drops every segment.
	MeansMinTTL FaultMeans = "MinTTL"
	// MeansHeldBytes keeps what has arrived from TLS. The kernel still acknowledges it.
	MeansHeldBytes FaultMeans = "HeldBytes"
	// MeansInProcess resets, refuses, delays or answers calls in the process itself.
	MeansInProcess FaultMeans = "InProcess"
)

// DropMeans returns the means that lose incoming traffic, the most faithful one first.
func DropMeans() []FaultMeans {
	return []FaultMeans{MeansSocketFilter, MeansMinTTL, MeansHeldBytes}
}

// Drops says whether the fault loses traffic on established connections, which takes one of
// DropMeans. Restricted to one service it only affects new connections, and needs none.
func (k FaultKind) Drops() bool { return k == FaultBlackHole || k == FaultLoss }

// FaultObstacle is a kind of fault that a gateway or an operator cannot make.
type FaultObstacle struct {
	// Gateway is the replica; empty is the leading operator, whose connections to Part are meant.
	Gateway string       `json:"gateway"`
	Part    ControlPlane `json:"part"`
	Kind    FaultKind    `json:"kind"`
	// Cause is a sentence of at most MaxRefusalText bytes.
	Cause string `json:"cause"`
}

// FaultStatus is how a gateway or an operator has fared with the fault of one run.
type FaultStatus struct {
	Drill string `json:"drill"`
	Run   string `json:"run"`
	// Gateway is the replica; empty is the leading operator.
	Gateway string     `json:"gateway"`
	Means   FaultMeans `json:"means"`
	// Failure is why the fault is not in force, in at most MaxRefusalText bytes; empty is that it
	// is, or was until its end.
	Failure string `json:"failure"`
}

// MaxFaultReports bounds the obstacles, and the statuses, of one gateway and of one cluster.
const MaxFaultReports = 64

// Drops says whether a gateway replica has to lose traffic on established connections for the order.
func (o Order) Drops(gateway string) bool {
	return o.Fault.Kind.Drops() && slices.ContainsFunc(o.Cuts, func(c Cut) bool {
		return c.Deaf && c.Service == ServiceName{} && (c.Own == "" || c.Own == gateway)
	})
}

// WithoutTimes is the reading with its counts alone, as it is told of a fault that was not in force.
func (r DrillReading) WithoutTimes() DrillReading {
	r.Detected, r.Decided, r.Active, r.FirstSuccess, r.Steady, r.Latency, r.Failback, r.Stall = 0, 0, 0, 0, 0, 0, 0, 0
	return r
}
