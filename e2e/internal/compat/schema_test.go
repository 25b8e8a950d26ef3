//go:build compat

package compat_test

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// schema is a JSON Schema or a CRD's OpenAPI schema. It stays untyped so that no keyword is
// overlooked: one that is not known here must not change.
type schema = map[string]any

// as is v if it is a T, and T's zero value otherwise.
func as[T any](v any) T {
	t, _ := v.(T)
	return t
}

func parse(t *testing.T, text []byte) schema {
	t.Helper()
	var s schema
	must(t, yaml.Unmarshal(text, &s))
	return s
}

// narrowed lists where now refuses, drops or reads differently a value that was took.
func narrowed(path string, was, now schema) []string {
	var breaks []string
	keywords := slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(now))
	slices.Sort(keywords)
	for _, keyword := range slices.Compact(keywords) {
		before, after := was[keyword], now[keyword]
		switch {
		case keyword == "properties" && before != nil:
			breaks = append(breaks, narrowedProperties(path, as[schema](before), as[schema](after), as[[]any](was["required"]))...)
		case as[schema](before) != nil && as[schema](after) != nil && (keyword == "items" || keyword == "additionalProperties"):
			breaks = append(breaks, narrowed(path+"[]", as[schema](before), as[schema](after))...)
		case keyword == "required":
			for _, name := range beyond(after, before) {
				breaks = append(breaks, fmt.Sprintf("%s.%v is newly required", path, name))
			}
		case keyword == "x-kubernetes-validations":
			for _, rule := range newRules(was, now) {
				breaks = append(breaks, fmt.Sprintf("%s has a new rule for existing fields: %s", path, rule))
			}
		case !reflect.DeepEqual(before, after) && !widened(keyword, before, after):
			breaks = append(breaks, fmt.Sprintf("%s: %s was %v, is %v", path, keyword, before, after))
		}
	}
	return breaks
}

func narrowedProperties(path string, was, now schema, required []any) []string {
	var breaks []string
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if now[name] == nil {
			breaks = append(breaks, path+"."+name+" is gone")
			continue
		}
		before, after := as[schema](was[name]), maps.Clone(as[schema](now[name]))
		// A first default changes no accepted value if the field was required, or if it only marks a status as not yet written.
		unwritten := name == "status" && reflect.DeepEqual(after["default"], map[string]any{"observedGeneration": -1.0})
		if before["default"] == nil && (unwritten || slices.Contains(required, any(name))) {
			delete(after, "default")
		}
		breaks = append(breaks, narrowed(path+"."+name, before, after)...)
	}
	return breaks
}

// widened says whether a keyword's new value takes all that the old one took; nil is absent.
func widened(keyword string, before, after any) bool {
	switch keyword {
	case "description", "title", "example", "definitions":
		return true
	case "pattern", "uniqueItems":
		return after == nil
	case "enum", "anyOf":
		return after == nil || before != nil && len(beyond(before, after)) == 0
	case "maximum", "maxLength", "maxItems", "maxProperties":
		return after == nil || before != nil && as[float64](after) > as[float64](before)
	case "minimum", "minLength", "minItems", "minProperties":
		return after == nil || before != nil && as[float64](after) < as[float64](before)
	}
	return false
}

// beyond are the elements of one list that another lacks.
func beyond(list, other any) []any {
	return slices.DeleteFunc(slices.Clone(as[[]any](list)), func(a any) bool {
		return slices.ContainsFunc(as[[]any](other), func(b any) bool { return reflect.DeepEqual(a, b) })
	})
}

var ruleField = regexp.MustCompile(`\bself((?:\.\w+)+)`)

