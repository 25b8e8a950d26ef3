//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// closeness says how directly a change touches a target. Its value is that group's share of the time.
type closeness int

const (
	importsChanged closeness = 1
	codeChanged    closeness = 3
	testsChanged   closeness = 6
)

// target is some tests of one package.
type target struct {
	// dir is such as "./gateway". An empty run is all its tests.
	dir, run  string
	closeness closeness
}

// goPackage is what `go list -json` says of a package.
type goPackage struct {
	ImportPath, Dir                 string
	Deps, TestImports, XTestImports []string
	TestGoFiles, XTestGoFiles       []string
}

func (p *goPackage) testFiles() []string { return slices.Concat(p.TestGoFiles, p.XTestGoFiles) }

func output(ctx context.Context, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...) //nolint:gosec // go and git
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", name, args[0], err)
	}
	return out, nil
}

// list describes packages, with each Dir relative to the working directory.
func list(ctx context.Context, patterns ...string) (all []goPackage, err error) {
	out, err := output(ctx, "go", append([]string{"list", "-json=ImportPath,Dir,Deps,TestImports,XTestImports,TestGoFiles,XTestGoFiles"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	root, err := os.Getwd()
	for decoder := json.NewDecoder(bytes.NewReader(out)); err == nil && decoder.More(); {
		var p goPackage
		if err = decoder.Decode(&p); err == nil {
			p.Dir, err = filepath.Rel(root, p.Dir)
			all = append(all, p)
		}
	}
	return all, err
}

func findTargets(ctx context.Context, o options) (targets []target, err error) {
	if len(o.packages) > 0 {
		named, err := list(ctx, o.packages...)
		for _, p := range named {
			if len(p.testFiles()) > 0 {
				targets = append(targets, target{"./" + p.Dir, o.run, codeChanged})
			}
		}
		return targets, err
	}
	all, err := list(ctx, "./...")
	if err != nil {
		return nil, err
	}
	files, err := changedFiles(ctx, o.base)
	if err != nil {
		return nil, err
	}
	changed := changedPackages(all, files)
	for _, p := range all {
		found, err := targetsIn(ctx, &p, all, files, changed, o.base)
		switch {
		case err != nil:
			return nil, err
		case slices.Contains(o.among, p.ImportPath):
			targets = append(targets, found...)
		case len(found) > 0 && found[0].closeness > importsChanged:
			fmt.Printf("./%s has changed too, but is no part of `make test`: PACKAGES=./%[1]s JOBS=1 runs it.\n", p.Dir)
		}
	}
	for i := range targets {
		targets[i].run = cmp.Or(o.run, targets[i].run)
	}
	return targets, nil
}

// changedFiles lists the files that differ from a commit, committed or not.
func changedFiles(ctx context.Context, base string) ([]string, error) {
	tracked, err := output(ctx, "git", "diff", "--name-only", "--no-renames", "-z", "--end-of-options", base, "--")
	if err != nil {
		return nil, fmt.Errorf("comparing with %s (BASE= names another commit, and PACKAGES= needs none): %w", base, err)
	}
	untracked, err := output(ctx, "git", "ls-files", "--others", "--exclude-standard", "-z")
	return strings.FieldsFunc(string(tracked)+string(untracked), func(r rune) bool { return r == 0 }), err
}

// changedPackages has the import paths of the packages whose code or data has changed. A file belongs to the nearest package above it.
func changedPackages(all []goPackage, files []string) (changed []string) {
	for _, file := range files {
		for dir := filepath.Dir(file); dir != "." && !strings.HasSuffix(file, "_test.go"); dir = filepath.Dir(dir) {
			if i := slices.IndexFunc(all, func(p goPackage) bool { return p.Dir == dir }); i >= 0 {
				changed = append(changed, all[i].ImportPath)
				break
			}
		}
	}
	return changed
}

// targetsIn returns the touched tests of a package, the closest first.
func targetsIn(ctx context.Context, p *goPackage, all []goPackage, files, changed []string, base string) (targets []target, err error) {
	if len(p.testFiles()) == 0 {
		return nil, nil
	}
	if slices.ContainsFunc(p.testFiles(), func(name string) bool { return slices.Contains(files, filepath.Join(p.Dir, name)) }) {
		tests, err := changedTests(ctx, p, base)
		if err != nil {
			return nil, err
		}
		if len(tests) > 0 {
			targets = append(targets, target{"./" + p.Dir, "^(" + strings.Join(tests, "|") + ")$", testsChanged})
		}
	}
	direct := slices.Concat(p.TestImports, p.XTestImports, []string{p.ImportPath})
	isChanged := func(path string) bool { return slices.Contains(changed, path) }
	switch {
	case isChanged(p.ImportPath):
		targets = append(targets, target{"./" + p.Dir, "", codeChanged})
	case slices.ContainsFunc(all, func(o goPackage) bool {
		return slices.Contains(direct, o.ImportPath) && (isChanged(o.ImportPath) || slices.ContainsFunc(o.Deps, isChanged))
	}):
		targets = append(targets, target{"./" + p.Dir, "", importsChanged})
	}
	return targets, nil
}
