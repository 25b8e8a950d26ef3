package forward

import (
	"errors"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// failure is a try that has not brought the client's answer.
type failure struct {
	cluster federation.ClusterName
	pod     uint32
}

// close ends a try that has not brought the client's answer.
func (c *Call) close(t *Try) {
	c.another = t.Pod.Another && !c.Policy.Affinity
	c.failures = append(c.failures, failure{t.Cluster, t.Pod.Pod})
	if t.Broke() && !CutOff(t.Stream) {
		c.broken++
	}
	failed := t.Result().Outcome == httpproxy.Failed && !CutOff(t.Stream)
	if failed && c.failedAt == "" && !t.PodDied() {
		c.failedAt = t.Cluster
	}
	if failed && c.Targets.KeepsReads(t.Cluster) { // after each failure, because a refusal in between clears it
		c.keptIn = t.Cluster
	}
	c.Targets.Release()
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
