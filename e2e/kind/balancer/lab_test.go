//go:build e2ekind

package balancer_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// The names differ from those of e2e/kind, whose kept clusters and store a run would otherwise replace.
const (
	provider = "provider" // exports shop/checkout
	consumer = "consumer" // calls it
	store    = kind.Prefix + "balancer-store"
	root     = "../../.."
	system   = "--namespace=causeway-system"
)

// world is the two clusters with their policy store.
type world struct {
	*kind.Lab
	bin, out, tag string
	balancers     []string // hostnames
	url           string   // of the import, by IP, so that the load needs no DNS
}

var must = story.Must

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func command(t *testing.T, name string, args ...string) {
	t.Helper()
	if text, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil { //nolint:gosec // the test's own commands
		t.Fatalf("%s %q: %v\n%s", name, args, err, text)
	}
}

func newWorld(t *testing.T) *world {
	w := &world{bin: os.Getenv("E2E_BIN"), out: os.Getenv("E2E_OUT"), tag: os.Getenv("IMAGE_TAG")}
	if w.bin == "" || w.out == "" || w.tag == "" {
		t.Fatal("E2E_BIN, E2E_OUT and IMAGE_TAG are not set: run this with `make e2e-balancer`")
	}
	ctx := t.Context()
	must(t, kind.Prerequisites(ctx))
	must(t, errors.Join(os.RemoveAll(w.out), os.MkdirAll(w.out, 0o750), removeStore(ctx), kind.RemoveBalancers(ctx)))
	var err error
	w.Lab, err = kind.New(ctx, kind.Config{
		Clusters: []string{provider, consumer}, NodeImage: os.Getenv("KIND_NODE_IMAGE"), KindConfig: os.Getenv("KIND_CONFIG"), Dir: w.out,
	})
	t.Cleanup(func() { w.close(t) })
	must(t, err)
	archives, err := kind.BuildTestImages(ctx, w.bin, w.out)
	must(t, err)
	operator := filepath.Join(w.bin, "images", "causeway-operator-amd64.tar")
	must(t, kind.LoadIntoDocker(ctx, operator))
	must(t, w.Load(ctx, append(archives, operator, filepath.Join(w.bin, "images", "causeway-gateway-amd64.tar"))...))
	must(t, w.InstallCertManager(ctx, w.bin))
	w.startStore(t)
	return w
}

func (w *world) close(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	if t.Failed() {
		w.Collect(ctx, filepath.Join(w.out, "artifacts"))
		for _, hostname := range w.balancers {
			text, err := kind.BalancerLog(ctx, hostname)
			t.Logf("%s: %v\n%s", hostname, err, text)
		}
		t.Log("logs, objects and tables are in", filepath.Join(w.out, "artifacts"))
	}
	if os.Getenv("E2E_KEEP") == "" {
		must(t, errors.Join(kind.RemoveBalancers(ctx), removeStore(ctx), w.Delete(ctx)))
	}
}

func removeStore(ctx context.Context) error {
	return exec.CommandContext(ctx, "docker", "rm", "--force", "--volumes", store).Run()
}

// startStore makes the certificates, and runs the policy store in a container.
func (w *world) startStore(t *testing.T) {
	certs, data := filepath.Join(w.out, "certs"), filepath.Join(w.out, "store")
	command(t, filepath.Join(w.bin, "causewayctl"), "certs", "--out", certs, "--clusters", provider+","+consumer, "--store-host", store)
	must(t, os.Mkdir(data, 0o750))
	command(t, "docker", "run", "--detach", "--name", store, "--network", "kind", "--user", fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid()),
		"--volume", certs+"/store:/certs:ro", "--volume", data+":/data", "causeway/causeway-operator:"+w.tag,
		"store", "--data-dir", "/data/etcd", "--listen", "0.0.0.0:2379", "--advertise", store+":2379",
		"--cert-file", "/certs/tls.crt", "--key-file", "/certs/tls.key", "--client-ca-file", "/certs/ca.crt")
}

func (w *world) kubectl(t *testing.T, cluster string, args ...string) string {
	t.Helper()
	text, err := w.Kubectl(t.Context(), cluster, args...)
	must(t, err)
	return strings.TrimSpace(text)
}

