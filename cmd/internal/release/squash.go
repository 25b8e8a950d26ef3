package release

import (
	"fmt"
	"reflect"

	"helm.sh/helm/v4/pkg/action"
	helm "helm.sh/helm/v4/pkg/release/v1"
)

// squash merges the newest Helm revisions into one if they belong to the same change, or a hook has refused them. Otherwise
// `helm rollback`, which goes back one revision, would keep the new images. An interruption is safe: the newest revision is
// complete and deployed after each step, and the next call finishes the merge.
func squash(cfg *action.Configuration) error {
	all, err := history(cfg, Name)
	if err != nil {
		return err
	}
	newest := *all[0]
	for i := 1; i < len(all) && (refusedByHook(all[i]) || sameChange(&newest, all[i])); i++ {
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

// sameChange reports whether two Helm revisions have the same chart and values, ignoring the value at the key RecordedReference.
func sameChange(a, b *helm.Release) bool {
	masked := Values{}
	masked.Set(RecordedReference, nil)
	return reflect.DeepEqual(a.Chart, b.Chart) && reflect.DeepEqual(Values(a.Config).With(masked), Values(b.Config).With(masked))
}
