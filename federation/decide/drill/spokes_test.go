package drill

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
)

func TestALinkThatCannotExistIsNoRealFault(t *testing.T) {
	c := change{}
	c.in.Self, c.in.Members = "a", map[federation.ClusterName]federation.Member{"a": {Name: "a", Region: "a"}, "b": {Name: "b", Region: "b"}}
	for reason, faulty := range map[string]bool{liveness.ReasonBothDialOut: false, liveness.ReasonOthersReachIt: true} {
		c.in.Verdicts = map[federation.ClusterName]federation.Verdict{"b": {Kind: federation.LinkDown, Reason: reason}}
		if got := c.realFault(); (got != "") != faulty {
			t.Errorf("%s, before a drill: %q", reason, got)
		}
		if got := c.away(federation.DrillTarget{Region: "b"}, nil); (got != "") != faulty {
			t.Errorf("%s, after a drill of b: %q", reason, got)
		}
	}
}
