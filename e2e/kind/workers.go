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

// Network is a cluster's network, in the words of kind's configuration. An empty field is kind's default.
type Network struct {
	// IPFamily is ipv4, ipv6 or dual.
	IPFamily string `json:"ipFamily,omitempty"`
	// KubeProxyMode is iptables or nftables.
	KubeProxyMode string `json:"kubeProxyMode,omitempty"`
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
	if config["containerdConfigPatches"], err = withRareStats(config["containerdConfigPatches"]); err != nil {
		return "", fmt.Errorf("reading %s: %w", l.cfg.KindConfig, err)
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

// over returns kind's section "networking", which may be empty, with the fields that n sets.
func (n Network) over(section json.RawMessage) (json.RawMessage, error) {
	fields := map[string]any{"apiServerAddress": "127.0.0.1"} // not ::1 for IPv6: the machine may lack it
	own, err := json.Marshal(n)
	if len(section) > 0 {
		err = errors.Join(err, json.Unmarshal(section, &fields))
	}
	if err := errors.Join(err, json.Unmarshal(own, &fields)); err != nil {
		return nil, err
	}
	return json.Marshal(fields)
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

// SetFrozen stops every process of one node, or lets them go on. The node's kernel keeps answering.
func SetFrozen(ctx context.Context, node string, frozen bool) error {
	verb := "unpause"
	if frozen {
		verb = "pause"
	}
	_, err := run(ctx, nil, "docker", verb, node)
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
