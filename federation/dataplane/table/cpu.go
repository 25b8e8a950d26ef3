package table

import "github.com/causeway-mesh/causeway/federation"

// MaxReportedShed bounds CPUReport.Shed.
const MaxReportedShed = 16

// MaxReportedPaced bounds CPUReport.Paced.
const MaxReportedPaced = 3

// CPUReport is how a gateway has fared for CPU time over the last UseWindow. It is zero for one that does not measure that.
type CPUReport struct {
	// Millicores is what the gateway has used.
	Millicores uint32
	// Waiting is the part of the time in which it had work that waited for the CPU, in thousandths.
	Waiting uint32
	// Shed are the ports with the most refused calls, in that order.
	Shed []ShedCalls `json:",omitempty"`
	// Paced are the ports whose transfers it has slowed down, the one that has moved most first.
	Paced []PacedPort `json:",omitempty"`
}

// PacedPort is a port whose transfers take more CPU time than a gateway has left for them.
type PacedPort struct {
	Port federation.ServicePort
	// Share is its part of what all large transfers have moved meanwhile, in thousandths.
	Share uint32
}

// ShedCalls are a port's calls that were refused because a gateway is short of CPU.
type ShedCalls struct {
	Port federation.ServicePort
	// Peer is the cluster whose gateways are short; empty is the gateway that reports.
	Peer  federation.ClusterName `json:",omitempty"`
	Calls uint32
}
