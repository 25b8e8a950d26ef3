package mesh

import (
	"context"
	"fmt"
	"net"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// consolePort is on each operator's own address, because the operators of a site share its loopback.
const consolePort = 8082

// ConsoleAddr is where an operator serves the console, within its site.
func ConsoleAddr(operator *testbed.Pod) string { return at(operator.Spec.Addr, consolePort) }

// ForwardConsole passes each connection of l to the console of a cluster's leading operator, until l
// is closed. It stands in for `causewayctl console`, whose port-forward needs a kubelet.
func (m *Mesh) ForwardConsole(l net.Listener, c *testbed.Cluster) {
	testbed.Forward(l, func(ctx context.Context) (net.Conn, error) {
		lease, err := c.Client().CoordinationV1().Leases(Namespace).Get(ctx, "causeway-operator", metav1.GetOptions{})
		if err != nil {
			return nil, fmt.Errorf("finding the leader of %s: %w", c.Name, err)
		}
		for n := 1; n <= m.replicas(); n++ {
			if holder := lease.Spec.HolderIdentity; holder != nil && strings.HasPrefix(*holder, operatorName(n)+"_") {
				return c.Site.Dial(ctx, "tcp", at(c.Site.OperatorAddr(n), consolePort))
			}
		}
		return nil, fmt.Errorf("no operator of %s leads", c.Name)
	})
}
