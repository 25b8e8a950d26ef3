package egress

import (
	"errors"
	"hash/maphash"
	"net/netip"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// failure is a try that a pod has failed. Whether it counts against the cluster is known only when the
// request has ended.
type failure struct {
	cluster federation.ClusterName
	pod     uint32
	request *resilience.Request // nil is nothing to count
	path    uint64
}

// close ends a leg that has not brought the client's answer.
func (w *forward) close(l *leg) {
	choice := l.choice()
	w.another = choice.Another && !w.way.route.Affinity
	w.note(l, choice.Pod)
	l.close()
}

func (w *forward) note(l *leg, pod uint32) {
	result := l.Result()
	f := failure{cluster: l.cluster, pod: pod, path: result.Path}
	if result.Outcome == httpproxy.Failed && !cutOff(l.up.stream) {
		f.request = l.request
	}
	w.failures = append(w.failures, f)
}

// cutOff says whether a stream has been ended by the network or a gateway, and not by either of its ends.
func cutOff(s *tunnel.Stream) bool {
	if s == nil {
		return false
	}
	cut := s.Cut()
	return cut != nil && !errors.Is(cut, tunnel.ErrReset) && !errors.Is(cut, tunnel.ErrAborted)
}

// avoid lists the pods of a cluster that have failed the request last.
func (w *forward) avoid(c federation.ClusterName) (pods [4]uint32) {
	n := 0
	for _, f := range w.failures {
		if f.cluster == c {
			pods[n%len(pods)] = f.pod
			n++
		}
	}
	return pods
}

var failureSeed = maphash.MakeSeed()

// settle tells the targets what the request has shown; answer is the leg whose response the client gets, or
// nil. A cluster is to blame if the request has succeeded elsewhere, and is not if another of its pods has
// served it. What has failed everywhere counts only together with other clients or paths.
func (w *forward) settle(answer *leg) {
	served := answer != nil && answer.Result().Outcome == httpproxy.Served
	if served {
		answer.request.Answered(resilience.NoFailure)
	} else if answer != nil {
		w.note(answer, 0)
	}
	for _, f := range w.failures {
		switch {
		case f.request == nil:
		case !served:
			f.request.Failed(maphash.Comparable(failureSeed, struct {
				client netip.Addr
				path   uint64
			}{w.s.client.Addr(), f.path}))
		case f.cluster != answer.cluster:
			f.request.Answered(resilience.Services)
		}
	}
}
