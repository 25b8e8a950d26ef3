//go:build bench

package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/stateful"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// stretched is a sample of config/samples/stretched on process clusters: through the gateways, or direct.
type stretched struct {
	stateful.Writer
	scene  *scene
	system int // of stateful.Systems
	direct bool
}

func (x *stretched) name() string { return stateful.Systems()[x.system].Name }

func (x *stretched) String() string {
	if x.direct {
		return x.name() + "_direct"
	}
	return x.name()
}

func (x *stretched) podAddr(system int, cluster string) netip.Addr {
	if x.direct {
		system += 10
	}
	return x.scene.world.Clusters[cluster].Site.PodAddr(60 + system)
}

// serviceAddr stands for the cluster IP of a member's derived Service. It is known before that exists.
func serviceAddr(in *testbed.Site, system, cluster int) netip.Addr {
	return in.PodAddr(100 + 10*system + cluster)
}

// hosts is what names resolve to in a cluster.
func (x *stretched) hosts(in string) map[string]netip.Addr {
	all := map[string]netip.Addr{}
	for i, system := range stateful.Systems() {
		all[stateful.LocalHost(system.Name)] = x.podAddr(i, in)
		for j, cluster := range stateful.Clusters() {
			addr := serviceAddr(x.scene.world.Clusters[in].Site, i, j)
			if x.direct {
				addr = x.podAddr(i, cluster)
			}
			all[stateful.Host(system.Name, cluster)] = addr
		}
	}
	return all
}

func (x *stretched) dialFrom(cluster string) stateful.Dial {
	hosts := x.hosts(cluster)
	return func(ctx context.Context, address string) (net.Conn, error) {
		host, port, _ := strings.Cut(address, ":")
		return x.scene.world.Clusters[cluster].Site.Dial(ctx, "tcp", hosts[host].String()+":"+port)
	}
}

// start runs the sample's container as a process, with a hosts file of its own.
func (x *stretched) start(t *testing.T, cluster string) {
	t.Helper()
	c, dir := x.scene.world.Clusters[cluster], t.TempDir()
	manifest, err := os.ReadFile("../../config/samples/stretched/" + x.name() + ".yaml")
	noError(t, err)
	var set appsv1.StatefulSet
	config := corev1.ConfigMap{Data: map[string]string{}}
	for object := range strings.SplitSeq(string(manifest), "---\n") {
		switch {
		case strings.Contains(object, "kind: StatefulSet"):
			noError(t, yaml.UnmarshalStrict([]byte(object), &set))
		case strings.Contains(object, "kind: ConfigMap"):
			noError(t, yaml.UnmarshalStrict([]byte(object), &config))
		case !x.direct:
			noError(t, c.Apply(t.Context(), object))
		}
	}
	for host, addr := range x.hosts(cluster) {
		config.Data["hosts"] += fmt.Sprintln(addr, host)
	}
	for name, text := range config.Data {
		noError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	container := set.Spec.Template.Spec.Containers[0]
	spec := testbed.PodSpec{Namespace: "shop", Name: x.name() + "-0", Subdomain: set.Spec.ServiceName, Labels: set.Spec.Template.Labels,
		Addr: x.podAddr(x.system, cluster), Ready: func(context.Context) error { return nil }}
	if x.direct {
		spec.Name, spec.Labels = x.name()+"-direct", nil
	}
	expand := strings.NewReplacer("$(CLUSTER)", cluster, "$(POD_IP)", spec.Addr.String(), "$(PASSWORD)", stateful.Password,
		"$(DOMAIN)", x.name()+".shop.svc.clusterset.local", "/data", dir, "/config", dir).Replace
	// PostgreSQL refuses to run as root, and needs a user with a name.
	cmd := testbed.Command{Path: "unshare", Env: []string{"PATH=" + x.scene.bin + ":" + os.Getenv("PATH")},
		Args: []string{"--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec unshare --map-user=nobody --map-group=65534 "$@"`, filepath.Join(dir, "hosts")}}
	for _, word := range container.Command {
		cmd.Args = append(cmd.Args, expand(word))
	}
	for _, v := range container.Env {
		cmd.Env = append(cmd.Env, v.Name+"="+expand(v.Value))
	}
	pod, err := c.StartPodProcess(t.Context(), spec, cmd)
	noError(t, err)
	t.Cleanup(func() {
		if err := pod.Process.Err(); err != nil {
			t.Errorf("%q", err)
		}
		pod.Process.Stop()
	})
}

// proxyPods does kube-proxy's work for the members' derived Services in one cluster, with nftables.
func proxyPods(t *testing.T, c *testbed.Cluster) {
	t.Helper()
	watch := informers.NewSharedInformerFactoryWithOptions(c.Client(), 0, informers.WithNamespace("shop"))
	services, endpoints := watch.Core().V1().Services().Lister(), watch.Discovery().V1().EndpointSlices().Lister()
	watch.Start(t.Context().Done())
	rules := func() (all string) {
		for i, system := range stateful.Systems() {
			for j, cluster := range stateful.Clusters() {
				derived, _ := services.List(labels.SelectorFromSet(labels.Set{api.LabelHeadlessImport: system.Name, api.LabelPodCluster: cluster}))
				for _, service := range derived {
					found, _ := endpoints.List(labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: service.Name}))
					for _, port := range service.Spec.Ports {
						all += dnat(serviceAddr(c.Site, i, j), port, found)
					}
				}
			}
		}
		return all
	}
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for loaded := ""; t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
			if now := rules(); now != loaded {
				nft := exec.CommandContext(context.WithoutCancel(t.Context()), "nft", "-f", "-")
				nft.Stdin, nft.Stderr = strings.NewReader("table ip pods\nflush table ip pods\ntable ip pods {\nchain out {\ntype nat hook output priority -100\n"+now+"}\n}\n"), os.Stdout
				if err := errors.Join(c.Site.Start(nft), nft.Wait()); err != nil {
					t.Errorf("loading %s: %v", now, err)
				}
				loaded = now
			}
		}
	}()
}

// dnat is the rule that sends a Service's port to one of its ready endpoints.
func dnat(addr netip.Addr, port corev1.ServicePort, slices []*discoveryv1.EndpointSlice) string {
	var to []string
	for _, slice := range slices {
		for _, target := range slice.Ports {
			for _, e := range slice.Endpoints {
				if *target.Name == port.Name && ptr.Deref(e.Conditions.Ready, true) {
					to = append(to, fmt.Sprintf("%d : %s . %d", len(to), e.Addresses[0], *target.Port))
				}
			}
		}
	}
	if len(to) == 0 {
		return ""
	}
	return fmt.Sprintf("ip daddr %s tcp dport %d dnat ip addr . port to numgen random mod %d map { %s }\n", addr, port.Port, len(to), strings.Join(to, ", "))
}
