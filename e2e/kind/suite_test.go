//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	lost     = "us-east" // installed with Helm, first in the policy's order
	backup   = "us-west"
	consumer = "eu-west"

	checkoutURL = "http://checkout.shop.svc.clusterset.local"

	root  = "../.."
	every = 20 * time.Millisecond
)

// The layouts are the values of E2E_LAYOUT. Each is named after the test that needs it.
const (
	nodesLayout    = "Nodes"
	zonesLayout    = "Zones"
	networksLayout = "Networks"
)

func layout() string { return env("E2E_LAYOUT") }

func clusters() []string {
	if layout() == zonesLayout || layout() == networksLayout {
		return []string{lost, consumer}
	}
	return []string{lost, backup, consumer}
}

// workers is the number of worker nodes in the consumer's cluster. The others have none: more nodes
// would take the processor time that the measurements need.
func workers() int {
	if layout() == nodesLayout || layout() == zonesLayout {
		return 2
	}
	return 0
}

func networks() map[string]kind.Network {
	if layout() != networksLayout {
		return nil
	}
	return map[string]kind.Network{lost: {IPFamily: "dual"}, consumer: {IPFamily: "ipv6", KubeProxyMode: "nftables"}}
}

// The suite's only state: made by TestMain, read by the tests.
var (
	lab   *kind.Lab
	guide *kind.Guide
	out   string // figures, samples and artifacts
	bin   string
	done  *kind.Progress
)

func TestMain(m *testing.M) { os.Exit(suite(m)) }

func suite(m *testing.M) int {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	code := 1
	if err := setUp(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "e2e-kind:", err)
	} else {
		code = m.Run()
	}
	if lab == nil {
		return code // nothing was begun
	}
	if code != 0 {
		collecting, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Minute)
		defer cancel()
		lab.Collect(collecting, filepath.Join(out, "artifacts"))
		fmt.Fprintln(os.Stderr, "e2e-kind: logs, objects, events and tables of the failed run are in", filepath.Join(out, "artifacts"))
	}
	if env("E2E_KEEP") == "" {
		deleting, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Minute)
		defer cancel()
		tearDown(deleting)
	}
	return code
}

// env is a variable that the Makefile sets.
func env(name string) string { return os.Getenv(name) }

func setUp(ctx context.Context) error {
	for _, name := range []string{"E2E_BIN", "E2E_OUT", "IMAGE_TAG"} {
		if env(name) == "" {
			return fmt.Errorf("%s is not set: run this with `make e2e-kind`", name)
		}
	}
	bin, out = env("E2E_BIN"), env("E2E_OUT")
	if err := kind.Prerequisites(ctx); err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	var err error
	if done, err = kind.OpenProgress(filepath.Join(out, "passed.txt"), env("E2E_RESUME") != ""); err != nil {
		return err
	}
	if done.Passed(installChapter) {
		return resume(ctx)
	}
	if err := done.Forget(exportChapter); err != nil {
		return err
	}
	if err := kind.RemoveStore(ctx); err != nil { // an earlier run's
		return err
	}
	began := time.Now()
	step := func(what string) { fmt.Printf("[%5.1fs] %s\n", time.Since(began).Seconds(), what) }
	step("the kind clusters " + strings.Join(clusters(), ", "))
	var archives []string
	var building errgroup.Group
	building.Go(func() (err error) {
		archives, err = prepareImages(ctx)
		return err
	})
	if err := errors.Join(openLab(ctx, env("E2E_REUSE") != ""), building.Wait()); err != nil {
		return err
	}
	step("images of Causeway and of the test pods")
	if err := lab.Load(ctx, archives...); err != nil {
		return err
	}
	step("cert-manager, the prerequisite")
	if err := lab.InstallCertManager(ctx, bin); err != nil {
		return err
	}
	step("the clusters are up")
	if err := errors.Join(os.RemoveAll(filepath.Join(root, "certs")), os.RemoveAll(filepath.Join(root, "store"))); err != nil {
		return err
	}
	guide, err = openGuide("helm.md", "install.log")
	return err
}

func openLab(ctx context.Context, reuse bool) (err error) {
	lab, err = kind.New(ctx, kind.Config{
		Clusters: clusters(), NodeImage: env("KIND_NODE_IMAGE"), KindConfig: env("KIND_CONFIG"), Dir: out, Reuse: reuse,
		Workers: map[string]int{consumer: workers()}, Networks: networks(), Wire: strings.Fields(env("E2E_WIRE")),
	})
	return err
}

// resume takes the clusters and the installation that an earlier run has kept.
func resume(ctx context.Context) error {
	if err := openLab(ctx, true); err != nil {
		return err
	}
	for _, cluster := range clusters() {
		if _, err := lab.Kubectl(ctx, cluster, "delete", "namespaces", "--selector", caseLabel, "--wait=false"); err != nil {
			return err
		}
	}
	var err error
	guide, err = openGuide("helm.md", "install.log")
	return err
}

