package fence

import (
	"fmt"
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
	// promotion is the highest number that any exporter has read.
	promotion uint32
}

type rival struct {
	cluster federation.ClusterName
	lease   time.Duration
}

func survey(self federation.ClusterName, exports []federation.Export) (s statements) {
	s.own, s.exports = statementOf(self, exports)
	s.promotion = Stated(exports)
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

func (s *statements) open() bool { return s.own.State == federation.FenceHeld && s.leads() }

// holds says that the policy names us, and that we have served under the last promotion. We then serve on, although
// the policy has lost its number, as stored policies may have. An exporter that the last
// promotion has kept closed has stated that it lacks a lease.
func (s *statements) holds(in *Inputs) bool {
	return in.Active.Cluster == in.Self && s.open() && s.own.Promotion == s.promotion && s.own.Lacks == ""
}

// Stated is the highest promotion that an exporter has read.
func Stated(exports []federation.Export) (promotion uint32) {
	for i := range exports {
		promotion = max(promotion, exports[i].Fence.Promotion)
	}
	return promotion
}

// Outdated says that exporters stay closed under a, because they have read a later promotion.
func Outdated(a federation.Active, exports []federation.Export) bool {
	s := survey(a.Cluster, exports)
	return s.promotion > a.Promotion && !s.holds(&Inputs{Self: a.Cluster, Active: a})
}

// Lacks is what an exporter has stated that it lacks.
func Lacks(cluster federation.ClusterName, exports []federation.Export) federation.FenceLack {
	statement, _ := statementOf(cluster, exports)
	return statement.Lacks
}

// AwaitsPrimary says that a cluster stays closed because no pod of it passes the primary check; "" if it does not.
func AwaitsPrimary(cluster federation.ClusterName, exports []federation.Export) string {
	statement, _ := statementOf(cluster, exports)
	switch {
	case statement.Lacks != federation.LacksPrimary:
		return ""
	case statement.Answer == "":
		return fmt.Sprintf("%s opens when a pod passes its primary check, which has no result: it needs a ready pod, and the export's condition PrimaryCheckValid", cluster)
	}
	return fmt.Sprintf("%s opens when a pod passes its primary check; the last answer was %q", cluster, statement.Answer)
}

// LostPrimary says that no pod of an open cluster passes the primary check any more; "" if one does.
func LostPrimary(service federation.ServiceName, cluster federation.ClusterName, exports []federation.Export) string {
	if statement, _ := statementOf(cluster, exports); statement.Lacks == "" && statement.Answer != "" {
		return fmt.Sprintf("no pod of %s in %s passes the primary check any more; the last answer was %q", service, cluster, statement.Answer)
	}
	return ""
}

// Pending says what keeps a cluster from being the only one that may serve; "" is nothing.
func Pending(active federation.ClusterName, exports []federation.Export) string {
	switch s := survey(active, exports); {
	case !s.exports:
		return fmt.Sprintf("%s does not export it", active)
	case len(s.unfenced) > 0:
		return fmt.Sprintf("waiting for %s to acknowledge the fence, which `causewayctl status` there explains; a cluster that is gone never does: see `causewayctl cluster remove`", join(s.unfenced))
	case s.open():
		return ""
	case len(s.rivals) > 0:
		return fmt.Sprintf("waiting for %s to close, or for its lease of %s to run out", s.rivals[0].cluster, s.rivals[0].lease)
	case !s.own.IsSet():
		return fmt.Sprintf("waiting for the gateways of %s to apply the fence, which `causewayctl status` there explains", active)
	case s.own.State == federation.FenceClaimed && s.leads():
		return fmt.Sprintf("waiting for %s to open, which takes one lease of %s after its operator has connected to the policy store or an exporter has gone", active, s.own.Lease)
	}
	return fmt.Sprintf("waiting for the operator of %s to read the promotion and write its claim to the policy store", active)
}

func join(clusters []federation.ClusterName) string { return federation.Abridge(clusters, ", ", 5) }
