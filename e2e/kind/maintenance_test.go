//go:build e2ekind

package kind_test

import (
	"strings"
	"testing"
	"time"
)

// maintain follows docs/guide/maintenance.md beside the story's HTTP calls, and a pool of connections that gateways carry unread.
func (s *lifeStory) maintain(t *testing.T) {
	for _, cluster := range []string{lost, backup} {
		shop(t).export(cluster, "pooled", "selector: {app: checkout}, ports: [{name: db, port: 5432, targetPort: 8080}]")
	}
	shop(t).apply(lost, strings.ReplaceAll(checkoutPolicy, "checkout", "pooled"))
	shop(t).awaitImport(consumer, "pooled")
	pool, err := lab.StartPool(within(t, 2*time.Minute), consumer, "pool", "http://pooled.shop.svc.clusterset.local:5432", time.Second)
	noError(t, err)
	noError(t, pool.AwaitServedBy(within(t, 2*time.Minute), lost, 2))
	begin := time.Now()

	guide.Env = append(guide.Env, "AUTHOR="+lost, "STAY="+fencedService)
	refused(t, lost, "drain region us-east", "--except")
	says(t, printedBy(t, "Drain it, and wait"), "is empty")
	shop(t).kubectl(lost, "delete", "pods", "--selector", "app=checkout", "--grace-period=1")
	noError(t, pool.AwaitServedBy(within(t, time.Minute), backup, 3))
	section(t, "Bring it back")
	s.answeredBy(t, lost)

	noneFailed(t, "pool", since(t, pool, "pool", begin))
	noError(t, pool.Stop(t.Context()))
	shop(t).kubectl(lost, "delete", "routingpolicy/pooled", "serviceexport/pooled")
	shop(t).kubectl(backup, "delete", "serviceexport/pooled")
}
