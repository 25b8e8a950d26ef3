//go:build bench

// Package docsite_test checks the site that `make docs` has built. `make docs-test` runs it.
package docsite_test

import (
	"bytes"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	markdown "github.com/yuin/goldmark/v2/renderer/html"

	"github.com/causeway-mesh/causeway/e2e/internal/browser"
)

const (
	root        = "../../.."
	site        = root + "/out/site"
	screenshots = root + "/out/site-screenshots"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// pages returns the Markdown of each page, by its path in the site.
func pages(t *testing.T) map[string][]byte {
	t.Helper()
	all, docs := map[string][]byte{}, os.DirFS(root+"/docs")
	err := fs.WalkDir(docs, ".", func(path string, entry fs.DirEntry, err error) error {
		if name, ok := strings.CutSuffix(path, ".md"); ok && entry.Type().IsRegular() {
			all[strings.Replace(name, "README", "index", 1)+".html"] = must(fs.ReadFile(docs, path))
		}
		return err
	})
	if err != nil || len(all) == 0 {
		t.Fatalf("found %d pages: %v", len(all), err)
	}
	return all
}

// The two dialects of Markdown differ, above all in lists.
func TestPagesHaveTheSameStructureAsOnGitHub(t *testing.T) {
	article := regexp.MustCompile(`(?s)<article.*</article>`)
	for path, source := range pages(t) {
		var github bytes.Buffer
		root := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
		if err := markdown.New(markdown.WithExtensions(extension.NewTableHTMLRenderer())).Render(&github, source, root); err != nil {
			t.Fatal(err)
		}
		built := string(article.Find(must(os.ReadFile(filepath.Join(site, path)))))
		for _, tag := range []string{"</ol>", "</ul>", "</li>", "</td>", "</pre>", "</code>", "</h2>", "</strong>", "<img"} {
			if got, want := strings.Count(built, tag), strings.Count(github.String(), tag); got != want {
				t.Errorf("%s has %s %d times, and on GitHub %d times", path, tag, got, want)
			}
		}
	}
}

func TestAFaultFailsTheBuild(t *testing.T) {
	for name, c := range map[string]struct{ file, text, want string }{
		"none":                   {"README.md", "[x](#top) [y](../OTHER.md#other)", ""},
		"link":                   {"README.md", "[x](gone.md)", "gone.md"},
		"link to a directory":    {"README.md", "[x](gone/)", "gone/"},
		"image":                  {"README.md", "![x](gone.svg)", "gone.svg"},
		"anchor":                 {"README.md", "[x](#gone)", "#gone"},
		"link out of docs":       {"README.md", "[x](../gone.yaml)", "gone.yaml"},
		"anchor out of docs":     {"README.md", "[x](../OTHER.md#gone)", "#gone"},
		"outside the navigation": {"stray.md", "# Stray", "stray.md"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir+"/hack/docs", os.DirFS(root+"/hack/docs")); err != nil {
				t.Fatal(err)
			}
			const config = "hack/docs/small.yml"
			files := map[string]string{config: "INHERIT: mkdocs.yml\nnav: [README.md]\n", "docs/README.md": "# Top\n", "OTHER.md": "# Other\n"}
			files["docs/"+c.file] += c.text
			os.Mkdir(dir+"/docs", 0o700)
			for file, text := range files {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out, err := exec.CommandContext(t.Context(), root+"/hack/docs/mkdocs.sh", "build", "-f", filepath.Join(dir, config)).CombinedOutput()
			if (err == nil) != (c.want == "") || !strings.Contains(string(out), c.want) {
				t.Errorf("the build ended with %v, want the fault %q:\n%s", err, c.want, out)
			}
		})
	}
}

// faultsOfPage lists broken images, requests to other hosts, and a page that scrolls sideways.
const faultsOfPage = `[
	...[...document.images].filter((i) => !i.naturalWidth).map((i) => 'broken image ' + i.src),
	...performance.getEntriesByType('resource').filter((r) => new URL(r.name).host != location.host).map((r) => 'request to ' + r.name),
	...(document.documentElement.scrollWidth > innerWidth ? ['wider than the window'] : []),
]`

func TestInABrowser(t *testing.T) {
	server := httptest.NewServer(http.FileServer(http.Dir(site)))
	defer server.Close()
	for name, c := range map[string]struct {
		base, searchControl string
		width               int64
	}{
		"desktop": {server.URL, ".md-search__input", browser.Width},
		"phone":   {server.URL, ".md-header__button[for=__search]", 390},
		"file":    {"file://" + must(filepath.Abs(site)), ".md-search__input", browser.Width},
	} {
		t.Run(name, func(t *testing.T) {
			p := browser.New(t)
			p.Resize(t, c.width, browser.Height)
			p.Prefer(t, "light")
			for path, source := range pages(t) {
				// The pages with images, and those at the top.
				if !bytes.Contains(source, []byte("![")) && strings.Contains(path, "/") {
					continue
				}
				p.Load(t, c.base+"/"+path)
				if faults := browser.Eval[[]string](t, p, faultsOfPage); len(faults) > 0 {
					t.Errorf("%s: %q", path, faults)
				}
				if strings.HasPrefix(path, "concepts/") || path == "performance.html" {
					p.Screenshot(t, filepath.Join(screenshots, name, filepath.Base(path)+".png"))
				}
			}
			p.Load(t, c.base+"/concepts/calls.html")
			p.Click(t, c.searchControl)
			checkSearches(t, p, filepath.Join(screenshots, name))
			// The browser resolves no names, so it logs each request to another host as failed.
			if logged := p.Logged(); len(logged) > 0 {
				t.Errorf("the pages have logged %q", logged)
			}
		})
	}
}

// checkSearches expects each query's page among the first three results.
func checkSearches(t *testing.T, p *browser.Page, dir string) {
	t.Helper()
	// Neighbours expect different pages, so that the previous results cannot pass.
	for _, search := range []struct{ query, title string }{
		{"unhealthy", "Leave an unhealthy region"},
		{"SLO", "Recipes"},
		{"outlier detection", "How failures are detected"},
		{"RTO", "Rehearse a failure"},
		{"circuit breaker", "How failures are detected"},
		{"disaster recovery", "Run it in production"},
		{"regionWeights", "Recipes"},
		{"firewall", "Networks and firewalls"},
	} {
		browser.Eval[bool](t, p, `{ const input = document.querySelector('.md-search__input'); input.focus(); input.select(); true }`)
		p.Press(t, search.query)
		const best = ".md-search-result__item:nth-child(-n+3)"
		p.Shows(t, best+" mark", `(?i)\b`+search.query+`\b`)
		p.Shows(t, best+" h1", search.title)
		t.Logf("%s: %s", search.query, p.Text(t, best+" h1"))
		p.Screenshot(t, filepath.Join(dir, "search "+search.query+".png"))
	}
}
