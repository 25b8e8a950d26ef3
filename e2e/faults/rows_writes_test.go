package faults

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// hangingWebhook holds each write of the operators for 5 s, which is longer than they take to renew their Lease.
const hangingWebhook = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hang}
webhooks:
- name: hang.example.org
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Ignore
  timeoutSeconds: 5
  clientConfig: {url: "https://%s"}
  matchConditions: [{name: operators, expression: "request.userInfo.username == 'system:serviceaccount:%s:causeway-operator'"}]
  rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]
`

// hangWrites takes the Lease from the first cluster's operators by a webhook that never answers, and then replaces a pod of the shop there.
func hangWrites(x *strike) func() {
	c, old := x.cluster(first), x.pods[first][0]
	silent, err := c.Site.Listen("tcp", netip.AddrPortFrom(c.Site.APIServerAddr(), 0).String())
	x.must(err)
	var successor *testbed.Pod
	heal := x.undo(func() {
		x.kubectl(first, "delete", "validatingwebhookconfiguration", "hang", "--ignore-not-found")
		x.must(silent.Close())
		if successor != nil {
			x.replace(successor, old)
			<-time.After(FreshWithin) // as a pod lingers
			x.must(successor.Delete(x.ctx))
		}
	})
	x.must(c.Apply(x.ctx, fmt.Sprintf(hangingWebhook, silent.Addr(), mesh.Namespace)))
	eventually(x.t, within(10*time.Second), func() string {
		if m := x.member(x.ctx, consumer, first); m.Verdict != "ControlPlaneDown" || !strings.Contains(m.Cause, "delays or refuses writes") {
			return fmt.Sprintf("%s says of %s: %s (%s)", consumer, first, m.Verdict, m.Cause)
		}
		return ""
	})
	x.figure("told_within", time.Since(x.fault).Seconds(), "s")

	successor, err = c.StartPod(x.ctx, testbed.PodSpec{
		Namespace: "shop", Name: "checkout-3", Labels: map[string]string{"app": "checkout"}, Addr: c.Site.PodAddr(3), Ports: map[string]uint16{"http": 8080},
	})
	x.must(err)
	x.figure("replaced_after", x.replace(old, successor).Seconds(), "s")
	replaced := time.Now()
	eventually(x.t, within(10*time.Second), func() string { // calls show that the gateways have followed too
		served := map[string]int{}
		results := load.Between(x.loads[consumer].Results(), replaced, time.Now())
		for _, r := range results[max(0, len(results)-inARow):] {
			served[r.Served]++
		}
		if len(results) < inARow || served[first+"/"+old.Spec.Name] > 0 || served[first+"/"+successor.Spec.Name] == 0 {
			return fmt.Sprint("the last calls were served by ", served)
		}
		return ""
	})
	return heal
}

// replace makes one pod of the first cluster ready and then another unready, and measures until the consumer knows both.
func (x *strike) replace(old, successor *testbed.Pod) time.Duration {
	counts := func(want int) time.Duration {
		return eventually(x.t, within(5*time.Second), func() string {
			if got := int(x.readyIn(consumer, first)); got != want {
				return fmt.Sprintf("%s counts %d ready pods in %s, want %d", consumer, got, first, want)
			}
			return ""
		})
	}
	successor.SetReady(true)
	took := counts(len(x.pods[first]) + 1)
	old.SetReady(false)
	return took + counts(len(x.pods[first]))
}

// writesAgain: within 15 s an operator has the Lease, and says so.
func writesAgain(x *strike) {
	x.seesVerdict(consumer, first, "Reachable Answers", 15*time.Second)
}
