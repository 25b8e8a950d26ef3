package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAMemberTellsOfItsUnacceptedPolicyInPlainText(t *testing.T) {
	mistake := federation.Presence{Unaccepted: []federation.UnacceptedPolicy{{Namespace: "shop", Name: "web", Message: "a\x1btypo"}}}
	v := &View{
		Members:  []MemberView{{Member: federation.Member{Name: "east"}}, {Member: federation.Member{Name: "west"}}},
		Presence: map[federation.ClusterName]federation.Presence{"west": mistake},
	}
	if got := v.Diagnoser().policyStates().Unaccepted["shop"]; len(got) != 1 || got[0].Text != "RoutingPolicy shop/web in west is not accepted: a typo" {
		t.Errorf("got %+v", got)
	}
}
