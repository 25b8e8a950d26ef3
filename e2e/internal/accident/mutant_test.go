package accident

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/internal/mutation"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

var tryMutants = flag.Bool("mutants", false, "build each mutant and play its history; without it, only check that the edits still fit")

const (
	root          = "../../../"
	keptResidency = "federation/decide/kept/residency.go"
)

// mutant is production code with one thing broken in it, and the fixed history that must then break a rule.
type mutant struct {
	history string
	rule    Rule
	edits   []mutation.Edit
}

func edit(file, old, replacement string) []mutation.Edit {
	return []mutation.Edit{{File: root + file, Old: old, New: replacement}}
}

// mutantGroups are built and played together. No history relies on the code that another mutant of its group breaks.
func mutantGroups() [][]mutant {
	const (
		keptAccess = "federation/decide/kept/access.go"
		volumes    = "controllers/service/storage/volumes.go"
		protocols  = "controllers/service/storage/protocols.go"
		accessEnds = "switch ends := revoked || "
	)
	savesLate := slices.Concat(edit("federation/policystore/watch.go", "urgent := w.saves != nil && ", "urgent := false && "),
		edit("federation/policystore/view.go", "if !federation.SameMap(was.SharedAccess, st.SharedAccess) {", "if false {"))
	dropsResidency := edit("controllers/traffic/policy/ready.go", "if c.publishResidency(", "if false && c.publishResidency(")
	return [][]mutant{{
		{"the export goes before the AccessPolicy", RefusedCaller, edit(keptAccess, accessEnds, accessEnds+`l.Export == "" || `)},
		{"the author's namespace goes", DeniedRegion, edit(keptResidency, "Lifted: !accident}", "Lifted: true}")},
		{"a refused promotion's cluster becomes an author", SecondCopy,
			edit("controllers/traffic/policy/refusal.go", "case status.RefusedPromotion == nil && ", "case false && ")},
		{"two copies of " + string(HostPath), SecondCopy, edit(volumes, "return !belongsToNode(v.HostPath)", "return false")},
		{"two copies of " + string(NFS), SecondCopy, edit(volumes, "return !v.NFS.ReadOnly", "return false")},
		{"two copies of " + string(InlineCSI), SecondCopy, edit(volumes, "return !ptr.Deref(v.CSI.ReadOnly", "return false && !ptr.Deref(v.CSI.ReadOnly")},
		{"two copies of " + string(Managed), SecondCopy, edit(protocols, "case external && ", "case false && ")},
		{"two copies of " + string(Pooler), SecondCopy, edit(protocols, "5432, ", "")},
		{"a read after a write gets 503", SecondCopy,
			edit("gateway/egress/downstream/request.go", "return r.search.Route.HTTP.Retries == nil && ", "return false && ")},
	}, {
		{"the AccessPolicy goes before the export", RefusedCaller, edit(keptAccess, accessEnds, accessEnds+"!accident || ")},
		{"an export with residency goes", DeniedRegion, edit(keptResidency, ", !speaks || ", ", !speaks && false || ")},
		{"a new copy follows the oldest", SecondCopy, edit("federation/storage.go", "is = !own.Served && ", "is = false && ")},
		{"a rollout adds volumes", SecondCopy, edit("federation/storage.go", "case holder != \"\":\n\t\tis = true", "case holder != \"\":\n\t\tis = holderIsOlder")},
		{"clients bypass a promotion", SecondCopy, edit("controllers/traffic/policy/bypass.go", "case x.Properties.UnboundBypass && ", "case false && ")},
		{"the primary check is empty", SecondCopy, edit("controllers/service/export/endpoints.go", "!asked && ", "(!asked || true) && ")},
	}, {
		{"the owner's namespace goes", RefusedCaller, edit(keptAccess, accessEnds, accessEnds+"l.NamespaceGone || ")},
		{"an order names an unknown region", DeniedRegion, slices.Concat(dropsResidency,
			edit("controllers/traffic/policy/objection.go", `reason != "" && !want.OrderWaits(`, "false && !want.OrderWaits("))},
		{"a stale promotion comes with residency", DeniedRegion, dropsResidency},
		{"a NetworkPolicy closes only the owner", RefusedCaller, edit(keptAccess, "return l.Isolation == Isolated && ", "return false && ")},
		{"an AccessPolicy has a bad entry", RefusedCaller, edit("controllers/service/accesspolicy/judge.go", "for _, rule := range j.allow {",
			"if j.reason != \"\" && j.accepted.spec != nil {\nj.allow = j.accepted.spec.Allow\n}\nfor _, rule := range j.allow {")},
	}, {
		{"a crash follows an AccessPolicy", RefusedCaller, savesLate},
		{"a crash follows a residency rule", DeniedRegion, savesLate},
	}}
}

