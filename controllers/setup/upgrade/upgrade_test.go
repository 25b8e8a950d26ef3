package upgrade_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation/version"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

// installed puts an operators' Deployment into a new namespace, and reads it.
func installed(t *testing.T, label, tag string, schema int) upgrade.Installed {
	t.Helper()
	labels := map[string]string{"app.kubernetes.io/version": label}
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: controllertest.Namespace(t, kube, "upgrade"), Name: "causeway-operator", Labels: labels}}
	d.Spec.Selector, d.Spec.Template.Labels = &metav1.LabelSelector{MatchLabels: labels}, labels
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "operator", Image: "example.org:5000/causeway-operator:" + tag}}
	if schema > 0 {
		d.Spec.Template.Annotations = map[string]string{"federation.causeway.dev/schema": strconv.Itoa(schema)}
	}
	if err := kube.Create(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	out, err := upgrade.ReadInstalled(t.Context(), kube, d.Namespace)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestNoReleaseIsSkippedWhateverItIsCalled(t *testing.T) {
	latest := version.Latest()
	for _, c := range []struct {
		label, tag string
		schema     int
		own, says  string
	}{
		{"31fdecf5", "31fdecf5", 0, "ac1588cf", "from 0.2.0 to ac1588cf skips a release, and only consecutive releases work together: upgrade to 0.3.0 (commit 77b1f223) first"},
		{"ac1588cf", "ac1588cf", 8, "31fdecf5", "the older 31fdecf5"},
		{"e072c7d", "mine", 7, "ac1588cf", ""},
		{"v0.7.0", "v0.7.0", 7, "dev", "upgrade to 0.8.0"},
		{"dev", "1.0", 8, "dev", "upgrade to 0.9.0"},
		{"dev", "ac1588cf@sha256:" + strings.Repeat("0", 64), latest.Schema, "dev", "upgrade to 0.9.0"},
		{"dev", "mine", 0, "dev", "0.5.0 or earlier"},
		{"dev", "mine", latest.Schema, "dev", ""},
		{latest.Commit[:8] + "-dirty", "mine", latest.Schema, "v1.0.0", ""},
		{"abcdef12", "abcdef12", latest.Schema + 1, "12abcdef", ""},
		{"abcdef12", "abcdef12", latest.Schema + 2, "12abcdef", "the older 12abcdef"},
	} {
		err := upgrade.CheckStep(installed(t, c.label, c.tag, c.schema), c.own)
		if (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

const rules = `
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {namespace: default, name: mine, labels: {team: platform}}
spec:
  groups:
    - name: mesh
      rules:
        - {alert: Down, expr: 'causeway_gossip_link_up_ratio{peer="a"} == 0 and causeway_gossip_records_count > 1', for: 5m}
        - {alert: Both, expr: causeway_policystore_rewound_state or causeway_policystore_rewound_ratio}
        - {record: one, expr: 1}
`

const rulesDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: prometheusrules.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {plural: prometheusrules, kind: PrometheusRule}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

const acceptingFederation = `
apiVersion: federation.causeway.dev/v1alpha1
kind: MeshFederation
metadata: {name: prod}
spec:
  federation: prod
  trustDomain: example.org
  cluster: {name: us-east, region: us-east}
  issuerRef: {name: causeway}
  policyStore: {endpoints: ["https://etcd.example.org:2379"], tlsSecretRef: {name: store}, unsignedValues: Accept}
`

func apply(t *testing.T, stream string) {
	t.Helper()
	for text := range strings.SplitSeq(stream, "---\n") {
		var object unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(text), &object.Object); err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		if object.Object != nil {
			controllertest.Await(t, "the kind "+object.GetKind(), func() bool {
				err := kube.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(&object), client.FieldOwner("user"))
				if err != nil && !meta.IsNoMatchError(err) {
					t.Fatal(err)
				}
				return err == nil
			})
		}
	}
}

func TestApplyingTheManifestsLeavesNoChange(t *testing.T) {
	from := installed(t, "dev", "mine", version.Latest().Schema)
	find := func(from upgrade.Installed) upgrade.Changes {
		t.Helper()
		changes, err := upgrade.Find(t.Context(), kube, from, upgrade.Values{})
		if err != nil {
			t.Fatal(err)
		}
		return changes
	}
	if changes := find(from); len(changes) != 0 {
		t.Fatalf("an empty cluster has\n%s", changes)
	}
	apply(t, rulesDefinition+"---\n"+rules+"---\n"+acceptingFederation)
	changes := find(from)
	for _, want := range []string{"# MeshFederation prod: ", "unsignedValues: " + string(api.UnsignedRefuse), "# PrometheusRule default/mine: ", "team: platform", `causeway_gossip_link_up_state{peer="a"} == 0 and causeway_gossip_records`} {
		if !strings.Contains(changes.String(), want) {
			t.Errorf("no %q in\n%s", want, changes)
		}
	}
	if changes.Refusal(false, "") == nil || changes.Refusal(true, "") != nil {
		t.Error("the changes must stop an upgrade, unless they are accepted")
	}
	if later := find(installed(t, "dev", "mine", version.Latest().Schema+1)); len(later) != 0 {
		t.Errorf("an upgraded cluster has\n%s", later)
	}
	apply(t, changes.String())
	if left := find(from); len(left) != 0 {
		t.Errorf("the manifests leave\n%s", left)
	}

	apply(t, strings.Replace(rules, "causeway_gossip_link_up_ratio", "causeway_tunnel_resumptions_refused_total", 1))
	if text := find(from).String(); !strings.Contains(text, "and delete the query of causeway_tunnel_resumptions_refused_total") {
		t.Errorf("a metric without a successor gives\n%s", text)
	}
}

func TestARemovedFlagCannotBeAccepted(t *testing.T) {
	from := installed(t, "dev", "mine", version.Latest().Schema)
	var byValue, byArgs upgrade.Values
	byValue.Gateway.ExtraArgs, byArgs.Gateway.Args = []string{"--full-handshakes=false", "--x=it's"}, []string{"--full-handshakes"}
	for says, values := range map[string]upgrade.Values{`'gateway.extraArgs=["--x=it\u0027s"]'`: byValue, "StatefulSet causeway-gateway": byArgs} {
		changes, err := upgrade.Find(t.Context(), kube, from, values)
		if refusal := changes.Refusal(true, ""); err != nil || !strings.Contains(fmt.Sprint(refusal), says) {
			t.Errorf("got %v and %v, want %q", err, refusal, says)
		}
	}
}
