package chart_test

import (
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	psa "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/hack/packaging/chart"
)

const (
	storeFounder = `{policyStore: {endpoints: []}, store: {enabled: true}}`
	storeJoiner  = `{policyStore: {endpoints: []}, join: {tokenSecretName: token}, store: {enabled: true, join: true}}`
)

// withStore renders all but the store's cert-manager objects, which it returns as text. The tests of
// controllers/member/builtinstore give those to cert-manager.
func withStore(t *testing.T, texts ...string) (objects []object, certificates string) {
	t.Helper()
	files, err := chart.Render(load(t), values(t, append([]string{required}, texts...)...), cluster)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if name == "store/certificates.yaml" {
			certificates = files[name]
		} else if path.Ext(name) == ".yaml" {
			objects = append(objects, decode(t, name, files[name])...)
		}
	}
	return objects, certificates
}

func TestTheBuiltInStoreIsOffByDefault(t *testing.T) {
	objects := rendered(t)
	for _, o := range objects {
		if strings.HasPrefix(o.GetName(), "causeway-store") {
			t.Errorf("there is %T %s", o, o.GetName())
		}
	}
	for _, e := range templates(objects)["causeway-gateway"].Spec.Containers[0].Env {
		if strings.HasPrefix(e.Name, "CAUSEWAY_STORE") {
			t.Errorf("the gateways relay to %s", e.Value)
		}
	}
}

func TestTheBuiltInStoreKeepsItsDataOnAClaimAndIsRestricted(t *testing.T) {
	objects, _ := withStore(t, storeFounder, `store: {storageClass: fast, size: 8Gi}`)
	set := find[*appsv1.StatefulSet](t, objects, "causeway-store")
	claim := set.Spec.VolumeClaimTemplates[0]
	if *claim.Spec.StorageClassName != "fast" || claim.Spec.Resources.Requests.Storage().String() != "8Gi" {
		t.Errorf("the claim is %+v", claim.Spec)
	}
	if _, changes := claim.Labels["app.kubernetes.io/version"]; changes {
		t.Error("the claim's template changes with the version, so no upgrade can be applied")
	}
	pod := set.Spec.Template
	if slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }) {
		t.Error("the pod has an emptyDir")
	}
	check, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}
	restricted := psa.LevelVersion{Level: psa.LevelRestricted, Version: psa.LatestVersion()}
	if result := policy.AggregateCheckResults(check.EvaluatePod(restricted, &pod.ObjectMeta, &pod.Spec)); !result.Allowed {
		t.Error(result.ForbiddenDetail())
	}
	objects, _ = withStore(t, storeFounder)
	if class := find[*appsv1.StatefulSet](t, objects, "causeway-store").Spec.VolumeClaimTemplates[0].Spec.StorageClassName; class != nil {
		t.Errorf("the class is %q, want the cluster's default", *class)
	}
}

func TestOperatorsAndGatewaysAloneReachTheBuiltInStore(t *testing.T) {
	objects, _ := withStore(t, storeFounder)
	const host = "causeway-store.causeway-system.svc"
	if got := find[*api.MeshFederation](t, objects, "demo").Spec.PolicyStore.Endpoints; !slices.Equal(got, []api.StoreEndpoint{"https://" + host + ":2379"}) {
		t.Errorf("the founder's endpoints are %v", got)
	}
	env := templates(objects)["causeway-gateway"].Spec.Containers[0].Env
	for _, want := range []corev1.EnvVar{{Name: "CAUSEWAY_STORE_ADDRESS", Value: host + ":2379"}, {Name: "CAUSEWAY_STORE_PEER_ADDRESS", Value: host + ":2380"}} {
		if !slices.Contains(env, want) {
			t.Errorf("the gateways lack %v", want)
		}
	}
	var allowed []string
	for _, rule := range find[*networkingv1.NetworkPolicy](t, objects, "causeway-store").Spec.Ingress {
		for _, port := range rule.Ports {
			allowed = append(allowed, rule.From[0].PodSelector.MatchLabels["app.kubernetes.io/name"]+" "+port.Port.String())
		}
	}
	if want := []string{"causeway-gateway 2379", "causeway-gateway 2380", "causeway-operator 2379"}; !slices.Equal(allowed, want) {
		t.Errorf("allowed are %v, want %v", allowed, want)
	}
}

func TestAFurtherMemberHasNoCAAndCannotFoundAStore(t *testing.T) {
	for text, founder := range map[string]bool{storeFounder: true, storeJoiner: false} {
		objects, certificates := withStore(t, text)
		if strings.Contains(certificates, "isCA") != founder {
			t.Errorf("%s: the certificates are %q", text, certificates)
		}
		member := templates(objects)["causeway-store"].Spec.Containers[0].EnvFrom[1].ConfigMapRef
		if member.Name != "causeway-store-member" || *member.Optional != founder {
			t.Errorf("%s: the pod's last variables come from %+v", text, member)
		}
	}
}

func TestStoreValuesThatCannotWorkAreRefusedInWords(t *testing.T) {
	for _, c := range []struct{ base, more, want string }{
		{``, `store: {enabled: true}`, "remove the endpoints to use the built-in store"},
		{``, `store: {members: [a]}`, "set store.enabled=true"},
		{storeFounder, `store: {members: [eu-west]}`, "list only the other clusters"},
		{storeFounder, `store: {join: true}`, "join.tokenSecretName is empty"},
		{storeFounder, `join: {tokenSecretName: token}`, "would found a second store"},
		{storeFounder, `cluster: {name: root}`, "belongs to the policy store itself"},
		{storeFounder, `policyStore: {secretName: mine}`, "remove policyStore.secretName"},
		{storeFounder, `gateway: {expose: {type: Outbound}}`, "run the store in another cluster"},
		{storeFounder, `meshFederation: {create: false}`, "let the chart create the MeshFederation"},
		{storeJoiner, `store: {members: [a]}`, "in the founder only"},
	} {
		if _, err := chart.Render(load(t), values(t, required, c.base, c.more), cluster); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.more, err, c.want)
		}
	}
}

// The value must restart no pod: that of a sole voter would cause the outage that the user is planning.
func TestTheVotersBudgetIsTurnedOffInTheConfigMapAlone(t *testing.T) {
	before, _ := withStore(t, storeFounder)
	// null stands for the values of an older release, which --reuse-values keeps.
	for value, want := range map[string]string{"null": "", "{enabled: null}": "", "{enabled: true}": "", "{enabled: false}": "false"} {
		objects, _ := withStore(t, storeFounder, "store: {podDisruptionBudget: "+value+"}")
		if got := find[*corev1.ConfigMap](t, objects, "causeway-store").Data["DISRUPTION_BUDGET"]; got != want {
			t.Errorf("%s gives %q, want %q", value, got, want)
		}
		if !reflect.DeepEqual(templates(before), templates(objects)) {
			t.Errorf("%s changes pods", value)
		}
	}
}
