package engine

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestSubscribersOfTheMembershipHearOfGatewaysAndOfWake(t *testing.T) {
	r := ready(t)
	r.round()
	changed, stop := r.SubscribeMembership()
	defer stop()
	for _, step := range []struct {
		what  string
		do    func()
		heard bool
	}{
		{"nothing", func() {}, false},
		{"a new gateway", func() { r.OnReport(table.GatewayReport{Instance: "gw-9"}) }, true},
		{"Wake", r.Wake, true},
	} {
		step.do()
		r.round()
		if heard := len(changed) > 0; heard != step.heard {
			t.Errorf("%s: heard is %t", step.what, heard)
		} else if heard {
			<-changed
		}
	}
}
