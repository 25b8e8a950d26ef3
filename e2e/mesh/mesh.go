package mesh

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

const (
	// Namespace is where Causeway runs.
	Namespace = "causeway-system"
	// Federation is that of config/samples.
	Federation = "demo"
	// Replicas of operator and gateway in each cluster.
	Replicas = 2
	// StorePort is the policy store's.
	StorePort = 2379
)

// Mesh is Causeway installed in a world.
type Mesh struct {
	World *testbed.World
	Store *testbed.Process // nil when the store is the user's; the first of several members
	// StoreMembers are the processes of a store of ours, in order.
	StoreMembers []*testbed.Process
	Operators    map[string][]*testbed.Pod
	Gateways     map[string][]*testbed.Pod
	// Shop are the pods that StartShop has started, by cluster.
	Shop map[string][]*testbed.Pod
	// UserStore, when set before Install, is used instead of a store of ours.
	UserStore *UserStore
	// StoreSize is how many members a store of ours has, 0 is one. Set it before Install.
	StoreSize int
	// ReplicaCount is how many operators and gateways each cluster has, 0 is Replicas. Set it before Install.
	ReplicaCount int
	// Founder, when set before Install, names the one cluster that gets a MeshFederation. It runs the
	// built-in store, and the others wait for a token.
	Founder string
	// Amend, if not nil, may change the command of each operator and gateway that starts from then on.
	Amend func(*testbed.Command)
	// GatewaySites, when set before Install, has the sites of the gateways that run outside their cluster's, by the
	// names of their processes, such as eu-west-gateway-2. Their links can fail apart from the cluster's.
	GatewaySites map[string]*testbed.Site
	// Step is called as each step begins, for whoever watches.
	Step func(format string, args ...any)

	root, storeCA *pki.Authority
	bin           string
	mounts        errgroup.Group
	mu            sync.Mutex // clusters are installed at the same time
}

// set puts a replica among its cluster's, in the place of an earlier one of its name.
func (m *Mesh) set(pods map[string][]*testbed.Pod, cluster string, p *testbed.Pod) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, old := range pods[cluster] {
		if old.Spec.Name == p.Spec.Name {
			pods[cluster][i] = p
			return
		}
	}
	pods[cluster] = append(pods[cluster], p)
}

// New prepares an installation; bin is the directory of Causeway's own binaries.
func New(w *testbed.World, bin string) (*Mesh, error) {
	m := &Mesh{
		World: w, bin: bin, Operators: map[string][]*testbed.Pod{}, Gateways: map[string][]*testbed.Pod{}, Shop: map[string][]*testbed.Pod{},
		Step: func(string, ...any) {},
	}
	var err error
	if m.root, err = pki.NewAuthority("demo federation root"); err != nil {
		return nil, err
	}
	m.storeCA, err = pki.NewAuthority("policy store CA")
	return m, err
}

// Install brings everything up to Ready MeshFederations. mounts live until ctx
// ends, so give it the world's context, and bound the waits with another.
func (m *Mesh) Install(ctx, bounded context.Context) error {
	if m.Founder != "" {
		return m.found(ctx, bounded, m.World.Clusters[m.Founder])
	}
	if err := m.openStore(bounded); err != nil {
		return err
	}
	m.Step("installing Causeway: CRDs, RBAC, issuer, two operators and two gateways in each cluster")
	if err := m.each(func(c *testbed.Cluster) error { return m.installCluster(ctx, bounded, c) }); err != nil {
		return err
	}
	m.Step("kubectl apply -f config/samples/meshfederation-*.yaml")
	return m.each(func(c *testbed.Cluster) error {
		if err := m.join(bounded, c); err != nil {
			return err
		}
		return m.Await(bounded, c, "meshfederation/demo", "Ready")
	})
}

// openStore starts a policy store, or makes the user's own reachable.
func (m *Mesh) openStore(ctx context.Context) error {
	if m.UserStore != nil {
		return m.reachUserStore()
	}
	m.Step("policy store: causeway-operator store, mTLS under a CA of its own")
	return m.StartStore(ctx)
}

