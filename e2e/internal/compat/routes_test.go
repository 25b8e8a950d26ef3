//go:build compat

package compat_test

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

func TestAdminRoutes(t *testing.T) {
	t.Parallel()
	for name, dirs := range map[string][]string{
		"operator": {"cmd/causeway-operator", "federation/adminapi"},
		"gateway":  {"gateway/admin"},
	} {
		t.Run(name, func(t *testing.T) {
			of := func(t *testing.T, tree string) documents { return loadSource(t, tree, dirs...).routes(t).sorted() }
			now := of(t, today)
			reportUnlisted(t, lostDocuments(interfaceOf(t, name+"-routes", of), now))
		})
	}
}

// routes are the patterns that are given to an http.ServeMux, with the documents of their handlers.
func (s source) routes(t *testing.T) documents {
	t.Helper()
	found := documents{}
	for _, f := range s.funcs {
		for _, call := range all[*ast.CallExpr](f) {
			if !strings.HasPrefix(s.function(call.Fun), "(*net/http.ServeMux).Handle") || len(call.Args) != 2 {
				continue
			}
			pattern := s.pattern(call.Args[0])
			if pattern == "" {
				t.Fatalf("the route %s is neither a constant nor made from a package's variable: teach source.pattern its form", types.ExprString(call.Args[0]))
			}
			found[pattern] = s.documents(s.reach(call.Args[1], func(*ast.FuncDecl) bool { return false }))
		}
	}
	return found
}

// pattern evaluates a constant, or adminapi's statusRoute.pattern(): the strings in that variable's literal.
func (s source) pattern(e ast.Expr) string {
	if text := s.text(e); text != "" {
		return text
	}
	var parts []string
	variable := s.Uses[all[*ast.Ident](e)[0]]
	for _, file := range s.files {
		for _, spec := range all[*ast.ValueSpec](file) {
			if s.Defs[spec.Names[0]] != variable {
				continue
			}
			for _, literal := range all[*ast.CompositeLit](spec) {
				for _, element := range literal.Elts {
					if field, ok := element.(*ast.KeyValueExpr); ok {
						element = field.Value
					}
					parts = append(parts, strings.Fields(s.text(element))...)
				}
			}
		}
	}
	return strings.Join(parts, " ")
}

func TestRouteBreaksAreCaught(t *testing.T) {
	with := func(replace ...string) documents {
		return program(t, `
			import "net/http"
			type route struct{ method, path string }
			func (r route) pattern() string { return r.method + " " + r.path }
			var planRoute = route{http.MethodPost, "/v1/plan"}
			func writeJSON[T any](http.ResponseWriter, T) {}
			func readJSON[T any]() (request T, ok bool) { return }
			func plan(w http.ResponseWriter, _ *http.Request) { readJSON[struct{ Policy string }](); writeJSON(w, struct{ Moves int }{}) }
			func register(mux *http.ServeMux) {
				mux.Handle("GET /healthz", nil)
				mux.HandleFunc(planRoute.pattern(), plan)
			}`, replace...).routes(t)
	}
	was := with()
	wantBreaks(t, lostDocuments(was, with("planRoute.pattern()", `"POST /v1/plan"`, ", nil)", `, nil); mux.Handle("GET /new", nil)`)))
	wantBreaks(t, lostDocuments(was, with("healthz", "livez", "MethodPost", "MethodPut")), "GET /healthz is gone", "POST /v1/plan is gone")
	wantBreaks(t, lostDocuments(was, with("Moves int", "Moves []int")), `POST /v1/plan: response.Moves was "integer", is "array"`)
	wantBreaks(t, lostDocuments(was, with("Policy string", "Rule string")), "POST /v1/plan: request.Policy is gone")
}
