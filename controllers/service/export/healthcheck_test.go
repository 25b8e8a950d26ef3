package export

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestABadHealthCheckIsRefusedAndTheExportServesOn(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.serve(ports(tcp("sql", 5432), tcp("admin", 8008)))
	r.export()
	asks := func(port, path, interval string) map[string]string {
		return map[string]string{
			api.AnnotationHealthCheck: "HTTP", api.AnnotationHealthCheckPort: port, api.AnnotationHealthCheckPath: path, api.AnnotationHealthCheckInterval: interval,
		}
	}
	good := federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/up", Interval: 2 * time.Second}
	for _, step := range []struct {
		annotations map[string]string
		inForce     federation.HealthCheck
		reason      string
		says        []string
	}{
		{asks("metrics", "/up", "2s"), federation.HealthCheck{}, api.ReasonInvalidAnnotation, []string{api.AnnotationHealthCheckPort + ` "metrics"`, "5432, 8008", "without a check"}},
		{asks("admin", "/up", "2s"), good, api.ReasonHealthCheckConfigured, []string{"HTTP GET /up every 2s on port 8008"}},
		{asks("admin", "/a\r\nb", "10ms"), good, api.ReasonInvalidAnnotation, []string{
			api.AnnotationHealthCheckPath, "control character", api.AnnotationHealthCheckInterval + " 10ms", "500ms to", "previous check stays in force: HTTP GET /up",
		}},
	} {
		r.annotate(step.annotations)
		status := metav1.ConditionFalse
		if step.reason == api.ReasonHealthCheckConfigured {
			status = metav1.ConditionTrue
		}
		r.want(api.ConditionHealthCheckValid, status, step.reason, step.says...)
		r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
		if got := f.endpoints[r.name]; got[8008].Check != step.inForce || got[5432].Check != (federation.HealthCheck{}) {
			t.Errorf("%v: the engine has %+v", step.annotations, got)
		}
	}
	r.annotate(nil)
	r.reconcile()
	for _, kind := range []string{api.ConditionHealthCheckValid, api.ConditionHealthCheckPassing} {
		if c := meta.FindStatusCondition(r.get().Status.Conditions, kind); c != nil || f.endpoints[r.name][8008].Check != (federation.HealthCheck{}) {
			t.Errorf("without annotations: %+v, %+v", c, f.endpoints[r.name])
		}
	}
}

func TestTheExportTellsTheResultOfItsHealthCheck(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.serve(ports(tcp("http", 80)))
	r.export()
	r.annotate(map[string]string{api.AnnotationHealthCheck: "HTTP"})
	r.want(api.ConditionHealthCheckPassing, metav1.ConditionUnknown, pending, "no result yet")
	f.view.Checks = map[federation.ServiceName]table.CheckResult{r.name: {Checked: 2, Failing: 2, Cause: "10.0.0.1:8080: status 500"}}
	r.want(api.ConditionHealthCheckPassing, metav1.ConditionFalse, api.ReasonEndpointsFailing, "2 of 2", "10.0.0.1:8080: status 500", "still serve")
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	f.view.Checks[r.name] = table.CheckResult{Checked: 2}
	r.want(api.ConditionHealthCheckPassing, metav1.ConditionTrue, api.ReasonEndpointsPassing)
}

func TestAPrimaryCheckIsPublishedEvenIfItCannotBeRead(t *testing.T) {
	f := newFake()
	r := newDatabase(t, f)
	for protocol, says := range map[string]string{"PostgreSQL": "only after a login", "": "primary-check is not set"} {
		r.annotate(map[string]string{api.AnnotationPrimaryCheck: protocol})
		r.want(api.ConditionPrimaryCheckValid, metav1.ConditionFalse, api.ReasonInvalidAnnotation, says, "No promotion opens this cluster")
		if !r.published().Properties.HasPrimaryCheck {
			t.Errorf("the protocol %q would let a standby open", protocol)
		}
	}
	r.annotate(map[string]string{api.AnnotationPrimaryCheck: "HTTP", api.AnnotationPrimaryCheck + "-port": "8008", api.AnnotationPrimaryCheck + "-path": "/primary"})
	r.want(api.ConditionPrimaryCheckValid, metav1.ConditionTrue, api.ReasonHealthCheckConfigured, "HTTP GET /primary every 1s on the pods' port 8008")
	if got := f.endpoints[r.name][5432]; got.PrimaryCheck.PodPort != 8008 || got.Check.Protocol != "" {
		t.Errorf("the engine has %+v", got)
	}
}
