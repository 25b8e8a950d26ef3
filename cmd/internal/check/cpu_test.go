package check

import (
	"errors"
	"slices"
	"strings"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func autoscaler(target string, replicas int32) Fact[[]autoscalingv2.HorizontalPodAutoscaler] {
	var scaler autoscalingv2.HorizontalPodAutoscaler
	scaler.Spec.ScaleTargetRef.Name, scaler.Spec.MaxReplicas, scaler.Status.CurrentReplicas = "causeway-gateway", 8, replicas
	scaler.Spec.Metrics = []autoscalingv2.MetricSpec{{Resource: &autoscalingv2.ResourceMetricSource{
		Name: corev1.ResourceCPU, Target: autoscalingv2.MetricTarget{AverageValue: new(resource.MustParse(target))},
	}}}
	return Read([]autoscalingv2.HorizontalPodAutoscaler{scaler}, nil)
}

func TestAShortageOfCPUNamesItsGatewayServiceAndRemedy(t *testing.T) {
	shed := func(name string, peer federation.ClusterName) table.CPUReport {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
		return table.CPUReport{Millicores: 100, Waiting: 400, Shed: []table.ShedCalls{{Port: port, Peer: peer, Calls: 7}}}
	}
	paced := table.CPUReport{Millicores: 100, Waiting: 990, Paced: []table.PacedPort{
		{Port: federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "video"}, Port: 80}, Share: 970},
	}}
	const short = " gateway-cpu: gw is short of CPU: it gets 100m"
	for name, c := range map[string]struct {
		report      table.CPUReport
		autoscalers Fact[[]autoscalingv2.HorizontalPodAutoscaler]
		want        []string
	}{
		"half load under a quota":                 {report: table.CPUReport{Millicores: 50, Waiting: 400}},
		"near its capacity":                       {report: table.CPUReport{Millicores: 100, Waiting: 900}, want: []string{"warning" + short + "*add gateways"}},
		"large transfers":                         {report: paced, want: []string{"warning" + short + "*take its CPU: shop/video:80 (97 %)*add gateways*priority"}},
		"transfers that were slowed for a moment": {report: table.CPUReport{Millicores: 100, Waiting: 100, Paced: paced.Paced}},
		"the checked service":                     {report: shed("checkout", ""), want: []string{"failed" + short + "*7 of the calls to shop/checkout:80"}},
		"another service":                         {report: shed("checkout-v2", ""), want: []string{"warning" + short + "*shop/checkout-v2:80"}},
		"the exporter's gateways":                 {report: shed("checkout", "b"), want: []string{"failed gateway-cpu: gw: the gateways of b are short of CPU*In b, add gateways"}},
		"a target out of reach":                   {shed("checkout", ""), autoscaler("700m", 2), []string{"failed" + short + "*will not help: it aims at 700m"}},
		"all replicas":                            {shed("checkout", ""), autoscaler("50m", 8), []string{"failed" + short + "*at its limit of 8"}},
		"no right to look":                        {shed("checkout", ""), Read([]autoscalingv2.HorizontalPodAutoscaler(nil), errors.New("forbidden")), []string{"failed" + short + "*unless it aims at less than 100m"}},
	} {
		f, g := healthy(2), explain.Gateway{Instance: "gw"}
		g.SetCPU(c.report)
		f.Status.Value.Gateways, f.Autoscalers = []explain.Gateway{g}, c.autoscalers
		if got := findings(t, Judge(f)); !slices.EqualFunc(got, c.want, matches) {
			t.Errorf("%s: got\n%s", name, strings.Join(got, "\n"))
		}
	}
}
