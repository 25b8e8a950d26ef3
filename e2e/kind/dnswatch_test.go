//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// dnsIsWatched restores the Corefile of one cluster, as a managed add-on does. It needs keepCorefiles before the installation.
func dnsIsWatched(t *testing.T) {
	awaitDNSReady(t, consumer, "True Resolved")
	story.Contains(t, ctl(t, consumer, "check --wait 90s"), "query: the operator's pod resolves clusterset.local")

	original, err := os.ReadFile(filepath.Join(out, "corefile-"+consumer))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { // for a resumed run
		if t.Failed() {
			_, _ = lab.Ctl(context.WithoutCancel(t.Context()), consumer, "", "dns", "install")
		}
	}()
	kubectl(t, consumer, "--namespace", "kube-system", "patch", "configmap", "coredns", "--type=merge", "--patch", `{"data":`+string(original)+`}`)
	reloadClusterDNS(t, consumer)
	const remedy = "dns install"
	story.Contains(t, awaitDNSReady(t, consumer, "False NotForwarded"), "`causewayctl "+remedy+"`")
	story.Contains(t, ctlIn(consumer).Exits(t, 2, "check"), "FAIL  dns                 query: ", "Fix: Run `causewayctl "+remedy+"`; ")
	awaitReady(t, consumer)

	ctl(t, consumer, remedy)
	reloadClusterDNS(t, consumer)
	awaitDNSReady(t, consumer, "True Resolved")
	passesChecks(t, consumer, nil, "dns")
}

// awaitDNSReady returns the condition's message once it has this status and reason.
func awaitDNSReady(t *testing.T, cluster, want string) (message string) {
	t.Helper()
	// In the first five minutes of an installation, a failure is Pending.
	err := kind.Await(within(t, 7*time.Minute), "DNSReady "+want+" in "+cluster, func(ctx context.Context) error {
		text, err := lab.Kubectl(ctx, cluster, "get", "meshfederation", "demo", "-o", `jsonpath={range .status.conditions[?(@.type=="DNSReady")]}{.status} {.reason} {.message}{end}`)
		var found bool
		if message, found = strings.CutPrefix(text, want+" "); err == nil && !found {
			err = fmt.Errorf("got %q", text)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return message
}

// reloadClusterDNS saves the two minutes that the cluster's DNS takes to load a changed Corefile.
func reloadClusterDNS(t *testing.T, cluster string) {
	t.Helper()
	kubectl(t, cluster, "--namespace", "kube-system", "delete", "pods", "--selector", "k8s-app=kube-dns")
}
