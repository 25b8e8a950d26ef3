package servicebind_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func (r *rig) namespace() client.ObjectKey { return client.ObjectKey{Namespace: r.key.Namespace} }

// gives checks that a command has one outcome, and an error only if that is unfinished.
func (r *rig) gives(want servicebind.Result, says ...string) func([]servicebind.Outcome, error) {
	return func(got []servicebind.Outcome, err error) {
		r.Helper()
		if len(got) != 1 || got[0].Result != want || !hasAll(got[0].Detail, says) || (err != nil) != (want == servicebind.Unfinished) {
			r.Fatalf("got %+v, %v; want %s with %q", got, err, want, says)
		}
	}
}

func (r *rig) bypass(ignore ...boundservice.Need) {
	r.Helper()
	r.gives(servicebind.Bypassed)(servicebind.Bypass(r.limited(), kube, servicebind.BypassOptions{Scope: r.namespace(), Ignore: ignore}))
}

func (r *rig) undo(says ...string) {
	r.Helper()
	r.gives(servicebind.Restored, says...)(servicebind.UndoBypass(r.limited(), kube, servicebind.UndoOptions{Scope: r.namespace()}))
}

// skips wants no write.
func (r *rig) skips(says string, ignore ...boundservice.Need) {
	r.Helper()
	r.gives(servicebind.Skipped, says)(servicebind.Bypass(r.limited(), &interrupted{Client: kube}, servicebind.BypassOptions{Scope: r.namespace(), Ignore: ignore}))
}

func (r *rig) isAs(before *corev1.Service) {
	r.Helper()
	now := r.service()
	if diff := cmp.Diff(before.Spec, now.Spec) + cmp.Diff(before.Annotations, now.Annotations); diff != "" {
		r.Error(diff)
	}
}

func TestBypassNeedsNoOperatorAndHoldsUntilItIsUndone(t *testing.T) {
	r, other := newSerialRig(t).boundAlways(), newSerialRig(t).boundAlways()
	before := r.service()
	r.stop()
	r.gives(servicebind.Planned, "db-pods")(servicebind.Bypass(r.limited(), &interrupted{Client: kube}, servicebind.BypassOptions{Scope: r.key, Preview: true}))
	r.gives(servicebind.Unfinished, "interrupted")(servicebind.Bypass(r.limited(), &interrupted{Client: kube, writes: 1}, servicebind.BypassOptions{Scope: r.key}))
	r.checks(check.Failed, "has not finished")
	r.bypass()
	r.reaches(oldPod)
	other.awaitLocal(gateway)
	r.replacePod()
	r.awaitLocal(newPod)

	waits := func() {
		t.Helper()
		ctx, c := r.givingUp(kube)
		r.gives(servicebind.Unfinished, "keeps its own pods")(servicebind.UndoBypass(ctx, c, servicebind.UndoOptions{Scope: r.key}))
		r.awaitLocal(newPod)
	}
	waits()
	r.checks(check.Warning, "--undo` has not finished")
	r.bypass()

	r.must(startOperator())
	r.awaitEvent("Bypassed", "own pods")
	r.reaches(newPod)
	r.checks(check.Warning, "is bypassed", "--undo")
	r.refusesBind(always, "is bypassed")
	r.gateways(false)
	waits()
	r.gateways(true)
	r.gives(servicebind.Planned)(servicebind.UndoBypass(r.limited(), &interrupted{Client: kube}, servicebind.UndoOptions{Scope: r.key, Preview: true}))
	r.undo("all calls take the gateways")
	r.awaitCalls(gateway, newPod)
	r.isAs(before)
	r.checks(check.OK)
}

func TestAnInterruptedUndoLeavesEndpointsAndGoesEitherWay(t *testing.T) {
	for writes := 1; writes <= 3; writes++ {
		t.Run(fmt.Sprint("after ", writes), func(t *testing.T) {
			r := newRig(t).boundAlways()
			before := r.service()
			for range 2 {
				r.bypass()
				r.awaitLocal(oldPod)
				r.gives(servicebind.Unfinished)(servicebind.UndoBypass(r.limited(), &interrupted{Client: kube, writes: writes}, servicebind.UndoOptions{Scope: r.key}))
				if r.local() == "" {
					t.Error("callers reach nothing")
				}
			}
			r.undo()
			r.awaitCalls(gateway, oldPod)
			r.isAs(before)
		})
	}
}

func TestABypassOutlastsASync(t *testing.T) {
	for tool, sync := range syncs {
		t.Run(tool+", with the selector in Git", func(t *testing.T) {
			r := newRig(t).unrestricted()
			r.must(sync(r, "old"))
			r.export()
			r.bind(always)
			r.bypass()
			r.must(sync(r, "new"))
			r.awaitCalls(newPod, newPod)
			r.reaches(newPod)
			r.undo()
			r.awaitCalls(gateway, newPod)
		})
		t.Run(tool+", with the binding in Git", func(t *testing.T) {
			r := newRig(t).unrestricted()
			r.boundInGit = true
			pods := r.selecting("primary", "old")
			pods.Spec.Ports[0].TargetPort = intstr.FromInt32(8080)
			controllertest.Create(t, kube, pods)
			r.exportFrom("primary")
			r.must(sync(r, "old"))
			r.awaitCalls(gateway, oldPod+":8080")
			before := r.service()
			r.bypass()
			r.must(sync(r, "new"))
			if s := r.service(); !boundservice.Bypassed(s) || s.Labels["release"] != "new" || s.Spec.Ports[0].TargetPort.IntVal != 8080 {
				t.Fatalf("after the sync: %+v", s)
			}
			r.patch(pods, `{"spec":{"selector":{"old":null,"new":"true"}}}`)
			r.bypass()
			r.awaitLocal(newPod)
			r.must(sync(r, "old"))
			r.undo()
			r.awaitLocal(gateway)
			r.isAs(before)
		})
	}
}

