package mesh_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// teamA allows one namespace, in the exporter's own cluster and in one of the two others.
const teamA = "allow: [{clusters: [eu-west, us-west], callers: [{namespace: team-a}]}]"

// accessScene is a trustScene in which us-west exports the services of the namespace "bank".
type accessScene struct {
	*trustScene
	// In eu-west: two service accounts of team-a, one of team-b, and an address that no pod has.
	web, batch, neighbour, unknown *workload
	// The same in us-west, and team-a in us-east.
	localWeb, localBatch, localNeighbour, outsider *workload
}

// whoMayCall narrows the callers of an export step by step, and opens it again. The parts run in order.
func (s *trustScene) whoMayCall(t *testing.T) {
	for _, c := range s.world.Clusters {
		noError(t, c.Apply(t.Context(), accessNamespaces))
	}
	pod := s.exportEcho(t, "us-west", "bank", tcpService, bankPod)
	noError(t, s.world.Clusters["us-west"].Apply(t.Context(), bankOverHTTP))
	running := func(cluster, namespace, account string, n int) *workload {
		return s.workload(t, cluster, namespace, account, n).create(t).report(t)
	}
	a := &accessScene{
		trustScene: s,
		web:        running("eu-west", "team-a", "web", 11), localWeb: running("us-west", "team-a", "web", 11),
		batch: running("eu-west", "team-a", "batch", 12), localBatch: running("us-west", "team-a", "batch", 12),
		neighbour: running("eu-west", "team-b", "web", 13), localNeighbour: running("us-west", "team-b", "web", 13),
		unknown: s.workload(t, "eu-west", "no", "pod", 14), outsider: running("us-east", "team-a", "web", 11),
	}
	t.Run("without a policy everybody calls, and no operator watches pods", a.open)
	t.Run("Audit reports what it would refuse", a.audits)
	t.Run("one namespace is allowed and its neighbour refused", a.enforces)
	t.Run("a cluster that may not call has no import", a.hidesImport)
	t.Run("a policy that names nobody is refused, and an unknown cluster gets nothing", a.refusesBadPolicies)
	t.Run("the header names the caller, whatever the client sends", a.namesCaller)
	t.Run("a new pod's first connection waits for its address", a.awaitsAddress)
	t.Run("a pod that inherits an address does not inherit its rights", a.inherits)
	t.Run("taking access away ends open connections", a.revokes)
	t.Run("a change of leader refuses no allowed call", a.changesLeader)
	t.Run("without operators named callers are refused after the lease", a.failsClosed)
	t.Run("a standby enforces the rules of the service's owner", a.standbyInherits)
	t.Run("an export of isolated pods is closed until a policy opens it", a.closesIsolated)
	t.Run("the default can be to deny", a.deniesByDefault)

	s.kubectl(t, "us-west", "-n", "bank", "delete", "serviceexports,accesspolicies", "--all", "--timeout=30s")
	noError(t, pod.Delete(t.Context()))
	noError(t, s.client.AwaitServedBy(t.Context(), "us-west", time.Minute))
	for r, client := range s.ring {
		noError(t, client.AwaitServedBy(t.Context(), r.to, time.Minute))
	}
}

func bankPolicy(spec string) string {
	return "apiVersion: federation.causeway.dev/v1alpha1\nkind: AccessPolicy\nmetadata: {name: callers, namespace: bank}\nspec: {" + spec + "}\n"
}

func (a *accessScene) apply(t *testing.T, spec string) {
	t.Helper()
	noError(t, a.world.Clusters["us-west"].Apply(t.Context(), bankPolicy(spec)))
}

// awaitCondition waits for the reason of a condition of an object in the bank's namespace in us-west.
func (a *accessScene) awaitCondition(t *testing.T, object, condition, reason string) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		path := fmt.Sprintf(`.status.conditions[?(@.type==%q)]`, condition)
		if got := a.kubectl(t, "us-west", "-n", "bank", "get", object, "-o", "jsonpath={"+path+".reason}: {"+path+".message}"); !strings.HasPrefix(got, reason+": ") {
			return fmt.Sprintf("%s of %s is %q, want %s", condition, object, got, reason)
		}
		return ""
	})
}

func (a *accessScene) awaitImports(t *testing.T, cluster string, want int) {
	t.Helper()
	eventually(t, 30*time.Second, func() string {
		if got := a.kubectl(t, cluster, "-n", "bank", "get", "serviceimports", "-o", "name"); len(strings.Fields(got)) != want {
			return fmt.Sprintf("%s has the imports %q, want %d", cluster, got, want)
		}
		return ""
	})
}

