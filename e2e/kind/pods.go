package kind

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// restricted is what every pod of the suite may do: little. Without a request for processor time clients and
// endpoints would stand still for seconds whenever the machine is busy, and miss their own deadlines.
const restricted = `
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      terminationGracePeriodSeconds: 2
      containers:
      - name: main
        imagePullPolicy: Never
        resources: {requests: {cpu: 100m}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}`

// StartCheckout runs two ready pods of shop/checkout.
func (l *Lab) StartCheckout(ctx context.Context, cluster string) error {
	text := fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: checkout, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: checkout}}
  template:
    metadata: {labels: {app: checkout}}
    spec:%s
        image: %s
        args: [serve]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 1}
        env:
        - {name: CLUSTER, value: %s}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
`, restricted, tag("app"), cluster)
	if _, err := l.Apply(ctx, cluster, text, "apply", "-f", "-"); err != nil {
		return err
	}
	_, err := l.Kubectl(ctx, cluster, "--namespace", "shop", "rollout", "status", "deployment/checkout", "--timeout=60s")
	return err
}

// Curl runs an unmodified curl in a pod of its own and returns what it printed.
func (l *Lab) Curl(ctx context.Context, cluster, name string, args ...string) (string, error) {
	overrides := fmt.Sprintf(`{"spec":{"securityContext":{"runAsNonRoot":true}}}`)
	all := append([]string{
		"--namespace", "shop", "run", name, "--image", tag("curl"), "--image-pull-policy=Never", "--restart=Never",
		"--overrides", overrides, "--quiet", "--rm", "--attach", "--pod-running-timeout=60s", "--",
	}, args...)
	out, err := l.Kubectl(ctx, cluster, all...)
	return strings.TrimSpace(out), err
}

// Derived is the URL of the derived Service of shop/checkout, as pods dial it.
func (l *Lab) Derived(ctx context.Context, cluster string) (string, error) {
	name, err := l.Kubectl(ctx, cluster, "--namespace", "shop", "get", "serviceimport", "checkout",
		"--output", `jsonpath={.metadata.annotations.multicluster\.kubernetes\.io/derived-service}`)
	if err != nil {
		return "", err
	}
	if name == "" {
		return "", fmt.Errorf("the ServiceImport names no derived Service yet")
	}
	return "http://" + name + ".shop.svc.cluster.local/", nil
}

// Load is a pod that makes requests on a schedule.
type Load struct {
	lab     *Lab
	cluster string
	name    string
	began   time.Time
}

// StartLoad runs the open-loop client in a pod: a new connection every so often. flags are further ones of `app load`.
func (l *Lab) StartLoad(ctx context.Context, cluster, name, url string, every time.Duration, flags ...string) (*Load, error) {
	return l.startClient(ctx, cluster, name, fmt.Sprintf(`%s
        image: %s
        args: [load, -url, %q, -every, %s, %s]
      dnsConfig: {options: [{name: ndots, value: "1"}]} # two queries for each request instead of eight`,
		restricted, tag("app"), url, every, strings.Join(flags, ", ")))
}

// StartPool sends POSTs, which no client repeats, on connections that it keeps.
func (l *Lab) StartPool(ctx context.Context, cluster, name, url string, every time.Duration) (*Load, error) {
	return l.startClient(ctx, cluster, name, fmt.Sprintf(`%s
        image: %s
        args: [load, -url, %q, -every, %s, -method, POST, -pool]`, small(), tag("app"), url, every))
}

// StartFlood runs so many clients that call again at once. It has no Results.
func (l *Lab) StartFlood(ctx context.Context, cluster, name, url string, clients int) (*Load, error) {
	return l.startClient(ctx, cluster, name, fmt.Sprintf(`%s
        image: %s
        args: [flood, -url, %q, -clients, "%d"]`, restricted, tag("app"), url, clients))
}

// startClient runs a Deployment of one pod in the namespace shop, and waits until that is ready. podSpec
// begins with a line break and is indented like restricted.
func (l *Lab) startClient(ctx context.Context, cluster, name, podSpec string) (*Load, error) {
	text := fmt.Sprintf(`apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: shop}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:%[2]s
`, name, podSpec)
	if _, err := l.Apply(ctx, cluster, text, "apply", "-f", "-"); err != nil {
		return nil, err
	}
	if _, err := l.Kubectl(ctx, cluster, "--namespace", "shop", "rollout", "status", "deployment/"+name, "--timeout=60s"); err != nil {
		return nil, err
	}
	return &Load{lab: l, cluster: cluster, name: name, began: time.Now()}, nil
}

