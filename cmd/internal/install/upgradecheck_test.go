package install_test

import (
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/install"
	"github.com/causeway-mesh/causeway/federation/version"
)

func TestAnUpgradeThatStopsHasChangedNothing(t *testing.T) {
	c := usable(t)
	upgrade := func(to string, o install.UpgradeOptions) error {
		return c.apply(to, func(run *install.Cluster) (*install.Plan, error) { return install.PlanUpgrade(t.Context(), run, o) })
	}
	stops := func(o install.UpgradeOptions, says ...string) {
		t.Helper()
		revisions := func() int {
			all, err := c.helm().Releases.History("causeway")
			c.must(err)
			return len(all)
		}
		generation, before := c.deployment(api.SystemNamespace, "causeway-operator").Generation, revisions()
		c.wantError(upgrade("dev", o), append(says, "nothing was changed")...)
		if c.deployment(api.SystemNamespace, "causeway-operator").Generation != generation || revisions() != before {
			t.Error("the refused upgrade has changed the cluster")
		}
	}
	releases := version.Releases()
	older, latest := releases[len(releases)-2], version.Latest()
	c.must(c.apply(older.Commit[:8], c.initWith(nil)))
	stops(install.UpgradeOptions{AcceptChanges: true}, "skips a release", "upgrade to "+latest.Number)

	old := set("gateway.extraArgs={--full-handshakes,--log-level=debug}", "policyStore.unsignedValues=Accept")
	c.must(upgrade(latest.Commit[:8], install.UpgradeOptions{ChartOptions: old, DryRun: true})) // the latest release has no check
	stops(install.UpgradeOptions{}, "--full-handshakes", `'gateway.extraArgs=["--log-level=debug"]'`, "unsignedValues=Refuse", "--accept-changes")
	stops(install.UpgradeOptions{AcceptChanges: true, Force: true}, "--full-handshakes")
	mended := set("gateway.extraArgs={--log-level=debug}")
	stops(install.UpgradeOptions{ChartOptions: mended}, "unsignedValues=Refuse")
	c.must(upgrade("dev", install.UpgradeOptions{ChartOptions: mended, AcceptChanges: true}))
	c.must(upgrade("dev", install.UpgradeOptions{})) // what was accepted is not asked about again
}
