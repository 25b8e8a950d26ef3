package forward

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

// close ends a try that has not brought the client's answer.
func (c *Call) close(t *Try) {
	c.another = t.Pod.Another && !c.Policy.Affinity
	c.note(t)
	c.Targets.Release()
}

func (c *Call) note(t *Try) {
	result := t.Result()
	f := failure{cluster: t.Cluster, pod: t.Pod.Pod, path: result.Path}
	if result.Outcome == httpproxy.Failed && !CutOff(t.Stream) {
		f.request = t.Account
	}
	c.failures = append(c.failures, f)
}

// CutOff says whether a stream has been ended by the network or a gateway, and not by either of its ends.
func CutOff(s *tunnel.Stream) bool {
	if s == nil {
		return false
	}
	cut := s.Cut()
	return cut != nil && !errors.Is(cut, tunnel.ErrReset) && !errors.Is(cut, tunnel.ErrAborted)
}

// avoid lists the pods of a cluster that have failed the request last.
func (c *Call) avoid(cluster federation.ClusterName) (pods [4]uint32) {
	n := 0
	for _, f := range c.failures {
		if f.cluster == cluster {
			pods[n%len(pods)] = f.pod
			n++
		}
	}
	return pods
}

var failureSeed = maphash.MakeSeed()

// Settle tells the targets what the request has shown; answer is the try whose response the client gets, or
// nil. A cluster is to blame if the request has succeeded elsewhere, and is not if another of its pods has
// served it. A request that has failed everywhere counts only together with other clients or paths.
func (c *Call) Settle(answer *Try) {
	served := answer != nil && answer.Result().Outcome == httpproxy.Served
	if served {
		answer.Account.Answered(resilience.NoFailure)
	} else if answer != nil {
		c.note(answer)
	}
	for _, f := range c.failures {
		switch {
		case f.request == nil:
		case !served:
			f.request.Failed(maphash.Comparable(failureSeed, struct {
				client netip.Addr
				path   uint64
			}{c.Client, f.path}))
		case f.cluster != answer.Cluster:
			f.request.Answered(resilience.Services)
		}
	}
}
