//go:build compat

package compat_test

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

func TestCommandJSON(t *testing.T) {
	t.Parallel()
	of := func(t *testing.T, tree string) documents {
		return loadSource(t, tree, "cmd/causewayctl", "cmd/internal/drillreport").outputs().sorted()
	}
	now := of(t, today)
	reportUnlisted(t, lostDocuments(interfaceOf(t, "output", of), now))
}

// outputs are the documents that commands print, by the last word of the command.
func (s source) outputs() documents {
	found := documents{}
	definesCommand := func(f *ast.FuncDecl) bool { return len(s.commands(f)) > 0 }
	for _, f := range s.funcs {
		commands := s.commands(f)
		for code, name := range commands {
			if len(commands) == 1 {
				code = f // which may set RunE later
			}
			if printed := s.documents(s.reach(code, definesCommand)); len(printed) > 0 {
				found[name] = slices.Concat(found[name], printed)
			}
		}
	}
	return found
}

// commands are the names in a function's literals of cobra.Command.
func (s source) commands(f *ast.FuncDecl) map[ast.Node]string {
	names := map[ast.Node]string{}
	for _, literal := range all[*ast.CompositeLit](f) {
		for _, element := range literal.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok {
				if key, ok := field.Key.(*ast.Ident); ok && key.Name == "Use" {
					names[literal], _, _ = strings.Cut(s.text(field.Value), " ")
				}
			}
		}
	}
	return names
}

// program type-checks a main package, after replacements in its text.
func program(t *testing.T, text string, replace ...string) source {
	t.Helper()
	text = "package main\n" + strings.NewReplacer(replace...).Replace(text) + "\nfunc main() {}"
	return loadSource(t, tree(t, map[string]string{"go.mod": "module example.org/m\ngo 1.27", "m/main.go": text}), "m")
}

func TestCommandJSONBreaksAreCaught(t *testing.T) {
	with := func(replace ...string) documents {
		return program(t, `
			type Command struct { Use string; Run func() }
			type flags struct{}
			func (flags) print(any) {}
			type place struct { Region string "json:\"region,omitempty\"" }
			type member struct { place; Ready int "json:\"ready\""; Peers []*member }
			func show() { flags{}.print([]member{}) }
			func status() Command { return Command{Use: "status NAME", Run: show} }
			func undrain() Command { return Command{Use: "undrain", Run: func() { flags{}.print(map[string]bool{"ended": true}) }} }`, replace...).outputs()
	}
	was := with()
	wantBreaks(t, lostDocuments(was, with("member", "cluster", "show", "list", "Ready int", "Zone string; Count int64")))
	wantBreaks(t, lostDocuments(was, with("region,", "area,", "Ready int", "Ready bool")), `status: output[].ready was "integer", is "boolean"`, "status: output[].region is gone")
	wantBreaks(t, lostDocuments(was, with("Run: show", "Run: nil", "ended", "done")), "status is gone", "undrain: output.ended is gone")
}
