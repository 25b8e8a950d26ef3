package kind

import (
	"context"
	"encoding/json"
)

// rareStats stops containerd from asking every container for its statistics once a second, which no test reads. On three
// clusters that takes a third of a core. A containerd without this setting ignores it.
const rareStats = `[plugins."io.containerd.cri.v1.runtime"]
stats_collect_period = "1m"`

// withRareStats returns kind's section "containerdConfigPatches", which may be empty, with rareStats before the others.
func withRareStats(section json.RawMessage) (json.RawMessage, error) {
	var patches []string
	if len(section) > 0 {
		if err := json.Unmarshal(section, &patches); err != nil {
			return nil, err
		}
	}
	return json.Marshal(append([]string{rareStats}, patches...))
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

// favourWorkloads lets a node's pods run before its control plane. In a real cluster that has cores of its own. Here
// three of them share the gateways' cores, and a request would wait behind the status writes that a failover causes.
func (l *Lab) favourWorkloads(ctx context.Context, cluster string) error {
	_, err := l.Exec(ctx, cluster, "sh", "-c", raiseKubeProxy+lowerControlPlane)
	return err
}
