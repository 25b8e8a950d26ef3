package gossip

import (
	"crypto/x509"
	"errors"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// A standby gets records only from its leader, so it depends on what the owner has sent to a peer that lacked nothing.
func TestANewStandbyNeedsNoRetiredKey(t *testing.T) {
	other := federation.ServicePort{Service: wirePort.Service, Port: wirePort.Port + 1}
	for name, ready := range map[string]uint32{"an idle owner": 1, "an owner with a change": 0} {
		t.Run(name, func(t *testing.T) {
			ca := identitytest.NewCA(t, testDomain)
			east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
			federate(t, east, west)
			publish := func(ready uint32) {
				west.Publish(map[federation.ServicePort]federation.Health{wirePort: {Ready: 2, Total: 2}, other: {Ready: ready, Total: 1}})
			}
			publish(1)
			east.hears(t, "us-west", 2)
			retired, err := west.source.Certificate()
			if err = errors.Join(err, west.source.SetKeyPair(ca.Issue(testID("us-west", identity.RoleOperator)))); err != nil {
				t.Fatal(err)
			}
			publish(ready)
			standby, _ := follows(t, ca, east, func(chain []*x509.Certificate) (federation.ClusterName, error) {
				if chain[0].Equal(retired.Leaf) {
					return "", identity.ErrUntrusted
				}
				return verifyChain(east.source)(chain)
			})
			await(t, "the standby to hold the record that did not change", func() bool { return standby.shows("us-west") == 2 })
		})
	}
}