// each runs f for all clusters at the same time.
func (m *Mesh) each(f func(*testbed.Cluster) error) error {
	var group errgroup.Group
	for _, c := range m.World.Clusters {
		group.Go(func() error {
			if err := f(c); err != nil {
				return fmt.Errorf("cluster %s: %w", c.Name, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// ApplySample is `kubectl apply -f config/samples/<name>`.
func (m *Mesh) ApplySample(ctx context.Context, c *testbed.Cluster, name string) error {
	data, err := fs.ReadFile(config.Files, "samples/"+name)
	if err != nil {
		return err
	}
	return c.Apply(ctx, string(data))
}

// Await is `kubectl wait`, quoting the object when it does not come true. It needs all
// of Causeway's processes, and ends when one of them does.
func (m *Mesh) Await(ctx context.Context, c *testbed.Cluster, object, condition string, args ...string) error {
	ctx, cancel := testbed.WhileRunning(ctx, m.Processes())
	defer cancel()
	limit := "120s"
	all := append([]string{"wait", object, "--for=condition=" + condition, "--timeout=" + limit}, args...)
	if _, err := c.Kubectl(ctx, nil, all...); err != nil {
		if ended := context.Cause(ctx); ended != nil {
			return fmt.Errorf("waiting for %s to become %s: %w", object, condition, ended)
		}
		get := append([]string{"get", object, "-o", "yaml"}, args...)
		state, _ := c.Kubectl(context.WithoutCancel(ctx), nil, get...)
		return fmt.Errorf("%s did not become %s: %w\n%s", object, condition, err, state)
	}
	return nil
}

func (m *Mesh) installCluster(ctx, bounded context.Context, c *testbed.Cluster) error {
	return m.installWith(ctx, bounded, c, m.secrets)
}

// installWith installs everything but the MeshFederation; secrets creates those that a person brings.
func (m *Mesh) installWith(ctx, bounded context.Context, c *testbed.Cluster, secrets func(context.Context, *testbed.Cluster) error) error {
	crds, err := manifests("crd")
	if err != nil {
		return err
	}
	if err := c.InstallCRDs(bounded, []byte(crds)); err != nil {
		return err
	}
	rbac, err := manifests("rbac")
	if err != nil {
		return err
	}
	if err := c.Apply(bounded, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+Namespace+"}\n---\n"+rbac); err != nil {
		return err
	}
	if err := secrets(bounded, c); err != nil {
		return err
	}
	if err := m.ApplySample(bounded, c, "issuer.yaml"); err != nil {
		return err
	}
	for n := 1; n <= m.replicas(); n++ {
		if err := m.StartOperator(bounded, c, n); err != nil {
			return err
		}
		if err := m.startGateway(ctx, bounded, c, n); err != nil {
			return err
		}
	}
	return nil
}

// secrets are the two that a person brings: the cluster's intermediate, and its
// client certificate at the policy store.
func (m *Mesh) secrets(ctx context.Context, c *testbed.Cluster) error {
	ca, err := m.root.Intermediate(c.Name + " intermediate")
	if err != nil {
		return err
	}
	store, err := m.storeSecret(c)
	if err != nil {
		return err
	}
	chain := slices.Concat(ca.CertPEM, m.root.CertPEM)
	return c.Apply(ctx, secret("causeway-ca", map[string][]byte{"tls.crt": chain, "tls.key": ca.KeyPEM})+"---\n"+secret("causeway-store", store))
}

func (m *Mesh) storeSecret(c *testbed.Cluster) (map[string][]byte, error) {
	if u := m.UserStore; u != nil {
		return map[string][]byte{"ca.crt": u.CA, "tls.crt": u.Cert, "tls.key": u.Key}, nil
	}
	client, err := m.storeCA.Issue(pki.Subject{CommonName: c.Name})
	return map[string][]byte{"ca.crt": m.storeCA.CertPEM, "tls.crt": client.CertPEM, "tls.key": client.KeyPEM}, err
}

func secret(name string, data map[string][]byte) string {
	var b strings.Builder
	fmt.Fprintf(&b, "apiVersion: v1\nkind: Secret\nmetadata: {name: %s, namespace: %s}\nstringData:\n", name, Namespace)
	for key, value := range data {
		fmt.Fprintf(&b, "  %s: |\n    %s\n", key, strings.ReplaceAll(strings.TrimSpace(string(value)), "\n", "\n    "))
	}
	return b.String()
}

// manifests joins the YAML files of one directory of config/, sub-directories
// included.
func manifests(dir string) (string, error) {
	var parts []string
	err := fs.WalkDir(config.Files, dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(path) != ".yaml" || entry.Name() == "kustomization.yaml" {
			return err
		}
		data, err := fs.ReadFile(config.Files, path)
		parts = append(parts, string(data))
		return err
	})
	return strings.Join(parts, "\n---\n"), err
}

func writeFiles(dir string, files map[string][]byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Ctl runs causewayctl inside a cluster's site, as its administrator, and returns all that it prints.
func (m *Mesh) Ctl(ctx context.Context, c *testbed.Cluster, args ...string) (string, error) {
	return m.CtlAs(ctx, c, testbed.Admin(), args...)
}

// CtlAs is Ctl for any user.
func (m *Mesh) CtlAs(ctx context.Context, c *testbed.Cluster, user testbed.Identity, args ...string) (string, error) {
	kubeconfig, err := c.Kubeconfig(user)
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(m.bin, "causewayctl"), append(args, "--kubeconfig", kubeconfig)...) //nolint:gosec // our own binary
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := c.Site.Start(cmd); err != nil {
		return "", err
	}
	if m.World.OnCommand != nil {
		m.World.OnCommand(cmd.Process.Pid)
	}
	err = cmd.Wait()
	return out.String(), err
}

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

// Root returns a copy of the federation's root CA, whose Validity the caller may change.
func (m *Mesh) Root() *pki.Authority {
	root := *m.root
	return &root
}

// ApplyShop applies the sample shop.yaml without its appProtocol: the demo and most tests are about TCP connections.
func (m *Mesh) ApplyShop(ctx context.Context, c *testbed.Cluster) error {
	data, err := fs.ReadFile(config.Files, "samples/shop.yaml")
	if err != nil {
		return err
	}
	return c.Apply(ctx, regexp.MustCompile(`(?m)^ +appProtocol:.*\n`).ReplaceAllString(string(data), ""))
}

// StartShop starts two ready pods of shop/checkout in each of the named clusters.
func (m *Mesh) StartShop(ctx context.Context, clusters ...string) error {
	for _, name := range clusters {
		c := m.World.Clusters[name]
		for n := 1; n <= 2; n++ {
			pod, err := c.StartPod(ctx, testbed.PodSpec{
				Namespace: "shop", Name: fmt.Sprintf("checkout-%d", n), Labels: map[string]string{"app": "checkout"},
				Addr: c.Site.PodAddr(n), Ports: map[string]uint16{"http": 8080},
			})
			if err != nil {
				return err
			}
			m.Shop[name] = append(m.Shop[name], pod)
			if err := pod.AwaitReady(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// Processes are Causeway's own, by name.
func (m *Mesh) Processes() []*testbed.Process {
	var out []*testbed.Process
	for _, pods := range []map[string][]*testbed.Pod{m.Operators, m.Gateways} {
		for _, list := range pods {
			for _, p := range list {
				out = append(out, p.Process)
			}
		}
	}
	out = append(out, m.StoreMembers...)
	slices.SortFunc(out, func(a, b *testbed.Process) int {
		switch {
		case a.Name < b.Name:
			return -1
		case a.Name > b.Name:
			return 1
		}
		return 0
	})
	return out
}

// consolePort is on each operator's own address, because the operators of a site share its loopback.
const consolePort = 8082

// ConsoleAddr is where an operator serves the console, within its site.
func ConsoleAddr(operator *testbed.Pod) string { return at(operator.Spec.Addr, consolePort) }
