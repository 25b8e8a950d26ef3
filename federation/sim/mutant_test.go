//go:build !race

package sim

import (
	"flag"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/internal/mutation"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

var allMutants = flag.Bool("mutants", false, "try every mutant, not only the broken merges")

// mutant is production code with one thing broken in it, and the invariant that must
// see it.
type mutant struct {
	name      string
	invariant string
	merge     bool // of health records: tried without -mutants too
	edits     []edit
}

// edit replaces a text that must stand in a file exactly once.
type edit struct{ file, old, new string }

var mutants = []mutant{
	{"merge ignores the sequence", "order", true, []edit{
		{"../gossip/internal/healthlog/owner.go", "if known && old.version.Sequence > e.Batch.Version.Sequence {", "if false {"},
	}},
	{"merge ignores the epoch", "order", true, []edit{
		{"../gossip/internal/healthlog/log.go", "	case b.Version.Epoch < o.epoch:\n		return Result{Stale: true}\n	case b.Version.Epoch > o.epoch:", "	case b.Version.Epoch != o.epoch:"},
		{"../gossip/internal/healthlog/log.go", "case header.Version.Epoch < o.epoch:", "case false:"},
		{"../gossip/internal/healthlog/owner.go", "		return b.Version.Epoch < o.epoch\n", "		return false\n"},
	}},
	{"merge raises what was withdrawn", "order", true, []edit{
		{"../gossip/internal/healthlog/owner.go", "if known && old.version.Sequence > e.Batch.Version.Sequence {", "if known && !old.withdrawn && old.version.Sequence > e.Batch.Version.Sequence {"},
	}},
	{"merge stamps a record with the newest version", "stated", false, []edit{
		{"../gossip/internal/healthlog/owner.go", "withdrawn: i.Withdrawn, version: e.Batch.Version, created: e.Created}", "withdrawn: i.Withdrawn, version: federation.Version{Epoch: o.epoch, Sequence: max(o.newest, e.Batch.Version.Sequence)}, created: e.Created}"},
	}},
	{"what is relayed is as young as its reader", "age", false, []edit{
		{"../gossip/internal/healthlog/owner.go", "confirmed: never, deltas", "confirmed: 0 * never, deltas"},
	}},
	{"a record expires", "kept", false, []edit{
		{"../gossip/internal/healthlog/records.go", "			if !s.withdrawn || now-s.created <= l.ttl {", "			if now-s.created <= 3*time.Second {"},
	}},
	{"nothing repairs what was lost", "convergence", false, []edit{
		{"../gossip/sync.go", "	left := maxAnswer\n", "	left := maxAnswer\n	theirs = nil\n"},
		{"../gossip/store.go", "	missing, _ := s.health.Missing(p, staleTicks, s.now())\n", "	missing := []*healthlog.Entry(nil)\n"},
	}},
	{"changes wait for the next beat", "told in time", false, []edit{
		{"../gossip/publisher.go", "	p.store.relayOwn(e)\n	for _, l := range p.links.all() {", "	for _, l := range map[int]*link{} {"},
	}},
	{"nobody dies", "death known", false, []edit{
		{"../gossip/members.go", "		case n.joined && l != nil && m.gone(l, now):\n			status = Dead\n", ""},
		{"../gossip/members.go", "		case n.joined && m.running:\n			status = Dead\n", "		case n.joined && m.running:\n			status = Suspect\n"},
	}},
	{"one silence is a death", "no false death", false, []edit{
		{"../gossip/silence.go", "	return votes > 0 && 2*votes >= voters\n", "	return true\n"},
		{"../gossip/config.go", "SilenceAfter:      450 * time.Millisecond", "SilenceAfter:      100 * time.Millisecond"},
	}},
	{"an owner is given half a second to speak", "no false verdict", false, []edit{
		{"../decide/liveness/evidence.go", "StatementMaxAge = 5 * time.Second", "StatementMaxAge = 500 * time.Millisecond"},
	}},
	{"a silent path counts as up", "no verdict without proof", false, []edit{
		{"../decide/liveness/paths.go", "		s.state = table.PathDown\n", "		s.state, s.up = table.PathUp, 1\n"},
	}},
	{"a withdrawing policy keeps", "forbidden", false, []edit{
		{"../decide/routing/check.go", "return finding{Out, ReasonPartitioned}", "return finding{LastResort, ReasonPathDead}"},
	}},
	{"the last resort is no target", "never all off", false, []edit{
		{"../decide/routing/check.go", "c.In, c.LastResort = worst != Out, worst == LastResort", "c.In, c.LastResort = worst != Out && worst != LastResort, false"},
	}},
	{"another cluster's home is ours", "home first", false, []edit{
		{"../decide/routing/ground.go", "near: nearness(name == in.Self, home, m)", `near: nearness(name == "c0", home, m)`},
	}},
	{"round trips waver", "quiet", false, []edit{
		{"../decide/liveness/judge.go", "		RTT: h.RTT, Jitter: h.Jitter,", "		RTT: h.RTT * time.Duration(1+int64(now/time.Second+h.RTT/time.Millisecond)%3), Jitter: h.Jitter,"},
	}},
	{"the router overlooks a new drain", "drained", false, []edit{
		{"../decide/routing/router.go", " || !slices.Equal(r.in.Drains, in.Drains)", ""},
	}},
	{"a new leader counts a drain's time from the start", "drain ends", false, []edit{
		{"../reconcile/step.go", "	s.drains.recall(r.stored.Drains, r.stored.DrainsSeen, in.Wall, now)\n", ""},
	}},
	{"a revoked drain goes on", "drain ends", false, []edit{
		{"../reconcile/succession.go", "return spec.revokes(d.ID, 0)", "return false"},
	}},
	{"the step ignores inherited policies", "policies hold", false, []edit{
		{"../reconcile/succession.go", "counting(s, st.Policies, copies,", "counting(s, st.Policies, copies[:0],"},
	}},
	{"an heir drops the copies of a dismissed author's policies", "policies hold", false, []edit{
		{"../reconcile/succession.go", "member && chartered && s.MayAuthor(id.Origin) && ", "member && (chartered || true) && "},
	}},
	{"a dismissed author stays one", "succession", false, []edit{
		{"../reconcile/charter.go", "s.Initial.Authors && len(c.Authors) > 0 {", "false {"},
	}},
	{"a lost API server is not announced", "API server told", false, []edit{
		{"../reconcile/gossip.go", "g.SetAPIServer(!a.APIServerLost)", "g.SetAPIServer(true)"},
	}},
	{"a lease is no evidence", "lease counts", false, []edit{
		{"../reconcile/evidence.go", "Leased: leased}", "Leased: false}"},
	}},
	{"a lease counts without the store", "lease ends", false, []edit{
		{"../reconcile/evidence.go", "leased = leased && r.Store.Client.Connected", "_ = leased"},
	}},
	{"only a leader's first table is published", "table", false, []edit{
		{"../reconcile/routes.go", " && next.Same(&t.table)", ""},
	}},
	{"no cluster is suspected", "ill is left", false, []edit{
		{"../dataplane/degraded/class.go", "func (c *class) review(now time.Duration) {", "func (c *class) review(now time.Duration) {\nreturn"},
	}},
	{"a suspect is left without a comparison", "equally ill", false, []edit{
		{"../dataplane/degraded/detect.go", "decision{action: suspect,", "decision{action: leave, symptoms: g.rules.triggers,"},
	}},
	{"a held cluster gets no trials", "traffic returns", false, []edit{
		{"../dataplane/degraded/hold.go", "h.enter(now, OnTrial)", ""},
	}},
	{"a table marks no last resort", "drains hold", false, []edit{
		{"../decide/routing/decision.go", "Share: c.Share, LastResort: c.LastResort,", "Share: c.Share,"},
	}},
	{"a denied region is a last resort", "residency holds", false, []edit{
		{"../decide/routing/check.go", "			c.Forbidden, c.ForbiddenBy = rule, w.residencies[i].Policy\n			return finding{Out,", "			_ = rule\n			return finding{LastResort,"},
	}},
	{"a held cluster is left by the ramp", heldGetsNothing, false, []edit{
		{"../decide/routing/ramp.go", "case !c.In, c.Held && c.Demotion > m.rung:", "case !c.In:"},
	}},
	{"a new leader does not wait for the holds", heldGetsNothing, false, []edit{
		{"../reconcile/step.go", " && !s.holds.awaited", ""},
	}},
	{"a hold outlives one release", releaseEnds, false, []edit{
		{"../reconcile/holds.go", "h.Release < release", "h.Release+1 < release"},
	}},
	{"a promotion opens early", neverTwoOpen, false, []edit{
		{"../decide/fence/exporter.go", "if now-e.claimed < Expiry(r.lease) {", "if now-e.claimed < r.lease/2 {"},
	}},
	{"a closing is acknowledged before the gateways have closed", neverTwoOpen, false, []edit{
		{"../reconcile/fences.go", "if !g.Report.Applied.Follows(version) && (", "if false && ("},
	}},
	{"a lease is renewed without the store", neverTwoOpen, false, []edit{
		{"../reconcile/fences.go", "r.Store.Asked-client.Age", "r.Store.Asked"},
	}},
	{"a deleted policy leaves no fence", onlyTheLastOpens, false, []edit{
		{"../decide/fence/writes.go", "return s.keep(p.ID, nil, inForce), ", "return Writes{}, "},
	}},
	{"two authors give one number to two clusters", onlyTheLastOpens, false, []edit{
		{"../decide/fence/writes.go", " || sharesNumber(p, o) {", " {"},
	}},
	{"a revoked fence goes before the exporters have lifted", theLastStaysOpen, false, []edit{
		{"../decide/fence/kept.go", "return is && Stated(", "return false && is && Stated("},
	}},
	{"a dead control plane counts as a dead path", "fail static", false, []edit{
		{"../health.go", "return k == LinkDown || k == GatewayDown", "return k == ControlPlaneDown || k == LinkDown || k == GatewayDown"},
	}},
}

// The test of the test: the worlds see what is broken in production code. A mutant is
// built with `go test -overlay`, so nothing in the production code knows of it.
func TestBrokenMergesAreCaught(t *testing.T) {
	testneed.Require(t, testneed.Stories())
	for _, m := range mutants {
		if !m.merge && !*allMutants {
			continue
		}
		t.Run(m.name, func(t *testing.T) {
			output := m.live(t)
			if !strings.Contains(output, ": "+m.invariant+": ") {
				t.Errorf("no world has seen that %q does not hold:\n%s", m.invariant, output)
			}
			t.Logf("%.500s", output)
		})
	}
}

// What a mutant breaks must still be there: the mutants are tried by hand, and late.
func TestEveryMutantHasItsPlace(t *testing.T) {
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) { m.overlay(t) })
	}
}

