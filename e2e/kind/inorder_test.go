//go:build e2ekind

package kind_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	manual "github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// guideStory follows the README, and then the guide in the order of its index. Each begins with empty clusters.
func guideStory(t *testing.T) {
	if !t.Run("TheReadme", func(t *testing.T) { playStory(t, chapter{"ItsCommandsEndWithAFailover", followReadme}) }) {
		return
	}
	t.Run("ThePages", func(t *testing.T) {
		reader := newReader(t)
		chapters := []chapter{{"TheClustersHaveOnlyCertManager", emptyClusters}}
		for _, page := range manual.Pages() {
			if !page.Aside {
				chapters = append(chapters, chapter{page.File, func(t *testing.T) { follow(t, reader, page) }})
			}
		}
		playStory(t, chapters...)
	})
}

// newReader is one terminal, in a directory that has only the repository's config.
func newReader(t *testing.T) *manual.Reader {
	clone, err := filepath.Abs(root)
	noError(t, err)
	reader := &manual.Reader{Dir: t.TempDir(), Timeout: 10 * time.Minute, Env: append(os.Environ(), readersSettings()...), Start: (*exec.Cmd).Start}
	noError(t, os.Symlink(filepath.Join(clone, "config"), filepath.Join(reader.Dir, "config")))
	return reader
}

func emptyClusters(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		err := emptied(ctx, cluster)
		_, deleted := lab.Kubectl(ctx, cluster, "delete", "namespace", "shop", "--request-timeout=0")
		return errors.Join(err, deleted)
	})
}

// followReadme runs the commands for a user's own clusters, with the lab's images and without load balancers.
func followReadme(t *testing.T) {
	blocks, err := manual.Read(filepath.Join(root, "README.md"))
	noError(t, err)
	blocks = slices.DeleteFunc(blocks, func(b manual.Block) bool { return b.Language != manual.Shell || strings.HasPrefix(b.Text, "make ") })
	if last := blocks[len(blocks)-1]; !strings.HasSuffix(last.Output, backup+"\n") {
		t.Fatalf("the README's commands do not end with an answer of %s:\n%s", backup, last.Text)
	}
	ours := strings.NewReplacer("registry.example.org/causeway", "causeway", "EXPOSE=LoadBalancer", "EXPOSE=NodePort",
		"registry.k8s.io/e2e-test-images/agnhost:2.53", kind.AppImage(), "curlimages/curl:8.11.1", kind.CurlImage())
	emptyClusters(t)
	reader := newReader(t)
	for _, b := range blocks {
		b.Text = ours.Replace(b.Text)
		_, err := reader.Run(t.Context(), b)
		noError(t, err)
	}
	ctl(t, lost, "version --all")
	story.Contains(t, ctl(t, lost, "store accept --federation prod"), "accepted store") // the members' names resolve only inside the clusters
	ctx := within(t, 3*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Kubectl(ctx, cluster, "delete", "namespace", "shop", "--request-timeout=0")
		return err
	})
}

func follow(t *testing.T, reader *manual.Reader, page manual.Page) {
	blocks, err := manual.Read(filepath.Join(root, manual.Dir, page.File))
	if err != nil {
		t.Fatal(err)
	}
	// The pages show the output of the demo, whose author is eu-west.
	ours := strings.NewReplacer("eu-west:shop/", lost+":shop/", "eu-west.checkout   True    eu-west", lost+".checkout True "+lost)
	section := ""
	for _, b := range blocks {
		if b.Language != manual.Shell || page.NotRun[b.Section] != "" {
			continue
		}
		if b.Section != section {
			section = b.Section
			prepare(t, section)
		}
		if b.Output = ours.Replace(b.Output); slices.Contains(page.DemoOutput, section) {
			b.Output = ""
		}
		printed, err := reader.Run(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		story.Contains(t, printed, answers(section)...)
	}
}

// prepare does what a section asks of the reader in words.
func prepare(t *testing.T, section string) {
	ctx := within(t, 10*time.Minute)
	var err error
	switch section {
	case "Call it":
		err = errors.Join(lab.StartCheckout(ctx, lost), lab.StartCheckout(ctx, backup))
	case "Return to three voters":
		err = errors.Join(lab.Destroy(ctx, lost), lab.Rebuild(ctx, lost, successor, bin), emptied(ctx, lost))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// answers are what a section's text says that it prints.
func answers(section string) []string {
	return map[string][]string{"Call it": {lost + "/checkout-"}, "Freeze a region": {backup + "/checkout-"}}[section]
}
