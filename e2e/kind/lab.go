package kind

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// Prefix begins the names of everything that the suite makes in Docker.
const Prefix = "causeway-"

// network is kind's own; the policy store's container joins it.
const network = "kind"

// Config says what clusters to make.
type Config struct {
	// Clusters are names, each also a region and a kubeconfig context.
	Clusters []string
	// NodeImage and KindConfig are given to kind where they are not empty.
	NodeImage, KindConfig string
	// Dir takes the kubeconfig and the artifacts; it must exist.
	Dir string
	// Reuse takes clusters of the same names that are there already.
	Reuse bool
	// Workers is the number of worker nodes of a cluster. One without any runs its pods on its control plane.
	Workers map[string]int
	// Networks are those of the clusters that do not have kind's default, IPv4 with iptables.
	Networks map[string]Network
	// Wire is a command that connects the pods of a new cluster with workers or a Network, where
	// KindConfig turns kind's own network plugin off. It is given the name that kind has for the cluster.
	Wire []string
}

// Lab is a set of kind clusters.
type Lab struct {
	Kubeconfig string // one context for each cluster, of its name
	cfg        Config
	archives   []string // those that Load has brought in
}

// New makes the clusters, all at the same time. With an error comes the lab that was
// begun: Delete removes what there is of it.
func New(ctx context.Context, cfg Config) (*Lab, error) {
	l := &Lab{cfg: cfg, Kubeconfig: filepath.Join(cfg.Dir, "kubeconfig")}
	there, err := run(ctx, nil, "kind", "get", "clusters")
	if err != nil {
		return l, err
	}
	var group errgroup.Group
	for _, name := range cfg.Clusters {
		group.Go(func() error { return l.cluster(ctx, name, contains(there, Prefix+name)) })
	}
	if err := group.Wait(); err != nil {
		return l, err
	}
	return l, l.merge(ctx)
}

func contains(lines, want string) bool {
	for line := range strings.Lines(lines) {
		if strings.TrimSpace(line) == want {
			return true
		}
	}
	return false
}

// kubeconfig of one cluster.
func (l *Lab) kubeconfig(cluster string) string {
	return filepath.Join(l.cfg.Dir, "kubeconfig-"+cluster)
}

