//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	// repeats is how often each event is played.
	repeats = 5
	// preStop is how long a pod of shop/checkout serves after its deletion.
	preStop = 8 * time.Second
)

// rolloutsStory plays ordinary events, each with callers of an import beside callers of a plain Service.
func rolloutsStory(t *testing.T) {
	playStory(t,
		chapter{"ADeploymentIsExportedWithSessionsAndHeadless", exportForRollouts},
		chapter{"UsersKeepAPodThatPausesOrTerminates", sessionsUnderRollouts},
		chapter{"PodAddressesWorkWhileDNSHasThem", headlessUnderRollouts},
		chapter{"AnEvictedDNSServerKnowsNewNames", func(t *testing.T) { dnsUnderRollouts(t, "tcp", repeats) }},
		chapter{"NoQueryOverUDPIsLostEither", dnsOverUDP},
	)
}

func exportForRollouts(t *testing.T) {
	federate(t, []string{consumer})
	s := shop(t)
	noError(t, lab.StartCheckout(within(t, 2*time.Minute), lost))
	s.kubectl(lost, "patch", "deployment", "checkout", "--patch", fmt.Sprintf(`{"spec":{"replicas":3,"template":{"spec":{"terminationGracePeriodSeconds":30,
		"containers":[{"name":"main","lifecycle":{"preStop":{"sleep":{"seconds":%d}}},"resources":{"requests":{"cpu":"25m"}}}]}}}}`, preStop/time.Second))
	awaitPods(t, lost, "shop", "app=checkout", 3)
	const spec = "selector: {app: checkout}, ports: [{name: web, port: 8080, appProtocol: http}]"
	s.export(lost, "checkout", spec)
	s.export(lost, "pods", "clusterIP: None, "+spec)
	s.apply(lost, service("sticky", "sessionAffinity: ClientIP, "+spec)+"---\napiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\n"+
		"metadata: {name: checkout}\nspec: {targetRefs: [{name: checkout}], http: {session: {cookie: route}}}")
	s.awaitImport(consumer, "checkout")
	s.awaitImport(consumer, "pods")
}

// awaitPods waits until a selector has so many pods, all of them ready and none being deleted, and returns their names.
func awaitPods(t *testing.T, cluster, namespace, selector string, want int) (names []string) {
	t.Helper()
	noError(t, kind.Await(within(t, 3*time.Minute), fmt.Sprintf("%d pods with %s", want, selector), func(context.Context) error {
		out := kubectl(t, cluster, "--namespace", namespace, "get", "pods", "--selector", selector, "--sort-by=.metadata.creationTimestamp",
			`--output=jsonpath={range .items[*]}{.metadata.name}={.status.containerStatuses[0].ready}{.metadata.deletionTimestamp}{"\n"}{end}`)
		if names = strings.Fields(strings.ReplaceAll(out+"\n", "=true\n", "\n")); len(names) != want || strings.Contains(strings.Join(names, ""), "=") {
			return fmt.Errorf("there are %q", out)
		}
		return nil
	}))
	return names
}

// callUntilEnd calls a host from a cluster, and waits for answers.
func callUntilEnd(t *testing.T, cluster, name, host string, flags ...string) *kind.Load {
	t.Helper()
	l, err := lab.StartLoad(within(t, 2*time.Minute), cluster, name, "http://"+host+":8080", 40*time.Millisecond, flags...)
	noError(t, err)
	t.Cleanup(func() { _ = l.Stop(context.WithoutCancel(t.Context())) })
	noError(t, l.AwaitServedBy(within(t, time.Minute), lost, 100))
	return l
}

// awaitCallsAfter waits for some answers to calls that begin after a moment, and returns all calls since begin.
func awaitCallsAfter(t *testing.T, l *kind.Load, name string, begin, moment time.Time) (results []load.Result) {
	t.Helper()
	noError(t, kind.Await(within(t, time.Minute), "calls of "+name, func(context.Context) error {
		if results = since(t, l, name, begin); len(load.Between(results, moment, time.Now())) < 50 {
			return fmt.Errorf("%d calls have ended", len(results))
		}
		return nil
	}))
	return results
}

// podsOfUsers lists the pods that have answered each user, in their order.
func podsOfUsers(results []load.Result) map[string][]string {
	pods := map[string][]string{}
	for _, r := range results {
		if pod, user, _ := strings.Cut(strings.TrimPrefix(r.Served, lost+"/"), "#"); r.Err == nil {
			pods[user] = slices.Compact(append(pods[user], pod))
		}
	}
	return pods
}

// movedUsers counts the users whom more than one pod has answered.
func movedUsers(results []load.Result) (n int) {
	for _, pods := range podsOfUsers(results) {
		n += min(1, len(pods)-1)
	}
	return n
}

