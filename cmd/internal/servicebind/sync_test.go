package servicebind_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/cmd/internal/serviceexport"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func TestAllCallersGetTheNextReleasesPods(t *testing.T) {
	for tool, sync := range syncs {
		t.Run(tool, func(t *testing.T) {
			r := newRig(t)
			r.must(sync(r, "old"))
			r.export()
			r.awaitCalls(oldPod, oldPod)
			r.bind(always)
			r.awaitCalls(gateway, oldPod)

			r.must(sync(r, "new"))
			r.awaitCalls(newPod, newPod)
			r.awaitEvent("BindingChanged", "has a selector again")
			r.checks(check.Warning, "has its selector back", "--always")
			r.bind(always)
			r.awaitCalls(gateway, newPod)

			r.unbind(false)
			r.must(sync(r, "new"))
			r.awaitCalls(newPod, newPod)
		})
	}
}

func TestAPrunedExportComesBackWithItsPodsAndItsFence(t *testing.T) {
	r := newExported(t)
	r.fence()
	r.bind(always)
	export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
	controllertest.Delete(t, kube, export)
	r.awaitCalls(gateway, "")
	polltest.Await(t, "the export to go", func() bool { return !controllertest.Exists(t, kube, export) })
	controllertest.Create(t, kube, &mcs.ServiceExport{ObjectMeta: r.meta("db")})
	r.awaitCalls(gateway, oldPod)
	r.awaitBypassingServices(false)
	if _, _, err := serviceexport.Unexport(t.Context(), kube, r.key); err == nil {
		t.Error("unexport has cut the Service off from its pods")
	}
}

func TestAPrunedPodsServiceOpensNothingAndCanBeMended(t *testing.T) {
	r := newExported(t)
	r.fence()
	r.bind(always)
	prune := func() {
		controllertest.Delete(t, kube, &corev1.Service{ObjectMeta: r.meta("db-pods")})
		r.awaitCalls(gateway, "")
	}
	prune()
	r.bind(always)
	r.awaitCalls(gateway, oldPod)
	prune()
	r.refusesUnbind(false, "--force")
	r.unbind(true)
	r.awaitCalls(oldPod, oldPod)
}

func TestThePodsServiceIsNotExportedPastTheRules(t *testing.T) {
	r := newExported(t)
	r.bind(always)
	_, err := serviceexport.Export(t.Context(), &interrupted{Client: kube}, client.ObjectKey{Namespace: r.key.Namespace, Name: "db-pods"}, federation.HealthCheckSettings{})
	r.refusal(err, []string{"only holds the pods of db"})
}

// restrict gives the export a residency, and a label by which policies may choose it. The result checks that it still has them.
func (r *rig) restrict() (kept func()) {
	r.patch(&mcs.ServiceExport{ObjectMeta: r.meta("db")}, fmt.Sprintf(`{"metadata":{"labels":{"tier":"pii"},"annotations":{%q:"eu-west"}}}`, api.AnnotationAllowedRegions))
	restricted := func() bool {
		x, _ := exported.of(r.name)
		return fmt.Sprint(x.Residency.AllowedRegions) == "[eu-west]" && x.Labels["tier"] == "pii"
	}
	polltest.Await(r, "the residency", restricted)
	return func() {
		r.Helper()
		export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
		if !controllertest.Exists(r, kube, export) || export.Annotations[api.AnnotationAllowedRegions] != "eu-west" || export.Labels["tier"] != "pii" || !restricted() {
			r.Errorf("the export has lost a rule: %+v", export.ObjectMeta)
		}
	}
}

func TestAnInterruptedCommandLoosensNothingAndGoesOn(t *testing.T) {
	for _, fenced := range []bool{false, true} {
		for writes := 1; writes <= 4; writes++ {
			t.Run(fmt.Sprintf("fenced=%t, after %d writes", fenced, writes), func(t *testing.T) {
				r := newExported(t)
				kept, before := r.restrict(), r.service()
				if fenced {
					r.fence()
				}
				cutShort := func(_ string, err error) {
					t.Helper()
					if !errors.Is(err, errInterrupted) {
						r.must(err)
					}
					kept()
					polltest.Await(t, "callers and gateways to have endpoints", func() bool { _, pods := exported.of(r.name); return len(pods) > 0 && r.local() != "" })
					if s := r.service(); fenced && boundservice.SelectsPods(s) && s.Annotations[api.AnnotationImport] != "" {
						r.awaitBypassingServices(false, "db")
					}
				}
				cutShort(servicebind.Bind(r.limited(), &interrupted{Client: kube, writes: writes}, r.key, always))
				r.bind(always)
				r.awaitCalls(gateway, oldPod)

				cutShort(servicebind.Unbind(r.limited(), &interrupted{Client: kube, writes: writes}, r.key, fenced))
				r.unbind(fenced)
				r.awaitCalls(oldPod, oldPod)
				kept()
				if s := r.service(); !maps.Equal(s.Spec.Selector, before.Spec.Selector) || len(s.Annotations) > 0 || controllertest.Exists(t, kube, &corev1.Service{ObjectMeta: r.meta("db-pods")}) {
					t.Errorf("something is left: %+v", s)
				}
			})
		}
	}
}

func TestExportKeepsTheRulesOfAnExportThatExists(t *testing.T) {
	r := newExported(t)
	kept := r.restrict()
	settings := federation.HealthCheckSettings{Protocol: "HTTP"}
	if _, err := serviceexport.Export(r.limited(), &interrupted{Client: kube, writes: 1}, r.key, settings); !errors.Is(err, errInterrupted) {
		t.Fatal(err)
	}
	kept()
	_, err := serviceexport.Export(r.limited(), kube, r.key, settings)
	r.must(err)
	kept()
	r.export()
	kept()
	if _, warnings, err := serviceexport.Unexport(r.limited(), kube, r.key); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "allowed-regions=eu-west") {
		t.Errorf("unexport says %q, %v", warnings, err)
	}
}

func TestBindDeletesWhatKubernetesHasLeftFromASelector(t *testing.T) {
	r := newExported(t)
	r.patch(r.service(), fmt.Sprintf(`{"metadata":{"annotations":{%q:"db"}},"spec":{"selector":null}}`, api.AnnotationImport))
	r.awaitEvent("OtherEndpoints", "past the gateways")
	if got := r.checks(check.Warning, "causewayctl bind"); strings.Contains(got.Fix, "kubectl") {
		t.Error(got.Fix)
	}
	r.refusesBind(servicebind.Options{}, "its export has no other pods")

	controllertest.Create(t, kube, r.selecting("primary", "new"))
	r.patch(&mcs.ServiceExport{ObjectMeta: r.meta("db")}, fmt.Sprintf(`{"metadata":{"annotations":{%q:"primary"}}}`, api.AnnotationEndpointsFrom))
	r.bind(servicebind.Options{})
	r.awaitCalls(gateway, newPod)
}
