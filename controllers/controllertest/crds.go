package controllertest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/causeway-mesh/causeway/internal/testcrd"
)

// decoded holds the CRDs that this process has read, by name. Parsing their YAML takes a tenth of a server's start.
var decoded = struct {
	sync.Mutex
	crds map[string][]*apiextensionsv1.CustomResourceDefinition
}{crds: map[string][]*apiextensionsv1.CustomResourceDefinition{}}

// installOptions returns copies of the named CRDs, because envtest modifies them.
func installOptions(names []string) (envtest.CRDInstallOptions, error) {
	decoded.Lock()
	defer decoded.Unlock()
	options := envtest.CRDInstallOptions{MaxTime: patience, PollInterval: 100 * time.Millisecond}
	for _, name := range names {
		if decoded.crds[name] == nil {
			crds, err := readCRDs(name)
			if err != nil {
				return options, err
			}
			decoded.crds[name] = crds
		}
		for _, crd := range decoded.crds[name] {
			options.CRDs = append(options.CRDs, crd.DeepCopy())
		}
	}
	return options, nil
}

// readCRDs shrinks the CRDs that Causeway does not ship.
func readCRDs(name string) (crds []*apiextensionsv1.CustomResourceDefinition, _ error) {
	path := filepath.Join(root(), "bin", name)
	if name == Causeway {
		path = filepath.Join(root(), name)
	}
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("%w: run `make assets` first", err)
	}
	if name == Causeway || name == MCS {
		options := envtest.CRDInstallOptions{Paths: []string{path}}
		err := envtest.ReadCRDFiles(&options)
		return options.CRDs, err
	}
	manifest, err := os.ReadFile(path) //nolint:gosec // named by a constant of this package
	if err != nil {
		return nil, err
	}
	if manifest, err = testcrd.Shrink(manifest); err != nil {
		return nil, fmt.Errorf("reading %s: %w", name, err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(manifest)); decoder.More(); {
		crd := &apiextensionsv1.CustomResourceDefinition{}
		if err := decoder.Decode(crd); err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
		crds = append(crds, crd)
	}
	return crds, nil
}