func (a *accessScene) open(t *testing.T) {
	for _, w := range []*workload{a.web, a.neighbour, a.unknown, a.localNeighbour, a.outsider} {
		w.becomes(t, served)
	}
	if got := a.sumOf(t, "eu-west", a.Operators["eu-west"], "causeway_callerfeed_addresses"); got != 0 {
		t.Errorf("the operators of eu-west know %.0f pod addresses, want none", got)
	}
}

func (a *accessScene) audits(t *testing.T) {
	a.neighbour.undisturbed(t, func() {
		a.apply(t, "mode: Audit, "+teamA)
		a.awaitCondition(t, "serviceexport/"+tcpService, api.ConditionAccessEnforced, api.ReasonAuditOnly)
		a.awaitAccessRecord(t, audit.WouldRefuse, "eu-west/team-b/web", func() { a.neighbour.is(t, served) })
	})
	for _, w := range []*workload{a.web, a.unknown, a.localNeighbour, a.outsider} {
		w.is(t, served)
	}
	if got := a.sumOf(t, "us-west", a.Gateways["us-west"], `causeway_gateway_access_\w+_total\{.*CallerNotAllowed`); got == 0 {
		t.Error("the gateways of us-west have counted no call that they would refuse")
	}
}

func (a *accessScene) enforces(t *testing.T) {
	a.underLoad(t, func() {
		a.web.undisturbed(t, func() {
			a.apply(t, teamA)
			a.neighbour.becomes(t, refused)
		})
		a.awaitCondition(t, "serviceexport/"+tcpService, api.ConditionAccessEnforced, api.ReasonEnforced)
		for _, w := range []*workload{a.web, a.batch, a.localWeb} {
			w.is(t, served)
		}
		for _, w := range []*workload{a.neighbour, a.unknown, a.localNeighbour} {
			w.is(t, refused)
		}
		a.awaitAccessRecord(t, audit.Refused, "eu-west/team-b/web", func() { a.neighbour.is(t, refused) })
	})
}

func (a *accessScene) hidesImport(t *testing.T) {
	a.awaitImports(t, "us-east", 0)
	a.awaitImports(t, "eu-west", 2)
	if out, _ := a.ctl(t, "us-east", "explain", "bank/"+tcpService); !strings.Contains(out, "allow no caller of us-east") {
		t.Errorf("explain does not say why us-east has no import:\n%s", out)
	}
	if got, _ := a.outsider.call(t.Context(), tcpService, ""); got == served {
		t.Errorf("%s is served", a.outsider)
	}
}

func (a *accessScene) refusesBadPolicies(t *testing.T) {
	if err := a.world.Clusters["us-west"].Apply(t.Context(), bankPolicy("allow: []")); err == nil || !strings.Contains(err.Error(), "names nobody") {
		t.Errorf("applying a policy that names nobody: %v", err)
	}
	a.apply(t, "allow: [{clusters: [eu-wset]}, {callers: [{namespace: team-b}]}]")
	a.awaitCondition(t, "accesspolicy/callers", "Accepted", api.ReasonUnknownCluster)
	a.web.becomes(t, refused)
	a.neighbour.becomes(t, served)
	a.apply(t, teamA)
	a.web.becomes(t, served)
	a.neighbour.becomes(t, refused)
}

func (a *accessScene) namesCaller(t *testing.T) {
	const forged = "Causeway-Caller: cluster=\"us-east\", namespace=\"admin\"\r\ncauseway-caller: again\r\n"
	a.apply(t, "callerHeader: true, "+teamA)
	for _, w := range []*workload{a.web, a.batch, a.localWeb} {
		want := []string{fmt.Sprintf("cluster=%q, namespace=%q, serviceaccount=%q", w.cluster.Name, w.namespace, w.account)}
		eventually(t, 30*time.Second, func() string {
			for _, headers := range []string{"", "", forged, forged, "Connection: Causeway-Caller\r\n"} {
				if got, header := w.call(t.Context(), httpService, headers); !slices.Equal(header.Values("Received-Caller"), want) {
					return fmt.Sprintf("%s sends %q: %s, and the pod gets %q, want %q", w, headers, got, header.Values("Received-Caller"), want)
				}
			}
			return ""
		})
	}
}

func (a *accessScene) awaitsAddress(t *testing.T) {
	for i, service := range []string{tcpService, httpService} {
		w := a.workload(t, "eu-west", "team-a", "web", 21+i).create(t)
		var conn net.Conn
		eventually(t, 10*time.Second, func() string { // until the client knows the gateways
			var err error
			if conn, err = w.send(t.Context(), service, "/", ""); err != nil {
				return err.Error()
			}
			return ""
		})
		<-time.After(300 * time.Millisecond) // the kubelet's delay
		w.report(t)
		if got, _ := outcome(service, conn, nil); got != served {
			t.Errorf("%s calls %s before the kubelet has reported its address: %s", w, service, got)
		}
	}
}

