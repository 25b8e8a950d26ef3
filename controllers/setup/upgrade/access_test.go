package upgrade_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/version"
)

func falseCondition(kind, reason string) []metav1.Condition {
	return []metav1.Condition{{Type: kind, Status: metav1.ConditionFalse, Reason: reason, ObservedGeneration: 1, LastTransitionTime: metav1.Now()}}
}

// applyAccess applies a stream of AccessPolicies, and returns their specs.
func applyAccess(t *testing.T, stream string) (specs []*api.AccessPolicySpec) {
	t.Helper()
	for text := range strings.SplitSeq(stream, "---\n") {
		var p api.AccessPolicy
		if err := yaml.UnmarshalStrict([]byte(text), &p); err != nil {
			t.Fatal(err)
		}
		if p.Name == "" {
			continue
		}
		if err := kube.Patch(t.Context(), &p, client.RawPatch("application/apply-patch+yaml", []byte(text)), client.FieldOwner("git")); err != nil {
			t.Fatal(err)
		}
		specs = append(specs, &p.Spec)
	}
	return specs
}

func TestARefusedAccessPolicyIsListedWithTheRulesInForce(t *testing.T) {
	allow := func(cluster string, services ...string) *api.AccessPolicySpec {
		return &api.AccessPolicySpec{Services: services, Mode: api.AccessEnforce, Allow: []api.AccessRule{{Clusters: []string{cluster}}}}
	}
	from := installed(t, "dev", "mine", version.Latest().Schema)
	for name, c := range map[string]struct {
		accepted, spec *api.AccessPolicySpec
		reason, says   string
		keeps          []*api.AccessPolicySpec
	}{
		"new":               {spec: allow("mars"), reason: api.ReasonUnknownCluster},
		"new and too large": {spec: allow("mars"), reason: api.ReasonTooManyRules, says: "the rules that fit"},
		"edited":            {allow("us-east"), allow("mars", "db"), api.ReasonUnknownCluster, "will apply", []*api.AccessPolicySpec{allow("us-east")}},
		"widened": {
			allow("us-east", "web"), allow("mars"), api.ReasonUnknownCluster, "these manifests", []*api.AccessPolicySpec{allow("mars", "db"), allow("us-east", "web")},
		},
		"widened and too large": {
			allow("us-east", "web"), allow("mars", "web", "db"), api.ReasonTooManyRules, "an AccessPolicy for db,", []*api.AccessPolicySpec{allow("us-east", "web")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := &api.AccessPolicy{Namespace: exportTwice(t, nil, scratch).service.Namespace, Name: "callers", Spec: *c.spec}
			p.Status = api.AccessPolicyStatus{Accepted: c.accepted, Conditions: falseCondition(api.ConditionAccepted, c.reason)}
			controllertest.CreateWithStatus(t, kube, p)
			changes := find(t, from)
			controllertest.Delete(t, kube, p)
			if len(changes) != min(len(c.says), 1) || !strings.Contains(changes.String(), c.says) {
				t.Fatalf("want %q, got\n%s", c.says, changes)
			}
			if diff := cmp.Diff(c.keeps, applyAccess(t, changes.String())); diff != "" {
				t.Errorf("the manifests (-want +got):\n%s", diff)
			}
		})
	}
}

// isolate closes the export with a NetworkPolicy that admits everybody on one port.
func (e *exportedTwice) isolate(port int32) {
	e.t.Helper()
	controllertest.Create(e.t, kube, &networkingv1.NetworkPolicy{Namespace: e.service.Namespace, Name: "db", Spec: networkingv1.NetworkPolicySpec{
		Ingress: []networkingv1.NetworkPolicyIngressRule{{Ports: []networkingv1.NetworkPolicyPort{{Port: new(intstr.FromInt32(port))}}}},
	}})
	var export mcs.ServiceExport
	if err := kube.Get(e.t.Context(), client.ObjectKey{Namespace: e.service.Namespace, Name: e.service.Name}, &export); err != nil {
		e.t.Fatal(err)
	}
	export.Status.Conditions = falseCondition(api.ConditionAccessEnforced, api.ReasonPodsIsolated+","+api.ReasonPolicyRefused)
	if err := kube.Status().Update(e.t.Context(), &export); err != nil {
		e.t.Fatal(err)
	}
}

var scratch = corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}

func TestAnIsolatedExportIsListedIfItWillCloseAYoungerOne(t *testing.T) {
	e := exportTwice(t, nil, scratch)
	e.isolate(9090)
	exports := e.saved.Exports[e.service]
	e.saved.Exports[e.service] = append(slices.Clone(exports), federation.Export{Cluster: "eu-west"})
	e.listed("") // it is not the oldest

	slices.Reverse(exports)
	e.saved.Exports[e.service] = exports
	if keep := e.listed("younger exports in us-east"); keep.Name != "" {
		t.Errorf("the list has the manifest %s, which is not for this cluster", keep.Name)
	}
	for _, rules := range []*federation.Audience{{Shares: true}, {Restricted: true}, {RulesOf: []federation.ClusterName{"eu-west"}}} {
		exports[1].Audience = rules
		e.listed("")
	}
}

func TestAnExportWhoseNetworkPolicyAdmitsEverybodyIsListedIfItWillOpen(t *testing.T) {
	e := exportTwice(t, nil, scratch)
	slices.Reverse(e.saved.Exports[e.service])
	e.isolate(80)
	e.listed("will open")
	e.defaultDeny = true
	e.listed("")
}