// live builds the mutant's worlds and runs them until the first one fails.
func (m mutant) live(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, "mutant.test")
	build := exec.Command("go", "test", "-c", "-overlay", m.overlay(t), "-o", binary, ".")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the mutant: %v\n%s", err, text)
	}
	args := []string{"-test.run", "^TestWorlds$", "-out", dir, "-only", m.invariant}
	switch m.invariant {
	case heldGetsNothing, releaseEnds:
		args[1] = "^TestHolds$"
	case neverTwoOpen:
		args[1] = "^TestPromotions$"
	case onlyTheLastOpens, theLastStaysOpen:
		args[1] = "^TestOldManifests$"
	}
	if m.merge || m.invariant == "stated" { // that needs batches out of order
		args = append(args, "-faults", "30") // the worse the network, the more there is to merge
	}
	for seed := 1; seed <= 20; seed++ { // one by one: -test.failfast does not stop parallel subtests
		if text, err := exec.Command(binary, append(args, "-seed", strconv.Itoa(seed))...).CombinedOutput(); err != nil {
			return string(text)
		}
	}
	t.Error("the mutant's worlds have seen nothing")
	return ""
}

// overlay is the file that tells the compiler of the mutant's sources.
func (m mutant) overlay(t *testing.T) string {
	t.Helper()
	var edits []mutation.Edit
	for _, e := range m.edits {
		edits = append(edits, mutation.Edit{File: e.file, Old: e.old, New: e.new})
	}
	return mutation.Overlay(t, edits...)
}