// newRules are the CEL rules of now that was lacks, except those that name a new field. Whether
// such a rule takes every old object cannot be told from its text; TestCustomResources tries some.
func newRules(was, now schema) []string {
	rules := func(s schema) (out []string) {
		for _, v := range as[[]any](s["x-kubernetes-validations"]) {
			out = append(out, as[string](as[schema](v)["rule"]))
		}
		return out
	}
	isNew := func(match []string) bool {
		before, after := was, now
		for name := range strings.SplitSeq(match[1][1:], ".") {
			before, after = as[schema](as[schema](before["properties"])[name]), as[schema](as[schema](after["properties"])[name])
			if before == nil {
				return after != nil
			}
		}
		return false
	}
	return slices.DeleteFunc(rules(now), func(rule string) bool {
		// An old rule with a further alternative accepts all that it did. Only ?: binds less tightly than ||.
		kept := func(old string) bool {
			return rule == old || strings.HasPrefix(rule, old+" || ") && !strings.Contains(rule, "?")
		}
		return slices.ContainsFunc(rules(was), kept) || slices.ContainsFunc(ruleField.FindAllStringSubmatch(rule, -1), isNew)
	})
}

func TestSchemaBreaksAreCaught(t *testing.T) {
	const was = `{required: [mode], x-kubernetes-validations: [{rule: has(self.mode), message: old}], properties: {
  mode: {type: string, enum: [A, B], default: A, description: old},
  ports: {type: array, maxItems: 8, items: {type: integer, minimum: 1}}}}`
	for _, c := range []struct {
		name    string
		replace []string
		want    []string
	}{
		{"new field", []string{"ports:", "zone: {type: object, required: [name]}, ports:"}, nil},
		{"new field with a rule", []string{"ports:", "zone: {type: string}, ports:", "has(self.mode)", "has(self.mode) || has(self.zone)"}, nil},
		{"wider", []string{"[A, B]", "[A, B, C]", "8", "9", ", minimum: 1", "", "required: [mode], ", "", "old", "new"}, nil},
		{"removed", []string{"ports:", "port:"}, []string{"spec.ports is gone"}},
		{"retyped", []string{"integer", "string"}, []string{"spec.ports[]: type was integer, is string"}},
		{"required", []string{"[mode]", "[mode, ports]"}, []string{"spec.ports is newly required"}},
		{"fewer choices", []string{"[A, B]", "[A, C]"}, []string{"spec.mode: enum"}},
		{"other default", []string{"default: A", "default: B"}, []string{"spec.mode: default"}},
		{"tighter bounds", []string{"8", "7", "1", "2"}, []string{"spec.ports[]: minimum", "spec.ports: maxItems"}},
		{"new bounds", []string{"type: string", "type: string, maxLength: 9, pattern: A"}, []string{"maxLength", "pattern"}},
		{"new rule", []string{"has(self.mode)", "self.ports.size() > 0"}, []string{"spec has a new rule"}},
		{"further alternative", []string{"has(self.mode)", "has(self.mode) || has(self.ports)"}, nil},
		{"further condition", []string{"has(self.mode)", "has(self.mode) && has(self.ports)"}, []string{"spec has a new rule"}},
		{"unknown keyword", []string{"type: integer", "type: integer, multipleOf: 2"}, []string{"multipleOf"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			now := strings.NewReplacer(c.replace...).Replace(was)
			wantBreaks(t, narrowed("spec", parse(t, []byte(was)), parse(t, []byte(now))), c.want...)
		})
	}
}

func TestAFirstDefaultBreaksUnlessItChangesNoAcceptedValue(t *testing.T) {
	const was = `{required: [by], properties: {by: {}, why: {}, status: {}}}`
	with := func(field, value string) []string {
		now := strings.Replace(was, field+": {}", field+": {default: "+value+"}", 1)
		return narrowed("", parse(t, []byte(was)), parse(t, []byte(now)))
	}
	wantBreaks(t, with("by", "a"))
	wantBreaks(t, with("why", "a"), ".why: default")
	wantBreaks(t, with("status", "{observedGeneration: -1}"))
	wantBreaks(t, with("status", "{observedGeneration: -1, phase: Open}"), ".status: default")
}
