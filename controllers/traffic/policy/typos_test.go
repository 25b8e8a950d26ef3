package policy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestTheAPIServerRefusesTypingErrors(t *testing.T) {
	r := newDatabaseRig(t)
	r.write("regions: [us-esat], reset: [regions]")
	try := func(annotations, rules string) error {
		p := &api.RoutingPolicy{Namespace: r.namespace, Name: "new"}
		if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{metadata: {annotations: {%s}}, spec: {targetRefs: [{name: db}], %s}}", annotations, rules), p); err != nil {
			t.Fatal(err)
		}
		return kube.Create(context.WithoutCancel(t.Context()), p, client.DryRunAll)
	}
	mesh := newMeshFederation()
	mesh.Status.Members = []api.MemberStatus{
		{Name: "boston-1", Self: true, Region: "us-east", Jurisdiction: "US", Verdict: "Reachable"},
		{Name: "paris", Region: "eu-west", Jurisdiction: "France", Verdict: "Reachable"},
		{Name: "madrid", Region: "eu-west", Jurisdiction: "ES", Verdict: "Reachable"},
	}
	controllertest.CreateWithStatus(t, kube, mesh)
	t.Cleanup(func() { // other tests have such errors
		_ = kube.Delete(context.WithoutCancel(t.Context()), mesh)
		polltest.Await(t, "the guard to go", func() bool { return try("", "regions: [us-esat]") == nil })
	})
	controllertest.Apply(t, kube, "../../../config/rbac/typos.yaml")
	polltest.Await(t, "the guard", func() bool { return try("", "regions: [us-esat]") != nil })

	settings := slices.Collect(federation.Settings())
	for rules, says := range map[string]string{
		"regions: [eu-west, us-esat]":                                        `no region "us-esat": did you mean "us-east"?`,
		"regionWeights: [{region: useast, weight: 1}]":                       `did you mean "us-east"?`,
		"callers: [{from: {regions: [eu-wesst]}, regions: [us-east]}]":       `did you mean "eu-west"?`,
		"callers: [{from: {regions: [eu-west]}, clusters: [pari]}]":          `did you mean "paris"?`,
		"rollout: {waves: [{clusters: [prais]}]}":                            `did you mean "paris"?`,
		"active: {cluster: bostn-1}":                                         `did you mean "boston-1"?`,
		"residency: {allowedRegions: [eu-wset]}":                             `did you mean "eu-west"?`,
		"residency: {allowedJurisdictions: [us]}":                            `did you mean "US"?`,
		"residency: {allowedJurisdictions: [Frnace]}":                        `did you mean "France"?`,
		"residency: {allowedJurisdictions: [SE, AUS]}":                       "",
		"reset: [http.timout]":                                               `"http.timout", which is no setting: use one of order, `,
		"regions: [us-east, us-west, ap-south, us-east2]":                    "",
		"clusters: [boston-1, boston-2, boston-11]":                          "",
		"reset: [" + federation.Abridge(settings, ", ", len(settings)) + "]": "",
	} {
		if err := try("", rules); (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", rules, err, says)
		}
		if err := try(api.AnnotationSkipValidation+`: "true"`, rules); err != nil {
			t.Errorf("%s, with the override: %v", rules, err)
		}
	}
	if err := try(api.AnnotationReset+`: "mode, oder"`, ""); !strings.Contains(fmt.Sprint(err), `"oder", which is no setting`) {
		t.Errorf("in the annotation: %v", err)
	}
	defaults := client.RawPatch(types.MergePatchType, []byte(`{"spec": {"defaults": {"regions": ["us-eats"]}}}`))
	if err := kube.Patch(t.Context(), mesh, defaults); !strings.Contains(fmt.Sprint(err), `did you mean "us-east"?`) {
		t.Errorf("in the defaults: %v", err)
	}
	r.write("regions: [us-esat, eu-west], reset: [regions, mode]") // what a stored object already has blocks no edit
}
