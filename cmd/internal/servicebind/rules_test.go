package servicebind_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// restriction is a reason why callers must not be led straight to the local pods.
type restriction struct {
	// overriddenBy is the word of `bypass --ignore` that lifts it; "" is none.
	overriddenBy boundservice.Need
	// It is a recorded need, an annotation of the export, or a rule on who may export.
	need, annotation, value string
	otherExporter           bool
}

var restrictions = []restriction{
	{need: "fence"}, {need: "of-a-later-release"}, {otherExporter: true},
	{need: "access", overriddenBy: "access"}, {need: "route", overriddenBy: "route"},
	{need: "residency", overriddenBy: "residency"}, {need: "unknown", overriddenBy: "unknown"},
	{annotation: api.AnnotationAllowedRegions, value: "eu-west", overriddenBy: "residency"},
	{annotation: api.AnnotationDeniedJurisdictions, value: "US", overriddenBy: "residency"},
	{annotation: api.AnnotationProxyProtocol, value: api.ProxyProtocolV2},
}

// enforce puts exactly these restrictions in force.
func (r *rig) enforce(list []restriction) {
	var needs []string
	var rules []federation.ExportRules
	annotations := map[string]string{"list": fmt.Sprint(list)} // a change wakes the export controller
	for _, one := range list {
		switch {
		case one.otherExporter:
			rules = []federation.ExportRules{{Rules: []federation.ExportRule{{Namespace: r.key.Namespace, Clusters: []federation.ClusterName{"eu-west"}}}}}
		case one.need != "":
			needs = append(needs, one.need)
		default:
			annotations[one.annotation] = one.value
		}
	}
	exported.change(func() { exported.rules = rules })
	r.needs(strings.Join(needs, ","))
	export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
	controllertest.Exists(r, kube, export)
	before := export.DeepCopy()
	export.Annotations = annotations
	r.must(kube.Patch(r.Context(), export, client.MergeFrom(before)))
	polltest.Await(r, "the export's status", func() bool {
		return controllertest.Exists(r, kube, export) && condition.Because(export.Status.Conditions, "Ready", api.ReasonExporterNotAllowed) == (rules != nil)
	})
}

func TestNeitherFallbackNorBypassLeadsPastARule(t *testing.T) {
	r := newRig(t).boundAlways()
	r.gateways(false)
	// Each restriction comes once alone, and once with others. The hundred cases of rapid.Check would take too long.
	for seed := range 2 * len(restrictions) {
		others := seed / len(restrictions)
		inForce := append(rapid.SliceOfN(rapid.SampledFrom(restrictions), others, 2*others).Example(seed), restrictions[seed%len(restrictions)])
		ignore := rapid.SliceOfN(rapid.SampledFrom([]boundservice.Need{"access", "route", "residency", "unknown"}), 0, 4).Example(seed)
		t.Logf("%+v, ignoring %v", inForce, ignore)
		r.enforce(nil)
		r.awaitLocal(oldPod)

		r.enforce(inForce)
		want := servicebind.Planned
		if slices.ContainsFunc(inForce, func(one restriction) bool { return !slices.Contains(ignore, one.overriddenBy) }) {
			want = servicebind.Skipped
		}
		if got, err := servicebind.Bypass(t.Context(), kube, servicebind.BypassOptions{Scope: r.key, Ignore: ignore, Preview: true}); err != nil || got[0].Result != want {
			t.Fatalf("bypass gives %+v, %v; want %s", got, err, want)
		}
		r.awaitLocal(gateway)
	}
}
