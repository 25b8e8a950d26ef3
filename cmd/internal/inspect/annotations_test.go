package inspect

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"pgregory.net/rapid"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// warnings are what kubectl would print.
type warnings struct{ text string }

func (w *warnings) HandleWarningHeader(_ int, _, text string) { w.text += text }

func TestNearMissesAreWarnedOfWhenAppliedAndInCheck(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	server := must(controllertest.Start(controllertest.Causeway, controllertest.MCS))
	t.Cleanup(func() { _ = server.Stop() })
	said, config, keys := &warnings{}, rest.CopyConfig(server.Config), must(readKnownKeys())
	config.WarningHandler, config.WarningHandlerWithContext = said, nil
	kube := must(client.New(config, client.Options{Scheme: controllertest.Scheme()}))
	with := func(key string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "default", GenerateName: "db-", Annotations: map[string]string{key: "x"}}
	}
	export := func(key string) client.Object { return &mcs.ServiceExport{ObjectMeta: with(key)} }
	service := func(key string) client.Object {
		return &corev1.Service{ObjectMeta: with(key), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	}
	policy := func(key string) client.Object {
		return &api.RoutingPolicy{ObjectMeta: with(key), Spec: api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}}}
	}
	labelled := func(key string) client.Object {
		o := export("note")
		o.SetLabels(with(key).Annotations)
		return o
	}
	apply := func(o client.Object, options ...client.CreateOption) string {
		said.text = ""
		if err := kube.Create(t.Context(), o, options...); err != nil {
			t.Fatal(err)
		}
		return said.text
	}
	controllertest.Apply(t, kube, "../../../config/rbac/annotations.yaml")
	controllertest.Await(t, "the policy", func() bool { return apply(export("allowed-regions"), client.DryRunAll) != "" })

	cluster := must(New(Deps{APIServer: server.Config, Namespace: "default"}))
	for _, c := range []struct {
		on     func(string) client.Object
		key    string
		missed bool
	}{
		{export, "federation.causeway.io/allowed-regions", true}, {export, api.GroupName + "/endpoint-connection", true},
		{export, "causeway.dev/http", true}, {export, "multicluster.x-k8s.io/denied-regions", true}, {export, api.LabelHealthPath, true},
		{service, api.AnnotationAllowedRegions, true}, {service, api.GroupName + "/imports", true},
		{policy, api.AnnotationDeniedRegions, true}, {labelled, api.AnnotationAllowedRegions, true},
		{export, api.AnnotationAllowedRegions, false}, {labelled, api.LabelHealthPath, false}, {policy, api.AnnotationRolloutHold, false},
		{service, api.AnnotationEgressPorts, false}, {service, "example.org/import", false}, {service, "causeway.example.org/team", false},
	} {
		o := c.on(c.key)
		if text := apply(o); (text != "") != c.missed || c.missed && !strings.Contains(text, "have no effect: "+c.key) {
			t.Errorf("%s on a %T: the API server says %q", c.key, o, text)
		}
		facts := must(cluster.Gather(t.Context(), Options{}))
		facts.Federations.Value = make([]api.MeshFederation, 1)
		got := slices.DeleteFunc(check.Judge(facts).Results(check.Warning), func(r check.Result) bool { return r.Check != "annotations" })
		if (len(got) > 0) != c.missed || c.missed && !strings.Contains(got[0].Message, c.key) {
			t.Errorf("%s on a %T: check says %+v", c.key, o, got)
		}
		said.text, o.GetAnnotations()["other"] = "", "x"
		if err := kube.Update(t.Context(), o); err != nil || said.text != "" {
			t.Errorf("a write that leaves %s alone: %q, %v", c.key, said.text, err)
		}
		controllertest.Delete(t, kube, o)
	}

	t.Log("Both warn of every slip of one letter.")
	known := keys.Resources[0].Annotations
	rapid.Check(t, func(t *rapid.T) {
		right := api.GroupName + "/" + rapid.SampledFrom(known).Draw(t, "name")
		at := rapid.IntRange(0, len(right)-1).Draw(t, "at")
		key := right[:at] + rapid.StringMatching("[a-zA-Z]?").Draw(t, "typed") + right[at+rapid.IntRange(0, 1).Draw(t, "dropped"):]
		text, missed := apply(export(key), client.DryRunAll), keys.missed(with(key).Annotations, known)
		if want := key != right; (text != "") != want || (len(missed) > 0) != want {
			t.Fatalf("%s: the API server says %q, and check finds %v", key, text, missed)
		}
	})
}

func TestNoKeyOfCausewaysIsTakenForANearMiss(t *testing.T) {
	keys := must(readKnownKeys())
	known := keys.Anywhere
	for _, r := range keys.Resources {
		known = slices.Concat(known, r.Annotations, r.Labels)
	}
	declaration, found := regexp.MustCompile(`(?i)(?:annotation|label)\w+ += (?:api\.)?GroupName \+ "/(.+)"`), 0
	for _, pattern := range []string{"apis/*/*", "controllers/*", "controllers/internal/*"} {
		for _, file := range must(filepath.Glob("../../../" + pattern + "/*.go")) {
			for _, match := range declaration.FindAllSubmatch(must(os.ReadFile(file)), -1) {
				if found++; !slices.Contains(known, string(match[1])) {
					t.Errorf("config/chart/files/annotations.yaml lacks %s", match[1])
				}
			}
		}
	}
	if found < 40 {
		t.Errorf("only %d annotations and labels were found", found)
	}
}
