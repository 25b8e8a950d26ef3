package docs_test

import (
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// skipped is build output, and the files that name pages of other trees than this one.
var skipped = []string{".git", "bin", "out", "e2e/internal/compat/testdata", "docs/links_test.go"}

// sourceExtensions are those of files that may name a page. The Makefile and .ci/run have none.
var sourceExtensions = []string{"", ".go", ".json", ".md", ".mk", ".proto", ".sh", ".tpl", ".txt", ".yaml", ".yml"}

var (
	webAddress  = regexp.MustCompile(`https?://\S+`)
	namedPage   = regexp.MustCompile(`\bdocs/[\w./-]+\.md(?:#[\w-]+)?`)
	makeRule    = regexp.MustCompile(`(?m)^([\w-]+(?: [\w-]+)*):(?:[^=]|$)`)
	makeCommand = regexp.MustCompile(`(?:^|[;&|(])\s*(?:\$ )?(?:\w+=\S* )*make((?: [^\s;&|)#'"]+)+)`)
	makeTarget  = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
	testFunc    = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
	namedTest   = regexp.MustCompile("`((?:Test|Fuzz)[A-Z]\\w*)[`/]")
)

// repository is a source tree, with its Markdown parsed. Paths are relative to its root.
type repository struct {
	files   fs.FS
	sources map[string]string
	pages   map[string]*page
}

func readRepository(files fs.FS) (*repository, error) {
	r := &repository{files: files, sources: map[string]string{}, pages: map[string]*page{}}
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		skip := slices.Contains(skipped, name)
		switch {
		case err != nil:
			return err
		case skip && entry.IsDir():
			return fs.SkipDir
		case skip || !entry.Type().IsRegular() || !slices.Contains(sourceExtensions, path.Ext(name)):
			return nil
		}
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		r.sources[name] = string(data)
		if path.Ext(name) == ".md" {
			r.pages[name], err = parsePage(data)
		}
		return err
	})
	return r, err
}

// faults returns the findings of all checks, sorted.
func (r *repository) faults() []string {
	all := slices.Concat(r.brokenLinks(), r.missingPages(), r.unreachablePages(), r.unknownTargets(), r.unknownTests())
	slices.Sort(all)
	return slices.Compact(all)
}

// resolve returns the path that a link in the file from leads to, or "" if it leads to another site.
func (r *repository) resolve(from, link string) (string, error) {
	u, err := url.Parse(link)
	if err != nil {
		return "", err
	}
	var target string
	switch {
	case u.Scheme != "" || u.Host != "":
		return "", nil
	case u.Path == "":
		target = from
	case path.IsAbs(u.Path):
		target = path.Join(".", u.Path)
	default:
		target = path.Join(path.Dir(from), u.Path)
	}
	if _, err := fs.Stat(r.files, target); err != nil {
		return "", fmt.Errorf("there is no %s", target)
	}
	if readme := path.Join(target, "README.md"); r.pages[readme] != nil {
		target = readme
	}
	if p := r.pages[target]; p != nil && u.Fragment != "" && !p.anchors[u.Fragment] {
		return target, fmt.Errorf("%s has no such heading", target)
	}
	return target, nil
}

func (r *repository) brokenLinks() (faults []string) {
	for name, p := range r.pages {
		for _, link := range p.links {
			if _, err := r.resolve(name, link); err != nil {
				faults = append(faults, fmt.Sprintf("%s: links to %s: %v", name, link, err))
			}
		}
	}
	return faults
}

// missingPages checks the pages that comments, messages and help texts name by their path.
func (r *repository) missingPages() (faults []string) {
	for name, source := range r.sources {
		for _, named := range namedPage.FindAllString(webAddress.ReplaceAllString(source, ""), -1) {
			if _, err := r.resolve(name, "/"+named); err != nil {
				faults = append(faults, fmt.Sprintf("%s: names %s: %v", name, named, err))
			}
		}
	}
	return faults
}

// unreachablePages follows links from README.md. A link to a directory without a README
// reaches the pages that its listing shows. Notes on test data need no link.
func (r *repository) unreachablePages() (faults []string) {
	reached := map[string]bool{}
	var visit func(target string)
	visit = func(target string) {
		for name, p := range r.pages {
			if reached[name] || name != target && path.Dir(name) != target {
				continue
			}
			reached[name] = true
			for _, link := range p.links {
				next, _ := r.resolve(name, link) // brokenLinks reports the error
				visit(next)
			}
		}
	}
	visit("README.md")
	for name := range r.pages {
		if !reached[name] && !slices.Contains(strings.Split(name, "/"), "testdata") {
			faults = append(faults, name+": no chain of links leads here from README.md")
		}
	}
	return faults
}

func (r *repository) unknownTargets() (faults []string) {
	var known []string
	for _, rule := range makeRule.FindAllStringSubmatch(r.sources["Makefile"]+r.sources["hack/bench.mk"], -1) {
		known = append(known, strings.Fields(rule[1])...)
	}
	for name, p := range r.pages {
		for _, line := range p.code {
			for _, target := range makeTargets(line) {
				if !slices.Contains(known, target) {
					faults = append(faults, fmt.Sprintf("%s: the Makefile has no target %s", name, target))
				}
			}
		}
	}
	return faults
}

// unknownTests checks the tests that pages name as the proof of a statement.
func (r *repository) unknownTests() (faults []string) {
	known := map[string]bool{}
	for name, source := range r.sources {
		if strings.HasSuffix(name, "_test.go") {
			for _, f := range testFunc.FindAllStringSubmatch(source, -1) {
				known[f[1]] = true
			}
		}
	}
	for name := range r.pages {
		for _, named := range namedTest.FindAllStringSubmatch(r.sources[name], -1) {
			if !known[named[1]] {
				faults = append(faults, fmt.Sprintf("%s: there is no test %s", name, named[1]))
			}
		}
	}
	return faults
}

// makeTargets returns the targets of the make commands in a line of shell. Flags,
// variables and patterns such as bench-* are not targets.
func makeTargets(line string) (targets []string) {
	for _, command := range makeCommand.FindAllStringSubmatch(line, -1) {
		for word := range strings.FieldsSeq(command[1]) {
			if makeTarget.MatchString(word) {
				targets = append(targets, word)
			}
		}
	}
	return targets
}
