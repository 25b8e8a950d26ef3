package table

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// GatewayReport is what a gateway tells its operator: its own evidence.
type GatewayReport struct {
	GatewayStatus
	// Applied is the version of the table in force.
	Applied Version
	// Paths is what the gateway's probes say of each peer gateway.
	Paths []PathReport
	// Relayed are the peers that it reaches only through a relay, once for each such relay.
	Relayed []RelayedPath `json:",omitempty"`
	// Callers are the clusters whose gateways have dialled a heartbeat connection to this one, by
	// name: they reach its address. Nil is unknown: a gateway that does not tell.
	Callers []federation.ClusterName
	// Uses is the load that this gateway puts on the endpoints of its own cluster; a
	// port that is not in it is idle. Nil is unknown: a gateway that does not count.
	Uses map[federation.ServicePort]PortUse
	// Calls is what became of local clients' connections to imported services; a port
	// that is not in it was not called. Nil is unknown: a gateway that does not count.
	Calls map[federation.ServicePort]PortCalls
	// Requests is where local clients' requests went. Nil is unknown: a gateway that does not count.
	Requests Requests
	// Pairs is who has made those requests.
	Pairs Pairs `json:"-"`
	// Outliers are the pods of its cluster that serve worse than their siblings, and Pools its clients' open TCP connections.
	Outliers []Outlier                       `json:"-"`
	Pools    map[federation.ServicePort]Pool `json:"-"`
	// Degraded are the targets that serve local clients badly, at most MaxReportedDegraded.
	Degraded []DegradedTarget `json:",omitempty"`
	// Checks are the results of the exports' health checks; a service without one has no result yet.
	Checks map[federation.ServiceName]CheckResult
	// Drills is what it measures, or has measured last, in drills.
	Drills []federation.DrillReading
	Faults []federation.FaultStatus
	// Unsettled is Table.Unsettled of the table in force.
	Unsettled Unsettled
	// Ramps is Table.Ramps of those ports.
	Ramps map[federation.ServicePort]time.Duration `json:",omitempty"`
	// Looks are the results of the recent ones that have ended.
	Looks []LookResult `json:",omitempty"`
	// Leased says that one of its leases runs.
	Leased bool `json:",omitempty"`
	// CPU says whether it keeps up with its calls.
	CPU CPUReport `json:",omitzero"`
}

// GatewayStatus is the part of a GatewayReport that changes rarely, and that controllers are woken for.
type GatewayStatus struct {
	Instance string // the replica's name
	// Advertise is where peers reach it ("host:port"); Local is the IP on which its
	// egress ports listen.
	Advertise string
	Local     string
	// LocalIPs are all IPs on which its egress ports listen, Local first: one of each IP family
	// that its pod has. Nil is a gateway that does not say, and listens on Local alone.
	LocalIPs []string
	// Level is its protocol level.
	Level federation.Level
	// FailedPorts are egress ports that could not be opened, with the reason. That of a pod's
	// route is listed under its service port, and the reason names the pod.
	FailedPorts map[federation.ServicePort]string
	// Draining is set from SIGTERM on: no new clients should be sent here.
	Draining bool
	// TrustErrors maps peer clusters to the last identity error seen on dialling
	// them, e.g. a certificate from an unknown authority. Empty when there is none.
	TrustErrors map[federation.ClusterName]string
	// Obstacles are the faults that it cannot inject, Faults the status of those that it was asked for.
	Obstacles []federation.FaultObstacle
	// Trust is how far it has followed rotations.
	Trust TrustReport
}

// LookResult is what a look has found at one port.
type LookResult struct {
	Look  string
	Port  federation.ServicePort
	Check federation.StandbyCheck
}

// RelayedPath is a path that is up, to a gateway of Cluster through one of Via.
type RelayedPath struct {
	Cluster, Via federation.ClusterName
	RTT          time.Duration
}

// MaxReportedDegraded bounds a GatewayReport's Degraded.
const MaxReportedDegraded = 1024

// DegradedTarget is one gateway's evidence against one cluster's share in an imported port.
type DegradedTarget struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
	federation.Degradation
	// FailedAgo is how long ago the latest call failed; 0 is unknown. A target stays degraded after its fault has ended.
	FailedAgo time.Duration `json:",omitempty"`
	// Open is the number of requests and connections that are under way there.
	Open uint32 `json:",omitempty"`
}

// PortCalls is one gateway's count of local clients' connections to one imported port,
// over the last UseWindow.
type PortCalls struct {
	// Outcomes are acceptances, refusals and breaks; Failed are the refusals and breaks that
	// the client did not cause.
	Outcomes, Failed uint32
	// Slowest is how long the acceptance took, p99, from the client's connection on; 0
	// while nothing was accepted.
	Slowest time.Duration
	// Late is how many acceptances took longer than the Route's Promise; at most Outcomes.
	Late uint32
	// Responses counts the HTTP requests of a route with a Promise. LateResponses of them had no response's head by then, and
	// SlowestResponse is the p99 of that time.
	Responses, LateResponses uint32        `json:",omitempty"`
	SlowestResponse          time.Duration `json:",omitempty"`
}

// UseWindow is how far back a PortUse or PortCalls counts outcomes.
const UseWindow = 10 * time.Second

// PortUse is one gateway's count at one service port of its own cluster.
type PortUse struct {
	// InFlight are the connections that endpoints hold now: peers' and local clients'.
	InFlight uint32
	// Ended are the peers' streams that came to an end within UseWindow, and Failed
	// those of them that no endpoint took, or that the endpoint reset; at most Ended.
	Ended, Failed uint32
}

// PathState is a gateway's own view of one peer gateway.
type PathState string

// The states of a path. PathUnknown is said until the first answer or refusal.
const (
	PathUp      PathState = "Up"
	PathDown    PathState = "Down"
	PathUnknown PathState = "Unknown"
)

// PathReport is one gateway's evidence on one peer gateway.
type PathReport struct {
	Cluster federation.ClusterName
	Address string
	State   PathState
	// RTT is smoothed; 0 is unmeasured.
	RTT time.Duration
	// Silence is how long ago the last sign of life was, as of the report; before the first one,
	// for how long it has been waited for.
	Silence time.Duration
	// Jitter is the smoothed deviation of RTT; 0 is unmeasured.
	Jitter time.Duration
	// Loss is the part of our segments to it that had to be sent again, 0 to 1, over
	// about the last 100 s of heartbeats, as the kernel counts: the direction from us to it.
	Loss float64
	// RecentLoss is Loss over about the last 10 s.
	RecentLoss float64 `json:",omitempty"`
	// Lag is how much of RTT may be due to the two gateways' lack of CPU.
	Lag time.Duration `json:",omitempty"`
	// Refused is set when the peer's host answered and refused: the host lives, its
	// gateway does not.
	Refused bool
	// Hung is set when the peer's host took the latest connection and its gateway said
	// nothing on it within the dial timeout.
	Hung bool
	// Unheard is set when the peer's own heartbeats went on coming after it had stopped
	// answering ours: it does not hear us.
	Unheard bool
	// Draining is set when the peer gateway has said that it is going.
	Draining bool
	// Degraded is the evidence that the path is up and carries badly; zero is none. The gateway tries such a
	// path after those that carry well. Other, There and Moved are not set: they depend on the service.
	Degraded federation.Degradation `json:",omitzero"`
	// Cause says why it is down: "silent for 612ms on 2 connections", "connection refused".
	Cause string
}
