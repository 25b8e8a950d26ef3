//go:build compat

package compat_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
)

// nearData is sessionData with what e2e/mesh/record_near_test.go adds.
func nearData() []stored {
	data := sessionData()
	for i, s := range data {
		var more []string
		switch s.name {
		case "store", "backup", "known":
			more = []string{
				".Policies[*.Near[0].Name=web-22", ".Policies[*.Near[1].Name=web-23", ".DrillRuns[*.Findings[*.After=?",
				".Policies[*.HTTP.Session.Secure=true", ".Policies[*.HTTP.Session.SameSite=None", ".Policies[*.HTTP.Session.Partitioned=true",
			}
		case "table":
			const session = ".Routes[shop/web-27/80].HTTP.Session"
			more = []string{session + ".Secure=true", session + ".SameSite=None", session + ".Partitioned=true"}
		case "specs":
			more = []string{".Policies[shop/web-27].Near[1]=shop/web-23", ".Policies[shop/web-27]*.HTTP.Session.SameSite=None"}
		}
		data[i].holds = slices.Concat(s.holds, more)
	}
	return append(data,
		stored{"labelled", openLabelled, []string{".ServiceImport[*[owner]=platform", ".Service[*[cost-center]=4711", ".EndpointSlice[*[owner]=platform"}},
		stored{"rebooted", openRebooted, []string{".Routes[", ".Served["}},
	)
}

// openLabelled lists the labels that the operator takes for its own, and so removes when the setting changes.
func openLabelled(t *testing.T, dir string) facts {
	f := facts{}
	for _, o := range objects(t, dir, "labelled.json") {
		include(f, "."+o.GetKind()+"["+o.GetName()+"]", tenantlabels.On(&o))
	}
	return f
}

// openRebooted loads the kept table beside the record of the boot in which it was saved. That boot is over.
func openRebooted(t *testing.T, dir string) facts {
	return tableOf(recordedCluster, recordedDomain)(t, filepath.Join(dir, "rebooted"))
}
