//go:build compat

package compat_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// strictData is nearData with a Strict cookie, the members' protocol level, and the mark of a standby that has failed a drill.
func strictData() []stored {
	data := nearData()
	for i, s := range data {
		var more []string
		switch s.name {
		case "store", "backup", "known":
			more = []string{".Policies[*.HTTP.Session.SameSite=Strict", ".Members[us-east].Level=10"}
		case "table":
			more = []string{".Routes[shop/web-28/80].HTTP.Session.SameSite=Strict"}
		}
		data[i].holds = slices.Concat(s.holds, more)
	}
	return append(data, stored{"marks", openMarks, []string{".Drills[broken].StandbyFailed=true", ".Drills[sound].StandbyFailed=false"}})
}

// promotedRoutedData is bypassedRoutedData with the annotation that `causewayctl promote` writes.
func promotedRoutedData() []stored {
	return append(bypassedRoutedData(), stored{"marks", openMarks, []string{".Policies[shop/checkout].Promoted=2=us-west"}})
}

// keptLabels is how release 0.10.0 keeps a residency rule whose labelled export has gone.
func keptLabels() []string {
	const at = ".Exports[shop/personal][0].KeptLabels[0]"
	return []string{at + ".Cluster=us-east", at + ".Order=?", at + ".Labels[data]=personal"}
}

// keptCopy is how later releases keep it.
func keptCopy() []string {
	const at = ".SharedAccess[shop/personal]*.Residencies[0]"
	return []string{at + ".Source.Name=personal-data", at + ".Labelled=us-east", at + ".LabelledOrder=?", at + ".Labels[data]=personal"}
}

// sharedData is what e2e/mesh/record_shared_test.go records. keptByLabels is keptLabels or keptCopy.
func sharedData(keptByLabels []string) []stored {
	const ledger, primary = ".SharedAccess[shop/ledger]", ".Exports[shop/primary]*"
	state := slices.Concat(checksAt(".Exports[shop/", "][0].Properties.Check"), keptByLabels, []string{
		ledger + "[0].Policies[0].Allow[0].Callers[0].ServiceAccount=web", ledger + "[0].Policies[0].Allow[1].Regions[0]=us-east", ledger + "[0].Policies[0].CallerHeader=true",
		ledger + "[1].Kept[0].Owners[0]=us-east", ledger + "[1].Kept[0].Policies[0].Name=ledger",
		".SharedAccess[shop/lifted][0].Lifted=true", ".SharedAccess[shop/oversized][0].TooLarge=true", ".SharedAccess[shop/oversized][1].Kept[0].Owners[0]=eu-west",
		".Exports[shop/ledger][0].Audience.Shares=true", ".Exports[shop/ledger][1].Audience.RulesOf[0]=us-east", ".Exports[shop/isolated][0].Audience.Isolated=true",

		".Exports[shop/personal][0].Cluster=us-west",

		".Exports[shop/volume][0].Properties.Storage=Claims", ".Exports[shop/volume][0].Properties.Standby=false",
		".Exports[shop/volume][1].Properties.Storage=Claims", ".Exports[shop/volume][1].Properties.Standby=true", ".Exports[shop/ledger][1].Properties.Storage=None",

		".Policies[*.Reset[0]=http.timeout", ".Policies[*.Reset[1]=order", ".Policies[*.Reset[0]=degraded", ".Policies[*.Reset[1]=near", ".Policies[*.Reset[0]=failback",

		primary + ".Properties.HasPrimaryCheck=true", primary + ".Fence.Lacks=Primary", primary + ".Fence.Answer=?", ".Exports[shop/first][0].Fence.Promotion=1",
	})
	primaryCheck := func(at string) []string {
		return []string{at + ".Primary=true", at + ".PodPort=8008", at + ".Path=/primary"}
	}
	return []stored{
		{"store", openBuiltinStore, state},
		{"backup", openBuiltinBackup, state},
		{"member", openMember, state},
		{"table", tableOf(recordedMember, ownDomain(recordedMember)), slices.Concat(checksAt(".Served[shop/", "/80].Check"), primaryCheck(".Served[shop/primary/80].PrimaryCheck"), []string{
			".Served[shop/leaving/80].Terminating[0]=?", ".Served[shop/postgres/80].ServiceAddress=?", ".Access[shop/ledger].Policies[0].Name=ledger",
		})},
		{"checks", openChecks, slices.Concat(checksAt(".Checks[", "][health-check]"), primaryCheck(".Checks[primary][primary-check]"))},
		{"marks", openMarks, []string{
			".Policies[shop/by-field].Reset=[http.timeout order]", ".Policies[shop/by-annotation].Reset=[degraded near]",
			".Policies[shop/by-default].Reset=[failback]", ".Policies[shop/by-default].RefusedUndo=7",
		}},
		{"renewed", openRenewed, []string{".Listed=1", ".TrustedUntil[1]="}},
	}
}

