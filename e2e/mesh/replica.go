package mesh

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

const (
	feedPort    = 15010
	gossipPort  = 15011
	gatewayPort = 15443
	adminPort   = 8080
)

func (m *Mesh) replicas() int { return cmp.Or(m.ReplicaCount, Replicas) }

func addrs(a ...netip.Addr) []netip.Addr { return a }

func at(a netip.Addr, port int) string { return netip.AddrPortFrom(a, uint16(port)).String() }

func labels(app string) map[string]string {
	return map[string]string{"app.kubernetes.io/name": app, "app.kubernetes.io/part-of": "causeway"}
}

// amended is the command of an operator or a gateway, with no more rights than its manifest gives it.
func (m *Mesh) amended(c testbed.Command) testbed.Command {
	c.Restricted = true
	if m.Amend != nil {
		m.Amend(&c)
	}
	return c
}

// StartOperator starts a cluster's n-th operator, from 1, whose Pod must not exist; it
// takes the place of one that has ended.
func (m *Mesh) StartOperator(ctx context.Context, c *testbed.Cluster, n int) error {
	kubeconfig, err := c.Kubeconfig(testbed.ServiceAccount(Namespace, "causeway-operator"))
	if err != nil {
		return err
	}
	name, addr := operatorName(n), c.Site.OperatorAddr(n)
	pod, err := c.StartPodProcess(ctx, testbed.PodSpec{
		Namespace: Namespace, Name: name, Labels: labels("causeway-operator"), Addr: addr, ServiceAccount: "causeway-operator",
		Ports: map[string]uint16{"admin": adminPort, "feed": feedPort, "gossip": gossipPort},
		Ready: accepts(c.Site, at(addr, adminPort)),
	}, m.amended(testbed.Command{
		Name: c.Name + "-operator-" + fmt.Sprint(n), Path: filepath.Join(m.bin, "causeway-operator"),
		Args: []string{
			"--replica", name, "--namespace", Namespace, "--pod-ip", addr.String(), "--kubeconfig", kubeconfig,
			"--feed-address", at(addr, feedPort), "--gossip-address", at(addr, gossipPort), "--admin-address", at(addr, adminPort),
		},
		Env: []string{"GOMAXPROCS=2", "CAUSEWAY_LIFT_DELAY=5s", "CAUSEWAY_CONSOLE_ADDRESS=" + at(addr, consolePort)},
	}))
	if err != nil {
		return err
	}
	m.set(m.Operators, c.Name, pod)
	return nil
}

func operatorName(n int) string { return fmt.Sprintf("causeway-operator-%d", n) }

func gatewayName(n int) string { return fmt.Sprintf("causeway-gateway-%d", n) }

func identityDir(c *testbed.Cluster, n int) string {
	return filepath.Join(c.Dir(), gatewayName(n), "identity")
}

func (m *Mesh) startGateway(ctx, bounded context.Context, c *testbed.Cluster, n int) error {
	mount, err := c.MountSecret(Namespace, "causeway-gateway", identityDir(c, n))
	if err != nil {
		return err
	}
	m.mounts.Go(func() error { return mount.Run(ctx) })
	return m.StartGateway(bounded, c, n)
}

// AddGateway is StartGateway for a gateway beyond those that Install has started. Its identity is mounted until ctx ends.
func (m *Mesh) AddGateway(ctx context.Context, c *testbed.Cluster, n int) error {
	return m.startGateway(ctx, ctx, c, n)
}

// StartGateway starts a cluster's n-th gateway, from 1, whose Pod must not exist; it takes
// the place of one that has ended, with its identity.
func (m *Mesh) StartGateway(ctx context.Context, c *testbed.Cluster, n int) error {
	process := c.Name + "-gateway-" + fmt.Sprint(n)
	site := cmp.Or(m.GatewaySites[process], c.Site)
	name, addr := gatewayName(n), site.GatewayAddr(n)
	var operators []string
	for i := 1; i <= m.replicas(); i++ {
		operators = append(operators, at(c.Site.OperatorAddr(i), feedPort))
	}
	pod, err := c.StartPodProcess(ctx, testbed.PodSpec{
		Namespace: Namespace, Name: name, Labels: labels("causeway-gateway"), Addr: addr, Site: site, ServiceAccount: "causeway-gateway",
		Ports: map[string]uint16{"gateway": gatewayPort, "admin": adminPort},
		Ready: accepts(c.Site, at(addr, gatewayPort)),
	}, m.amended(testbed.Command{
		Name: process, Path: filepath.Join(m.bin, "causeway-gateway"),
		Args: []string{
			"--instance", name, "--cluster", c.Name, "--federation", Federation, "--identity-dir", identityDir(c, n),
			"--listen", at(addr, gatewayPort), "--advertise", at(addr, gatewayPort), "--local-address", addr.String(),
			"--admin-address", at(addr, adminPort), "--operators", strings.Join(operators, ","), "--shutdown-delay", "3s",
		},
	}))
	if err != nil {
		return err
	}
	m.set(m.Gateways, c.Name, pod)
	return nil
}

// ReplaceGateway is what a StatefulSet does with its n-th gateway, from 1, in an upgrade or
// after a crash: the Pod goes, its process gets SIGTERM if it lives, and another one takes
// its place. It returns once that is ready.
func (m *Mesh) ReplaceGateway(ctx context.Context, c *testbed.Cluster, n int) error {
	if err := m.Gateways[c.Name][n-1].Delete(ctx); err != nil {
		return err
	}
	if err := m.StartGateway(ctx, c, n); err != nil {
		return err
	}
	return m.Gateways[c.Name][n-1].AwaitReady(ctx)
}

// accepts is a readiness probe: something listens.
func accepts(site *testbed.Site, addr string) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		conn, err := site.Dial(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	}
}

// dialable waits until addr accepts connections, or the process that should has ended.
func dialable(ctx context.Context, site *testbed.Site, addr string, p *testbed.Process) error {
	probe := accepts(site, addr)
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		err := probe(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-p.Done():
			return fmt.Errorf("waiting for %s: %w", p.Name, p.Err())
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s at %s: %w (last: %w)", p.Name, addr, ctx.Err(), err)
		case <-ticker.C:
		}
	}
}