// install sets minReadySeconds to 0, which is what it amounts to before Kubernetes 1.34.
func (w *world) install(t *testing.T, cluster string) {
	t.Helper()
	w.kubectl(t, cluster, "create", "namespace", "causeway-system")
	w.kubectl(t, cluster, "label", "namespace", "causeway-system", "pod-security.kubernetes.io/enforce=restricted")
	w.kubectl(t, cluster, "apply", "-f", filepath.Join(w.out, "certs", cluster+".yaml"), "-f", root+"/config/samples/issuer.yaml", "-f", root+"/config/samples/shop.yaml")
	must(t, w.Helm(t.Context(), cluster, "install", "causeway", root+"/config/chart", system, "--set-string", "image.tag="+w.tag, "--set",
		"image.repository=causeway,federation.name=demo,trustDomain=mesh.example.org,issuerRef.name=causeway,issuerRef.kind=Issuer,cluster.name="+cluster+",cluster.region="+cluster,
		"--set", "policyStore.endpoints={https://"+store+":2379},dns.enabled=false",
		"--set", "gateway.expose.type=LoadBalancer,gateway.minReadySeconds=0"))
}

func (w *world) upgrade(t *testing.T, cluster, values string) {
	t.Helper()
	must(t, w.Helm(t.Context(), cluster, "upgrade", "causeway", root+"/config/chart", system, "--reuse-values", "--set", values))
}

func (w *world) provision(t *testing.T, cluster string, b kind.Balancer, services ...string) {
	t.Helper()
	for _, service := range services {
		hostname, err := w.Provision(t.Context(), cluster, service, b)
		must(t, err)
		w.balancers = append(w.balancers, hostname)
	}
}

// rolledOut allows less than the chart's peerWaitSeconds, so it fails for a gateway that is ready only by timeout.
func (w *world) rolledOut(t *testing.T, cluster string) {
	t.Helper()
	_, err := w.Rollout(t.Context(), cluster, "statefulset/causeway-gateway")
	must(t, err)
}

// awaitCondition waits until a condition's "status reason message" contains every word.
func (w *world) awaitCondition(t *testing.T, cluster, condition string, words ...string) {
	t.Helper()
	path := fmt.Sprintf(`jsonpath={range .status.conditions[?(@.type==%q)]}{.status} {.reason} {.message}{end}`, condition)
	must(t, kind.Await(within(t, 90*time.Second), condition+" in "+cluster, func(ctx context.Context) error {
		text, err := w.Kubectl(ctx, cluster, "get", "meshfederation", "demo", "-o", path)
		for _, word := range words {
			if err == nil && !strings.Contains(text, word) {
				err = fmt.Errorf("%q lacks %q", text, word)
			}
		}
		return err
	}))
}

// evict repeats an eviction until it is granted, as kubectl drain does, and waits until that pod is gone.
func (w *world) evict(t *testing.T, cluster, pod string) {
	t.Helper()
	uid := w.kubectl(t, cluster, system, "get", "pod", pod, "-o", "jsonpath={.metadata.uid}")
	ctx := within(t, 2*time.Minute)
	must(t, kind.Await(ctx, "the eviction of "+pod, func(ctx context.Context) error { return w.Evict(ctx, cluster, pod) }))
	must(t, kind.Await(ctx, "the successor of "+pod, func(ctx context.Context) error {
		now, err := w.Kubectl(ctx, cluster, system, "get", "pod", pod, "-o", "jsonpath={.metadata.uid}")
		if err == nil && now == uid {
			err = errors.New("the old pod is still there")
		}
		return err
	}))
}

func (w *world) podReady(t *testing.T, cluster, pod string) {
	t.Helper()
	w.kubectl(t, cluster, system, "wait", "pod/"+pod, "--for=condition=Ready", "--timeout=90s", "--request-timeout=0")
}

// underLoad returns the requests that the consumer has made during f, and up to the next 50 good ones.
func (w *world) underLoad(t *testing.T, name string, f func()) []load.Result {
	t.Helper()
	driver, err := w.StartLoad(within(t, time.Minute), consumer, name, w.url, 20*time.Millisecond)
	must(t, err)
	defer func() { _ = driver.Stop(context.WithoutCancel(t.Context())) }()
	must(t, driver.AwaitServedBy(within(t, time.Minute), provider, 50))
	began := time.Now()
	f()
	must(t, driver.AwaitServedBy(within(t, time.Minute), provider, 50))
	results, err := driver.Results(within(t, time.Minute))
	must(t, err)
	results = load.Between(results, began, time.Now())
	t.Logf("%d of %d requests failed in %s", load.Failed(results), len(results), time.Since(began).Round(time.Second))
	return results
}

func (w *world) noneFails(t *testing.T, name string, f func()) {
	t.Helper()
	results := w.underLoad(t, name, f)
	if len(results) == 0 {
		t.Fatal("no request was made")
	}
	for _, r := range results {
		if r.Err != nil {
			t.Fatalf("the first failure, at %s after %s: %v", r.Scheduled.Format(time.StampMilli), r.Latency, r.Err)
		}
	}
}
