package downstream

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
)

// TryStart implements httpproxy.Gate. While memory is short, an HTTP/2 request goes on to be refused for that.
func (s *session) TryStart() bool {
	room := s.srv.deps.Room
	return s.h2 && room.Full() || room.TryStart(s.call(0))
}

// Enqueue implements httpproxy.Gate.
func (s *session) Enqueue(timeout time.Duration, decide func(waited time.Duration, start bool)) {
	policy := timeoutError{after: s.srv.deps.Table().Routes[s.home.port].HTTP.Timeout}
	s.srv.deps.Room.Enqueue(s.call(policy.orSooner(timeout, byClient).after), decide)
}

// TurnAway implements httpproxy.Gate.
func (s *session) TurnAway() bool {
	if !s.srv.deps.Room.TurnAway(s.home.port) {
		return false
	}
	t, protocol := s.srv.deps.Table(), callstats.HTTP
	if t.Routes[s.home.port].AppProtocol == "grpc" { // nobody has read the request's content type
		protocol = callstats.GRPC
	}
	s.recorder.ShedForCPU(s.home.port, "")
	s.home.requests.Observe(t, callstats.Result{Protocol: protocol, End: callstats.Failure, FailedBy: table.SourceGateway, Client: s.client.Addr()})
	return true
}

// call counts a request for the port that its client has connected to, whichever backend a rule picks later.
func (s *session) call(timeout time.Duration) admission.Call {
	return admission.Call{Port: s.home.port, Priority: s.srv.deps.Table().Routes[s.home.port].Priority, Timeout: timeout}
}

// departedAfter is the wait after which a client that has closed its sending side has most likely given up.
const departedAfter = time.Second

func (s *session) sheds(a httpproxy.Admission) bool {
	return a.Refused || a.Waited >= departedAfter && (a.Reset || s.conn.HalfClosed())
}