// prepareImages gives the Docker engine the images that every cluster needs, and returns their archives.
func prepareImages(ctx context.Context) ([]string, error) {
	archives, err := kind.BuildTestImages(ctx, bin, out)
	if err != nil {
		return nil, err
	}
	var ours []string
	for _, dir := range []string{filepath.Join(bin, "images"), filepath.Join(bin, "previous", "images")} {
		if ours != nil && env("E2E_PREVIOUS") == "" {
			break
		}
		for _, name := range []string{"causeway-operator", "causeway-gateway"} {
			ours = append(ours, filepath.Join(dir, name+"-amd64.tar"))
		}
	}
	return append(archives, ours...), kind.LoadIntoDocker(ctx, ours...)
}

// openGuide reads a page that installs Causeway, and the pages that continue from it.
func openGuide(page, log string) (*kind.Guide, error) {
	guide, err := kind.OpenGuide(root, "docs/guide/"+page)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(guide.Add("docs/guide/services.md"), guide.Add("docs/guide/upgrade.md")); err != nil {
		return nil, err
	}
	guide.Log = filepath.Join(out, log)
	guide.Env = readersSettings()
	return guide, nil
}

// readersSettings are the values that a reader would give the guide's variables.
func readersSettings() []string {
	return []string{
		"KUBECONFIG=" + lab.Kubeconfig, "STORE_HOST=" + kind.StoreContainer, "STORE_DOCKER_ARGS=--network kind",
		"EXPOSE=NodePort", "OVERLAY=overlays/nodeport", "IMAGE_REPOSITORY=causeway", "IMAGE_TAG=" + env("IMAGE_TAG"),
		"CURL_IMAGE=" + kind.CurlImage(), "US_EAST_NODE=" + kind.Node(lost),
	}
}

func tearDown(ctx context.Context) {
	if err := done.Forget(installChapter); err != nil {
		fmt.Fprintln(os.Stderr, "e2e-kind:", err)
	}
	if err := kind.RemoveStore(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "e2e-kind:", err)
	}
	if err := lab.Delete(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "e2e-kind:", err)
	}
}

// section runs a section of docs/guide as it stands.
func section(t *testing.T, name string) {
	t.Helper()
	if err := guide.Run(t.Context(), name); err != nil {
		t.Fatal(err)
	}
}

// sectionIsAnsweredBy runs a section that calls shop/checkout: a pod of that cluster must answer.
func sectionIsAnsweredBy(t *testing.T, name, cluster string) {
	t.Helper()
	if printed := printedBy(t, name); !strings.Contains(printed, cluster+"/checkout-") {
		t.Errorf("section %q printed %q, want an answer from %s", name, printed, cluster)
	}
}

// figure prints a line `name value unit` and keeps it.
func figure(t *testing.T, name string, value float64, unit string) {
	t.Helper()
	line := fmt.Sprintf("%s %.1f %s\n", name, value, unit)
	fmt.Print(line)
	f, err := os.OpenFile(filepath.Join(out, "figures.txt"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(line); err != nil {
		t.Fatal(err)
	}
}

func kubectl(t *testing.T, cluster string, args ...string) string {
	t.Helper()
	text, err := lab.Kubectl(t.Context(), cluster, args...)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(text)
}

// within bounds a wait.
func within(t *testing.T, limit time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// underLoad drives shop/checkout from a pod in the consumer's cluster while f
// disturbs the world, keeps the samples, and fails on any failed request.
func underLoad(t *testing.T, name string, f func(l *kind.Load)) {
	t.Helper()
	noneFailed(t, name, disturbed(t, name, f))
}

// disturbed are the requests that were made while f disturbed the world.
func disturbed(t *testing.T, name string, f func(l *kind.Load)) []load.Result {
	t.Helper()
	return disturbedAt(t, name, checkoutURL, every, f)
}

// disturbedAt is disturbed with another URL and interval.
func disturbedAt(t *testing.T, name, url string, interval time.Duration, f func(l *kind.Load)) []load.Result {
	t.Helper()
	driver, err := lab.StartLoad(within(t, time.Minute), consumer, name, url, interval)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = driver.Stop(context.WithoutCancel(t.Context())) }()
	if err := driver.AwaitServedBy(within(t, time.Minute), lost, 50); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	f(driver)
	results, err := driver.Results(within(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	keep(t, name, results)
	results = load.Between(results, begin, time.Now())
	if len(results) == 0 {
		t.Fatal("no request was made meanwhile: the run is invalid")
	}
	return results
}

func noneFailed(t *testing.T, name string, results []load.Result) {
	t.Helper()
	if n := load.Failed(results); n > 0 {
		t.Errorf("%d of %d requests failed, first: %v", n, len(results), firstError(results))
	}
	figure(t, name+"_requests", float64(len(results)), "count")
	figure(t, name+"_failed_requests", float64(load.Failed(results)), "count")
}

func firstError(results []load.Result) string {
	for _, r := range results {
		if r.Err != nil {
			return fmt.Sprintf("at %s after %s: %v", r.Scheduled.Format(time.StampMilli), r.Latency, r.Err)
		}
	}
	return ""
}

func keep(t *testing.T, name string, results []load.Result) {
	t.Helper()
	f, err := os.Create(filepath.Join(out, name+".csv"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if len(results) > 0 {
		if err := load.WriteCSV(f, results[0].Scheduled, results); err != nil {
			t.Fatal(err)
		}
	}
}
