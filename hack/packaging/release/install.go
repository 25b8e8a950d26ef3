package release

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/resid"

	"github.com/causeway-mesh/causeway/hack/packaging/bases"
	"github.com/causeway-mesh/causeway/hack/packaging/chart"
)

// Kustomize builds one directory below config, as `kubectl kustomize` does.
func Kustomize(config, dir string) ([]byte, error) {
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), filepath.Join(config, dir))
	if err != nil {
		return nil, fmt.Errorf("kustomize config/%s: %w", dir, err)
	}
	return built.AsYaml()
}

// Install is the YAML that installs a version without Helm: config/default with the
// bases rendered anew for that version. Its images must be on the nodes, because no registry has them under these names.
func Install(config string, c *chart.Chart, version string) (out []byte, err error) {
	work, err := os.MkdirTemp("", "causeway-install-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	for _, dir := range []string{"crd", "rbac", "operator", "gateway", "dns", "default"} {
		if err := copyDir(filepath.Join(work, dir), filepath.Join(config, dir)); err != nil {
			return nil, err
		}
	}
	if err := bases.Write(chart.Stamp(c, version), work); err != nil {
		return nil, err
	}
	if err := useLoadedImages(filepath.Join(work, "default", "kustomization.yaml"), version); err != nil {
		return nil, err
	}
	return Kustomize(work, "default")
}

func useLoadedImages(path, version string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var k types.Kustomization
	if err := k.Unmarshal(data); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, name := range []string{"causeway-operator", "causeway-gateway"} {
		k.Images = append(k.Images, types.Image{Name: bases.Repository + "/" + name, NewName: "causeway/" + name, NewTag: version})
	}
	k.Patches = append(k.Patches, types.Patch{
		Target: &types.Selector{ResId: resid.ResId{Group: "apps", Name: "causeway-(operator|gateway)"}},
		Patch:  "- {op: add, path: /spec/template/spec/containers/0/imagePullPolicy, value: Never}",
	})
	return writeYAML(path, k)
}

func copyDir(to, from string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, rel), 0o755)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, rel), data, 0o644)
	})
}
