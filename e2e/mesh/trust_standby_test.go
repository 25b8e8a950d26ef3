package mesh_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// standbyInherits gives the bank a standby in us-east, which never has a policy, and takes the owner's exports away.
func (a *accessScene) standbyInherits(t *testing.T) {
	const enforced = `jsonpath={.items[*].status.conditions[?(@.type=="` + api.ConditionAccessEnforced + `")].message}`
	a.apply(t, teamA)
	a.batch.becomes(t, served)
	pod := a.exportEcho(t, "us-east", "bank", tcpService, bankPod)
	noError(t, a.world.Clusters["us-east"].Apply(t.Context(), bankOverHTTP))
	eventually(t, 30*time.Second, func() string {
		if got := a.kubectl(t, "us-east", "-n", "bank", "get", "serviceexports", "-o", enforced); strings.Count(got, "the AccessPolicies of us-west") != 2 {
			return "the standby's exports say: " + got
		}
		return ""
	})
	a.neighbour.is(t, refused)
	a.web.is(t, served)
	eventually(t, 10*time.Second, func() string {
		if out, _ := a.ctl(t, "eu-west", "explain", "--verbose", "bank/"+tcpService); !strings.Contains(out, "us-east has no AccessPolicy for the service, and enforces those of us-west") {
			return "explain does not say whose rules apply:\n" + out
		}
		return ""
	})

	t.Log("The rules outlast their cluster's export, and follow its policy.")
	a.kubectl(t, "us-west", "-n", "bank", "delete", "serviceexports", "--all", "--timeout=30s")
	a.web.becomes(t, served)
	a.neighbour.is(t, refused)
	a.apply(t, "allow: [{callers: [{namespace: team-b}]}]")
	a.neighbour.becomes(t, served)
	a.web.is(t, refused)
	a.kubectl(t, "us-west", "-n", "bank", "delete", "accesspolicy", "callers")
	a.awaitKept(t, "bank/Access."+tcpService)
	a.web.is(t, refused)
	for _, service := range []string{tcpService, httpService} {
		a.deleteKept(t, "bank/Access."+service)
	}
	a.web.becomes(t, served)

	t.Log("Without any policy, a client's own caller header still reaches no pod.")
	a.outsider.becomes(t, served)
	for _, w := range []*workload{a.web, a.outsider} {
		if got, header := w.call(t.Context(), httpService, "Causeway-Caller: forged\r\n"); got != served || len(header.Values("Received-Caller")) > 0 {
			t.Errorf("%s: %s, and the pod gets %q", w, got, header.Values("Received-Caller"))
		}
	}

	a.exportAgain(t)
	a.residencyOutlastsItsLabel(t)
	a.kubectl(t, "us-east", "-n", "bank", "delete", "serviceexports", "--all", "--timeout=30s")
	noError(t, pod.Delete(t.Context()))
	a.outsider.becomes(t, served)
}

// awaitKept waits until the author lists a kept rule.
func (a *accessScene) awaitKept(t *testing.T, name string) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		if out, _ := a.ctl(t, "us-east", "policy", "list"); !strings.Contains(out, name+" ") {
			return name + " is not listed:\n" + out
		}
		return ""
	})
}

func (a *accessScene) deleteKept(t *testing.T, name string) {
	t.Helper()
	a.awaitKept(t, name)
	if out, err := a.ctl(t, "us-east", "policy", "delete", name, "--yes"); err != nil {
		t.Fatalf("deleting %s: %v\n%s", name, err, out)
	}
}

func (a *accessScene) exportAgain(t *testing.T) {
	for _, service := range []string{tcpService, httpService} {
		noError(t, a.world.Clusters["us-west"].Apply(t.Context(),
			fmt.Sprintf("apiVersion: multicluster.x-k8s.io/v1beta1\nkind: ServiceExport\nmetadata: {name: %s, namespace: bank}\n", service)))
		a.awaitCondition(t, "serviceexport/"+service, "Ready", "Exported")
	}
}

// residencyOutlastsItsLabel denies the standby's region by a label of the first export, and deletes that export.
func (a *accessScene) residencyOutlastsItsLabel(t *testing.T) {
	const policy = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: personal, namespace: bank}
spec: {targetSelector: {matchLabels: {data: personal}}, residency: {deniedRegions: [us-east]}}
`
	// awaitForbidden waits for a view with or without the first export, in which the standby is forbidden.
	awaitForbidden := func(withFirst bool) {
		eventually(t, 30*time.Second, func() string {
			out, _ := a.ctl(t, "eu-west", "explain", "bank/"+httpService, "-o", "json")
			if !strings.Contains(out, "deniedRegions forbids us-east") || strings.Contains(out, `"cluster": "us-west"`) != withFirst {
				return "explain says:\n" + out
			}
			return ""
		})
	}
	a.kubectl(t, "us-west", "-n", "bank", "label", "serviceexport", httpService, "data=personal")
	noError(t, a.world.Clusters["us-east"].Apply(t.Context(), policy))
	awaitForbidden(true)
	a.kubectl(t, "us-west", "-n", "bank", "delete", "serviceexport", httpService, "--timeout=30s")
	awaitForbidden(false)
	if got, _ := a.web.call(t.Context(), httpService, ""); got == served {
		t.Error("the denied region serves since the labelled export has gone")
	}
	a.deleteKept(t, "bank/Residency."+httpService)
	a.kubectl(t, "us-east", "-n", "bank", "delete", "routingpolicy", "personal", "--timeout=30s")
	a.exportAgain(t)
}

func (a *accessScene) closesIsolated(t *testing.T) {
	const isolating = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: gateways-only, namespace: bank}
spec:
  podSelector: {matchLabels: {app: ` + tcpService + `}}
  ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: causeway-system}}}]}]
`
	noError(t, a.world.Clusters["us-west"].Apply(t.Context(), isolating))
	a.awaitCondition(t, "serviceexport/"+httpService, api.ConditionAccessEnforced, api.ReasonPodsIsolated)
	for cluster := range a.world.Clusters {
		a.awaitImports(t, cluster, 0)
	}
	if out, _ := a.ctl(t, "us-west", "export", "bank/"+httpService); !strings.Contains(out, "NetworkPolicy gateways-only isolates") || !strings.Contains(out, "\nkind: AccessPolicy\n") {
		t.Errorf("export does not say why the service is closed, with a policy to start from:\n%s", out)
	}
	a.apply(t, teamA)
	a.web.becomes(t, served)
	a.neighbour.is(t, refused)
	a.kubectl(t, "us-west", "-n", "bank", "delete", "networkpolicy", "gateways-only")
}
