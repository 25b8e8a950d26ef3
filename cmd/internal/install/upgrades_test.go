//go:build upgrades

package install_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/version"
)

// roundTrip goes from the latest release to this build, and back.
type roundTrip struct {
	up, back tool
	settings []string
}

// Each pair of installing, upgrading and reverting tool occurs at least once. A rollback restores how Helm applies the
// release, so the trips of one installation begin alike.
func TestEveryToolInstallsUpgradesRollsBackAndUninstalls(t *testing.T) {
	ctl, autoscaled := causewayctl{}, []string{"gateway.autoscaling.enabled=true"}
	ranJobs := map[string]bool{}
	rows := []struct {
		by    tool
		trips []roundTrip
	}{
		{ctl, []roundTrip{{ctl, ctl, nil}, {helm3, helm3, nil}, {helm4, helm4, nil}}},
		{helm3, []roundTrip{{ctl, helm3, nil}, {helm3, helm4, []string{"hooks.upgradeMCS=true"}}, {helm4, ctl, nil}}},
		{helm4, []roundTrip{{ctl, helm4, autoscaled}, {helm4, helm4, autoscaled}, {helm4, helm3, nil}, {helm3, ctl, nil}}},
		{kustomize{}, []roundTrip{{kustomize{}, kustomize{}, nil}}},
	}
	played := 0
	for _, row := range rows {
		t.Run(row.by.String(), func(t *testing.T) {
			c := usable(t)
			jobs := c.runJobs()
			c.must(row.by.install(c))
			c.must(c.run(latestRelease.causewayctl, "dns", "install"))
			owned := c.ownedObjects()
			c.wantImages(latestRelease.tag)
			if _, isHelm := row.by.(helmCommand); isHelm { // the first rollback must pass the revision that this leaves
				c.wantError(row.by.upgrade(c, "store.size=8Gi"), "pre-upgrade hooks failed")
				if out, _ := jobs.output("causeway-check-upgrade"); !strings.Contains(out, "keep store.size=4Gi") {
					t.Errorf("the hook that has refused says: %s", out)
				}
				c.wantImages(latestRelease.tag)
			}
			for _, trip := range row.trips {
				t.Logf("%s upgrades, and %s rolls back", trip.up, trip.back)
				c.must(trip.up.upgrade(c, trip.settings...))
				c.wantImages(thisBuild.tag)
				c.wantNewCRDs()
				c.must(trip.back.rollBack(c))
				c.wantImages(latestRelease.tag)
				c.wantNewCRDs()
			}
			c.must(row.by.upgrade(c))
			c.must(row.by.uninstall(c))
			c.wantUninstalled(owned)
			for _, job := range hookJobs(t) {
				_, ran := jobs.output(job)
				ranJobs[job] = ranJobs[job] || ran
			}
			played++
		})
	}
	for job, ran := range ranJobs {
		if !ran && played == len(rows) {
			t.Errorf("no tool has run the Job %s: add a trip with the values that it needs", job)
		}
	}
}

// hookJobs returns the names of the chart's Jobs.
func hookJobs(t *testing.T) (names []string) {
	t.Helper()
	paths, err := filepath.Glob(root + "/config/chart/templates/hooks/*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("the chart has no hooks: %v", err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		command := regexp.MustCompile(`"command" "([a-z-]+)"`).FindSubmatch(text)
		if command == nil {
			t.Fatalf("%s has no Job that this test can find", path)
		}
		names = append(names, "causeway-"+string(command[1]))
	}
	return names
}

// ownedObjects are what users and a running operator leave in a cluster, so that the hooks need all their rights.
func (c *cluster) ownedObjects() []client.Object {
	c.Helper()
	derived := map[string]string{api.LabelManagedBy: api.ManagedBy}
	policy := &api.RoutingPolicy{Namespace: "default", Name: "checkout", Finalizers: []string{api.Finalizer}}
	policy.Spec.TargetRefs = []api.LocalPolicyTargetReference{{Name: "checkout"}}
	imported := &mcs.ServiceImport{Namespace: "default", Name: "checkout", Labels: derived}
	imported.Spec = mcs.ServiceImportSpec{Type: mcs.Headless, Ports: []mcs.ServicePort{{Port: 80}}}
	service := &corev1.Service{Namespace: "default", Name: "derived-checkout", Labels: derived}
	service.Spec.ClusterIP = corev1.ClusterIPNone
	all := []client.Object{policy, &mcs.ServiceExport{Namespace: "default", Name: "checkout", Finalizers: []string{api.Finalizer}}, imported, service}
	for _, o := range all {
		c.create(o)
	}
	return all
}

// wantImages also checks that no upgrade has scaled the gateways down.
func (c *cluster) wantImages(tag string) {
	c.Helper()
	var sets appsv1.StatefulSetList
	c.must(c.kube.List(c.Context(), &sets, client.InNamespace(api.SystemNamespace)))
	pods := map[string]corev1.PodSpec{"causeway-operator": c.deployment(api.SystemNamespace, "causeway-operator").Spec.Template.Spec}
	for _, set := range sets.Items {
		if pods[set.Name] = set.Spec.Template.Spec; set.Name == "causeway-gateway" && *set.Spec.Replicas != 2 {
			c.Fatalf("there are %d gateways", *set.Spec.Replicas)
		}
	}
	if _, found := pods["causeway-gateway"]; !found {
		c.Fatalf("the workloads are %v", slices.Collect(maps.Keys(pods)))
	}
	for name, pod := range pods {
		if image := pod.Containers[0].Image; !strings.HasPrefix(image, repository+"/") || !strings.HasSuffix(image, ":"+tag) {
			c.Fatalf("%s has the image %s, want the tag %s in %s", name, image, tag, repository)
		}
	}
}

func (c *cluster) wantNewCRDs() {
	c.Helper()
	crd := &unstructured.Unstructured{}
	crd.SetAPIVersion("apiextensions.k8s.io/v1")
	crd.SetKind("CustomResourceDefinition")
	c.must(c.kube.Get(c.Context(), client.ObjectKey{Name: "routingpolicies." + api.GroupName}, crd))
	versions, _, _ := unstructured.NestedSlice(crd.Object, "spec", "versions")
	title, _, _ := unstructured.NestedString(versions[0].(map[string]any), "schema", "openAPIV3Schema", "title")
	if want := fmt.Sprint("schema ", version.Latest().Schema+1); title != want {
		c.Fatalf("the CRDs have %s, want %s", title, want)
	}
}

// wantUninstalled wants only the user's objects to be left, and free to be deleted.
func (c *cluster) wantUninstalled(owned []client.Object) {
	c.Helper()
	for _, o := range owned {
		derived := o.GetLabels()[api.LabelManagedBy] != ""
		err := c.kube.Get(c.Context(), client.ObjectKeyFromObject(o), o)
		if (err == nil) == derived || len(o.GetFinalizers()) > 0 {
			c.Errorf("%T %s has the finalizers %v, and reading it gives: %v", o, o.GetName(), o.GetFinalizers(), err)
		}
	}
	for _, workload := range []client.Object{
		&appsv1.Deployment{Namespace: api.SystemNamespace, Name: "causeway-operator"}, &appsv1.StatefulSet{Namespace: api.SystemNamespace, Name: "causeway-gateway"},
	} {
		if controllertest.Exists(c, c.kube, workload) {
			c.Errorf("%s is left", workload.GetName())
		}
	}
	if c.corefile() != corefile {
		c.Errorf("the Corefile is left as\n%s", c.corefile())
	}
}
