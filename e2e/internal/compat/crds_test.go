//go:build compat

package compat_test

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCRDs(t *testing.T) {
	reportUnlisted(t, crdBreaks(t, latest(t).tree, today))
}

func crdBreaks(t *testing.T, was, now string) []string {
	t.Helper()
	oldFacts, oldSchemas := crds(t, was)
	newFacts, newSchemas := crds(t, now)
	breaks := lost(oldFacts, newFacts)
	for _, version := range slices.Sorted(maps.Keys(oldSchemas)) {
		if s, ok := newSchemas[version]; ok {
			breaks = append(breaks, narrowed(version+" ", oldSchemas[version], s)...)
		}
	}
	return breaks
}

// crds reads the CRDs that a tree's chart installs: how each is addressed, and the schema of
// each served version.
func crds(t *testing.T, tree string) (facts, map[string]schema) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(tree, "config/chart/crds/*.yaml"))
	must(t, err)
	f, schemas := facts{}, map[string]schema{}
	for _, file := range files {
		spec := as[schema](parse(t, read(t, file))["spec"])
		names := as[schema](spec["names"])
		crd := as[string](names["plural"]) + "." + as[string](spec["group"])
		f[crd+" kind"], f[crd+" scope"] = as[string](names["kind"]), as[string](spec["scope"])
		for _, alias := range slices.Concat(as[[]any](names["shortNames"]), as[[]any](names["categories"])) {
			f[crd+" alias "+as[string](alias)] = "alias"
		}
		for _, v := range as[[]any](spec["versions"]) {
			version := as[schema](v)
			if !as[bool](version["served"]) {
				continue
			}
			name := crd + "/" + as[string](version["name"])
			f[name], schemas[name] = "served", as[schema](as[schema](version["schema"])["openAPIV3Schema"])
			for subresource := range as[schema](version["subresources"]) {
				f[name+"/"+subresource] = "served"
			}
		}
	}
	return f, schemas
}

func TestCRDBreaksAreCaught(t *testing.T) {
	const file = "config/chart/crds/federation.causeway.dev_routingpolicies.yaml"
	with := func(replace ...string) string {
		return tree(t, map[string]string{file: strings.NewReplacer(replace...).Replace(string(read(t, today, file)))})
	}
	was := with()
	wantBreaks(t, crdBreaks(t, was, with(" bake:", " soak:")), ".spec.rollout.bake is gone")
	wantBreaks(t, crdBreaks(t, was, with("- rpol", "- rp", "scope: Namespaced", "scope: Cluster")), "alias rpol is gone", "scope was")
	wantBreaks(t, crdBreaks(t, was, with("served: true", "served: false")), "v1alpha1 is gone", "v1alpha1/status is gone")
}
