package inspect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/federation/adminapi"
)

// The values of the label app.kubernetes.io/name.
const (
	operator = "causeway-operator"
	gateway  = "causeway-gateway"
)

const (
	// operatorPort is the operator's admin port. The leader is found without the permission to read its Pod.
	operatorPort = "8080"
	// podsAtOnce is how many pods of one kind are queried at a time.
	podsAtOnce = 8
)

// AdminPort returns the number of a pod's admin port, or "" if it has none.
func AdminPort(p *corev1.Pod) string {
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			if port.Name == "admin" {
				return strconv.Itoa(int(port.ContainerPort))
			}
		}
	}
	return ""
}

func (c *Cluster) pods(ctx context.Context, app string) ([]check.Pod, error) {
	all, err := c.kube.CoreV1().Pods(c.deps.Namespace).List(ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/name=" + app})
	if err != nil {
		return nil, err
	}
	// Evicted pods and those that a rollout ends are no replicas any more.
	pods := slices.DeleteFunc(all.Items, func(p corev1.Pod) bool {
		return p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded || AdminPort(&p) == ""
	})
	out := make([]check.Pod, len(pods))
	var group errgroup.Group
	group.SetLimit(podsAtOnce)
	for i := range pods {
		group.Go(func() error {
			out[i] = c.pod(ctx, &pods[i], app)
			return nil
		})
	}
	return out, group.Wait()
}

func (c *Cluster) pod(ctx context.Context, p *corev1.Pod, app string) check.Pod {
	admin := c.deps.Admin(p.Name, AdminPort(p))
	out := check.Pod{Name: p.Name, Node: p.Spec.NodeName, Ready: check.PodReady(&p.Status), OutOfMemory: outOfMemory(p)}
	if !out.Ready {
		out.Problem = whyUnready(ctx, p, admin)
		return out
	}
	answer, err := admin.Version(ctx)
	out.Version = check.Read(answer.Version, err)
	if out.Paths.Err = err; err == nil && app == gateway {
		out.Paths = check.Read(paths(ctx, admin))
	}
	return out
}

// killsCountFor is how long a pod that runs again is reported after it was killed for its memory.
const killsCountFor = time.Hour

// outOfMemory is check.Pod.OutOfMemory.
func outOfMemory(p *corev1.Pod) string {
	for _, s := range p.Status.ContainerStatuses {
		ended := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
		if ended == nil || ended.Reason != "OOMKilled" || s.Ready && time.Since(ended.FinishedAt.Time) > killsCountFor {
			continue
		}
		for _, c := range p.Spec.Containers {
			if limit := c.Resources.Limits.Memory(); c.Name == s.Name && !limit.IsZero() {
				return limit.String()
			}
		}
		return "none"
	}
	return ""
}

// whyUnready asks the kubelet's status first, and then the process.
func whyUnready(ctx context.Context, p *corev1.Pod, admin *adminapi.Client) string {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return cmp.Or(c.Message, "not scheduled")
		}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if waiting := c.State.Waiting; waiting != nil {
			return strings.TrimSpace(waiting.Reason + " " + waiting.Message)
		}
		if ended := c.State.Terminated; ended != nil && !c.Ready {
			return "terminated with " + ended.Reason
		}
	}
	if p.Status.Phase != corev1.PodRunning {
		return string(p.Status.Phase)
	}
	_, err := admin.Raw(ctx, "/readyz")
	if status, ok := errors.AsType[*adminapi.StatusError](err); ok && status.Code == http.StatusServiceUnavailable {
		return status.Message
	}
	return "its readiness probe fails"
}

func paths(ctx context.Context, admin *adminapi.Client) ([]check.Path, error) {
	body, err := admin.Raw(ctx, "/tunnels")
	if err != nil {
		return nil, err
	}
	var tunnels struct{ Dialled []check.Path }
	if err := json.Unmarshal(body, &tunnels); err != nil {
		return nil, fmt.Errorf("reading a gateway's tunnels: %w", err)
	}
	return tunnels.Dialled, nil
}

// leader reads the Lease, and what the operator that holds it knows.
func (c *Cluster) leader(ctx context.Context, f *check.Facts) {
	f.Lease = check.Read(found(c.kube.CoordinationV1().Leases(c.deps.Namespace).Get(ctx, controllers.LeaseName, metav1.GetOptions{})))
	if f.Lease.Value != nil {
		f.Leader = controllers.Leader(f.Lease.Value)
	}
	if f.Leader == "" {
		err := cmp.Or(f.Lease.Err, check.ErrNoLeader)
		f.Status.Err, f.Skew.Err, f.InUse.Err, f.DNSQuery.Err = err, err, err, err
		return
	}
	admin := c.deps.Admin(f.Leader, operatorPort)
	var all sync.WaitGroup
	all.Go(func() { f.Status = check.Read(admin.Status(ctx)) })
	all.Go(func() { f.Skew = check.Read(clockSkew(ctx, admin)) })
	all.Go(func() { f.InUse = check.Read(admin.Certificates(ctx)) })
	all.Go(func() { f.DNSQuery = check.Read(admin.DNS(ctx)) })
	all.Wait()
	if f.Leaderless() {
		f.Status.Err, f.Skew.Err, f.InUse.Err, f.DNSQuery.Err = check.ErrNoLeader, check.ErrNoLeader, check.ErrNoLeader, check.ErrNoLeader
	}
}

const skewMetric = "causeway_gossip_clock_skew_seconds"

// clockSkew returns how far each peer's clock is from the operator's.
func clockSkew(ctx context.Context, admin *adminapi.Client) (map[string]time.Duration, error) {
	body, err := admin.Raw(ctx, "/metrics")
	if err != nil {
		return nil, err
	}
	var samples bytes.Buffer // a large federation's other series are not worth parsing
	for line := range bytes.Lines(body) {
		if bytes.HasPrefix(line, []byte(skewMetric+"{")) {
			samples.Write(line)
		}
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(&samples)
	if err != nil {
		return nil, fmt.Errorf("reading the operator's metrics: %w", err)
	}
	const century = 100 * 365 * 24 * 3600 // whatever a peer claims must fit into a Duration
	skew := map[string]time.Duration{}
	for _, m := range families[skewMetric].GetMetric() {
		for _, l := range m.GetLabel() {
			if l.GetName() == "cluster" {
				skew[l.GetValue()] = time.Duration(max(-century, min(century, m.GetUntyped().GetValue())) * float64(time.Second))
			}
		}
	}
	return skew, nil
}
