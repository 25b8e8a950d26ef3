package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// RemovedPort is a port that has lately had calls, and that its service no longer has. The zero value is none.
type RemovedPort struct {
	Port federation.ServicePort
	// Left lists the ports that the service has now.
	Left string
	// Refused says that gateways still get requests for it. They see only those on connections from before the change.
	Refused bool
}

// removal is when a port that is not imported last had a call, and when gateways last reported that they had refused one.
type removal struct{ called, refused time.Duration }

// noteRemoved is for a port that has had calls, and is not imported.
func (t *Tracker) noteRemoved(name federation.ServicePort, called time.Duration, in *Input) {
	r, known := t.removed[name]
	if !known && len(t.removed) >= maxTargets {
		return
	}
	if r.called = called; in.Requests[name][""].Split.Calls[table.SourceRule] > 0 {
		r.refused = in.Now
	}
	t.removed[name] = r
}

// removedPorts has one for each service that still has other ports, and forgets the rest.
func (t *Tracker) removedPorts(in *Input) map[federation.ServiceName]RemovedPort {
	if len(t.removed) == 0 {
		return nil
	}
	left := map[federation.ServiceName][]federation.ServicePort{}
	for name := range t.removed {
		left[name.Service] = nil
	}
	for name := range in.Decisions {
		if ports, wanted := left[name.Service]; wanted {
			left[name.Service] = append(ports, name)
		}
	}
	out := map[federation.ServiceName]RemovedPort{}
	for name, r := range t.removed {
		ports := left[name.Service]
		if len(ports) == 0 || slices.Contains(ports, name) || in.Now-r.called > newUsual {
			delete(t.removed, name)
			continue
		}
		// Gateways drop the counts of such a port every few seconds, so single reports lack them.
		is := RemovedPort{Port: name, Left: portsText(ports), Refused: r.refused > 0 && in.Now-r.refused <= table.UseWindow}
		if was, taken := out[name.Service]; !taken || is.before(was) {
			out[name.Service] = is
		}
	}
	return out
}

func (r RemovedPort) before(o RemovedPort) bool {
	if r.Refused != o.Refused {
		return r.Refused
	}
	return r.Port.Compare(o.Port) < 0
}

func portsText(ports []federation.ServicePort) string {
	var texts []string
	for _, p := range slices.SortedFunc(slices.Values(ports), federation.ServicePort.Compare) {
		texts = append(texts, p.PortText())
	}
	return someOf(texts)
}

// removedPort has a cause only for a port without callers of its own: one that has them is judged by their calls.
func (s *State) removedPort() []state {
	r := s.Removed
	if r == (RemovedPort{}) {
		return nil
	}
	out := state{detail: explain.DetailPortRemoved, fact: missingPort{r, s.Decision.Consumer}, next: Step{kind: checkOldPort, name: r.Port.PortText()}}
	if r.Refused {
		if out.next.kind = restorePort; !s.Called {
			out.cause = explain.CauseRule
		}
	}
	return []state{out}
}
