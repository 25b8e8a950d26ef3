//go:build compat

package compat_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestChartValues(t *testing.T) {
	reportUnlisted(t, chartBreaks(t, latest(t).tree, today))
}

// chartBreaks are the values that are gone, retyped, narrowed or have another default. A newly required
// value is a break even with a default: `helm upgrade --reuse-values` does not read new defaults.
func chartBreaks(t *testing.T, was, now string) []string {
	t.Helper()
	values := func(tree string) facts {
		f := facts{}
		f.addDefaults("values", parse(t, read(t, tree, "config/chart/values.yaml")))
		return f
	}
	valuesSchema := func(tree string) schema {
		s := parse(t, read(t, tree, "config/chart/values.schema.json"))
		return as[schema](resolve(t, s, as[schema](s["definitions"])))
	}
	return append(lost(values(was), values(now)), narrowed("values", valuesSchema(was), valuesSchema(now))...)
}

func (f facts) addDefaults(path string, values map[string]any) {
	for name, value := range values {
		if inner, ok := value.(map[string]any); ok {
			f[path+"."+name] = "map"
			f.addDefaults(path+"."+name, inner)
		} else {
			f[path+"."+name] = fmt.Sprintf("%T %[1]v", value)
		}
	}
}

// resolve replaces each $ref in v by its definition.
func resolve(t *testing.T, v any, definitions schema) any {
	t.Helper()
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = resolve(t, v[i], definitions)
		}
	case schema:
		if ref, ok := v["$ref"].(string); ok {
			definition, ok := definitions[strings.TrimPrefix(ref, "#/definitions/")]
			if !ok {
				t.Fatalf("values.schema.json refers to %s, which is not among its definitions", ref)
			}
			return resolve(t, definition, definitions)
		}
		for key := range v {
			v[key] = resolve(t, v[key], definitions)
		}
	}
	return v
}

func TestChartBreaksAreCaught(t *testing.T) {
	with := func(replace ...string) string {
		r := strings.NewReplacer(replace...)
		return tree(t, map[string]string{
			"config/chart/values.yaml":        r.Replace("gateway: {port: 15443, args: [a]}"),
			"config/chart/values.schema.json": r.Replace(`{"definitions": {"p": {"maximum": 65535}}, "properties": {"gateway": {"properties": {"port": {"$ref": "#/definitions/p"}}}}}`),
		})
	}
	was := with()
	wantBreaks(t, chartBreaks(t, was, with("port: 15443", "port: 15443, dns: true")))
	wantBreaks(t, chartBreaks(t, was, with("15443", "443", "[a]", "[a, b]")), "values.gateway.args was", `values.gateway.port was "float64 15443", is "float64 443"`)
	wantBreaks(t, chartBreaks(t, was, with("port:", "listen:")), "values.gateway.port is gone")
	wantBreaks(t, chartBreaks(t, was, with("15443", "https")), "values.gateway.port was")
	wantBreaks(t, chartBreaks(t, was, with("65535", "32767")), "values.gateway.port: maximum")
}
