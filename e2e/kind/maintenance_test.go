//go:build e2ekind

package kind_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// maintain follows docs/guide/maintenance.md beside the story's HTTP calls, and a pool of connections that gateways carry unread.
func (s *lifeStory) maintain(t *testing.T) {
	for _, cluster := range []string{lost, backup} {
		shop(t).export(cluster, "pooled", "selector: {app: checkout}, ports: [{name: db, port: 5432, targetPort: 8080}]")
	}
	shop(t).apply(lost, strings.NewReplacer("checkout", "pooled", "spill:", "failback: {mode: Manual, after: 5s}, connectionDrain: 10s, spill:").Replace(checkoutPolicy))
	shop(t).kubectl(backup, "wait", "serviceexport/pooled", "--for=condition=Ready", "--timeout=60s", "--request-timeout=0") // on a database's port, it waits for the policy
	shop(t).awaitImport(consumer, "pooled")
	pool, err := lab.StartPool(within(t, 2*time.Minute), consumer, "pool", "http://pooled.shop.svc.clusterset.local:5432", time.Second)
	noError(t, err)
	noError(t, pool.AwaitServedBy(within(t, 2*time.Minute), lost, 2))
	begin := time.Now()

	guide.Env = append(guide.Env, "AUTHOR="+lost, "STAY="+fencedService)
	ctlIn(lost).Fails(t, "drain region us-east", "--except")
	story.Contains(t, printedBy(t, "Drain it, and wait"), "is empty")
	shop(t).kubectl(lost, "delete", "pods", "--selector", "app=checkout", "--grace-period=1")
	noError(t, pool.AwaitServedBy(within(t, time.Minute), backup, 3))
	section(t, "Bring it back")
	s.answeredBy(t, lost)

	noError(t, pool.AwaitServedBy(within(t, time.Minute), lost, 1)) // pods that go during a drain cause no hold
	noneFailed(t, "pool", since(t, pool, "pool", begin))
	failsBackByHand(t)
	noError(t, pool.Stop(t.Context()))
	shop(t).kubectl(lost, "delete", "routingpolicy/pooled", "serviceexport/pooled")
	shop(t).kubectl(backup, "delete", "serviceexport/pooled")
	ctlIn(lost).AwaitTidy(t, "")
}

func failsBackByHand(t *testing.T) {
	explained := func(text string) { ctlIn(lost).AwaitText(t, "explain shop/pooled", text) }
	shop(t).kubectl(lost, "set", "selector", "service", "pooled", "app=none")
	explained("us-east is awaiting failback")
	ctlIn(lost).Fails(t, "failback shop/pooled", "no pod is ready")
	shop(t).kubectl(lost, "set", "selector", "service", "pooled", "app=checkout")
	explained(" Held ")
	story.Contains(t, kubectl(t, lost, system, "get", "configmap", "causeway-holds", "--output", "json"), "no pod is ready")
	ctl(t, lost, "failback shop/pooled")
	explained("goes to us-east\n")
}
