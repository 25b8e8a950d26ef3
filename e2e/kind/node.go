package kind

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"
)

// nodeAddress is where the other clusters reach a cluster's node.
func nodeAddress(ctx context.Context, cluster string) (string, error) {
	text, err := run(ctx, nil, "docker", "inspect", "--format", "{{.NetworkSettings.Networks."+network+".IPAddress}}", Node(cluster))
	return strings.TrimSpace(text), err
}

// SetFirewall makes a cluster's node drop every connection that another cluster begins, or stop doing
// so. Its own connections, and those of the machine to its API server, pass.
func (l *Lab) SetFirewall(ctx context.Context, cluster string, on bool) error {
	for _, other := range l.cfg.Clusters {
		if other == cluster {
			continue
		}
		source, err := nodeAddress(ctx, other)
		if err != nil {
			return err
		}
		iptables := func(verb string) error {
			_, err := l.Exec(ctx, cluster, "iptables", "--wait", "--table", "mangle", verb, "PREROUTING",
				"--source", source, "--match", "conntrack", "--ctstate", "NEW", "--jump", "DROP")
			return err
		}
		switch there := iptables("--check") == nil; {
		case on && !there:
			err = iptables("--insert")
		case !on && there:
			err = iptables("--delete")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Reaches reports whether one cluster's node can connect to the API server of another within 2 s.
func (l *Lab) Reaches(ctx context.Context, from, to string) (bool, error) {
	address, err := nodeAddress(ctx, to)
	if err != nil {
		return false, err
	}
	status, err := l.Exec(ctx, from, "bash", "-c", `timeout 2 bash -c ": </dev/tcp/$0/6443"; echo $?`, address)
	status = strings.TrimSpace(status)
	if err == nil && status != "0" && status != "124" {
		err = errors.New("the probe neither connected nor timed out: status " + status)
	}
	return status == "0", err
}

// SupplyVolume gives a cluster an empty PersistentVolume without a class, in a directory of its node.
// A cluster with a default StorageClass does not use it.
func (l *Lab) SupplyVolume(ctx context.Context, cluster string) error {
	return l.SupplyNamedVolume(ctx, cluster, "e2e-store")
}

// SupplyNamedVolume is SupplyVolume for a further claim.
func (l *Lab) SupplyNamedVolume(ctx context.Context, cluster, name string) error {
	dir := "/var/" + name
	if _, err := l.Kubectl(ctx, cluster, "delete", "persistentvolume", name, "--ignore-not-found"); err != nil {
		return err
	}
	// fsGroup does not apply to a hostPath.
	if _, err := l.Exec(ctx, cluster, "sh", "-c", `rm -rf "$0" && install -d -o 65532 -g 65532 "$0"`, dir); err != nil {
		return err
	}
	_, err := l.Apply(ctx, cluster, `apiVersion: v1
kind: PersistentVolume
metadata: {name: `+name+`}
spec: {capacity: {storage: 4Gi}, accessModes: [ReadWriteOnce], hostPath: {path: `+dir+`}}
`, "apply", "-f", "-")
	return err
}

// isDefault says whether a cluster has the nodes and the network of Config.KindConfig.
func (l *Lab) isDefault(cluster string) bool {
	return l.cfg.Workers[cluster] == 0 && l.cfg.Networks[cluster] == Network{}
}

// kindConfig writes the file that kind makes a cluster from, and returns its name.
func (l *Lab) kindConfig(cluster string) (_ string, err error) {
	text := []byte("{kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4}")
	if l.cfg.KindConfig != "" {
		if text, err = os.ReadFile(l.cfg.KindConfig); err != nil {
			return "", err
		}
	}
	var config map[string]json.RawMessage
	if err := yaml.Unmarshal(text, &config); err != nil {
		return "", fmt.Errorf("reading %s: %w", l.cfg.KindConfig, err)
	}
	for section, patch := range map[string]string{"containerdConfigPatches": rareStats, "kubeadmConfigPatches": soleControlPlane} {
		if config[section], err = prepend(patch, config[section]); err != nil {
			return "", fmt.Errorf("reading %s: %w", l.cfg.KindConfig, err)
		}
	}
	if !l.isDefault(cluster) {
		config["nodes"] = []byte(`[{"role": "control-plane"}` + strings.Repeat(`, {"role": "worker"}`, l.cfg.Workers[cluster]) + `]`)
		if config["networking"], err = l.cfg.Networks[cluster].over(config["networking"]); err != nil {
			return "", fmt.Errorf("reading %s: %w", l.cfg.KindConfig, err)
		}
	}
	if text, err = yaml.Marshal(config); err != nil {
		return "", err
	}
	file := filepath.Join(l.cfg.Dir, "kind-"+cluster+".yaml")
	return file, os.WriteFile(file, text, 0o600)
}

// wire runs Config.Wire, and replaces the pods that got their addresses before it.
func (l *Lab) wire(ctx context.Context, cluster string) error {
	if l.isDefault(cluster) || len(l.cfg.Wire) == 0 {
		return nil
	}
	// kind may return before the controller manager has given the nodes their ranges.
	if _, err := run(ctx, nil, "kubectl", "--kubeconfig", l.kubeconfig(cluster), "wait", "nodes", "--all", "--for=jsonpath={.spec.podCIDR}", "--timeout=2m"); err != nil {
		return err
	}
	if _, err := run(ctx, nil, l.cfg.Wire[0], slices.Concat(l.cfg.Wire[1:], []string{Prefix + cluster})...); err != nil {
		return err
	}
	_, err := run(ctx, nil, "kubectl", "--kubeconfig", l.kubeconfig(cluster), "--namespace", "kube-system", "delete", "pods", "--selector", "k8s-app=kube-dns")
	return err
}

// StartPosts is StartLoad with POSTs, which no gateway may send twice, from the cluster's control plane.
func (l *Lab) StartPosts(ctx context.Context, cluster, name, url string, every time.Duration) (*Load, error) {
	return l.StartPostsOn(ctx, cluster, Node(cluster), name, url, every)
}

// StartPostsOn is StartPosts from any node.
func (l *Lab) StartPostsOn(ctx context.Context, cluster, node, name, url string, every time.Duration) (*Load, error) {
	return l.startClient(ctx, cluster, name, fmt.Sprintf(`%s
        image: %s
        args: [load, -url, %q, -every, %s, -method, POST, -timeout, 3s]
      nodeName: %s
      dnsConfig: {options: [{name: ndots, value: "1"}]}`, small(), tag("app"), url, every, node))
}

// Destroy deletes one cluster, without a word to what runs in it.
func (l *Lab) Destroy(ctx context.Context, cluster string) error {
	_, err := run(ctx, nil, "kind", "delete", "cluster", "--name", Prefix+cluster, "--kubeconfig", l.kubeconfig(cluster))
	return err
}

// Rebuild makes an empty cluster in the place of one that Destroy has deleted, with the lab's images and
// cert-manager. The kubeconfig has it under both the old name and alias.
func (l *Lab) Rebuild(ctx context.Context, cluster, alias, bin string) error {
	one := &Lab{cfg: l.cfg, Kubeconfig: l.Kubeconfig}
	one.cfg.Clusters = []string{cluster}
	if err := one.cluster(ctx, cluster, false); err != nil {
		return err
	}
	if err := l.merge(ctx); err != nil {
		return err
	}
	name := "kind-" + Prefix + cluster
	if _, err := run(ctx, nil, "kubectl", "--kubeconfig", l.Kubeconfig, "config", "set-context", alias, "--cluster", name, "--user", name); err != nil {
		return err
	}
	if err := one.Load(ctx, l.archives...); err != nil {
		return err
	}
	return one.InstallCertManager(ctx, bin)
}

// LoadPublic brings images of a registry into every cluster. It pulls those that the Docker engine lacks.
func (l *Lab) LoadPublic(ctx context.Context, images ...string) error {
	for _, image := range images {
		if _, err := run(ctx, nil, "docker", "image", "inspect", image); err == nil {
			continue
		}
		if _, err := run(ctx, nil, "docker", "pull", image); err != nil {
			return fmt.Errorf("the Docker engine lacks %s and cannot pull it; give it the image with `docker load`: %w", image, err)
		}
	}
	archive := filepath.Join(l.cfg.Dir, "public.tar")
	if _, err := run(ctx, nil, "docker", append([]string{"save", "--output", archive}, images...)...); err != nil {
		return err
	}
	return errors.Join(l.Load(ctx, archive), os.Remove(archive))
}

// lowerControlPlane gives Kubernetes' own processes a small CPU weight. systemd converts it for cgroup v1.
const lowerControlPlane = `set -e
for unit in system.slice kubelet.service; do systemctl set-property --runtime $unit CPUWeight=25; done
for name in kube-apiserver etcd kube-controller kube-scheduler; do
  pod=$(grep -o -m1 '[^/]*-pod[^/]*\.slice' /proc/$(pgrep -o $name)/cgroup)
  systemctl set-property --runtime $pod CPUWeight=2
done`

// raiseKubeProxy takes kube-proxy out of the class BestEffort, in which it waits minutes for saturated cores, and
// Services keep their old endpoints meanwhile. The request is small, because tests need the node's CPU for their pods.
// Since Kubernetes 1.36 the kubelet reports a pod's real weight in status.resources, and the scheduler counts that as
// its request. There the weight is not raised further, which would take a whole core from the node.
const raiseKubeProxy = `set -e
kubectl --namespace kube-system set resources daemonset/kube-proxy --requests cpu=10m
kubectl --namespace kube-system rollout status daemonset/kube-proxy --timeout=3m
reported=$(kubectl --namespace kube-system get pods --selector k8s-app=kube-proxy --output 'jsonpath={.items[*].status.resources}')
if [ -z "$reported" ]; then
  systemctl set-property --runtime $(grep -o -m1 '[^/]*-pod[^/]*\.slice' /proc/$(pgrep -n kube-proxy)/cgroup) CPUWeight=100
fi
`

// slackenTimers lets every timer of a node be 2 ms late, also in the pods that start later. Go's runtime polls every 20 µs
// after each wake-up, which is a third of the CPU time of a quiet cluster.
const slackenTimers = `
for thread in /proc/[0-9]*/task/*; do echo 2000000 >/proc/${thread##*/}/timerslack_ns || [ ! -e $thread ]; done
`

// favourWorkloads lets a node's pods run before its control plane. In a real cluster that has cores of its own. Here
// three of them share the gateways' cores, and a request would wait behind the status writes that a failover causes.
func (l *Lab) favourWorkloads(ctx context.Context, cluster string) error {
	_, err := l.Exec(ctx, cluster, "sh", "-c", raiseKubeProxy+lowerControlPlane+slackenTimers)
	return err
}

// rareStats stops containerd from asking every container for its statistics once a second, which no test reads. On three
// clusters that takes a third of a core. A containerd without this setting ignores it.
const rareStats = `[plugins."io.containerd.cri.v1.runtime"]
stats_collect_period = "1m"`

// soleControlPlane spares the renewal of leases that nobody competes for, and the flushes of data that is thrown away.
// On saturated cores a controller manager would also lose its lease, and restart.
const soleControlPlane = `kind: ClusterConfiguration
controllerManager: {extraArgs: {leader-elect: "false"}}
scheduler: {extraArgs: {leader-elect: "false"}}
etcd: {local: {extraArgs: {unsafe-no-fsync: "true"}}}`

// prepend returns a list of patches in kind's configuration, which may be empty, with one more before the others.
func prepend(patch string, section json.RawMessage) (json.RawMessage, error) {
	var patches []string
	if len(section) > 0 {
		if err := json.Unmarshal(section, &patches); err != nil {
			return nil, err
		}
	}
	return json.Marshal(append([]string{patch}, patches...))
}
