//go:build compat

package compat_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/observe/page"
)

func TestMetrics(t *testing.T) {
	reportUnlisted(t, lost(metricFacts(t, latest(t).tree), metricFacts(t, today)))
}

var (
	metricTable = regexp.MustCompile(`(?s)<!-- metrics of (\S+) -->(.*?)<!-- end -->`)
	metricRow   = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|([^|]*)\\|")
	metricLabel = regexp.MustCompile(`\w+`)
)

// metricFacts are each binary's metrics and their labels, from the tables in a tree's docs
// that e2e/observe/page generates from the registries.
func metricFacts(t *testing.T, tree string) facts {
	t.Helper()
	f, docs := facts{}, filepath.Join(tree, "docs")
	must(t, fs.WalkDir(os.DirFS(docs), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		for _, table := range metricTable.FindAllStringSubmatch(string(read(t, docs, path)), -1) {
			for _, row := range metricRow.FindAllStringSubmatch(table[2], -1) {
				name := table[1] + ": " + row[1]
				f[name] = "metric"
				for _, label := range metricLabel.FindAllString(row[2], -1) {
					f[name+"{"+label+"}"] = "label"
				}
			}
		}
		return nil
	}))
	return f
}

func TestMetricBreaksAreCaught(t *testing.T) {
	of := func(metrics ...page.Metric) facts {
		return metricFacts(t, tree(t, map[string]string{"docs/reference/metrics.md": "<!-- metrics of gateway -->\n" + page.Table(metrics) + "<!-- end -->"}))
	}
	dials := page.Metric{Name: "dials_total", Labels: []string{"cluster", "outcome"}}
	was := of(dials)
	wantBreaks(t, lost(was, of(page.Metric{Name: "bytes_total"}, dials)))
	wantBreaks(t, lost(was, of(page.Metric{Name: dials.Name, Labels: []string{"cluster"}})), "dials_total{outcome} is gone")
	wantBreaks(t, lost(was, of(page.Metric{Name: "dialed_total"})), "dials_total is gone", "{cluster} is gone", "{outcome} is gone")
}