func (l *Lab) cluster(ctx context.Context, name string, there bool) error {
	// An earlier run's would keep its renamed context.
	if err := os.Remove(l.kubeconfig(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if there && l.cfg.Reuse {
		if _, err := run(ctx, nil, "kind", "export", "kubeconfig", "--name", Prefix+name, "--kubeconfig", l.kubeconfig(name)); err != nil {
			return err
		}
		return l.nameContext(ctx, name)
	}
	if there {
		if _, err := run(ctx, nil, "kind", "delete", "cluster", "--name", Prefix+name, "--kubeconfig", l.kubeconfig(name)); err != nil {
			return err
		}
	}
	args := []string{"create", "cluster", "--name", Prefix + name, "--kubeconfig", l.kubeconfig(name), "--wait", "180s", "--retain"}
	if l.cfg.NodeImage != "" {
		args = append(args, "--image", l.cfg.NodeImage)
	}
	config, err := l.kindConfig(name)
	if err != nil {
		return err
	}
	if _, err := run(ctx, nil, "kind", append(args, "--config", config)...); err != nil {
		return err
	}
	return errors.Join(l.nameContext(ctx, name), l.favourWorkloads(ctx, name), l.wire(ctx, name))
}

// nameContext gives a cluster's context the cluster's name.
func (l *Lab) nameContext(ctx context.Context, name string) error {
	_, err := run(ctx, []string{"KUBECONFIG=" + l.kubeconfig(name)}, "kubectl", "config", "rename-context", "kind-"+Prefix+name, name)
	return err
}

// merge makes one kubeconfig of the clusters'.
func (l *Lab) merge(ctx context.Context) error {
	var files []string
	for _, name := range l.cfg.Clusters {
		files = append(files, l.kubeconfig(name))
	}
	text, err := run(ctx, []string{"KUBECONFIG=" + strings.Join(files, ":")}, "kubectl", "config", "view", "--flatten")
	if err != nil {
		return err
	}
	return os.WriteFile(l.Kubeconfig, []byte(text), 0o600)
}

// Delete removes the clusters.
func (l *Lab) Delete(ctx context.Context) error {
	var group errgroup.Group
	for _, name := range l.cfg.Clusters {
		group.Go(func() error { return l.Destroy(ctx, name) })
	}
	return group.Wait()
}

// Load brings image archives into every cluster.
func (l *Lab) Load(ctx context.Context, archives ...string) error {
	l.archives = append(l.archives, archives...)
	var group errgroup.Group
	for _, name := range l.cfg.Clusters {
		group.Go(func() error {
			for _, archive := range archives {
				if _, err := run(ctx, nil, "kind", "load", "image-archive", archive, "--name", Prefix+name); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// Node is the container that is a cluster's control plane, and its only node unless it has workers.
func Node(cluster string) string { return Prefix + cluster + "-control-plane" }

// Kubectl runs kubectl against one cluster.
func (l *Lab) Kubectl(ctx context.Context, cluster string, args ...string) (string, error) {
	return l.Apply(ctx, cluster, "", args...)
}

// Apply is Kubectl with standard input.
func (l *Lab) Apply(ctx context.Context, cluster, in string, args ...string) (string, error) {
	all := append([]string{"--kubeconfig", l.Kubeconfig, "--context", cluster, "--request-timeout=30s"}, args...)
	return pipe(ctx, nil, in, "kubectl", all...)
}

// Exec runs a command in a cluster's node.
func (l *Lab) Exec(ctx context.Context, cluster string, args ...string) (string, error) {
	return run(ctx, nil, "docker", append([]string{"exec", Node(cluster)}, args...)...)
}

// Await looks until cond holds or ctx ends; the error says what was waited for and what was seen last.
// It pauses for half a second after each look, so that slow looks do not keep a busy machine busy.
func Await(ctx context.Context, what string, cond func(context.Context) error) error {
	var last error
	for {
		err := cond(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // a look that the deadline cuts short tells nothing
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w (last: %w)", what, ctx.Err(), last)
		case <-time.After(500 * time.Millisecond):
		}
	}
}

// Helm runs helm against one cluster.
func (l *Lab) Helm(ctx context.Context, cluster string, args ...string) error {
	_, err := run(ctx, nil, "helm", append([]string{"--kubeconfig", l.Kubeconfig, "--kube-context", cluster}, args...)...)
	return err
}

// Rollout waits until a workload of Causeway's has been rolled out.
func (l *Lab) Rollout(ctx context.Context, cluster, what string) (string, error) {
	return l.Kubectl(ctx, cluster, "-n", "causeway-system", "rollout", "status", what, "--timeout=170s", "--request-timeout=0")
}

// Collect keeps what explains a failed run: objects, events, logs and tables, a
// folder for each cluster under dir. It does what it can and reports nothing: the
// run has failed already.
func (l *Lab) Collect(ctx context.Context, dir string) {
	for _, cluster := range l.cfg.Clusters {
		to := filepath.Join(dir, cluster)
		if os.MkdirAll(to, 0o755) != nil {
			return
		}
		keep := func(name string, args ...string) {
			text, err := l.Kubectl(ctx, cluster, args...)
			if err != nil {
				text += "\n" + err.Error()
			}
			_ = os.WriteFile(filepath.Join(to, name), []byte(text), 0o644)
		}
		keep("pods.txt", "get", "pods", "-A", "-o", "wide")
		keep("events.txt", "get", "events", "-A", "--sort-by=.lastTimestamp")
		keep("causeway.yaml", "get", "meshfederations,routingpolicies,effectivepolicies,serviceexports,serviceimports", "-A", "-o", "yaml")
		keep("workloads.yaml", "get", "all,endpointslices,configmaps", "-n", "causeway-system", "-o", "yaml")
		keep("shop.yaml", "get", "all,endpointslices", "-n", "shop", "-o", "yaml")
		keep("services.yaml", "get", "services,endpointslices", "-A", "-o", "yaml")
		keep("coredns.yaml", "get", "configmap", "coredns", "-n", "kube-system", "-o", "yaml")
		keep("dns.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-dns", "--prefix", "--tail=-1")
		for _, app := range []string{"kube-dns", "kube-proxy"} {
			keep(app+".log", "logs", "-n", "kube-system", "-l", "k8s-app="+app, "--prefix", "--timestamps", "--tail=-1")
		}
		keep("certificates.yaml", "get", "certificates,certificaterequests,issuers", "-A", "-o", "yaml")
		keep("operator.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-operator", "--prefix", "--tail=-1")
		keep("store.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-store", "--prefix", "--tail=-1")
		keep("gateway.log", "logs", "-n", "causeway-system", "-l", "app.kubernetes.io/name=causeway-gateway", "--prefix", "--tail=-1")
		bundle := filepath.Join(to, "support-bundle.tar.gz") // it has the gateways' tables, which need a port-forward
		_ = os.Remove(bundle)
		_, _ = l.Ctl(ctx, cluster, "", "support-bundle", bundle, "--log-lines", "0", "--timeout", "20s")
		for _, name := range []string{"cert-manager"} {
			keep(name+".log", "logs", "-n", name, "deployment/"+name, "--tail=500")
		}
	}
	text, _ := run(ctx, nil, "docker", "logs", StoreContainer)
	_ = os.WriteFile(filepath.Join(dir, "policy-store.log"), []byte(text), 0o644)
}

// StoreContainer is the policy store's, as docs/guide/helm.md names it.
const StoreContainer = "causeway-store"

// InstallCertManager brings the prerequisite into every cluster: cert-manager's
// kinds and its real controllers, without its webhook. It also waits for the cluster's DNS, which New leaves starting.
func (l *Lab) InstallCertManager(ctx context.Context, bin string) error {
	var group errgroup.Group
	for _, cluster := range l.cfg.Clusters {
		group.Go(func() error {
			if _, err := l.Kubectl(ctx, cluster, "apply", "--server-side", "-f", filepath.Join(bin, "crds", "cert-manager.yaml")); err != nil {
				return err
			}
			if _, err := l.Apply(ctx, cluster, certManager(), "apply", "-f", "-"); err != nil {
				return err
			}
			_, err := l.Kubectl(ctx, cluster, "--namespace", "cert-manager", "rollout", "status", "deployment/cert-manager", "--timeout=90s")
			_, dns := l.Kubectl(ctx, cluster, "--namespace", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=120s", "--request-timeout=0")
			return errors.Join(err, dns)
		})
	}
	return group.Wait()
}

func certManager() string {
	return fmt.Sprintf(`apiVersion: v1
kind: Namespace
metadata: {name: cert-manager}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: cert-manager, namespace: cert-manager}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: cert-manager, namespace: cert-manager}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cert-manager, namespace: cert-manager}
spec:
  selector: {matchLabels: {app: cert-manager}}
  template:
    metadata: {labels: {app: cert-manager}}
    spec:
      serviceAccountName: cert-manager%s
        image: %s
        args: [--namespace=cert-manager]
`, restricted, tag("cert-manager"))
}
