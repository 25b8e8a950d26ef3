package servicebind_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/inspect"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admin"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestCheckFindsASecondExportOfBoundPods(t *testing.T) {
	r := newExported(t)
	r.fence()
	r.bind(always)
	config := admin.Config{Served: []table.Served{{Port: federation.ServicePort{Service: r.name, Port: port}, Fence: table.Fence{On: true}}}}
	metrics := r.selecting("metrics", "old")
	metrics.Spec.Ports[0].TargetPort = intstr.FromInt32(9187)
	for _, s := range []*corev1.Service{r.selecting("direct", "old"), r.selecting("other-pods", "new"), metrics} {
		name := federation.ServiceName{Namespace: s.Namespace, Name: s.Name}
		config.Served = append(config.Served, table.Served{Port: federation.ServicePort{Service: name, Port: port}})
		controllertest.Create(t, kube, s)
		controllertest.Create(t, kube, &mcs.ServiceExport{ObjectMeta: r.meta(s.Name)})
		polltest.Await(t, "the pods of "+s.Name, func() bool { _, pods := exported.of(name); return len(pods) > 0 })
	}
	pod := &corev1.Pod{ObjectMeta: r.meta("gateway"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "gateway", Image: "gateway"}}}}
	pod.Labels, pod.Status.Conditions = map[string]string{"app.kubernetes.io/name": "causeway-gateway"}, []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	controllertest.CreateWithStatus(t, kube, pod)
	adminPort := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(config) }))
	defer adminPort.Close()

	cluster, err := inspect.New(inspect.Deps{
		APIServer: server.Config, Namespace: r.key.Namespace, DNS: func(context.Context) ([]clusterdns.Finding, error) { return nil, nil },
		Admin: func(pod, _ string) *adminapi.Client {
			return adminapi.NewClient(pod, url.URL{Scheme: "http", Host: adminPort.Listener.Addr().String()}, adminPort.Client().Transport)
		},
	})
	r.must(err)
	facts, err := cluster.Gather(t.Context(), inspect.Options{})
	r.must(err)
	r.must(facts.SharedPods.Err)
	facts.Federations.Value = make([]api.MeshFederation, 1)
	got := slices.DeleteFunc(check.Judge(facts).Results(check.Warning), func(one check.Result) bool { return one.Check != "second-export" })
	if len(got) != 2 || !strings.HasSuffix(got[0].Message, "/direct exports pods of "+r.key.String()+" with no fence") || got[0].Advisory ||
		!strings.Contains(got[1].Message, "/metrics exports") || !got[1].Advisory {
		t.Errorf("%+v", got)
	}
}
