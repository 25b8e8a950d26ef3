//go:build compat

package compat_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// Whose data e2e/mesh/record_test.go records.
const (
	recordedFederation = "demo"
	recordedCluster    = "eu-west"
	recordedDomain     = "mesh.example.org"
	recordedNamespace  = "causeway-system"
)

// stored is one kind of a release's data.
type stored struct {
	// name is that of the file, beside the data, with the facts that the release itself read.
	name string
	// open reads the data in a directory with the code of this tree.
	open func(t *testing.T, dir string) facts
	// holds are prefixes of facts, written as name=value, that a recording must have. * is any text, and ? any character.
	holds []string
}

// recording is the data of one federation.
type recording struct {
	dir   string
	kinds []stored
}

// recordings are those in a release's data.
func recordings(data string) []recording {
	all := []recording{
		{data, storedData()}, {filepath.Join(data, "joined"), joinedData()},
		{filepath.Join(data, "authors"), authorsData()}, {filepath.Join(data, "founder"), numberedFounderData()},
		{filepath.Join(data, "routed"), bypassedRoutedData()},
	}
	declared := recording{filepath.Join(data, "declared"), declaredData()}
	switch filepath.Base(data) {
	case firstRelease[:7]:
		return all[:1]
	case "31fdecf": // it has no charter, fence, binding or backup of a founder
		return all[:2]
	case "77b1f22": // it has no numbered promotion, zone, relay, health check or route
		all[3].kinds = founderData()
		return all[:4]
	case "62d671a": // it has no bypass, record of rules or failure code
		all[4].kinds = routedData()
	case "efd46d6": // it has no declared member, drain window, drill check or kept address
	case "8ee7b85": // it has no order by caller, hold, exception or finding
		all[0].kinds = checkedData()
		all = append(all, declared)
	case "e072c7d": // it has no declared read, session or ended hold
		all[0].kinds = heldData()
		all = append(all, declared)
	case "ac1588c": // it has no near, attribute of a cookie, ordered finding or tenant label
		all[0].kinds = sessionData()
		all = append(all, declared)
	case "a6c3fe8": // it has no shared access rule, kept label, standby, reset, check of a database or Strict cookie
		all[0].kinds = nearData()
		all = append(all, declared)
	case "9a3a501": // it has no copy of a residency rule
		all[0].kinds, all[4].kinds = strictData(), promotedRoutedData()
		all = append(all, declared, recording{filepath.Join(data, "shared"), sharedData(keptLabels())})
	default:
		all[0].kinds, all[4].kinds = strictData(), promotedRoutedData()
		all = append(all, declared, recording{filepath.Join(data, "shared"), sharedData(keptCopy())})
	}
	return all
}

// storedData is what a federation keeps that has one root and a store outside its clusters.
func storedData() []stored {
	state := []string{".Members[", ".Exports[", ".Policies[", ".Rollouts[", ".Drains[", ".Drills[", ".DrillRuns["}
	return []stored{
		{"store", openStore, state},
		{"backup", openBackup, state},
		{"known", openKnown, state},
		{"table", tableOf(recordedCluster, recordedDomain), []string{".Peers[", ".Routes[", ".Served["}},
	}
}

// unpacked is a copy of a release's data that may be written to.
func unpacked(t *testing.T, data string) string {
	t.Helper()
	if _, err := os.Stat(data); err != nil {
		t.Fatalf("%v: record the release's data with `hack/compat.sh record COMMIT`", err)
	}
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(data)))
	run(t, dir, "tar", "--no-same-owner", "-xzf", "files.tar.gz")
	return dir
}

