package install_test

import (
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/kube"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

func TestHelmRollbackUndoesAnUpgradeThatWasRepeatedAndHasRecordedTheReference(t *testing.T) {
	c := usable(t)
	upgrade := func(run *install.Cluster) (*install.Plan, error) {
		return install.PlanUpgrade(t.Context(), run, install.UpgradeOptions{})
	}
	wantVersion := func(version string) {
		t.Helper()
		if image := c.deployment(api.SystemNamespace, "causeway-operator").Spec.Template.Spec.Containers[0].Image; !strings.HasSuffix(image, ":"+version) {
			t.Errorf("the operators have the image %s, want %s", image, version)
		}
	}
	c.must(c.apply("v1.2.0", c.initWith(nil)))
	c.wantError(c.applyUntil("applied the chart", upgrade), "timed out")
	c.reports(report{ready: true, reference: &api.FederationReference{Authors: []api.ReferencedAuthor{
		{Cluster: "us-east", Addresses: []string{"127.0.0.1:1"}, Roots: invitation(t).Inviter.Bundle},
	}}})
	c.writeStatus(t.Context())
	c.must(c.apply("dev", upgrade))
	wantVersion("dev")
	values, err := action.NewGetValues(c.helm()).Run(release.Name)
	if c.must(err); release.Values(values).Get(release.RecordedReference) == nil || c.federation().Reference == nil {
		t.Errorf("the reference is not recorded: %v", values)
	}

	rollback := action.NewRollback(c.helm())
	rollback.WaitStrategy = kube.HookOnlyStrategy
	c.must(rollback.Run(release.Name))
	wantVersion("v1.2.0")
}
