package isolation_test

import (
	"os"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
)

var kube client.Client

func TestMain(m *testing.M) { os.Exit(controllertest.RunWith(m, &kube)) }

func TestWhichPoliciesIsolateAService(t *testing.T) {
	const byTier, denyAll = "podSelector: {matchLabels: {tier: data}}", "podSelector: {}"
	admitting := func(ports string) string { return "{podSelector: {}, ingress: [{ports: [" + ports + "]}]}" }
	for name, c := range map[string]struct {
		specs               []string
		noPod               bool
		isolated, uncertain bool
	}{
		"none":                              {},
		"the namespace's default":           {specs: []string{denyAll}, isolated: true},
		"a label that only the pod has":     {specs: []string{byTier}, isolated: true},
		"other pods":                        {specs: []string{"podSelector: {matchLabels: {app: other}}"}},
		"egress alone":                      {specs: []string{"{podSelector: {}, policyTypes: [Egress]}"}},
		"beside one that admits everything": {specs: []string{denyAll, "{podSelector: {}, ingress: [{}]}"}},
		"everybody on the pod's ports":      {specs: []string{admitting("{port: 5432}, {port: metrics}")}},
		"everybody on a range of ports":     {specs: []string{admitting("{port: 5000, endPort: 9999}")}},
		"every address":                     {specs: []string{"{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 0.0.0.0/0}}]}]}"}},
		"everybody on one of two ports":     {specs: []string{admitting("{port: 5432}")}, isolated: true},
		"everybody on the Service's number": {specs: []string{admitting("{port: 80}, {port: 9187}")}, isolated: true},
		"everybody on another protocol":     {specs: []string{admitting("{protocol: UDP}")}, isolated: true},
		"every pod of the cluster":          {specs: []string{"{podSelector: {}, ingress: [{from: [{namespaceSelector: {}}]}]}"}, isolated: true},
		"a port's name, before any pod":     {specs: []string{admitting("{port: 5432}, {port: 9187}")}, noPod: true, uncertain: true},
		"by the selector, before any pod":   {specs: []string{"podSelector: {matchLabels: {app: db}}"}, noPod: true, isolated: true, uncertain: true},
		"by a label, before any pod":        {specs: []string{byTier}, noPod: true, uncertain: true},
	} {
		t.Run(name, func(t *testing.T) {
			namespace := controllertest.Namespace(t, kube, "shop")
			for i, spec := range c.specs {
				p := &networkingv1.NetworkPolicy{Namespace: namespace, Name: string(rune('a' + i))}
				if err := yaml.UnmarshalStrict([]byte(spec), &p.Spec); err != nil {
					t.Fatal(err)
				}
				controllertest.Create(t, kube, p)
			}
			if !c.noPod {
				controllertest.Create(t, kube, &corev1.Pod{
					Namespace: namespace, Name: "db-0", Labels: map[string]string{"app": "db", "tier": "data"},
					Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "db", Ports: []corev1.ContainerPort{
						{Name: "sql", ContainerPort: 5432}, {Name: "metrics", ContainerPort: 9187},
					}}}},
				})
			}
			service := &corev1.Service{Namespace: namespace, Name: "db", Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "db"}}}
			service.Spec.Ports = []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromString("sql")}, {Port: 9187}}
			endpoints := []discoveryv1.EndpointSlice{{Namespace: namespace, Endpoints: []discoveryv1.Endpoint{
				{TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "a-deleted-one"}, Conditions: discoveryv1.EndpointConditions{Terminating: new(true)}},
				{TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "db-0"}},
			}}}
			got, err := isolation.Find(t.Context(), kube, kube, service, endpoints)
			if err != nil || slices.Equal(got.Policies, []string{"a"}) != c.isolated || got.Uncertain != c.uncertain {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}