func (s stored) expected(t *testing.T, dir string) facts {
	t.Helper()
	var f facts
	must(t, json.Unmarshal(read(t, dir, s.name+".facts.json"), &f))
	names := slices.Collect(maps.Keys(f))
	for _, prefix := range s.holds {
		pattern := regexp.MustCompile("^" + strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(prefix)))
		if !slices.ContainsFunc(names, func(name string) bool { return pattern.MatchString(name + "=" + f[name]) }) {
			t.Errorf("the recorded %s has no %s…: record it again", s.name, prefix)
		}
	}
	maps.DeleteFunc(f, func(name, _ string) bool { return droppedFields.MatchString(name) })
	for _, name := range names { // kept labels open as copies of residency rules
		if export, field, is := strings.Cut(name, ".KeptLabels"); is {
			f[export+".Kept"+strings.NewReplacer("].Cluster", "].Labelled", "].Order", "].LabelledOrder").Replace(field)] = f[name]
			delete(f, name)
		}
	}
	for _, name := range names { // an active cluster without a number opens as promotion 1, and says so
		if rules, is := strings.CutSuffix(name, "Rules.Active.Promotion"); is && f[name] == "0" && f[rules+"Rules.Active.Cluster"] != "" {
			f[name], f[rules+"Rules.Active.Unnumbered"] = "1", "true"
		}
	}
	return f
}

// droppedFields matches the facts whose Go fields are gone. A member's capability flags told live peers what it could do, and it registers
// again with a Level when it is upgraded. Follows was one more such flag, in the status of rotations.
var droppedFields = regexp.MustCompile(`\.Members\[[^\]]+\]\.(Reads(Admissions|ExportRules|Removals|Charter|Promotions|Moves|Sessions|CookieAttributes|Near)|Fences|PodFaults|DrillChecks|Follows)$`)

// TestStoredData wants every field that a release read from its own data to be read the same today.
func TestStoredData(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		t.Parallel() // each store waits for its election
		for _, recorded := range recordings(r.data) {
			dir := unpacked(t, recorded.dir)
			for _, s := range recorded.kinds {
				name := strings.TrimPrefix(filepath.Join(recorded.dir, s.name), r.data+"/")
				t.Run(name, func(t *testing.T) { report(t, lost(s.expected(t, dir), s.open(t, dir))) })
			}
		}
	})
}

// TestUnreadDataIsCaught has the readers skip values without an error, as they do when a
// signature does not verify.
func TestUnreadDataIsCaught(t *testing.T) {
	t.Parallel()
	dir := unpacked(t, "testdata/1016494")
	must(t, os.WriteFile(filepath.Join(dir, "roots.pem"), identitytest.NewCA(t, recordedDomain).Bundle(), 0o600))
	for _, s := range storedData()[:3] { // a table has no signature
		if breaks := lost(s.expected(t, dir), s.open(t, dir)); !slices.Contains(breaks, ".Members[eu-west].Region is gone") {
			t.Errorf("%s: no value can be verified, yet the breaks are %q", s.name, breaks)
		}
	}

	dir = unpacked(t, "testdata/31fdecf/joined")
	must(t, os.WriteFile(filepath.Join(dir, "us-east.pem"), identitytest.NewCA(t, ownDomain(recordedFounder)).Bundle(), 0o600))
	store := joinedData()[0]
	breaks := lost(store.expected(t, dir), store.open(t, dir))
	for _, want := range []string{".Admissions[0].Cluster is gone", ".Removed[eu-west].Removal.Reason is gone"} {
		if !slices.Contains(breaks, want) {
			t.Errorf("no value of the founder can be verified, yet the breaks lack %q: %q", want, breaks)
		}
	}
}

// Releases before 0.10.0 state no level, and their capability flags count for nothing.
func TestOldRegistrationsDecodeAsOutdated(t *testing.T) {
	t.Parallel()
	for data, level := range map[string]string{"1016494": "0", "a6c3fe8": "0", "9a3a501": "10"} {
		t.Run(data, func(t *testing.T) {
			if got := openKnown(t, unpacked(t, filepath.Join("testdata", data)))[".Members[eu-west].Level"]; got != level {
				t.Errorf("a member has the level %q, want %s", got, level)
			}
		})
	}
}
