package kind

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// LoadPublic brings images of a registry into every cluster. It pulls those that the Docker engine lacks.
func (l *Lab) LoadPublic(ctx context.Context, images ...string) error {
	for _, image := range images {
		if _, err := run(ctx, nil, "docker", "image", "inspect", image); err == nil {
			continue
		}
		if _, err := run(ctx, nil, "docker", "pull", image); err != nil {
			return fmt.Errorf("the Docker engine lacks %s and cannot pull it; give it the image with `docker load`: %w", image, err)
		}
	}
	archive := filepath.Join(l.cfg.Dir, "public.tar")
	if _, err := run(ctx, nil, "docker", append([]string{"save", "--output", archive}, images...)...); err != nil {
		return err
	}
	return errors.Join(l.Load(ctx, archive), os.Remove(archive))
}
