package export

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

func exportOf(name string, ports uint16) federation.Export {
	e := federation.Export{Cluster: "us-east", Service: federation.ServiceName{Namespace: "tenant", Name: name}}
	for p := range ports {
		e.Ports = append(e.Ports, federation.ExportedPort{Port: p + 1, Protocol: federation.TCP})
	}
	return e
}

func TestOnlyWhatIsNewIsRefusedBeyondTheLimitOfPorts(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	older := func(ports uint16) {
		e := exportOf("many", ports)
		f.view.Exports[e.Service] = []federation.Export{e}
	}
	r.serve(ports(tcp("http", 80), tcp("admin", 81)))
	r.export()
	older(999)
	r.want(ready, metav1.ConditionFalse, api.ReasonTooManyPorts, "not exported", "other exports have 999, and this one asks for 2")
	if f.writes > 0 {
		t.Error("it was published")
	}
	older(998)
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))

	t.Log("The Service has gained its second port since it was published.")
	f.view.Exports[r.name][0].Ports = f.view.Exports[r.name][0].Ports[:1]
	older(999)
	r.want(ready, metav1.ConditionFalse, api.ReasonTooManyPorts, "published with its earlier ports")
	if got := r.published().Ports; len(got) != 1 {
		t.Errorf("published %v", got)
	}
}

func TestExportsThatComeTogetherShareTheLimitOfPorts(t *testing.T) {
	var limit portLimit
	view, now := newFake().View(), time.Now()
	if a, b := limit.grant(view, new(exportOf("a", 600)), now), limit.grant(view, new(exportOf("b", 600)), now); a != "" || b == "" {
		t.Errorf("the first got %q, and the second %q", a, b)
	}
	if why := limit.grant(view, new(exportOf("b", 600)), now.Add(2*reserveFor)); why != "" {
		t.Errorf("ports that were never published stay taken: %s", why)
	}
}

func TestAnExportKeepsItsPortsWhileItsServiceIsReplaced(t *testing.T) {
	var limit portLimit
	older, view, now := exportOf("older", 600), newFake().View(), time.Now()
	view.Exports[older.Service] = []federation.Export{older}
	limit.hold(view, older.Service, now)
	delete(view.Exports, older.Service)
	now = now.Add(time.Minute)
	if newcomer, back := limit.grant(view, new(exportOf("newcomer", 600)), now), limit.grant(view, &older, now); newcomer == "" || back != "" {
		t.Errorf("the newcomer got %q, and the older export %q", newcomer, back)
	}
}
