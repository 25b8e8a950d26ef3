package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestADegradedTargetFailsTheCheckWhileItKeepsItsTraffic(t *testing.T) {
	const found = " degraded: shop/checkout:80 is degraded in b: the evidence"
	for name, c := range map[string]struct {
		degraded    explain.Degraded
		share, want float64
		stays       string
		finding     string
	}{
		"nothing is better": {explain.Degraded{Symptom: federation.SymptomAbandoned}, 1, 1, "", "failed" + found + " | Check the pods"},
		"the policy keeps it": {
			explain.Degraded{Symptom: federation.SymptomFailed, Better: "c"}, 1, 1, "mode Manual",
			"failed" + found + "; traffic stays because the RoutingPolicy has `mode Manual`*causewayctl drain service shop/checkout --cluster b",
		},
		"it was left":   {explain.Degraded{Symptom: federation.SymptomSlow, Better: "c", Moved: 0.95}, 0.05, 1, "", "warning" + found + "; 95 % of its traffic has moved"},
		"it stands by":  {explain.Degraded{Symptom: federation.SymptomCheck, Better: "c"}, 0, 0, "", "warning" + found + "; it gets no traffic"},
		"only its link": {explain.Degraded{Symptom: federation.SymptomLoss}, 1, 1, "", "warning" + found + "*congestion"},
	} {
		f := healthy(2)
		s := &f.Status.Value.Services[0]
		c.degraded.Evidence = "the evidence"
		s.Stays, s.Candidates[0].Degraded, s.Candidates[0].Share, s.Candidates[0].Want = c.stays, &c.degraded, c.share, c.want
		for _, service := range []*Service{f.Service, nil} {
			f.Service = service
			if got := findings(t, Judge(f)); !slices.EqualFunc(got, []string{c.finding}, matches) {
				t.Errorf("%s: got\n%s", name, strings.Join(got, "\n"))
			}
		}
	}
}

func TestTheCheckOfOneServiceLeavesOutOthersThatAreDegraded(t *testing.T) {
	f := healthy(2)
	f.Status.Value.Services = append(f.Status.Value.Services, explain.Service{
		Service: "shop/cart", Port: 80, Candidates: []explain.Candidate{{Cluster: "b", Share: 1, Degraded: &explain.Degraded{}}},
	})
	if got := findings(t, Judge(f)); got != nil {
		t.Errorf("got %q", got)
	}
}

func TestADegradedPathIsAWarning(t *testing.T) {
	f := healthy(2)
	f.Status.Value.Gateways = []explain.Gateway{{Instance: "gw", DegradedPaths: []explain.DegradedPath{{Cluster: "b", Address: "b:1", Evidence: "20 % of packets lost"}}}}
	want := []string{"warning link-degraded: gw: the path to b at b:1 is degraded: 20 % of packets lost"}
	if got := findings(t, Judge(f)); !slices.EqualFunc(got, want, matches) {
		t.Errorf("got %q", got)
	}
}
