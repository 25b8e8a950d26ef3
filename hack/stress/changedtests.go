//go:build linux

package main

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// declaration is a function, method, type, variable or constant of a test file.
type declaration struct {
	names []string
	text  string
	// uses has the identifiers in it. Names are not resolved, so that a test is rather taken than missed.
	uses map[string]bool
}

// changedTests names the tests of a package that differ from a commit, or that use something in a test file that does.
func changedTests(ctx context.Context, p *goPackage, base string) ([]string, error) {
	var before, now []declaration
	for _, name := range p.testFiles() {
		path := filepath.Join(p.Dir, name)
		source, err := os.ReadFile(path) //nolint:gosec // a file of the repository
		if err != nil {
			return nil, err
		}
		old, _ := exec.CommandContext(ctx, "git", "show", "--end-of-options", base+":./"+path).Output() //nolint:gosec // a new file has no old text
		before, now = append(before, declarations(old)...), append(now, declarations(source)...)
	}
	return testsReached(before, now), nil
}

// testsReached names the tests in now from which a declaration can be reached that before lacks.
func testsReached(before, now []declaration) (tests []string) {
	var touched []string
	for _, d := range now {
		if !slices.ContainsFunc(before, func(old declaration) bool { return old.text == d.text }) {
			touched = append(touched, d.names...)
		}
	}
	for i := 0; i < len(touched); i++ {
		for _, d := range now {
			if d.uses[touched[i]] && !slices.Contains(touched, d.names[0]) {
				touched = append(touched, d.names...)
			}
		}
	}
	all := slices.Contains(touched, "TestMain")
	for _, d := range now {
		if name := d.names[0]; name != "TestMain" && (strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz")) && (all || slices.Contains(touched, name)) {
			tests = append(tests, name)
		}
	}
	return tests
}

// declarations returns none for a file with a syntax error, which the build then reports.
func declarations(source []byte) (all []declaration) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil
	}
	add := func(node ast.Node, names ...*ast.Ident) {
		d := declaration{text: string(source[node.Pos()-file.FileStart : node.End()-file.FileStart]), uses: map[string]bool{}}
		for _, name := range names {
			d.names = append(d.names, name.Name)
		}
		for n := range ast.Preorder(node) {
			if id, ok := n.(*ast.Ident); ok && id.Name != "_" {
				d.uses[id.Name] = true
			}
		}
		all = append(all, d)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(n, n.Name)
		case *ast.TypeSpec:
			add(n, n.Name)
		case *ast.ValueSpec:
			add(n, n.Names...)
		default:
			return true
		}
		return false
	})
	return all
}