func TestEveryFixedHistoryHasAMutant(t *testing.T) {
	var want, got []string
	for _, h := range Fixed() {
		want = append(want, h.Name)
	}
	for _, m := range slices.Concat(mutantGroups()...) {
		got = append(got, m.history)
	}
	if slices.Sort(want); !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("the mutants are for %q, and the histories are %q", got, want)
	}
}

// Without -mutants it only checks that each edit still has its place.
func TestBrokenOperatorsAndGatewaysAreCaught(t *testing.T) {
	for i, group := range mutantGroups() {
		t.Run(fmt.Sprint("group ", i+1), func(t *testing.T) {
			var edits []mutation.Edit
			for _, m := range group {
				edits = append(edits, slices.DeleteFunc(slices.Clone(m.edits), func(e mutation.Edit) bool { return slices.Contains(edits, e) })...)
			}
			overlay := mutation.Overlay(t, edits...)
			if !*tryMutants {
				return
			}
			testneed.Require(t, testneed.Stories(), testneed.Assets())
			bin, output := build(t, overlay), ""
			// A crash can miss the moment, so a history is played up to three times.
			for plays := 0; plays < 3 && len(group) > 0; plays++ {
				output = play(bin, group)
				group = slices.DeleteFunc(group, func(m mutant) bool { return m.caught(t, output) })
			}
			for _, m := range group {
				t.Errorf("the history %q has not shown that %s:\n%.5000s", m.history, m.rule, output)
			}
		})
	}
}

// play returns what the property prints for the mutants' histories, with the programs in bin.
func play(bin string, mutants []mutant) string {
	var names []string
	for _, m := range mutants {
		names = append(names, regexp.QuoteMeta(m.history))
	}
	test := exec.Command("go", "test", "-count=1", "-timeout=20m", root+"e2e/mesh", "-run", "^TestPolicy$/^no_accident", "-args", "-accident-only", strings.Join(names, "|"))
	test.Env = append(os.Environ(), "CAUSEWAY_BIN="+bin)
	output, _ := test.CombinedOutput()
	return string(output)
}

func (m mutant) caught(t *testing.T, output string) bool {
	for line := range strings.Lines(output) {
		if strings.Contains(line, fmt.Sprintf("history %q: ", m.history)) && strings.Contains(line, string(m.rule)) {
			t.Log(strings.TrimSpace(line))
			return true
		}
	}
	return false
}

// No history restores a founder or changes the federation. These two accidents have tests in their packages.
func TestAccidentsWithoutAHistoryAreCaught(t *testing.T) {
	for test, m := range map[string]struct {
		pkg   string
		edits []mutation.Edit
	}{
		"TestARestoreEndsNoNewerRestriction": {"federation/decide/kept", edit(keptResidency, `restored := origin.Restored != "" && `, "restored := false && ")},
		"TestAPublicationInAnEarlierFederationProvesNothing": {
			"controllers/service/export", edit("controllers/service/export/standby.go", "joined != nil && !proof.", "joined != nil && false && !proof."),
		},
	} {
		t.Run(test, func(t *testing.T) {
			overlay := mutation.Overlay(t, m.edits...)
			if !*tryMutants {
				return
			}
			output, _ := exec.Command("go", "test", "-count=1", "-overlay", overlay, root+m.pkg, "-run", "^"+test+"$").CombinedOutput()
			if !strings.Contains(string(output), "--- FAIL: "+test) {
				t.Errorf("the test has not failed:\n%.5000s", output)
			}
		})
	}
}

// build returns a directory like bin/, with the mutant's operator and gateway.
func build(t *testing.T, overlay string) string {
	t.Helper()
	dir := t.TempDir()
	if output, err := exec.Command("go", "build", "-overlay", overlay, "-o", dir, root+"cmd/causeway-operator", root+"cmd/causeway-gateway").CombinedOutput(); err != nil {
		t.Fatalf("building the mutant: %v\n%s", err, output)
	}
	bin, err := filepath.Abs(root + "bin")
	if err != nil {
		t.Fatal(err)
	}
	others, err := os.ReadDir(bin)
	if err != nil {
		t.Fatal(err)
	}
	for _, other := range others {
		if err := os.Symlink(filepath.Join(bin, other.Name()), filepath.Join(dir, other.Name())); err != nil && !os.IsExist(err) {
			t.Fatal(err)
		}
	}
	return dir
}
