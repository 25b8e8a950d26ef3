//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// judgedByAnswers rehearses the loss of an HTTP service's preferred region, with a standby that is broken or well.
func judgedByAnswers(t *testing.T) {
	awaitCasesGone(t)
	c := newCase(t, "standby")
	for _, cluster := range []string{lost, backup} {
		c.start(cluster, kind.Pod{Name: "web", App: "web"})
		c.export(cluster, "web", "selector: {app: web}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]")
		c.kubectl(cluster, "annotate", "serviceexport", "web", api.AnnotationDrillPaths+"=/order")
	}
	c.apply(consumer, fmt.Sprintf("apiVersion: %s\nkind: RoutingPolicy\nmetadata: {name: web}\nspec: {targetRefs: [{name: web}], regions: [%s, %s], spill: {ramp: 1s, dwell: 1s}}\n",
		api.GroupVersion, lost, backup))
	url, service := "http://"+strings.TrimSuffix(c.imported("web"), "/")+"/order", "service: {namespace: "+c.namespace+", name: web}"
	region, oneService := "target: {region: "+lost+"}", "target: {region: "+lost+", "+service+"}"
	c.eventually(backup, lost+"/web", "get", url)
	drill := func(name, spec string, want ...string) {
		t.Helper()
		text, _ := lab.Ctl(within(t, 3*time.Minute), consumer, "", "drill", "run", "-f", writeDrill(t, name, "duration: 10s, "+spec))
		t.Log("\n" + text)
		s := drillStatus(t, name)
		says(t, s.Phase+" "+s.Reason+": "+s.Message, want...)
		kubectl(t, consumer, "delete", "failoverdrill", name)
	}
	call := func(cluster string) *kind.Load {
		t.Helper()
		driver, err := lab.StartLoad(within(t, time.Minute), cluster, c.namespace, url, 100*time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = driver.Stop(context.WithoutCancel(t.Context())) })
		servedBy(t, driver, lost)
		return driver
	}

	c.tellPod(backup, "/break?status=500")
	drill("uncalled", region+", checks: [{"+service+", http: {path: /order}}]", "Failed StandbyFails", backup+" has failed GET /order", "no fault was injected")

	c.tellPod(backup, "/break?status=200")
	call(lost)
	drill("local", oneService+", localCallers: true", "Passed", "evidence: real calls", "the Services "+c.namespace+"/web in "+lost)
	remote := call(consumer)
	drill("one-service", oneService, "Passed", "evidence: real calls")

	servedBy(t, remote, lost)
	c.tellPod(backup, "/break?status=401")
	drill("keyless", region, "StandbyFails", "standby "+backup, "real calls got 401/403")
	servedBy(t, remote, lost)
	says(t, c.kubectl(consumer, "get", "events", "--field-selector", "reason="+api.ReasonClusterImpaired), "calls go to "+backup)
}
