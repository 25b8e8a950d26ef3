//go:build e2ekind

package kind_test

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/archive"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// diagnoseHealthy needs the guide's installation, with shop/checkout served by two clusters.
func diagnoseHealthy(t *testing.T) {
	for _, cluster := range clusters() {
		passesChecks(t, cluster, nil, "crds", "versions", "issuer", "identity", "expiry", "store", "clock-skew", "dns", "link")
	}
	passesChecks(t, consumer, []string{"--service", "shop/checkout"}, "service-import", "service-name", "service-gateways", "service-route", "service-pods")
	story.Contains(t, ctl(t, consumer, "check --pre"), "has the MeshFederation demo already", "Issuer causeway", "knows this cluster's kind of DNS")
	story.Contains(t, ctlIn(consumer).Exits(t, 2, "check --service shop/no-such-service"), "there is no ServiceImport shop/no-such-service", "Fix: Create a ServiceExport")
	for _, cluster := range []string{lost, consumer} { // Helm's and kustomize's
		bundlesEverything(t, cluster)
	}
}

// passesChecks waits until every check is ok, and wants the named ones among them.
func passesChecks(t *testing.T, cluster string, args []string, checks ...string) {
	t.Helper()
	// Heartbeats that a busy machine delays count as lost, which says nothing about the installation.
	const tolerated = "link-loss"
	var passed, findings []string
	awaitNil(t, "causewayctl check in "+cluster, func() error {
		var report struct {
			Groups []struct {
				Results []struct{ Check, Status, Message string }
			}
		}
		if err := json.Unmarshal([]byte(ctl(t, cluster, "check --wait 90s --output json", args...)), &report); err != nil {
			t.Fatal(err)
		}
		passed, findings = nil, nil
		for _, g := range report.Groups {
			for _, r := range g.Results {
				if r.Status == "ok" || r.Check == "region-loss" && slices.Contains(checks, r.Check) { // it has no other result than a warning
					passed = append(passed, r.Check)
				} else if r.Check != tolerated {
					findings = append(findings, r.Status+" "+r.Check+": "+r.Message)
				}
			}
		}
		if len(findings) > 0 {
			return fmt.Errorf("%s", strings.Join(findings, "\n"))
		}
		return nil
	})
	for _, name := range checks {
		if !slices.Contains(passed, name) {
			t.Errorf("%s: the check %s did not run, only %v", cluster, name, passed)
		}
	}
}

func awaitNil(t *testing.T, what string, f func() error) {
	t.Helper()
	if err := kind.Await(within(t, 2*time.Minute), what, func(context.Context) error { return f() }); err != nil {
		t.Fatal(err)
	}
}

func bundlesEverything(t *testing.T, cluster string) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "bundle.tar.gz")
	story.Contains(t, ctl(t, cluster, "support-bundle", name), "wrote "+name)
	files, err := archive.Read(name)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(files["causeway-support/errors.txt"]) {
		if !strings.Contains(line, ".previous.log: ") { // the kubelet may have removed it
			t.Errorf("%s: not collected: %s", cluster, line)
		}
	}
	for file, want := range map[string]string{
		"check.txt": "Result: ", "objects/meshfederations.json": cluster, "objects/pods.json": "causeway-dns", "events/namespace.json": "causeway-gateway",
		"pods/causeway-gateway-0/gateway.log": "level", "pods/causeway-gateway-0/tunnels.json": backup, "pods/causeway-gateway-0/metrics.txt": "causeway_",
	} {
		if !strings.Contains(files["causeway-support/"+file], want) {
			t.Errorf("%s: %s lacks %q", cluster, file, want)
		}
	}
	// Encoded, as it stands in the Secret.
	key := kubectl(t, cluster, "--namespace", "causeway-system", "get", "secret", "causeway-ca", "--output", `jsonpath={.data.tls\.key}`)
	for file, content := range files {
		if strings.Contains(content, key) || strings.Contains(content, "PRIVATE KEY") {
			t.Errorf("%s: %s has a private key", cluster, file)
		}
	}
}
