package export

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestResidencyIsReadFromAllFourAnnotations(t *testing.T) {
	got, faults := residency(map[string]string{
		api.AnnotationAllowedRegions: "eu-west, eu-north", api.AnnotationDeniedRegions: "us-east",
		api.AnnotationAllowedJurisdictions: "EU", api.AnnotationDeniedJurisdictions: "US,CN", api.AnnotationEndpointWeight: "4", "example.com/allowed-regions": "?",
	}, &reconcile.View{})
	want := federation.Residency{
		AllowedRegions: []federation.Region{"eu-west", "eu-north"}, DeniedRegions: []federation.Region{"us-east"},
		AllowedJurisdictions: []federation.Jurisdiction{"EU"}, DeniedJurisdictions: []federation.Jurisdiction{"US", "CN"},
	}
	if d := cmp.Diff(want, got); d != "" || faults != nil {
		t.Errorf("%v\n%s", faults, d)
	}
}

func TestAResidencyThatCannotBeReadAllowsNoPlace(t *testing.T) {
	for key, values := range map[string][]string{
		api.AnnotationDeniedRegions:       {"", " ", "us-east,", "us-east;us-west", "us-east us-west", `["us-east"]`, strings.Repeat("r,", maxPlaces) + "r", strings.Repeat("r", 64)},
		api.AnnotationDeniedJurisdictions: {"", "US;CN"},
		api.GroupName + "/denied-region":  {"us-east"},
		api.GroupName + "/allowed-zones":  {"a"},
	} {
		for _, value := range values {
			r, faults := residency(map[string]string{key: value, api.AnnotationAllowedRegions: "eu-west"}, &reconcile.View{})
			if _, allowed := r.Permits(federation.Location{Region: "eu-west", Jurisdiction: "EU"}, true); allowed || len(faults) != 1 || !strings.Contains(faults[0], key) {
				t.Errorf("%s: %q: allowed %t, told %q", key, value, allowed, faults)
			}
		}
	}
}

func TestAnExportWithAResidencyThatCannotBeReadIsClosedUntilItCan(t *testing.T) {
	f := newFake()
	f.view.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "eu-west": {Region: "eu-west"}}
	r := newRig(t, f)
	r.serve(ports(tcp("http", 80)))
	r.export()
	exported, invalid := string(mcs.ServiceExportReasonExported), api.ReasonInvalidAnnotation
	for _, step := range []struct {
		name, denied string
		want         federation.Residency
		ready, valid metav1.ConditionStatus
		reason, says string
	}{
		{"stated", "eu-west", federation.Residency{DeniedRegions: []federation.Region{"eu-west"}}, metav1.ConditionTrue, metav1.ConditionTrue, exported, ""},
		{"unreadable", "eu-west us-east", federation.ClosedResidency(), metav1.ConditionFalse, metav1.ConditionFalse, invalid, api.AnnotationDeniedRegions},
		{"nobody stands there", "eu-wset", federation.Residency{DeniedRegions: []federation.Region{"eu-wset"}}, metav1.ConditionTrue, metav1.ConditionFalse, exported, `region "eu-wset"`},
	} {
		r.annotate(map[string]string{api.AnnotationDeniedRegions: step.denied})
		r.want(ready, step.ready, step.reason)
		reason := api.ReasonCapacityDefault
		if step.valid == metav1.ConditionFalse {
			reason = invalid
		}
		r.want(api.ConditionCapacityValid, step.valid, reason, step.says)
		if d := cmp.Diff(step.want, r.published().Residency); d != "" {
			t.Errorf("%s: published is another one:\n%s", step.name, d)
		}
	}
	r.annotate(nil)
	r.want(ready, metav1.ConditionTrue, exported)
	if r.published().Residency.Asks() {
		t.Errorf("taken back, it stays: %+v", r.published().Residency)
	}
}
