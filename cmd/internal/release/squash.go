package release

import (
	"fmt"
	"reflect"

	"helm.sh/helm/v3/pkg/action"
	helm "helm.sh/helm/v3/pkg/release"
)

// squash replaces the newest revisions by one while they are of the same change. `helm rollback` goes back by one
// revision, which would otherwise have the new images too. The last revision is complete and deployed after each step,
// and the next call finishes an interrupted one.
func squash(cfg *action.Configuration) error {
	all, err := history(cfg, Name)
	if err != nil {
		return err
	}
	newest := *all[0]
	for i := 1; i < len(all) && sameChange(&newest, all[i]); i++ {
		newest.Version = all[i].Version
		if err := cfg.Releases.Update(&newest); err != nil {
			return fmt.Errorf("updating revision %d: %w", newest.Version, err)
		}
		if _, err := cfg.Releases.Delete(Name, all[i-1].Version); err != nil {
			return fmt.Errorf("deleting revision %d, which repeats the one before: %w", all[i-1].Version, err)
		}
	}
	return nil
}

// sameChange reports whether two revisions have the same chart and, but for the recorded reference, the same values.
func sameChange(a, b *helm.Release) bool {
	masked := Values{}
	masked.Set(RecordedReference, nil)
	return reflect.DeepEqual(a.Chart, b.Chart) && reflect.DeepEqual(Values(a.Config).With(masked), Values(b.Config).With(masked))
}
