package install_test

import (
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/action"
	"helm.sh/helm/v4/pkg/kube"
	"helm.sh/helm/v4/pkg/release/common"
	helm "helm.sh/helm/v4/pkg/release/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

func TestHelmRollbackUndoesAnUpgradeThatWasRefusedAndRepeatedAndHasRecordedTheReference(t *testing.T) {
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
	refused, err := revisionsIn(release.Namespace).Last(release.Name) // as a hook that refuses leaves it
	c.must(err)
	failed := refused.(*helm.Release)
	failed.Version, failed.Manifest = failed.Version+1, strings.ReplaceAll(failed.Manifest, ":v1.2.0", ":refused")
	failed.Config = release.Values(failed.Config).With(release.Values{"logLevel": "debug"})
	failed.SetStatus(common.StatusFailed, "")
	c.must(revisionsIn(release.Namespace).Create(failed))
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
