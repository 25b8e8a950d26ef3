package install

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/cmd/internal/backup"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

// TakeBackup reads what PlanRestore needs. It waits until the operator has saved its latest state.
func TakeBackup(ctx context.Context, c *Cluster) (b *backup.Backup, err error) {
	installed, err := c.installed(ctx)
	rendered := errors.Is(err, ErrUnmanaged)
	if err != nil && !rendered {
		return nil, err
	}
	stuck := c.await(ctx, func(ctx context.Context) ([]part, error) {
		f, failed := c.federation(ctx)
		switch {
		case failed != nil:
			err = failed
		case rendered && f != nil:
			var values release.Release
			if values, err = backup.Rendered(ctx, c.kube, f); err == nil {
				b, err = backup.Take(ctx, c.kube, values, f)
			}
		case installed == nil || installed.Removing || f == nil:
			err = errors.New("this cluster has no installation of Causeway: check --context")
		default:
			b, err = backup.Take(ctx, c.kube, *installed, f)
		}
		if errors.Is(err, backup.ErrBehind) {
			return []part{{name: "the operator", waiting: err.Error()}}, nil
		}
		return nil, nil
	})
	if stuck != nil {
		return nil, stuck
	}
	return b, err
}