// boundManifest is the Service db as docs/reference/names.md has it.
func (r *rig) boundManifest(release string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: db, namespace: %s, labels: {release: %s}, annotations: {%s: db}}\nspec: {ports: [{port: %d}]}\n",
		r.key.Namespace, release, api.AnnotationImport, port)
}

func TestBypassSkipsWhatARuleProtectsOrNoPodServes(t *testing.T) {
	r := newSerialRig(t).boundAlways()
	r.must(server.Install(controllertest.Causeway, controllertest.GatewayAPI))
	r.stop()
	for _, need := range []string{"access", "residency", "route", "fence", "unknown", "of-a-later-release"} {
		r.needs(need)
		r.skips(need)
	}
	r.needs("")
	const ours, theirs = "apiVersion: federation.causeway.dev/v1alpha1, ", "apiVersion: gateway.networking.k8s.io/v1, "
	for text, says := range map[string]string{
		ours + "kind: AccessPolicy, spec: {allow: [{clusters: [eu-west]}]}":                                             "access",
		ours + "kind: RoutingPolicy, spec: {targetRefs: [{name: db}], residency: {deniedRegions: [eu-west]}}":           "residency",
		ours + "kind: RoutingPolicy, spec: {targetRefs: [{name: db}], active: {cluster: eu-west}}":                      "fence",
		theirs + "kind: HTTPRoute, spec: {parentRefs: [{group: '', kind: Service, name: db}]}":                          "route",
		theirs + "kind: GRPCRoute, spec: {parentRefs: [{group: multicluster.x-k8s.io, kind: ServiceImport, name: db}]}": "route",
	} {
		var rule unstructured.Unstructured
		r.must(yaml.Unmarshal(fmt.Appendf(nil, "{metadata: {name: rule, namespace: %s}, %s}", r.key.Namespace, text), &rule))
		controllertest.Create(t, kube, &rule)
		r.skips(says)
		controllertest.Delete(t, kube, &rule)
	}
	r.annotate(&mcs.ServiceExport{ObjectMeta: r.meta("db")}, api.AnnotationAllowedRegions, "eu-west")
	controllertest.Delete(t, kube, &mcs.ServiceImport{ObjectMeta: r.meta("db")})
	r.skips("unknown", boundservice.NeedResidency)
	r.skips("residency", boundservice.NeedUnknown)
	if _, err := servicebind.Bypass(r.limited(), kube, servicebind.BypassOptions{Scope: r.key, Ignore: []boundservice.Need{"fence"}}); err == nil || !strings.Contains(err.Error(), "unbind --force") {
		t.Errorf("--ignore fence: %v", err)
	}
	r.bypass(boundservice.NeedUnknown, boundservice.NeedResidency)
	r.reaches(oldPod)

	r.patch(&corev1.Pod{ObjectMeta: r.meta("old")}, `{"metadata":{"labels":null}}`)
	r.awaitLocal("")
	polltest.Await(r, "db-pods, by which the command judges, to lose its pod too", func() bool { return r.readyBehind("db-pods") == "" })
	r.skips("no ready pod")
	r.checks(check.Failed, "is bypassed and has no ready pod")
}

func TestANewFenceEndsABypass(t *testing.T) {
	r := newRig(t).unrestricted()
	controllertest.Create(t, kube, r.selecting("primary", "old"))
	r.exportFrom("primary")
	r.bind(servicebind.Options{})
	r.awaitCalls(gateway, oldPod)
	r.bypass()
	r.fence()
	r.awaitLocal(gateway)
	r.checks(check.Warning, "was bypassed")
	r.skips("fence")
	r.undo()
	r.checks(check.OK)
}

func TestBypassTakesServicesWithASelectorOrAnotherName(t *testing.T) {
	r := newExported(t).unrestricted()
	r.bind(servicebind.Options{})
	global := &corev1.Service{ObjectMeta: r.meta("global")}
	_, err := servicebind.Bind(r.limited(), kube, client.ObjectKeyFromObject(global), servicebind.Options{Import: "db"})
	r.must(err)
	before := r.service()
	_, err = servicebind.Bypass(r.limited(), r.editor(), servicebind.BypassOptions{Scope: r.namespace()}) // the operator deletes the slices
	r.must(err)
	r.reaches(oldPod)
	if controllertest.Exists(t, kube, global); !boundservice.Bypassed(global) {
		t.Errorf("%+v", global)
	}
	_, err = servicebind.UndoBypass(r.limited(), kube, servicebind.UndoOptions{Scope: r.namespace()})
	r.must(err)
	r.isAs(before)
	if global = (&corev1.Service{ObjectMeta: r.meta("global")}); !controllertest.Exists(t, kube, global) || len(global.Spec.Selector) > 0 {
		t.Errorf("%+v", global)
	}
}

func TestUndoAndUnbindCutNoBypassedServiceOffFromItsPods(t *testing.T) {
	r := newRig(t).boundAlways()
	r.bypass()
	r.unbind(false)
	r.bind(always)
	r.bypass()
	export := &mcs.ServiceExport{ObjectMeta: r.meta("db")}
	controllertest.Delete(t, kube, export)
	polltest.Await(t, "the export to go", func() bool { return !controllertest.Exists(t, kube, export) })
	r.undo("keeps the selector")
	r.awaitLocal(oldPod)
}
