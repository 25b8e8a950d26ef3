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
)

// guideStory follows the guide in the order of its index, in one terminal and on one set of clusters.
func guideStory(t *testing.T) {
	clone, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	reader := &manual.Reader{Dir: t.TempDir(), Timeout: 10 * time.Minute, Env: append(os.Environ(), readersSettings()...), Start: (*exec.Cmd).Start}
	if err := os.Symlink(filepath.Join(clone, "config"), filepath.Join(reader.Dir, "config")); err != nil {
		t.Fatal(err)
	}
	chapters := []chapter{{"TheClustersHaveOnlyCertManager", func(t *testing.T) {
		ctx := within(t, 10*time.Minute)
		inEveryCluster(t, func(cluster string) error {
			err := emptied(ctx, cluster)
			_, deleted := lab.Kubectl(ctx, cluster, "delete", "namespace", "shop", "--request-timeout=0")
			return errors.Join(err, deleted)
		})
	}}}
	for _, page := range manual.Pages() {
		if !page.Aside {
			chapters = append(chapters, chapter{page.File, func(t *testing.T) { follow(t, reader, page) }})
		}
	}
	playStory(t, chapters...)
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
