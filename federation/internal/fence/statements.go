package fence

import (
	"fmt"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// statements are those of a service's exporters, as one of them sees them.
type statements struct {
	own     federation.Fence
	exports bool
	// highest is the highest term of the others.
	highest uint64
	// rivals are the others that may have a lease, and unfenced those that may serve without one.
	rivals   []rival
	unfenced []federation.ClusterName
	// previous is the other exporter that was active last.
	previous federation.ClusterName
}

type rival struct {
	cluster federation.ClusterName
	lease   time.Duration
}

func survey(self federation.ClusterName, exports []federation.Export) (s statements) {
	s.own, s.exports = statementOf(self, exports)
	var lastHeld uint64
	for i := range exports {
		if x := &exports[i]; x.Cluster != self && x.Fence.LastHeld > lastHeld {
			lastHeld, s.previous = x.Fence.LastHeld, x.Cluster
		}
	}
	for i := range exports {
		switch x := &exports[i]; {
		case x.Cluster == self:
			continue
		case !x.Fence.IsSet():
			s.unfenced = append(s.unfenced, x.Cluster)
		case x.Fence.State != federation.FenceClosed && x.Fence.Term >= max(lastHeld, s.own.LastHeld):
			s.rivals = append(s.rivals, rival{x.Cluster, x.Fence.Lease})
		}
		s.highest = max(s.highest, exports[i].Fence.Term)
	}
	return s
}

func statementOf(cluster federation.ClusterName, exports []federation.Export) (statement federation.Fence, exported bool) {
	for i := range exports {
		if exports[i].Cluster == cluster {
			return exports[i].Fence, true
		}
	}
	return statement, false
}

func (s *statements) leads() bool { return s.own.Term > s.highest }

// Pending says what keeps a cluster from being the only one that may serve; "" is nothing.
func Pending(active federation.ClusterName, exports []federation.Export) string {
	switch s := survey(active, exports); {
	case !s.exports:
		return fmt.Sprintf("%s does not export it", active)
	case len(s.unfenced) > 0:
		return fmt.Sprintf("waiting for %s to acknowledge the fence; a cluster that is gone never does: see `causewayctl cluster remove`", join(s.unfenced))
	case s.own.State == federation.FenceHeld && s.leads():
		return ""
	case len(s.rivals) > 0:
		return fmt.Sprintf("waiting for %s to close, or for its lease of %s to run out", s.rivals[0].cluster, s.rivals[0].lease)
	}
	return fmt.Sprintf("waiting for %s to take over", active)
}

func join(clusters []federation.ClusterName) string {
	const most = 5
	var names []string
	for _, c := range clusters[:min(len(clusters), most)] {
		names = append(names, string(c))
	}
	if len(clusters) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(clusters)-most)
	}
	return strings.Join(names, ", ")
}