// handOver deletes a pod of team-a, and gives its address to one of team-b.
func (a *accessScene) handOver(t *testing.T, old *workload) (heir *workload, deleted time.Time) {
	t.Helper()
	heir = &workload{cluster: old.cluster, namespace: "team-b", account: "web", address: old.address, clients: old.clients}
	heir.create(t)
	old.delete(t)
	deleted = time.Now()
	return heir.report(t), deleted
}

func (a *accessScene) inherits(t *testing.T) {
	old := a.workload(t, "eu-west", "team-a", "web", 23).create(t).report(t)
	old.becomes(t, served)
	open := old.downloads(t)
	heir, deleted := a.handOver(t, old)
	heir.becomes(t, refused)
	t.Logf("the heir of an address is refused on every gateway %s after the deletion at most", time.Since(deleted).Round(time.Millisecond))
	t.Logf("connections from that address ended after %s", endWithin(t, open, deleted, callerfeed.Lease))
}

func (a *accessScene) revokes(t *testing.T) {
	losing := slices.Concat(a.batch.downloads(t), a.localBatch.downloads(t))
	keeping := slices.Concat(a.web.downloads(t), a.localWeb.downloads(t))
	stillOpen(t, losing)
	a.apply(t, "allow: [{clusters: [eu-west, us-west], callers: [{namespace: team-a, serviceAccount: web}]}]")
	t.Logf("open connections ended %s after the policy was applied", endWithin(t, losing, time.Now(), 2*time.Second))
	a.batch.is(t, refused)
	a.localBatch.is(t, refused)
	stillOpen(t, keeping)
}

// changesLeader replaces the leaders of the caller's and of the exporter's cluster.
func (a *accessScene) changesLeader(t *testing.T) {
	open := a.web.downloads(t)
	a.web.undisturbed(t, func() {
		for _, cluster := range []string{"eu-west", "us-west"} {
			leader := a.leader(t, cluster)
			for n := range mesh.Replicas {
				if pod := a.Operators[cluster][n]; pod.Process == leader {
					noError(t, pod.Delete(t.Context()))
					a.leader(t, cluster)
					noError(t, a.StartOperator(t.Context(), a.world.Clusters[cluster], n+1))
					noError(t, a.Operators[cluster][n].AwaitReady(t.Context()))
				}
			}
			a.neighbour.is(t, refused)
		}
		a.workload(t, "eu-west", "team-a", "web", 24).create(t).report(t).becomes(t, served)
	})
	a.neighbour.is(t, refused)
	stillOpen(t, open)
}

// failsClosed is the worst case of a reused address: no operator tells the gateways of it.
func (a *accessScene) failsClosed(t *testing.T) {
	old := a.workload(t, "eu-west", "team-a", "web", 25).create(t).report(t)
	old.becomes(t, served)
	resume := sync.OnceFunc(func() {
		for _, pod := range a.Operators["eu-west"] {
			if err := pod.Process.Continue(); err != nil {
				t.Error(err)
			}
		}
	})
	defer resume()
	for _, pod := range a.Operators["eu-west"] {
		noError(t, pod.Process.Pause())
	}
	heir, deleted := a.handOver(t, old)
	mistaken := heir.downloads(t)

	<-time.After(time.Until(deleted.Add(callerfeed.Lease))) // the window is what is tested
	heir.is(t, refused)
	t.Logf("connections of the mistaken heir ended %s after the deletion", endWithin(t, mistaken, deleted, callerfeed.Lease+2*time.Second))
	a.web.is(t, refused)
	if by, err := a.client.Request(t.Context()); err != nil {
		t.Errorf("a service without a policy: %q, %v", by, err)
	}

	resume()
	a.web.becomes(t, served)
	heir.is(t, refused)
}

func (a *accessScene) deniesByDefault(t *testing.T) {
	setDefault := func(value string) {
		a.kubectl(t, "us-west", "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", `{"spec":{"access":`+value+`}}`)
	}
	a.kubectl(t, "us-west", "-n", "bank", "delete", "accesspolicy", "callers")
	a.outsider.becomes(t, served)
	a.apply(t, "services: ["+tcpService+"], allow: [{clusters: [us-east]}]")
	setDefault(`{"default":"Deny"}`)
	defer setDefault("null")
	a.awaitCondition(t, "serviceexport/"+httpService, api.ConditionAccessEnforced, api.ReasonDefaultDeny)
	a.awaitImports(t, "us-east", 1)
	a.awaitImports(t, "us-west", 0)
	if got, _ := a.outsider.call(t.Context(), tcpService, ""); got != served {
		t.Errorf("%s calls the service that a policy opens to it: %s", a.outsider, got)
	}
}
