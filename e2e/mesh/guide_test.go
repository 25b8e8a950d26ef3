package mesh_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// TestGuide follows docs/guide on the demo's clusters as a reader does: it runs the shell blocks in
// order, and compares what they print with what the pages show. The API server validates the
// objects that the guide and the README show.
func TestGuide(t *testing.T) {
	besideOthers(t)
	r := newReader(t, newScene(t))
	for _, page := range guide.Pages() {
		if !t.Run(page.File, func(t *testing.T) { r.follow(t, page) }) {
			return // the page has not undone its changes
		}
	}
	t.Run("README.md", func(t *testing.T) {
		for _, b := range r.blocks(t, "README.md") {
			if b.Language == guide.YAML {
				r.validate(t, b)
			}
		}
	})
}

// reader is a terminal in a clone in which `make demo` runs.
type reader struct {
	*scene
	root     string // the repository
	dir      string // stands in for it, and takes the files that commands write
	terminal guide.Reader
}

func newReader(t *testing.T, s *scene) *reader {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	r := &reader{scene: s, root: root, dir: t.TempDir()}
	r.terminal = guide.Reader{Dir: r.dir, Timeout: 3 * time.Minute, Env: []string{"HOME=" + r.dir, "PATH=" + os.Getenv("PATH")}, Start: s.world.Clusters["eu-west"].Site.Start}
	for name, target := range map[string]string{"bin": s.bin, "config": filepath.Join(root, "config")} {
		if err := os.Symlink(target, filepath.Join(r.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	// The demo's own kubeconfig names the host's loopback, which this process cannot reach.
	var rules clientcmd.ClientConfigLoadingRules
	for _, name := range []string{"us-east", "us-west", "eu-west"} {
		path, err := s.world.Clusters[name].Kubeconfig(testbed.Admin())
		if err != nil {
			t.Fatal(err)
		}
		rules.Precedence = append(rules.Precedence, path)
	}
	merged, err := rules.Load()
	if err != nil {
		t.Fatal(err)
	}
	if err := clientcmd.WriteToFile(*merged, filepath.Join(r.dir, "out", "demo", "kubeconfig")); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *reader) blocks(t *testing.T, path string) []guide.Block {
	t.Helper()
	blocks, err := guide.Read(filepath.Join(r.root, path))
	if err != nil {
		t.Fatal(err)
	}
	return blocks
}

func (r *reader) follow(t *testing.T, page guide.Page) {
	for _, b := range r.blocks(t, filepath.Join(guide.Dir, page.File)) {
		switch {
		case b.Language == guide.YAML:
			r.validate(t, b)
		case b.Language != guide.Shell || !page.RunsOnDemo(b.Section):
		default:
			r.run(t, b)
		}
	}
}

func (r *reader) validate(t *testing.T, b guide.Block) {
	t.Helper()
	_, err := r.world.Clusters["eu-west"].Kubectl(t.Context(), strings.NewReader(b.Text), "apply", "--dry-run=server", "-f", "-")
	if err != nil {
		t.Errorf("line %d: %v", b.Line, err)
	}
}

func (r *reader) run(t *testing.T, b guide.Block) {
	t.Helper()
	began := time.Now()
	printed, err := r.terminal.Run(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("line %d, %.1f s:\n%s\n%s", b.Line, time.Since(began).Seconds(), b.Text, printed)
}
