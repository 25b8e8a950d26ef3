//go:build compat

package compat_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// facts are named values that a later version must keep: a flag's type, a stored field's value.
type facts map[string]string

// lost lists the facts of was that now lacks or has changed.
func lost(was, now facts) []string {
	if len(was) == 0 {
		return []string{"nothing was found in the release to compare with"}
	}
	var breaks []string
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if value, ok := now[name]; !ok {
			breaks = append(breaks, name+" is gone")
		} else if value != was[name] {
			breaks = append(breaks, fmt.Sprintf("%s was %q, is %q", name, was[name], value))
		}
	}
	return breaks
}

// factsOf has a fact for each leaf of v, named by the path to it. Unlike JSON it takes
// maps with struct keys and fields that are tagged "-".
func factsOf[T any](v T) facts {
	f := facts{}
	f.add("", reflect.ValueOf(v))
	return f
}

// include adds the facts of v under a name.
func include[T any](f facts, name string, v T) { f.add(name, reflect.ValueOf(v)) }

func (f facts) add(path string, v reflect.Value) {
	if !v.IsValid() {
		return
	}
	switch leaf := v.Interface().(type) {
	case time.Time:
		f[path] = leaf.UTC().Format(time.RFC3339Nano)
		return
	case *access.Rules: // it has no exported field, and prints as addresses
		include(f, path+".Policies", leaf.Policies())
		include(f, path+".DefaultDeny", leaf.DefaultDeny())
		return
	case []byte:
		f[path] = fmt.Sprintf("sha256:%x", sha256.Sum256(leaf))
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		f.add(path, v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			f.add(fmt.Sprintf("%s[%d]", path, i), v.Index(i))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			f.add(path+"["+keyName(key)+"]", value)
		}
	case reflect.Struct:
		f.addFields(path, v)
	default:
		f[path] = fmt.Sprint(v)
	}
}

func (f facts) addFields(path string, v reflect.Value) {
	opaque := true
	for field, value := range v.Fields() {
		if field.IsExported() {
			opaque = false
			f.add(strings.TrimSuffix(path+"."+field.Name, ".CallSettings"), value) // releases had its fields in its place
		}
	}
	if opaque { // such as a netip.Addr
		f[path] = fmt.Sprint(v)
	}
}

// keyName leaves out the zero fields of a struct, so that a new field renames no key.
func keyName(key reflect.Value) string {
	if key.Kind() != reflect.Struct {
		return fmt.Sprint(key)
	}
	var parts []string
	for field, value := range key.Fields() {
		if !field.IsExported() {
			return fmt.Sprint(key)
		}
		if !value.IsZero() {
			parts = append(parts, keyName(value))
		}
	}
	return strings.Join(parts, "/")
}

func TestFactsAllowNewFieldsAndCatchLostValues(t *testing.T) {
	type oldKey struct{ Name string }
	type oldValue struct{ Ports []int }
	type newKey struct{ Name, Protocol string }
	type newValue struct {
		Ports    []int
		Affinity bool
	}
	was := factsOf(map[oldKey]*oldValue{{"web"}: {[]int{80, 443}}})
	wantBreaks(t, lost(was, factsOf(map[newKey]newValue{{Name: "web"}: {[]int{80, 443}, true}})))
	wantBreaks(t, lost(was, factsOf(map[newKey]newValue{{Name: "web"}: {Ports: []int{81}}})), `[web].Ports[0] was "80", is "81"`, "[web].Ports[1] is gone")
	wantBreaks(t, lost(nil, was), "nothing was found")
}