// Results are those of all requests that have ended.
func (d *Load) Results(ctx context.Context) ([]load.Result, error) {
	return d.last(ctx, -1)
}

// last reads the last n results; -1 is all.
func (d *Load) last(ctx context.Context, n int) ([]load.Result, error) {
	text, err := d.lab.Kubectl(ctx, d.cluster, "--namespace", "shop", "logs", "deployment/"+d.name, "--tail", fmt.Sprint(n))
	if err != nil {
		return nil, err
	}
	return load.ParseLines(text)
}

// AwaitServedBy waits until the last n requests were all answered by a cluster.
func (d *Load) AwaitServedBy(ctx context.Context, cluster string, n int) error {
	return d.AwaitAnswers(ctx, cluster+"/", n)
}

// AwaitAnswers waits until the answers to the last n requests all begin with prefix.
func (d *Load) AwaitAnswers(ctx context.Context, prefix string, n int) error {
	return Await(ctx, "answers to "+d.name+" from "+prefix, func(ctx context.Context) error {
		results, err := d.last(ctx, n)
		if err != nil {
			return err
		}
		if len(results) < n {
			return fmt.Errorf("%d requests have ended", len(results))
		}
		for _, r := range results {
			if !strings.HasPrefix(r.Served, prefix) {
				return fmt.Errorf("answered by %q, error %v", r.Served, r.Err)
			}
		}
		return nil
	})
}

// Stop deletes the pod; call Results before.
func (d *Load) Stop(ctx context.Context) error {
	_, err := d.lab.Kubectl(ctx, d.cluster, "--namespace", "shop", "delete", "deployment", d.name, "--ignore-not-found", "--wait=false")
	return err
}

// probe prints, for each process of ours in the node: pid, PSS in KiB, and the CPU
// time of its control group (version 1 or 2) in nanoseconds; a tick is too coarse.
const probe = `for p in /proc/[0-9]*; do
  c=$(tr '\0' ' ' <$p/cmdline 2>/dev/null) || continue
  case "$c" in /causeway-operator\ *|/causeway-gateway\ *|*/causeway-operator\ --*|*/causeway-gateway\ --*)
    pss=$(awk '/^Pss:/ {print $2}' $p/smaps_rollup) || continue
    v1=$(awk -F: '$2 ~ /cpuacct/ {print $3}' $p/cgroup); v2=$(awk -F: '$1 == 0 {print $3}' $p/cgroup)
    if [ -n "$v1" ]; then used=$(cat /sys/fs/cgroup/cpuacct$v1/cpuacct.usage) || continue
    else used=$(awk '/^usage_usec/ {print $2*1000}' /sys/fs/cgroup$v2/cpu.stat) || continue; fi
    echo "${p#/proc/} $pss $used";;
  esac
done`

// Measure looks twice, a period apart.
func (l *Lab) Measure(ctx context.Context, cluster string, period time.Duration) (Footprint, error) {
	before, _, err := l.look(ctx, cluster)
	if err != nil {
		return Footprint{}, err
	}
	began := time.Now()
	select {
	case <-ctx.Done():
		return Footprint{}, ctx.Err()
	case <-time.After(period): // the measurement's own length
	}
	after, kib, err := l.look(ctx, cluster)
	if err != nil {
		return Footprint{}, err
	}
	out := Footprint{Processes: len(after), PSSMiB: kib / 1024}
	for pid, used := range after {
		out.CorePercent += 100 * (used - before[pid]) / float64(time.Since(began).Nanoseconds())
	}
	return out, nil
}

// look returns the CPU time in ns of each process, and the sum of their PSS in KiB.
func (l *Lab) look(ctx context.Context, cluster string) (map[string]float64, float64, error) {
	text, err := l.Exec(ctx, cluster, "bash", "-c", probe)
	if err != nil {
		return nil, 0, err
	}
	cpu, kib := map[string]float64{}, 0.0
	for line := range strings.Lines(text) {
		var pid string
		var pss, used float64
		if _, err := fmt.Sscan(line, &pid, &pss, &used); err != nil {
			return nil, 0, fmt.Errorf("reading %s of node %s: %w", strconv.Quote(line), cluster, err)
		}
		cpu[pid], kib = used, kib+pss
	}
	if len(cpu) == 0 {
		return nil, 0, fmt.Errorf("no process of Causeway's runs in cluster %s", cluster)
	}
	return cpu, kib, nil
}

// Footprint is what Causeway's own processes of one cluster cost.
type Footprint struct {
	Processes   int
	PSSMiB      float64 // sum of the proportional set sizes
	CorePercent float64 // of one core, over the time between two looks
}
