package release

import (
	"fmt"
	"io/fs"
	"strings"

	"helm.sh/helm/v4/pkg/chart/loader/archive"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/federation/version"
)

// embedded loads the program's chart with the given version. Helm modifies a chart that it
// installs, so each operation loads its own.
func embedded(appVersion string) (*chart.Chart, error) {
	var files []*archive.BufferedFile
	err := fs.WalkDir(config.Chart, "chart", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := config.Chart.ReadFile(name)
		files = append(files, &archive.BufferedFile{Name: strings.TrimPrefix(name, "chart/"), Data: data})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the embedded chart: %w", err)
	}
	c, err := loader.LoadFiles(files)
	if err != nil {
		return nil, fmt.Errorf("loading the embedded chart: %w", err)
	}
	c.Metadata.AppVersion, c.Metadata.Version = appVersion, version.Semantic(appVersion)
	return c, nil
}
