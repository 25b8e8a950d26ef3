package explain

import (
	"fmt"
	"strings"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// CPURemedy is what ends a shortage of CPU.
const CPURemedy = "add gateways, or raise their CPU request and any limit"

// shortFrom is the table.CPUReport.Waiting from which a gateway is short of CPU even if it refuses nothing. Under a CPU
// limit, one at half load waits for a good part of the time too.
const shortFrom = 750

// CPUShortage is how a gateway that lacks CPU has fared in the last 10 s.
type CPUShortage struct {
	// Millicores is what it has used.
	Millicores uint32 `json:"millicores"`
	// Waiting is the part of the time in which it had work that waited for the CPU, from 0 to 1.
	Waiting float64 `json:"waiting"`
	// Shed are the calls that it has refused, the port with the most first.
	Shed []ShedCalls `json:"shed,omitempty"`
	// Paced are the ports whose transfers it has slowed down, the one that has moved most first.
	Paced []PacedPort `json:"paced,omitempty"`
}

// PacedPort is a port whose transfers take more CPU time than the gateway has left for them.
type PacedPort struct {
	// Port is "namespace/name:port".
	Port string `json:"port"`
	// Share is its part of what all large transfers have moved, from 0 to 1.
	Share float64 `json:"share"`
}

// ShedCalls are the calls to one port that were refused in the last 10 s. Connections that the kernel has kept waiting are not among them.
type ShedCalls struct {
	// Port is "namespace/name:port".
	Port  string `json:"port"`
	Calls uint32 `json:"calls"`
	// Peer is the cluster whose gateways are short of CPU, if that is another.
	Peer string `json:"peer,omitempty"`
}

// SetCPU takes the gateway's report.
func (g *Gateway) SetCPU(r table.CPUReport) {
	own := CPUShortage{Millicores: r.Millicores, Waiting: float64(r.Waiting) / 1000}
	for _, s := range r.Shed {
		if shed := (ShedCalls{Port: s.Port.String(), Calls: s.Calls, Peer: string(s.Peer)}); s.Peer == "" {
			own.Shed = append(own.Shed, shed)
		} else {
			g.ShedByPeers = append(g.ShedByPeers, shed)
		}
	}
	for _, p := range r.Paced {
		own.Paced = append(own.Paced, PacedPort{Port: p.Port.String(), Share: float64(p.Share) / 1000})
	}
	if len(own.Shed) > 0 || r.Waiting >= shortFrom {
		g.ShortOfCPU = &own
	}
}

func (s CPUShortage) String() string {
	const named = 3
	text := fmt.Sprintf("short of CPU: it gets %dm, and waits for more %.0f %% of the time", s.Millicores, 100*s.Waiting)
	if len(s.Paced) > 0 {
		var ports []string
		for _, p := range s.Paced {
			ports = append(ports, fmt.Sprintf("%s (%.0f %%)", p.Port, 100*p.Share))
		}
		text += "; it slows down the large transfers that take its CPU: " + strings.Join(ports, ", ")
	}
	if len(s.Shed) == 0 {
		return text
	}
	var ports []string
	for _, shed := range s.Shed[:min(len(s.Shed), named)] {
		ports = append(ports, shed.String())
	}
	if len(s.Shed) > named {
		ports = append(ports, "and others")
	}
	return text + "; for lack of CPU, in the last 10 s it has refused at least " + strings.Join(ports, ", ")
}

func (s ShedCalls) String() string {
	if s.Peer == "" {
		return fmt.Sprintf("%d of the calls to %s", s.Calls, s.Port)
	}
	return fmt.Sprintf("the gateways of %s are short of CPU: in 10 s, %d of the calls to %s have failed for that", s.Peer, s.Calls, s.Port)
}
