//go:build e2ekind

package kind_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// adminPorts holds the default admin.loopbackOnly to its promise, under Helm and under kustomize.
func adminPorts(t *testing.T) {
	c := newCase(t, "admin")
	for _, cluster := range []string{lost, consumer} {
		operator := podIP(t, cluster, leaderOf(t, cluster))
		for address, path := range map[string]string{
			net.JoinHostPort(operator, "8080"):                                "/v1/status",
			net.JoinHostPort(podIP(t, cluster, "causeway-gateway-0"), "8081"): "/config",
		} {
			c.expect(cluster, "ok", "get", "http://"+address+"/healthz")
			c.expect(cluster, "error: status 403 Forbidden", "get", "http://"+address+path)
			story.Contains(t, strings.Join(c.probe(cluster, "get", "http://"+address+"/metrics"), "\n"), "# HELP ")
		}
		// From the node, which no NetworkPolicy stops.
		if _, err := lab.Exec(t.Context(), cluster, "bash", "-c", `exec 3<>"/dev/tcp/$0/8082"`, operator); err == nil || !strings.Contains(err.Error(), "refused") {
			t.Errorf("%s: connecting to the console at the pod's address: got %v, want a refusal", cluster, err)
		}
	}
	story.Contains(t, ctl(t, consumer, "latency"), `FROM \ TO`, lost, backup, " / ")
}

func podIP(t *testing.T, cluster, pod string) string {
	t.Helper()
	return kubectl(t, cluster, "--namespace", "causeway-system", "get", "pod", pod, "--output", "jsonpath={.status.podIP}")
}

func leaderOf(t *testing.T, cluster string) string {
	t.Helper()
	holder := kubectl(t, cluster, "--namespace", "causeway-system", "get", "lease", "causeway-operator", "--output", "jsonpath={.spec.holderIdentity}")
	pod, _, _ := strings.Cut(holder, "_")
	return pod
}

func consoleFollowsTheLeader(t *testing.T) {
	address := startConsole(t, consumer)
	page, err := fetch(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	story.Contains(t, page, "<title>", "Causeway")

	old := leaderOf(t, consumer)
	kubectl(t, consumer, "--namespace", "causeway-system", "delete", "pod", old)
	err = kind.Await(within(t, time.Minute), "the new leader's latency matrix", func(ctx context.Context) error {
		matrix, err := fetch(ctx, address+"v1/latency") // which a standby refuses
		if err == nil && !strings.Contains(matrix, lost) {
			err = fmt.Errorf("got %s", matrix)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	if _, err := lab.Rollout(within(t, 2*time.Minute), consumer, "deployment/causeway-operator"); err != nil {
		t.Fatal(err)
	}
	awaitReady(t, consumer)
}

// startConsole runs `causewayctl console` until the test ends, and returns the address that it prints.
func startConsole(t *testing.T, cluster string) string {
	t.Helper()
	cmd := exec.Command("causewayctl", "--kubeconfig", lab.Kubeconfig, "--context", cluster, "console", "--open=false") //nolint:gosec // the suite's own arguments
	cmd.Stderr = os.Stderr
	printed, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGINT)
		if err := cmd.Wait(); err != nil {
			t.Errorf("causewayctl console, after Ctrl-C: %v", err)
		}
	})
	line, err := bufio.NewReader(printed).ReadString('\n')
	address := regexp.MustCompile(`http://127\.0\.0\.1:\d+/`).FindString(line)
	if address == "" {
		t.Fatalf("causewayctl console printed %q, error %v; want an address", line, err)
	}
	return address
}

func fetch(ctx context.Context, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %s: %s", response.Status, body)
	}
	return string(body), err
}
