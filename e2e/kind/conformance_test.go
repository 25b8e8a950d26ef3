//go:build e2ekind

package kind_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// conformance runs the suite that hack/conformance pins. Its reports go to out/e2e-kind/conformance.
func conformance(t *testing.T) {
	selection := env("E2E_CONFORMANCE")
	if selection == "" {
		t.Skip("CONFORMANCE=required or CONFORMANCE=all runs it")
	}
	// The numbers of specs in v0.5.2: the suite itself succeeds however many it skips.
	want, ok := map[string]struct {
		labels   string
		specs    int
		clusters []string
	}{
		"required": {"Required", 15, []string{lost, backup}}, // no spec needs more than two, and each starts a pod in every one
		"all":      {"", 28, clusters()},
	}[selection]
	if !ok {
		t.Fatalf("CONFORMANCE is %q, want required or all", selection)
	}
	if err := lab.LoadPublic(t.Context(), "alpine/socat:1.7.4.4", "nicolaka/netshoot:v0.15"); err != nil {
		t.Fatal(err)
	}
	// The suite compares the DNS answers for a headless Service with the pods' own addresses.
	defer setPodNetwork(t, "Separate")
	setPodNetwork(t, "Flat")

	dir := filepath.Join(out, "conformance")
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o750); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(within(t, 25*time.Minute), filepath.Join(bin, "conformance.test"),
		"-kubeconfig", lab.Kubeconfig, "-contexts", strings.Join(want.clusters, ","), "-project", "Causeway", "-version", env("IMAGE_TAG"),
		"-ginkgo.label-filter", want.labels, "-ginkgo.json-report", "ginkgo.json", "-ginkgo.no-color")
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Errorf("the conformance suite: %v", err)
	}
	passed := passedSpecs(t, filepath.Join(dir, "ginkgo.json"))
	figure(t, "conformance_"+selection+"_specs_passed", float64(passed), "count")
	if passed != want.specs {
		t.Errorf("%d specs passed, want %d", passed, want.specs)
	}
}

func setPodNetwork(t *testing.T, network string) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	inEveryCluster(t, func(cluster string) error {
		generation, err := lab.Kubectl(ctx, cluster, "patch", "meshfederation", "demo", "--type=merge",
			"--patch", fmt.Sprintf(`{"spec": {"podNetwork": %q}}`, network), "-o", "jsonpath={.metadata.generation}")
		if err != nil {
			return err
		}
		_, err = lab.Kubectl(ctx, cluster, "wait", "meshfederation/demo", "--for=jsonpath={.status.observedGeneration}="+generation)
		return err
	})
	for _, cluster := range clusters() {
		awaitReady(t, cluster)
	}
}

// passedSpecs counts them in a JSON report of Ginkgo's.
func passedSpecs(t *testing.T, file string) int {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var suites []struct {
		SpecReports []struct{ LeafNodeType, State string }
	}
	if err := json.Unmarshal(text, &suites); err != nil {
		t.Fatalf("reading %s: %v", file, err)
	}
	passed := 0
	for _, suite := range suites {
		for _, spec := range suite.SpecReports {
			if spec.LeafNodeType == "It" && spec.State == "passed" {
				passed++
			}
		}
	}
	return passed
}
