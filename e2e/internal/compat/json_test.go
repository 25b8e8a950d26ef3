//go:build compat

package compat_test

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
)

// documents are the JSON documents of commands or routes, by their name. Each has a fact for the type of every field.
type documents map[string][]facts

// sorted puts the documents of each name into one order, and drops repeated ones.
func (d documents) sorted() documents {
	for name, list := range d {
		slices.SortFunc(list, func(a, b facts) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		d[name] = slices.CompactFunc(list, maps.Equal)
	}
	return d
}

// lostDocuments compares each document of was with the most similar one of its name.
func lostDocuments(was, now documents) (breaks []string) {
	if len(was) == 0 {
		return lost(nil, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if _, ok := now[name]; !ok {
			breaks = append(breaks, name+" is gone")
			continue
		}
		for _, old := range was[name] {
			fewest := []string{"its JSON is gone, or is written by a function that source.documents does not know"}
			for i, current := range now[name] {
				if b := lost(old, current); i == 0 || len(b) < len(fewest) {
					fewest = b
				}
			}
			for _, b := range fewest {
				breaks = append(breaks, name+": "+b)
			}
		}
	}
	return slices.Compact(breaks)
}

// documents returns what some code passes to the functions that write or read JSON.
func (s source) documents(code []ast.Node) (found []facts) {
	add := func(root string, value ast.Expr, typ types.Type) {
		if types.IsInterface(typ) || s.Types[value].IsNil() { // what is only passed on counts where it comes from
			return
		}
		f := facts{}
		f.addJSON(root, typ, nil)
		if literal, ok := value.(*ast.CompositeLit); ok {
			for _, entry := range all[*ast.KeyValueExpr](literal) {
				if key := s.text(entry.Key); key != "" {
					f[root+"."+key] = "key"
				}
			}
		}
		found = append(found, f)
	}
	for _, node := range code {
		for _, call := range all[*ast.CallExpr](node) {
			name := s.function(call.Fun)
			if !strings.HasPrefix(name, "encoding/") {
				name = path.Ext(name)
			}
			switch name {
			case ".print", "encoding/json.MarshalIndent":
				add("output", call.Args[0], s.TypeOf(call.Args[0]))
			case ".writeJSON", ".reply":
				add("response", call.Args[1], s.TypeOf(call.Args[1]))
			case ".with": // of gateway/admin, which takes a function that returns the response
				for _, r := range all[*ast.ReturnStmt](call) {
					add("response", r.Results[0], s.TypeOf(r.Results[0]))
				}
			case ".readJSON":
				add("request", call, s.TypeOf(call).(*types.Tuple).At(0).Type())
			}
		}
	}
	return found
}

// addJSON describes what encoding/json makes of a type. outer are the types that it is a part of.
func (f facts) addJSON(at string, typ types.Type, outer []types.Type) {
	if p, ok := typ.Underlying().(*types.Pointer); ok {
		f.addJSON(at, p.Elem(), outer)
		return
	}
	f[at] = jsonType(typ)
	if f[at] != "array" && f[at] != "object" || slices.ContainsFunc(outer, func(o types.Type) bool { return types.Identical(o, typ) }) {
		return
	}
	outer = append(slices.Clip(outer), typ)
	switch u := typ.Underlying().(type) {
	case *types.Struct:
		f.addJSONFields(at, u, outer)
	case interface{ Elem() types.Type }:
		f.addJSON(at+"[]", u.Elem(), outer)
	}
}

func (f facts) addJSONFields(at string, s *types.Struct, outer []types.Type) {
	for i := range s.NumFields() {
		field, tag := s.Field(i), strings.Split(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		name := at + "." + cmp.Or(tag[0], field.Name())
		switch {
		case field.Embedded() && tag[0] == "":
			f.addJSON(at, field.Type(), outer)
		case !field.Exported() || tag[0] == "-":
		case slices.Contains(tag[1:], "string"):
			f[name] = "string"
		default:
			f.addJSON(name, field.Type(), outer)
		}
	}
}

func jsonType(typ types.Type) string {
	has := func(method string) bool {
		found, _, _ := types.LookupFieldOrMethod(typ, true, nil, method)
		return found != nil
	}
	if has("MarshalJSON") {
		name := types.TypeString(types.Unalias(typ), (*types.Package).Name)
		return "as " + strings.Replace(name, "jsontext.Value", "json.RawMessage", 1) + " writes it" // the second is an alias of the first
	}
	if has("MarshalText") || types.Identical(typ.Underlying(), types.NewSlice(types.Typ[types.Byte])) {
		return "string"
	}
	switch u := typ.Underlying().(type) {
	case *types.Struct, *types.Map:
		return "object"
	case *types.Slice, *types.Array:
		return "array"
	case *types.Basic:
		for info, name := range map[types.BasicInfo]string{types.IsBoolean: "boolean", types.IsInteger: "integer", types.IsFloat: "number", types.IsString: "string"} {
			if u.Info()&info != 0 {
				return name
			}
		}
	}
	return "any"
}