// checksAt are the facts of the recorded health checks. The path of each check is its service's name between before and after.
func checksAt(before, after string) []string {
	at := func(service string) string { return before + service + after }
	return []string{
		at("postgres") + ".Protocol=PostgreSQL", at("mysql") + ".Protocol=MySQL", at("redis") + ".Protocol=Redis",
		at("tcp") + ".Protocol=TCP", at("tcp") + `.Send=stats\r\n`, at("tcp") + `.Expect=END\x0d`, at("pod-port") + ".PodPort=8008",
	}
}

// openChecks parses the health checks and primary checks in the annotations of the member's exports. Each Service has only port 80.
func openChecks(t *testing.T, dir string) facts {
	f := facts{}
	for _, o := range objects(t, dir, "exports.json") {
		for _, settings := range []federation.HealthCheckSettings{{}, {Primary: true}} {
			for name, value := range settings.All() {
				*value = o.GetAnnotations()[api.GroupName+"/"+name]
			}
			if settings.IsSet() {
				check, _, err := settings.Parse([]federation.ExportedPort{{Name: "http", Port: 80, Protocol: federation.TCP}})
				must(t, err)
				include(f, ".Checks["+o.GetName()+"]["+check.Name()+"]", check)
			}
		}
	}
	return f
}

// openMarks reads the resets that the operator finds in each policy, and the marks that Causeway has left on policies and drills.
func openMarks(t *testing.T, dir string) facts {
	f := facts{}
	for _, o := range objects(t, dir, "resources.json") {
		switch o.GetKind() {
		case "RoutingPolicy":
			p, at := typed[api.RoutingPolicy](t, o), ".Policies["+o.GetNamespace()+"/"+o.GetName()+"]"
			wanted, err := policy.Wanted(recordedFounder, &p)
			must(t, err)
			f[at+".Reset"] = fmt.Sprint(wanted.Reset) // as one text, because a further reset would count as an addition, and pass
			include(f, at+".Promoted", p.Annotations[api.AnnotationPromoted])
			include(f, at+".RefusedUndo", p.Status.RefusedUndo)
		case "FailoverDrill":
			readings := typed[api.FailoverDrill](t, o).Status.Readings
			include(f, ".Drills["+o.GetName()+"].StandbyFailed", slices.ContainsFunc(readings, func(r api.DrillReading) bool { return r.StandbyFailed }))
		}
	}
	return f
}

// openRenewed returns when each of the founder's roots ends that the member trusts. Its MeshFederation lists only the root from before the renewal.
func openRenewed(t *testing.T, dir string) facts {
	kube, owner := restoreCluster(t, dir, recordedMember)
	ends := map[string]bool{}
	for _, root := range rotation.Certificates(settingsOf(t, kube, owner).Bundles[ownDomain(recordedFounder)]) {
		ends[root.NotAfter.UTC().Format(time.RFC3339)] = true
	}
	f := facts{}
	include(f, ".Listed", len(rotation.Certificates([]byte(owner.Spec.TrustBundles[0].PEM))))
	include(f, ".TrustedUntil", slices.Sorted(maps.Keys(ends)))
	return f
}
