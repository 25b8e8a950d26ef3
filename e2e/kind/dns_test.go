//go:build e2ekind

package kind_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// clustersetName asks in every cluster: one was installed with Helm, two with kustomize.
func clustersetName(t *testing.T) {
	c := newCase(t, "name")
	c.start(lost, kind.Pod{Name: "web-0", App: "web"})
	c.export(lost, "web", webSpec)
	c.eventually(lost, c.plain("web")+":80", "srv", "_web._tcp."+c.plain("web"))
	for _, cluster := range clusters() {
		c.eventually(cluster, lost+"/web-0", "get", "-n", "5", "http://"+c.imported("web"))
		c.expect(cluster, c.kubectl(cluster, "get", "serviceimport", "web", "-o", "jsonpath={.spec.ips[*]}"), "lookup", c.imported("web"))
		c.expect(cluster, c.imported("web")+":80", "srv", "_web._tcp."+c.imported("web"))
	}
	c.expect(consumer, noSuchName, "lookup", c.plain("web")+".") // an import adds nothing to cluster.local under its name

	c.kubectl(lost, "delete", "serviceexport", "web")
	for _, cluster := range clusters() {
		c.eventually(cluster, noSuchName, "lookup", "-n", "5", c.imported("web")+".")
	}
	c.expect(lost, lost+"/web-0", "get", "http://"+c.plain("web"))
}

// newName exports a Service whose name clients in every cluster are asking for already,
// so that each cache on the way holds a negative answer if it keeps any.
func newName(t *testing.T) {
	const limit = 3 * time.Second
	c := newCase(t, "new")
	c.start(lost, kind.Pod{Name: "web-0", App: "web"})
	c.apply(lost, service("web", webSpec))
	drivers := map[string]*kind.Load{}
	for _, cluster := range clusters() {
		driver, err := lab.StartLoad(within(t, time.Minute), cluster, c.namespace, "http://"+c.imported("web")+".", 50*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = driver.Stop(context.WithoutCancel(t.Context())) }()
		drivers[cluster] = driver
	}
	c.expect(consumer, noSuchName, "lookup", "-n", "5", "-pause", "100ms", c.imported("web")+".")

	exported := time.Now()
	c.apply(lost, serviceExport("web"))
	var resolved, served time.Duration
	for cluster, driver := range drivers {
		if err := driver.AwaitServedBy(within(t, time.Minute), lost, 100); err != nil {
			t.Fatal(err)
		}
		results, err := driver.Results(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		keep(t, "new-name-"+cluster, results)
		if !slices.ContainsFunc(results, func(r load.Result) bool { return unresolved(r) && r.Scheduled.Before(exported) }) {
			t.Fatalf("%s: the name was not asked for before the export: the run is invalid", cluster)
		}
		resolved = max(resolved, afterLast(results, unresolved).Sub(exported))
		served = max(served, afterLast(results, func(r load.Result) bool { return r.Err != nil }).Sub(exported))
	}
	figure(t, "new_export_resolves_ms", float64(resolved.Milliseconds()), "ms")
	figure(t, "new_export_serves_ms", float64(served.Milliseconds()), "ms")
	if resolved > limit {
		t.Errorf("the name resolved in every cluster after %s, want at most %s", resolved, limit)
	}
}

func unresolved(r load.Result) bool {
	return r.Err != nil && strings.Contains(r.Err.Error(), "lookup ")
}

// afterLast is when the request was due that follows the last bad one. The last result must be good.
func afterLast(results []load.Result, bad func(load.Result) bool) time.Time {
	i := len(results) - 1
	for i > 0 && !bad(results[i-1]) {
		i--
	}
	return results[i].Scheduled
}

// withoutOurDNS stops the servers of clusterset.local, and restarts the cluster's own while they are away.
func withoutOurDNS(t *testing.T) {
	c := newCase(t, "nodns")
	c.start(consumer, kind.Pod{Name: "web-0", App: "web"})
	c.export(consumer, "web", webSpec)
	c.eventually(consumer, consumer+"/web-0", "get", "http://"+c.imported("web"))
	if text, err := dnsCheck(t, consumer); err != nil {
		t.Fatalf("causewayctl dns check: %v\n%s", err, text)
	}

	ours := []string{"--namespace", "causeway-system", "deployment/causeway-dns"}
	replicas := kubectl(t, consumer, append([]string{"get", "-o", "jsonpath={.spec.replicas}"}, ours...)...)
	scale := func(n string) {
		if _, err := lab.Kubectl(context.WithoutCancel(t.Context()), consumer, append([]string{"scale", "--replicas", n}, ours...)...); err != nil {
			t.Error(err)
		}
	}
	defer scale(replicas) // also after a failure
	scale("0")
	kubectl(t, consumer, "--namespace", "causeway-system", "wait", "pods", "--selector", "app.kubernetes.io/name=causeway-dns", "--for=delete", "--timeout=60s")
	c.await(consumer, "a failure", func(lines []string) bool { return strings.HasPrefix(lines[0], "error: ") }, "lookup", c.imported("web")+".")
	c.expect(consumer, consumer+"/web-0", "get", "-n", "20", "http://"+c.plain("web"))
	if text, err := dnsCheck(t, consumer); err == nil {
		t.Errorf("causewayctl dns check succeeds while no server of clusterset.local runs:\n%s", text)
	}

	kubectl(t, consumer, "--namespace", "kube-system", "delete", "pods", "--selector", "k8s-app=kube-dns")
	c.apply(consumer, service("later", webSpec))
	c.eventually(consumer, consumer+"/web-0", "get", "-n", "20", "http://"+c.plain("later"))

	scale(replicas)
	if _, err := lab.Rollout(within(t, time.Minute), consumer, "deployment/causeway-dns"); err != nil {
		t.Fatal(err)
	}
	c.eventually(consumer, consumer+"/web-0", "get", "-n", "20", "http://"+c.imported("web"))
}

func dnsCheck(t *testing.T, cluster string) ([]byte, error) {
	return exec.CommandContext(t.Context(), filepath.Join(bin, "causewayctl"), "dns", "check", "--kubeconfig", lab.Kubeconfig, "--context", cluster).CombinedOutput()
}

func corefile(t *testing.T, cluster string) string {
	t.Helper()
	return kubectl(t, cluster, "--namespace", "kube-system", "get", "configmap", "coredns", "-o", "jsonpath={.data}")
}

// keepCorefiles saves the configuration of each cluster's DNS, in files so that a resumed run has it too.
func keepCorefiles(t *testing.T) {
	t.Helper()
	for _, cluster := range clusters() {
		if err := os.WriteFile(filepath.Join(out, "corefile-"+cluster), []byte(corefile(t, cluster)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func corefileIsAsBefore(t *testing.T, cluster string) {
	t.Helper()
	before, err := os.ReadFile(filepath.Join(out, "corefile-"+cluster))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(before), corefile(t, cluster)); diff != "" {
		t.Errorf("%s: the cluster's DNS before the installation (-) and after its removal (+): %s", cluster, diff)
	}
}
