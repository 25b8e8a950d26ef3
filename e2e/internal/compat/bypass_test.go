//go:build compat

package compat_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

const bypassedNamespace = "billing"

// bypassData is what e2e/mesh/record_bypass_test.go records.
func bypassData() []stored {
	return []stored{
		{"needs", openNeeds, []string{
			".Needs[free]=[]", ".Needs[ruled]=[access residency route]", ".Needs[fenced]=[fence]",
			".Plan[billing/free]=planned", ".Plan[billing/ruled]=skipped", ".Ignoring[billing/ruled]=planned", ".Ignoring[billing/fenced]=skipped",
		}},
		{"bypasses", openBypasses, []string{
			".Before[own].Bypassed=true", ".Before[moved].Bypassed=true", ".Before[alias].Bypassed=true", ".Before[guarded].Bypassed=true",
			".Before[moved].Gateways=false", ".Before[alias].TargetPort=http", ".Before[ending].Bypassed=false", ".Before[ending].Selector=app=own",
			".Undone[own].Selector=app=own", ".Undone[own].Bypassed=false", ".Undone[moved].Selector=<none>", ".Undone[moved].Pods=false",
			".Undone[alias].TargetPort=80", ".Undone[guarded].Selector=*/fenced=true", ".Undone[ending].Selector=<none>",
		}},
	}
}

// openNeeds reads the imports' records of rules, and asks `bypass` what it would do. The cluster has no policy or route.
func openNeeds(t *testing.T, dir string) facts {
	cluster, f := emptyAPIServer(t), facts{}
	restoreBindings(t, cluster.Client, bypassedNamespace, objects(t, dir, "bypasses.json"))
	var imports mcs.ServiceImportList
	must(t, cluster.Client.List(t.Context(), &imports))
	for _, i := range imports.Items {
		i.Labels = nil // a label tells of a fence too
		f[".Needs["+i.Name+"]"] = fmt.Sprint(boundservice.Needs(&i, nil))
	}
	include(f, ".Plan", bypass(t, cluster))
	include(f, ".Ignoring", bypass(t, cluster, "--ignore=access,residency,route"))
	return f
}

// openBypasses runs the controller beside a release's bypasses, and then undoes them.
func openBypasses(t *testing.T, dir string) facts {
	cluster, f := emptyAPIServer(t), facts{}
	kube := cluster.Client
	restoreBindings(t, kube, bypassedNamespace, objects(t, dir, "bypasses.json"))
	runController(t, cluster, "binding")
	controllertest.Await(t, "the controller to report on each bound Service", func() bool {
		var events corev1.EventList
		must(t, kube.List(t.Context(), &events, client.InNamespace(bypassedNamespace)))
		unseen := boundServices(t, kube)
		for _, e := range events.Items {
			delete(unseen, e.InvolvedObject.Name)
		}
		return len(unseen) == 0
	})
	include(f, ".Before", boundServices(t, kube))

	// The command waits for Kubernetes to take the pods from a guarded Service, and no controller of Kubernetes runs here.
	must(t, kube.DeleteAllOf(t.Context(), &discoveryv1.EndpointSlice{}, client.InNamespace(bypassedNamespace), client.MatchingLabels{discoveryv1.LabelServiceName: "guarded"}))
	include(f, ".Undo", bypass(t, cluster, "--undo", "--yes"))
	include(f, ".Undone", boundServices(t, kube))
	return f
}

// bypass runs that command, and returns its result for each Service.
func bypass(t *testing.T, cluster *controllertest.APIServer, flags ...string) map[string]string {
	t.Helper()
	ctl, err := controllertest.Asset("causewayctl")
	must(t, err)
	results := map[string]string{}
	for line := range strings.Lines(run(t, ".", ctl, append([]string{"bypass", "--kubeconfig", kubeconfig(t, cluster)}, flags...)...)) {
		if words := strings.Fields(line); len(words) > 1 && strings.HasPrefix(words[0], bypassedNamespace+"/") {
			results[words[0]] = words[1]
		}
	}
	return results
}

// boundService has texts in place of maps, because a key that is left over would count as an addition, and pass.
type boundService struct {
	Selector, TargetPort, Annotations string
	Bypassed                          bool
	Gateways, Pods                    bool // whether it has a slice for them
}

func boundServices(t *testing.T, kube client.Client) map[string]boundService {
	t.Helper()
	var services corev1.ServiceList
	var all discoveryv1.EndpointSliceList
	must(t, kube.List(t.Context(), &services, client.InNamespace(bypassedNamespace)))
	must(t, kube.List(t.Context(), &all, client.InNamespace(bypassedNamespace)))
	bound := map[string]boundService{}
	for _, s := range services.Items {
		if s.Annotations[api.AnnotationImport] == "" {
			continue
		}
		b := boundService{
			Selector: labels.FormatLabels(s.Spec.Selector), TargetPort: s.Spec.Ports[0].TargetPort.String(),
			Annotations: strings.Join(slices.Sorted(maps.Keys(s.Annotations)), " "), Bypassed: boundservice.Bypassed(&s),
		}
		for _, slice := range all.Items {
			if slice.Labels[discoveryv1.LabelServiceName] == s.Name {
				b.Gateways = b.Gateways || boundservice.Ours(&slice)
				b.Pods = b.Pods || boundservice.FromKubernetes(&slice) && len(slice.Endpoints) > 0
			}
		}
		bound[s.Name] = b
	}
	return bound
}

// TestUnreadBypassesAreCaught renames a need and a field, which `bypass` passes over without an error.
func TestUnreadBypassesAreCaught(t *testing.T) {
	dir := unpacked(t, "testdata/efd46d6/routed")
	rename := strings.NewReplacer("access,residency,route", "access,other,route", `"{\"selector\":`, `"{\"other\":`)
	must(t, os.WriteFile(filepath.Join(dir, "bypasses.json"), []byte(rename.Replace(string(read(t, dir, "bypasses.json")))), 0o600))
	want := map[string]string{
		"needs":    `.Ignoring[billing/ruled] was "planned", is "skipped"`,
		"bypasses": `.Undone[moved].Selector was "<none>", is "app=own"`,
	}
	for _, s := range bypassData() {
		t.Run(s.name, func(t *testing.T) {
			if breaks := lost(s.expected(t, dir), s.open(t, dir)); !slices.Contains(breaks, want[s.name]) {
				t.Errorf("got the breaks %q, want %q among them", breaks, want[s.name])
			}
		})
	}
}
