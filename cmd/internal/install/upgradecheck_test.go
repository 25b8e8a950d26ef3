package install_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/version"
)

// versions differ if Helm's revisions or the chart's objects have changed, apart from their status.
func (c *cluster) versions() map[string]string {
	c.Helper()
	all := c.secrets()
	for kind, version := range map[string]string{
		"Deployment": "apps/v1", "StatefulSet": "apps/v1", "Service": "v1", "ServiceAccount": "v1", "HorizontalPodAutoscaler": "autoscaling/v2",
		"ClusterRole": "rbac.authorization.k8s.io/v1", "CustomResourceDefinition": "apiextensions.k8s.io/v1",
	} {
		list := metav1.PartialObjectMetadataList{APIVersion: version, Kind: kind + "List"}
		c.must(c.kube.List(c.Context(), &list))
		for _, o := range list.Items {
			all[kind+" "+o.Name] = fmt.Sprint(o.Generation, o.Labels)
		}
	}
	return all
}

func TestAnUpgradeThatStopsHasChangedNothing(t *testing.T) {
	c := usable(t)
	plan := func(o install.UpgradeOptions) func(*install.Cluster) (*install.Plan, error) {
		return func(run *install.Cluster) (*install.Plan, error) { return install.PlanUpgrade(t.Context(), run, o) }
	}
	unchangedBy := func(act func()) {
		t.Helper()
		before := c.versions()
		act()
		if diff := cmp.Diff(before, c.versions()); diff != "" {
			t.Errorf("the cluster has changed:\n%s", diff)
		}
	}
	stops := func(o install.UpgradeOptions, says ...string) {
		t.Helper()
		unchangedBy(func() { c.wantError(c.apply("dev", plan(o)), append(says, "nothing was changed")...) })
	}
	releases := version.Releases()
	older, latest := releases[len(releases)-2], version.Latest()
	c.must(c.apply(older.Commit[:8], c.initWith(nil)))
	stops(install.UpgradeOptions{AcceptChanges: true}, "skips a release", "upgrade to "+latest.Number)
	c.must(c.apply(latest.Commit[:8], plan(install.UpgradeOptions{})))

	stops(install.UpgradeOptions{ChartOptions: set("store.size=8Gi"), DryRun: true}, "keep store.size=4Gi", "PersistentVolumeClaim")
	stops(install.UpgradeOptions{ChartOptions: set("gateway.resources.requests.memory=64Gi"), Force: true}, "causeway-gateway", "less than or equal to memory limit")
	stops(install.UpgradeOptions{ChartOptions: set("gateway.replicas=3", "gateway.expose.annotations.no spaces=x")}, "failed to create", "causeway-gateway-2", "no spaces")
	unchangedBy(func() {
		c.wantError(release.New(server.Config, "dev").Change(t.Context(), release.Values{"operator": map[string]any{"podLabels": map[string]any{"team": "no spaces"}}}), "no spaces")
	})

	t.Log("A dry run that passes creates, changes and deletes nothing.")
	unchangedBy(func() {
		_, err := plan(install.UpgradeOptions{ChartOptions: set("gateway.autoscaling.enabled=true", "dns.enabled=false"), DryRun: true})(c.as("dev"))
		c.must(err)
	})

	t.Log("An upgrade brings back the CRDs, without which no dry run is possible.")
	c.must(c.kube.Delete(t.Context(), &admissionv1.ValidatingAdmissionPolicyBinding{Name: "causeway-deletions"}))
	c.await("the guard to go", func() bool {
		crd := &metav1.PartialObjectMetadata{APIVersion: "apiextensions.k8s.io/v1", Kind: "CustomResourceDefinition", Name: "routingpolicies." + api.GroupName}
		return c.kube.Delete(t.Context(), crd, client.DryRunAll) == nil
	})
	c.must(server.Uninstall(controllertest.Causeway))
	c.await("the kind to go", func() bool {
		kube, err := server.NewClient()
		return err == nil && meta.IsNoMatchError(kube.List(t.Context(), &api.MeshFederationList{}))
	})
	c.must(c.apply("dev", plan(install.UpgradeOptions{})))
	c.federation()
}
