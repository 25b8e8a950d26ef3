//go:build compat

package compat_test

import "slices"

// sessionData is heldData with what e2e/mesh/record_sessions_test.go adds. A test of gateway/pods/picker reads its
// sessions.json, since only the gateway can import what makes cookies.
func sessionData() []stored {
	data := heldData()
	for i, s := range data {
		var more []string
		switch s.name {
		case "store", "backup", "known":
			more = []string{
				".Policies[*.HTTP.Session.Cookie=route", ".Policies[*.HTTP.Session.Header=X-User", ".Policies[*.HTTP.Reads*/search",
				".DrillRuns[*.Findings[*.Check=?", ".Rollouts[*.Warning=?",
			}
		case "table":
			more = []string{".InstanceID=?", ".Routes[shop/web-22/80].HTTP.Session.Cookie=route", ".Routes[shop/web-22/80].HTTP.Reads*shop.v1.Cart", ".Routes[shop/web-23/80].HTTP.Session.Header=X-User"}
		case "specs":
			more = []string{".Policies[shop/web-22]*.HTTP.Session.Cookie=route", ".Policies[shop/web-22]*.HTTP.Reads[3].Prefix=true"}
		case "holds":
			more = []string{".Ended[0].Services[0]=shop/web-24", ".Unserved[us-east][0]"}
		}
		data[i].holds = slices.Concat(s.holds, more)
	}
	return data
}