func sessionsUnderRollouts(t *testing.T) {
	s := shop(t)
	users, plain := callUntilEnd(t, consumer, "users", s.imported("checkout"), "-users=24"), callUntilEnd(t, lost, "plain", s.plain("sticky"))
	// play has an event hit the pod of the plain Service's client, or else that of a user. Users must keep their pods for some time.
	play := func(name string, keep time.Duration, event func(pod string)) {
		awaitPods(t, lost, "shop", "app=checkout", 3)
		begin := time.Now()
		before := podsOfUsers(awaitCallsAfter(t, users, name, begin, begin))
		pod := podsOfUsers(awaitCallsAfter(t, plain, name+"-plain", begin, begin))[""][0]
		if !strings.Contains(fmt.Sprint(before), pod) {
			pod = before["0"][0]
		}
		began := time.Now()
		event(pod)
		ours, theirs := awaitCallsAfter(t, users, name, begin, began.Add(keep+3*time.Second)), since(t, plain, name+"-plain", begin)
		moved := movedUsers(load.Between(ours, begin, began.Add(keep)))
		noneFailed(t, name, ours)
		figure(t, name+"_moved_users", float64(moved), "count")
		figure(t, name+"_plain_moved_users", float64(movedUsers(load.Between(theirs, begin, began.Add(keep)))), "count")
		figure(t, name+"_plain_failed_requests", float64(load.Failed(theirs)), "count")
		if moved > 0 {
			t.Errorf("%s: %d users have changed pods: %v", name, moved, podsOfUsers(ours))
		}
	}
	for i := range repeats {
		play(fmt.Sprint("pause-", i), 4*time.Second, func(pod string) {
			_, err := lab.Exec(t.Context(), lost, "sh", "-ec", `pid=$(grep -lz "^POD_NAME=$0$" /proc/[0-9]*/environ 2>/dev/null | cut -d/ -f3); kill -STOP $pid; sleep 2; kill -CONT $pid`, pod)
			noError(t, err)
		})
		play(fmt.Sprint("terminating-", i), preStop-time.Second, func(pod string) {
			s.kubectl(lost, "delete", "pod", pod, "--wait=false")
		})
	}
}

func headlessUnderRollouts(t *testing.T) {
	s := shop(t)
	ours, plain := callUntilEnd(t, consumer, "pods", s.imported("pods"), "-one-address"), callUntilEnd(t, lost, "plain-pods", s.plain("pods"), "-one-address")
	play := func(name string, event func()) {
		begin := time.Now()
		event()
		noneFailed(t, name, awaitCallsAfter(t, ours, name, begin, time.Now()))
		figure(t, name+"_plain_failed_requests", float64(load.Failed(since(t, plain, name+"-plain", begin))), "count")
	}
	for i := range repeats {
		play(fmt.Sprint("headless-rollout-", i), func() {
			s.kubectl(lost, "rollout", "restart", "deployment/checkout")
			s.kubectl(lost, "rollout", "status", "deployment/checkout", "--timeout=120s", "--request-timeout=0")
			awaitPods(t, lost, "shop", "app=checkout", 3)
		})
	}
	play("headless-gateway-rollout", func() { rollout(t, consumer, "statefulset/causeway-gateway") })
}

// dnsOverUDP has the cluster's DNS forward as kube-dns and OpenShift do.
func dnsOverUDP(t *testing.T) {
	system := testCase{t: t, namespace: "kube-system"}
	load := func(corefile string) {
		system.kubectl(consumer, "patch", "configmap", "coredns", "--patch", fmt.Sprintf(`{"data": {"Corefile": %q}}`, corefile))
		system.kubectl(consumer, "rollout", "restart", "deployment/coredns")
		system.kubectl(consumer, "rollout", "status", "deployment/coredns", "--timeout=120s", "--request-timeout=0")
		awaitPods(t, consumer, system.namespace, "k8s-app=kube-dns", 2)
	}
	corefile := system.kubectl(consumer, "get", "configmap", "coredns", "--output", "jsonpath={.data.Corefile}") + "\n"
	load(strings.Replace(corefile, "        force_tcp\n", "", 1))
	dnsUnderRollouts(t, "udp", 2)
	load(corefile)
}

// dnsUnderRollouts keeps the connections of the cluster's DNS busy, so that they stay at the servers that stop.
func dnsUnderRollouts(t *testing.T, protocol string, times int) {
	const servers = "app.kubernetes.io/name=causeway-dns"
	s, c := shop(t), newCase(t, "names")
	calls := callUntilEnd(t, consumer, "names-"+protocol, s.imported("checkout"))
	// resolves is how long a name is denied from now on.
	resolves := func(name string) (after time.Duration) {
		began := time.Now()
		c.await(consumer, "an address", func(lines []string) bool {
			denied := slices.Contains(lines, noSuchName)
			if denied {
				after = time.Since(began)
			}
			return !denied
		}, "lookup", "-n", "10", "-pause", "20ms", name+".")
		return after
	}
	for i := range times {
		name, begin := fmt.Sprint(protocol, "-", i), time.Now()
		if oldest := awaitPods(t, consumer, "causeway-system", servers, 2)[0]; i%2 == 0 {
			_, err := lab.Apply(t.Context(), consumer, fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, oldest),
				"create", "--raw", "/api/v1/namespaces/causeway-system/pods/"+oldest+"/eviction", "-f", "-")
			noError(t, err)
		} else {
			rollout(t, consumer, "deployment/causeway-dns")
		}
		c.export(lost, name, webSpec)
		c.awaitImport(consumer, name)
		denied := resolves(c.imported(name))
		c.apply(consumer, service(name, webSpec))
		figure(t, "evicted-dns-"+name+"_denied_ms", float64(denied.Milliseconds()), "ms")
		figure(t, "evicted-dns-"+name+"_plain_denied_ms", float64(resolves(c.plain(name)).Milliseconds()), "ms")
		if denied > 2*time.Second {
			t.Errorf("%s was denied for %s", name, denied)
		}
		awaitPods(t, consumer, "causeway-system", servers, 2)
		noneFailed(t, "evicted-dns-"+name, awaitCallsAfter(t, calls, "evicted-dns-"+name, begin, time.Now()))
	}
}
