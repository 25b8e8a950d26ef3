package policybench

import (
	"flag"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/internal/mutation"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

var allMutants = flag.Bool("mutants", false, "try every mutant, not only those of the watch")

// mutant is production code with one thing broken in it, and the guarantee that must
// be seen not to hold.
type mutant struct {
	name      string
	guarantee string
	always    bool   // tried in every run
	file      string // under federation/policystore
	old, new  string
}

var mutants = []mutant{
	{"a delete is missed after a compaction", "Atomic", true, "intake.go", "m.replica.retain(listed)", ""},
	{"an event is applied twice, out of order", "Atomic", false, "mirror.go", "range resp.Events {", "range append(resp.Events[:len(resp.Events):len(resp.Events)], resp.Events[0]) {"},
	{"a place is taken anew with each write", "Ordered", false, "write.go", "if old > 0 {", "if false {"},
	{"nobody minds the order's counter", "Unique", false, "write.go", `		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(w.keys.Order()), "=", b.orderModified))` + "\n", ""},
	{"a write is acknowledged and not made", "Reliable", false, "write.go", "revision, err := w.commit(ctx, c, b, max(fresh, kept.LastOrder), kept.conditions, kept.ops)", "revision, err := uint64(b.modified), error(nil)\n\t\t_ = fresh"},
	{"a delete is acknowledged and not made", "Linearizable", false, "write.go", ").Then(clientv3.OpDelete(key)).Commit()", ").Then(clientv3.OpGet(key)).Commit()"},
	{"an accepted store is taken over as it is", "Lasting", false, "watch.go", "err = w.refiller.refill(ctx, client, got.accepted); err != nil", "false"},
	{"a removal endorses no records", "InForce", false, "authorwrite.go", "EncodeRemoval(r, records...)", "EncodeRemoval(r, records[:0]...)"},
	{"a dismissed author does not endorse its charter", "InForce", false, "write.go", "w.endorseCharter(ctx), ", ""},
	{"every record of a removed cluster counts", "InForce", false, "replica.go", " && r.endorsedRecords[recordDigest(o.item)]", ""},
}

// test is the package and the arguments of the test that shows it.
func (m mutant) test() (pkg string, args []string) {
	switch m.guarantee {
	case "InForce":
		return "../../federation/engine", []string{"-test.run", "^TestSignedValuesStayInForce$", "-signer-cases", "8"}
	case "Lasting":
		return ".", []string{"-test.run", "^TestARestoreThatIsAcceptedTakesNothingBack$", "-rounds", "4"}
	}
	return ".", []string{"-test.run", "^TestHistoriesKeepTheGuarantees$", "-rounds", "4"}
}

// The test of the test. A mutant is built with `go test -overlay`: nothing in production
// code knows of it.
func TestBrokenStoresAreCaught(t *testing.T) {
	testneed.Require(t, testneed.Stories(), testneed.Assets())
	for _, m := range mutants {
		if !m.always && !*allMutants {
			continue
		}
		t.Run(m.name, func(t *testing.T) {
			output := m.live(t)
			if !strings.Contains(output, ": "+m.guarantee+": ") {
				t.Errorf("no history has shown that %q does not hold:\n%s", m.guarantee, output)
			}
			t.Logf("%.500s", output)
		})
	}
}

// Most mutants run only in a long suite, so every run checks that the code which they break is still there.
func TestEveryMutantHasItsPlace(t *testing.T) {
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) { m.overlay(t) })
	}
}

// live builds the mutant and records a history of it.
func (m mutant) live(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, "mutant.test")
	pkg, args := m.test()
	build := exec.Command("go", "test", "-c", "-overlay", m.overlay(t), "-o", binary, pkg)
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the mutant: %v\n%s", err, text)
	}
	text, err := exec.Command(binary, args...).CombinedOutput()
	if err == nil {
		t.Error("the mutant's histories have shown nothing")
	}
	return string(text)
}

// overlay is the file that tells the compiler of the mutant's source.
func (m mutant) overlay(t *testing.T) string {
	t.Helper()
	return mutation.Overlay(t, mutation.Edit{File: filepath.Join("../../federation/policystore", m.file), Old: m.old, New: m.new})
}
