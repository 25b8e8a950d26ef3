package restore_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/internal/testneed"
	"github.com/causeway-mesh/causeway/internal/testport"
)

const (
	namespace  = api.SystemNamespace
	passphrase = "correct horse battery staple"
)

// cluster has cert-manager, a node and a StorageClass, and at first no Causeway.
type cluster struct {
	*testing.T
	// context is that of its kubeconfig.
	context string
	dir     string
	server  *controllertest.APIServer
	kube    client.Client
	// podIP is its own, because gateways of all clusters open the same egress ports.
	podIP                            string
	feed, gateway, store, storePeers string
	// kubeconfigs are those of all clusters, its own first.
	kubeconfigs []string
	// running are the functions that end its processes, by name.
	running map[string]func(os.Signal)
}

// newClusters starts a cluster for each pair of a context and a region.
func newClusters(t *testing.T, contextsAndRegions ...string) []*cluster {
	t.Helper()
	testneed.Require(t, testneed.Stories(), testneed.Assets())
	watchdog.Start(t, 12*time.Minute)
	log.SetLogger(logr.Discard())
	all := make([]*cluster, len(contextsAndRegions)/2)
	errs := make([]error, len(all))
	var wg sync.WaitGroup
	for i := range all {
		c := &cluster{
			T: t, context: contextsAndRegions[2*i], dir: t.TempDir(), podIP: fmt.Sprintf("127.31.%d.%d", os.Getpid()%256, i+1), running: map[string]func(os.Signal){},
			feed: testport.Reserve(t), gateway: testport.Reserve(t), store: testport.Reserve(t), storePeers: testport.Reserve(t),
		}
		all[i] = c
		wg.Go(func() {
			if c.server, errs[i] = controllertest.Start(controllertest.CertManager); errs[i] == nil {
				t.Cleanup(func() { _ = c.server.Stop() })
			}
		})
	}
	wg.Wait()
	for i, c := range all {
		c.must(errs[i])
		c.kube = c.server.Client
		controllertest.Create(t, c.kube, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node", Labels: map[string]string{corev1.LabelTopologyRegion: contextsAndRegions[2*i+1]}}})
		controllertest.Create(t, c.kube, &storagev1.StorageClass{Provisioner: "example.org/disk", ObjectMeta: metav1.ObjectMeta{
			Name: "standard", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"},
		}})
		c.writeKubeconfig("admin", "")
		for _, other := range append([]*cluster{c}, all...) {
			c.kubeconfigs = append(c.kubeconfigs, other.path("admin.kubeconfig"))
		}
		c.writeKubeconfig("operator", "system:serviceaccount:"+namespace+":causeway-operator")
	}
	return all
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatalf("%s: %v", c.context, err)
	}
}

func (c *cluster) path(name string) string { return filepath.Join(c.dir, name) }

func (c *cluster) writeKubeconfig(name, as string) {
	config := c.server.Kubeconfig(c.context)
	config.AuthInfos[c.context].Impersonate = as
	c.must(clientcmd.WriteToFile(config, c.path(name+".kubeconfig")))
}

func (c *cluster) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	path, err := controllertest.Asset(program)
	c.must(err)
	return exec.CommandContext(ctx, path, args...)
}

// try runs causewayctl, and returns its standard output, or an error with its standard error. onLine, which
// may be nil, is called with each line of that.
func (c *cluster) try(onLine func(string), args ...string) (string, error) {
	c.Helper()
	cmd := c.command(c.Context(), "causewayctl", args...)
	cmd.Env = []string{"KUBECONFIG=" + strings.Join(c.kubeconfigs, ":"), "CAUSEWAY_BACKUP_PASSPHRASE=" + passphrase}
	var out, said strings.Builder
	cmd.Stdout = &out
	stderr, err := cmd.StderrPipe()
	c.must(err)
	c.must(cmd.Start())
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		c.Logf("%s: %s: %s", c.context, args[0], lines.Text())
		said.WriteString(lines.Text() + "\n")
		if onLine != nil {
			onLine(lines.Text())
		}
	}
	if err := cmd.Wait(); err != nil {
		return "", fmt.Errorf("%w: %s", err, &said)
	}
	return out.String(), nil
}

// ctl runs a command that has to succeed.
func (c *cluster) ctl(args ...string) string {
	c.Helper()
	return c.with(args[1:]).Run(c, args[0])
}

// refuses runs a command that has to fail, and to say why.
func (c *cluster) refuses(why string, args ...string) {
	c.Helper()
	c.with(args[1:]).Fails(c, args[0], why)
}

// with is causewayctl with further arguments, which may have spaces.
func (c *cluster) with(more []string) story.Ctl {
	return story.Ctl(func(_ context.Context, args ...string) (string, error) { return c.try(nil, args...) }).With(more...)
}

// install runs init or join, and starts the pods once the chart is applied.
func (c *cluster) install(args ...string) string {
	c.Helper()
	out, err := c.try(func(line string) {
		if strings.Contains(line, "applied the chart") {
			c.startPods()
		} else if strings.Contains(line, "recorded the federation's reference") {
			c.localizeStore()
		}
	}, append(args, "--image-repository=causeway", "--expose=None", "--set=dns.enabled=false", "--set=gateway.replicas=1")...)
	c.must(err)
	return out
}

// join makes the cluster a member, by a token that the inviter creates with these flags.
func (c *cluster) join(inviter *cluster, flags ...string) {
	c.Helper()
	c.must(os.WriteFile(c.path("token"), []byte(inviter.ctl(append([]string{"token", "create"}, flags...)...)), 0o600))
	c.install("join", c.path("token"))
}

// apply creates the objects of YAML documents.
func (c *cluster) apply(documents ...string) {
	c.Helper()
	for _, text := range documents {
		o := &unstructured.Unstructured{}
		c.must(yaml.Unmarshal([]byte(text), o))
		c.must(c.kube.Create(c.Context(), o))
	}
}

// has reads an object, and reports whether it exists.
func (c *cluster) has(namespace, name string, o client.Object) bool {
	c.Helper()
	o.SetNamespace(namespace)
	o.SetName(name)
	return controllertest.Exists(c, c.kube, o)
}

func (c *cluster) await(what string, ok func() bool) {
	c.Helper()
	controllertest.Await(c, what+" in "+c.context, ok)
}
