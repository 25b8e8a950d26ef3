package invite

import (
	"fmt"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestATokenNamesBothFamiliesAndNoMoreAddressesThanItMay(t *testing.T) {
	self := federation.Member{Name: "a"}
	for i := range federation.MaxGatewaysPerCluster {
		self.Gateways = append(self.Gateways, federation.GatewayAddress{Address: fmt.Sprintf("192.0.2.%d:15443", i), SecondIP: fmt.Sprintf("2001:db8::%d", i)})
	}
	s := snapshot{view: &reconcile.View{Self: "a", Members: []reconcile.MemberView{{Member: self}}}, owner: &api.MeshFederation{}}
	if got := s.status(nil).Inviter.Addresses; len(got) != federation.MaxGatewaysPerCluster || got[1] != "[2001:db8::0]:15443" {
		t.Errorf("%d addresses: %v", len(got), got)
	}
}
