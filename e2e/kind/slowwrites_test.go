//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// TestSlowWrites has an admission webhook hang, as a Gatekeeper may, so that each write waits for its timeout.
func TestSlowWrites(t *testing.T) {
	playStory(t,
		chapter{"AWebhookIsReady", installSilentWebhook},
		chapter{"PodsRestartAndNoCallFails", restartUnderSlowWrites},
		chapter{"APromotionWorksOrClosesNothing", promoteUnderSlowWrites},
		chapter{"ASlowTenantKeepsNoDeadGatewayInUse", loseGatewayBesideSlowTenant},
	)
}

const (
	slowInterval = 100 * time.Millisecond
	// allButKubernetes spares the control plane's own Leases.
	allButKubernetes = "operator: NotIn, values: [kube-system, kube-node-lease]"
	silentWebhook    = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: silent}
webhooks:
- name: silent.example.org
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Ignore
  timeoutSeconds: %d
  clientConfig: {service: {namespace: shop, name: silent}}
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, %s}]}
  rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]
`
)

// delayWrites makes the writes of the selected namespaces take so many seconds, until end is called or the test ends.
func delayWrites(t *testing.T, cluster string, seconds int, namespaces string) (end func()) {
	t.Helper()
	end = func() {
		_, err := lab.Kubectl(context.WithoutCancel(t.Context()), cluster, "delete", "validatingwebhookconfiguration", "silent", "--ignore-not-found")
		story.Must(t, err)
	}
	t.Cleanup(end)
	shop(t).apply(cluster, fmt.Sprintf(silentWebhook, seconds, namespaces))
	return end
}

// callsTo calls a URL from a cluster until the test ends, and returns once the preferred cluster serves them.
func callsTo(t *testing.T, from, name, url string) *kind.Load {
	t.Helper()
	l, err := lab.StartPostsOn(within(t, 2*time.Minute), from, kind.Node(from), name, url, slowInterval)
	story.Must(t, err)
	t.Cleanup(func() { story.Must(t, l.Stop(context.WithoutCancel(t.Context()))) })
	story.Must(t, l.AwaitServedBy(within(t, 2*time.Minute), lost, 20))
	return l
}

// awaitCallsUntil waits until a load has the result of a call that began after a moment.
func awaitCallsUntil(t *testing.T, l *kind.Load, moment time.Time) {
	t.Helper()
	story.Must(t, kind.Await(within(t, time.Until(moment)+time.Minute), "further calls", func(context.Context) error {
		<-time.After(time.Second) // each reading starts a process
		if len(load.Between(resultsOf(t, l), moment, time.Now())) == 0 {
			return errors.New("none has ended")
		}
		return nil
	}))
}

func installSilentWebhook(t *testing.T) {
	federate(t, []string{backup, consumer})
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Apply(t.Context(), cluster, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: silent}\n"+
			service("silent", "selector: {app: silent}, ports: [{port: 443, targetPort: 8443}]"), "--namespace", "shop", "apply", "-f", "-")
		return err
	})
	for _, cluster := range clusters() {
		story.Must(t, lab.StartProgram(within(t, 3*time.Minute), cluster, "silent", filepath.Join(bin, "e2e-app"), 8443, "silent"))
	}
	story.Must(t, startLingering(t, lost))
	shop(t).export(lost, "checkout", "selector: {app: checkout}, ports: [{port: 80, targetPort: http}]")
	shop(t).awaitImport(consumer, "checkout")
}

func restartUnderSlowWrites(t *testing.T) {
	imported := callsTo(t, consumer, "imported-calls", importAddress(t, "checkout"))
	plain := callsTo(t, lost, "plain-calls", "http://"+shop(t).plain("checkout"))
	began := time.Now()
	delayWrites(t, lost, 5, allButKubernetes)
	ctlIn(consumer).AwaitText(t, "status", "delays or refuses writes")
	ctlIn(lost).Run(t, "status", "LEASE LOST")
	shop(t).kubectl(lost, "rollout", "restart", "deployment/checkout")
	awaitCallsUntil(t, imported, began.Add(17*time.Second))
	end := delayWrites(t, lost, 1, allButKubernetes)
	_, err := lab.Kubectl(within(t, 4*time.Minute), lost, "--namespace", "shop", "rollout", "status", "deployment/checkout", "--timeout=3m", "--request-timeout=0")
	story.Must(t, err)
	awaitCallsUntil(t, imported, time.Now().Add(25*time.Second)) // the old pods linger for 20 s
	end()
	noneFailed(t, "slow_writes_plain", since(t, plain, "slow-writes-plain", began))
	noneFailed(t, "slow_writes_imported", since(t, imported, "slow-writes-imported", began))
	ctlIn(lost).AwaitText(t, "check", "leads and answers")
}

func promoteUnderSlowWrites(t *testing.T) {
	for _, cluster := range []string{lost, backup} {
		shop(t).start(cluster, kind.Pod{Name: "db", App: "db"})
		shop(t).export(cluster, "db", "selector: {app: db}, ports: [{port: 80, targetPort: http}]")
	}
	shop(t).awaitImport(consumer, "db")
	shop(t).apply(lost, "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\nmetadata: {name: db, annotations: {federation.causeway.dev/allow-unbound: 'true'}}\n"+
		"spec: {targetRefs: [{name: db}], active: {cluster: "+lost+", promotion: 1, lease: 15s}}")
	shop(t).kubectl(lost, "wait", "routingpolicy", "db", "--for=jsonpath={.status.active.phase}=Open", "--timeout=90s", "--request-timeout=0")
	calls := callsTo(t, consumer, "db-calls", importAddress(t, "db"))
	began, end := time.Now(), delayWrites(t, backup, 4, allButKubernetes)
	said, err := lab.Ctl(within(t, 3*time.Minute), lost, "", "promote", "shop/db", "--to", backup)
	t.Log(said, err)
	awaitCallsUntil(t, calls, time.Now().Add(5*time.Second))
	results := since(t, calls, "slow-writes-promotion", began)
	figure(t, "slow_writes_promotion_failed_requests", float64(load.Failed(results)), "count")
	if err != nil {
		story.Contains(t, said+err.Error(), "delays or refuses writes")
		noneFailed(t, "slow_writes_refused_promotion", results)
	} else if closed := time.Duration(load.Failed(results)) * slowInterval; closed > 3*time.Second {
		t.Errorf("the service was closed for %s", closed)
	}

	ctlIn(lost).AwaitText(t, "status", "delays or refuses writes")
	if err == nil { // a way out of such a cluster stays open, though it takes the lease
		ctlIn(lost).Run(t, "promote shop/db --to "+lost, "cannot state that it has closed", "is open in "+lost)
		story.Must(t, calls.AwaitServedBy(within(t, time.Minute), lost, 20))
	}
	began = time.Now()
	ctlIn(lost).Fails(t, "promote shop/db --to "+backup, "nothing was promoted", "delays or refuses writes")
	awaitCallsUntil(t, calls, time.Now().Add(2*time.Second))
	noneFailed(t, "slow_writes_later_promotion", since(t, calls, "slow-writes-later-promotion", began))
	end()
	ctlIn(backup).AwaitText(t, "check", "leads and answers")
}

func loseGatewayBesideSlowTenant(t *testing.T) {
	tenant := testCase{t: t, namespace: unique("tenant")}
	for _, cluster := range []string{lost, consumer} {
		kubectl(t, cluster, "create", "namespace", tenant.namespace)
		t.Cleanup(func() {
			_, err := lab.Kubectl(context.WithoutCancel(t.Context()), cluster, "delete", "namespace", tenant.namespace, "--wait=false")
			story.Must(t, err)
		})
	}
	var manifest strings.Builder
	for n := range 32 {
		name := fmt.Sprint("service-", n)
		manifest.WriteString(service(name, webSpec) + serviceExport(name))
	}
	tenant.apply(lost, manifest.String())
	tenant.awaitImport(consumer, "service-31")
	tenant.kubectl(consumer, "wait", "serviceimport", "--all", "--for=condition=Ready", "--timeout=1m", "--request-timeout=0")
	calls := callsTo(t, consumer, "neighbour-calls", importAddress(t, "checkout"))
	delayWrites(t, consumer, 3, "operator: In, values: ["+tenant.namespace+"]")

	found, err := lab.Exec(t.Context(), consumer, "pgrep", "--full", "--", "--instance=causeway-gateway-0")
	story.Must(t, err)
	pids := strings.Fields(found)
	if len(pids) != 1 {
		t.Fatalf("the gateway's processes in its node: %q", found)
	}
	signal := func(name string) { // a gateway that is killed would be back before its removal mattered
		_, err := lab.Exec(context.WithoutCancel(t.Context()), consumer, "kill", name, pids[0])
		story.Must(t, err)
	}
	signal("-STOP")
	stopped := time.Now()
	t.Cleanup(func() { signal("-CONT") })
	awaitCallsUntil(t, calls, stopped.Add(10*time.Second))
	failed := slices.DeleteFunc(since(t, calls, "slow-writes-tenant", stopped), func(r load.Result) bool { return r.Err == nil })
	load.Sort(failed)
	if len(failed) > 0 {
		took := failed[len(failed)-1].Scheduled.Sub(stopped)
		figure(t, "slow_writes_tenant_last_failure_ms", float64(took.Milliseconds()), "ms")
		if took > 2*time.Second {
			t.Errorf("a call failed %s after the gateway had stopped", took)
		}
	}
}
