package mesh_test

import (
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// leavesByHealthCheck has us-east fail only the check, on a port that is carried as TCP: no call shows the illness.
func (s *scene) leavesByHealthCheck(t *testing.T) {
	check := func(path string) {
		t.Helper()
		for _, cluster := range []string{"us-west", "us-east"} {
			if out, err := s.ctl(t, cluster, "export", "shop/checkout", "--health-check", "HTTP", "--health-check-path", path); err != nil {
				t.Fatal(err, out)
			}
		}
	}
	says := func(want string, output func() string) {
		t.Helper()
		eventually(t, 30*time.Second, func() string {
			if got := output(); !strings.Contains(got, want) {
				return "want " + want + ", got " + got
			}
			return ""
		})
	}
	servedBy := func(cluster string) {
		t.Helper()
		began := time.Now()
		noError(t, s.client.AwaitServedBy(t.Context(), cluster, time.Minute))
		t.Logf("%s serves after %s", cluster, time.Since(began))
	}

	check("/busy?at=us-east")
	servedBy("us-west")
	says("100 % of endpoints fail the health check in us-east, 0 % in us-west", func() string {
		out, _ := s.ctl(t, "eu-west", "explain", "shop/checkout")
		return out
	})
	says("status 503", func() string {
		return s.kubectl(t, "us-east", "-n", "shop", "get", "serviceexport", "checkout", "-o",
			`jsonpath={.status.conditions[?(@.type=="`+api.ConditionHealthCheckPassing+`")].message}`)
	})

	check("/")
	s.awaitShare(t, "us-east", 1)
	servedBy("us-east")
	for _, cluster := range []string{"us-east", "us-west"} {
		s.kubectl(t, cluster, "-n", "shop", "annotate", "serviceexport", "checkout", api.AnnotationHealthCheck+"-", api.AnnotationHealthCheckPath+"-")
	}
}
