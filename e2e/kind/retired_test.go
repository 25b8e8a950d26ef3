//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// retiredCopies are services that the founder and a standby export. Only the founder has their rules, which refuse the consumer.
// The founder's namespace stays for those in staying, and is deleted for those in leaving.
type retiredCopies struct {
	staying, leaving []string
}

const (
	stayingNamespace, leavingNamespace = "staying", "leaving"
	// opened is the service whose policy is deleted while its export stays, which is the deliberate way to open it.
	opened = "opened"

	notInEurope = "residency: {deniedRegions: [" + consumer + "]}"
)

func standbyOnly(name string) string {
	const policy = "---\n{apiVersion: federation.causeway.dev/v1alpha1, kind: AccessPolicy, metadata: {name: %s}, spec: {services: [%[1]s], allow: [{clusters: [%s]}]}}\n"
	return fmt.Sprintf(policy, name, backup)
}

func routingPolicy(name, rules string) string {
	const policy = "---\n{apiVersion: federation.causeway.dev/v1alpha1, kind: RoutingPolicy, metadata: {name: %s}, spec: {targetRefs: [{name: %[1]s}], %s}}\n"
	return fmt.Sprintf(policy, name, rules)
}

func (r *retiredCopies) byNamespace() map[string][]string {
	return map[string][]string{stayingNamespace: r.staying, leavingNamespace: r.leaving}
}

// retire sets the services up, and removes the founder's objects in each way that must not open them.
func (r *retiredCopies) retire(t *testing.T) {
	r.staying, r.leaving = []string{"policy-first", "export-first", "misordered", opened}, []string{"guarded", "resident", "annotated"}
	ctx := within(t, 3*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		const namespace = "---\n{apiVersion: v1, kind: Namespace, metadata: {name: %s}}\n"
		if _, err := lab.Apply(ctx, cluster, fmt.Sprintf(namespace+namespace+namespace, clients, stayingNamespace, leavingNamespace), "apply", "-f", "-"); err != nil || cluster == lost {
			return err
		}
		return lab.StartPods(ctx, cluster, clients, kind.Pod{Name: "client", App: "client"})
	})
	for namespace, names := range r.byNamespace() {
		c, objects := testCase{t, namespace}, ""
		for _, name := range names {
			objects += service(name, webSpec) + serviceExport(name)
		}
		c.apply(lost, objects)
		c.apply(backup, objects)
		c.start(backup, kind.Pod{Name: "web", App: "web"})
	}
	staying, leaving := testCase{t, stayingNamespace}, testCase{t, leavingNamespace}
	for namespace, names := range r.byNamespace() {
		for _, name := range names {
			testCase{t, namespace}.awaitStandby(consumer, name)
		}
	}

	staying.apply(lost, standbyOnly("policy-first")+standbyOnly("export-first")+standbyOnly(opened)+routingPolicy("misordered", "regions: [ap-south, "+backup+"], "+notInEurope))
	leaving.apply(lost, standbyOnly("guarded")+routingPolicy("resident", notInEurope))
	leaving.kubectl(lost, "annotate", "serviceexport", "annotated", "federation.causeway.dev/denied-regions="+consumer)
	for namespace, names := range r.byNamespace() {
		for _, name := range names {
			c := testCase{t, namespace}
			c.awaitFrom(consumer, clients, "client", "a refusal", func(line string) bool { return !fromStandby(line) }, "http://"+c.imported(name))
		}
	}

	staying.kubectl(lost, "delete", "accesspolicy/policy-first", "serviceexport/policy-first")
	staying.kubectl(lost, "delete", "serviceexport/export-first", "accesspolicy/export-first")
	kubectl(t, lost, "delete", "namespace", leavingNamespace, "--request-timeout=0")
	staying.kubectl(lost, "delete", "accesspolicy", opened)
}

func fromStandby(line string) bool { return strings.Contains(line, backup+"/web") }

func (c testCase) awaitStandby(caller, name string) {
	c.t.Helper()
	c.awaitFrom(caller, clients, "client", "the standby's answer", fromStandby, "http://"+c.imported(name))
}

// judge begins with the service that was opened last. Once the consumer reaches it, the other deletions have had their effect too.
func (r *retiredCopies) judge(t *testing.T) {
	staying := testCase{t, stayingNamespace}
	ctlIn(backup).Await(t, "policy list", stayingNamespace+"/Access.policy-first", stayingNamespace+"/Access.export-first",
		leavingNamespace+"/Access.guarded", leavingNamespace+"/Residency.resident", leavingNamespace+"/Residency.annotated")
	staying.awaitAccess(backup, opened, "")
	staying.awaitStandby(consumer, opened)
	for namespace, names := range r.byNamespace() {
		c := testCase{t, namespace}
		for _, name := range names {
			c.awaitStandby(backup, name)
			if lines := c.probe(consumer, "get", "-n", "6", "http://"+c.imported(name)); name != opened && slices.ContainsFunc(lines, fromStandby) {
				t.Errorf("the standby serves %s/%s to %s: %q", namespace, name, consumer, lines)
			}
		}
	}
	story.Contains(t, ctl(t, backup, "explain --verbose "+leavingNamespace+"/resident"), leavingNamespace+"/Residency.resident")

	ctl(t, backup, "policy delete "+stayingNamespace+"/Access.export-first --yes")
	staying.awaitStandby(consumer, "export-first")

	ctx := within(t, 3*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Kubectl(ctx, cluster, "delete", "namespace", clients, stayingNamespace, leavingNamespace, "--ignore-not-found", "--request-timeout=0")
		return err
	})
	noError(t, kind.Await(ctx, "the kept rules to end with the last export", func(ctx context.Context) error {
		list, err := lab.Ctl(ctx, backup, "", "policy", "list")
		if err == nil && (strings.Contains(list, stayingNamespace+"/") || strings.Contains(list, leavingNamespace+"/")) {
			err = fmt.Errorf("some are left:\n%s", list)
		}
		return err
	}))
}
