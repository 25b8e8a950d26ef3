package release

import (
	"testing"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/release/common"
	helm "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/storage"
	"helm.sh/helm/v4/pkg/storage/driver"
)

func TestARollbackPassesOnlyTheFailedRevisionsThatAppliedNothing(t *testing.T) {
	for hook, want := range map[helm.HookPhase]string{helm.HookPhaseFailed: "first", helm.HookPhaseSucceeded: "second"} {
		cfg := quietConfiguration()
		cfg.Releases = storage.Init(driver.NewMemory())
		statuses := []common.Status{common.StatusSuperseded, common.StatusFailed, common.StatusDeployed}
		for i, version := range []string{"first", "second", "third"} {
			if err := cfg.Releases.Create(&helm.Release{
				Name: Name, Version: i + 1, Info: &helm.Info{Status: statuses[i]}, Chart: &chart.Chart{Metadata: &chart.Metadata{AppVersion: version}},
				Hooks: []*helm.Hook{{Events: []helm.HookEvent{helm.HookPreUpgrade}, LastRun: helm.HookExecution{Phase: hook}}},
			}); err != nil {
				t.Fatal(err)
			}
		}
		if err := squash(cfg); err != nil {
			t.Fatal(err)
		}
		all, err := history(cfg, Name)
		if err != nil {
			t.Fatal(err)
		}
		if newest, before := all[0].Chart.AppVersion(), all[1].Chart.AppVersion(); newest != "third" || before != want {
			t.Errorf("after a hook that has %s, a rollback goes from the %s revision to the %s, want the %s", hook, newest, before, want)
		}
	}
}
