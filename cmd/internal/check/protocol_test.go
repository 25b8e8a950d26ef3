package check

import (
	"strings"
	"testing"

	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
)

func TestAPortThatLooksLikeHTTPAndIsCarriedAsTCPIsAnAdvisoryWarning(t *testing.T) {
	f := healthy(2)
	f.Service.Import.Value.Spec.Ports = []mcs.ServicePort{{Name: "http", Port: 80}, {Name: "grpc", Port: 81, AppProtocol: new("grpc")}, {Name: "sql", Port: 5432}}
	got := Judge(f).Results(Warning)
	if len(got) != 1 || got[0].Check != "service-protocol" || !got[0].Advisory ||
		!strings.HasPrefix(got[0].Message, "port 80 (http) looks like HTTP") || !strings.Contains(got[0].Fix, "appProtocol: http") {
		t.Errorf("got %+v", got)
	}
}
