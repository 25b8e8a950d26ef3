package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const apiPage = "reference/api.md"

// The tests read the source, because an http.ServeMux cannot list its routes.
var (
	// registeredRoute matches a pattern that is given to a mux, and a route value of adminapi.
	registeredRoute = regexp.MustCompile(`\.Handle(?:Func)?\("([^"]+)"|\broute\{http\.Method(\w+), "([^"]+)"`)
	documentedRoute = regexp.MustCompile("`((?:GET|HEAD|POST|PUT|PATCH|DELETE) /[^`]*)`")
	jsonField       = regexp.MustCompile(`json:"(\w+)`)
)

func TestAPIPageHasExactlyTheOperatorsRoutes(t *testing.T) {
	var registered, documented []string
	for _, m := range matchesInPackages(t, registeredRoute, "cmd/causeway-operator", "federation/adminapi", "federation/adminapi/console") {
		route := m[1]
		if route == "" {
			route = strings.ToUpper(m[2]) + " " + m[3]
		}
		registered = append(registered, route)
	}
	for _, m := range documentedRoute.FindAllStringSubmatch(readText(t, apiPage), -1) {
		documented = append(documented, m[1])
	}
	for _, route := range registered {
		if !slices.Contains(documented, route) {
			t.Errorf("%s lacks the route `%s`", apiPage, route)
		}
	}
	for _, route := range documented {
		if !slices.Contains(registered, route) {
			t.Errorf("%s has the route `%s`, which the operator does not register", apiPage, route)
		}
	}
}

// A field counts as documented if the page names it anywhere.
func TestAPIPageNamesEveryField(t *testing.T) {
	page := strings.ReplaceAll(readText(t, apiPage), "[]`", "`")
	for _, m := range matchesInPackages(t, jsonField, "federation/explain", "federation/adminapi/console") {
		if !strings.Contains(page, "`"+m[1]+"`") {
			t.Errorf("%s lacks the field `%s`", apiPage, m[1])
		}
	}
}

// matchesInPackages searches all but the tests. A package without a match has moved, or has changed its style.
func matchesInPackages(t *testing.T, pattern *regexp.Regexp, dirs ...string) (all [][]string) {
	t.Helper()
	for _, dir := range dirs {
		files, err := filepath.Glob(filepath.Join("..", dir, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		before := len(all)
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				all = append(all, pattern.FindAllStringSubmatch(readText(t, file), -1)...)
			}
		}
		if len(all) == before {
			t.Fatalf("nothing in %s matches %s", dir, pattern)
		}
	}
	return all
}

func readText(t *testing.T, file string) string {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
