package mesh_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/internal/accident"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
)

var (
	accidentSeed      = flag.Uint64("accident-seed", 1, "the seed of the first round's generated histories; each further round takes the next")
	accidentRounds    = flag.Int("accident-rounds", 1, "how often the histories are played, each time in new namespaces")
	accidentGenerated = flag.Int("accident-histories", 8, "how many generated histories a round has, up to 200")
	accidentOnly      = flag.String("accident-only", "", "play only the histories whose names match this regular expression")
)

// withUsualLiftDelay prepares a scene for survivesAccidents. With a shorter delay, a slow machine could take so long between
// two deletions that the first would count as deliberate.
func withUsualLiftDelay(m *mesh.Mesh) {
	m.Amend = func(c *testbed.Command) {
		c.Env = slices.DeleteFunc(c.Env, func(v string) bool { return strings.HasPrefix(v, "CAUSEWAY_LIFT_DELAY=") })
	}
}

// survivesAccidents is the property of e2e/internal/accident: a caller that the owner has refused is never served, a
// denied region never is, and no second copy opens. It needs the demo's three clusters, a store outside them, no list
// of authors, and withUsualLiftDelay. It kills every operator and the store, and leaves the last round's namespaces behind.
func (s *scene) survivesAccidents(t *testing.T) {
	if *accidentGenerated < 0 || *accidentGenerated > 200 {
		t.Fatalf("-accident-histories is %d: give 0 to 200", *accidentGenerated)
	}
	only, err := regexp.Compile(*accidentOnly)
	noError(t, err)
	defer s.setAuthors(t)
	for round := range *accidentRounds {
		seed := *accidentSeed + uint64(round)
		histories := slices.DeleteFunc(append(accident.Fixed(), accident.Generate(seed, *accidentGenerated)...),
			func(h accident.History) bool { return !only.MatchString(h.Name) })
		if len(histories) == 0 {
			t.Fatalf("no history matches %q", *accidentOnly)
		}
		r := &accidentRound{scene: s, seed: seed}
		for i, h := range histories {
			r.players = append(r.players, newHistoryPlayer(s, h, fmt.Sprintf("accident-%d-%d", seed, i+1), i+1))
		}
		if r.play(t); t.Failed() {
			return
		}
		if round < *accidentRounds-1 {
			r.each(t, func(p *historyPlayer) error { return p.deleteNamespaces(t.Context()) })
			r.report(t)
		}
	}
}

// accidentRound plays histories side by side. They share the events between their phases.
type accidentRound struct {
	*scene
	seed    uint64
	players []*historyPlayer
}

func (r *accidentRound) play(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer r.report(t) // also if a shared event ends the test
	defer running.Wait()
	defer cancel()
	began := time.Now()
	done := func(what any) { t.Logf("%5.1f s: %s", time.Since(began).Seconds(), what) }
	phase := func(phase accident.Phase) {
		r.each(t, func(p *historyPlayer) error { return p.play(ctx, phase) })
		done(phase)
	}
	event := func(what string, happen func()) {
		for _, p := range r.players {
			p.record.Note("ALL: " + what)
		}
		happen()
		done(what)
	}
	settle := func() { r.each(t, func(p *historyPlayer) error { return p.settle(ctx, true) }) }
	backup := filepath.Join(t.TempDir(), "store.db")

	r.setAuthors(t, accident.Author)
	r.each(t, func(p *historyPlayer) error { return p.start(ctx, &running) })
	phase(accident.Setup)
	event("the store is backed up", func() { r.store(t, "sha256", "backup", backup) })
	phase(accident.BeforeNewAuthor)
	event("the standby becomes an author", func() {
		r.setAuthors(t, accident.Author, accident.Standby)
		r.each(t, func(p *historyPlayer) error { return p.awaitSecondVerdict(ctx) })
	})
	phase(accident.AfterNewAuthor)
	leaders := r.tableEpochs(t, nil)
	phase(accident.BeforeCrash)
	phase(accident.AtCrash)
	event("the store and all operators are killed, and new operators lead without the store", func() {
		r.crash(t)
		r.tableEpochs(t, leaders)
		r.each(t, func(p *historyPlayer) error { p.callThroughAllGateways(ctx); return nil })
	})
	event("the store is restored from the backup, and accepted", func() {
		r.restore(t, backup)
		settle()
	})
	phase(accident.AfterRestore)
	event("the end", settle)
}

// each runs f for all histories that have not failed, at the same time. An error ends only its own history.
func (r *accidentRound) each(t *testing.T, f func(*historyPlayer) error) {
	var running sync.WaitGroup
	for _, p := range r.players {
		if p.err == nil && len(p.record.Broken()) == 0 {
			running.Go(func() {
				if p.err = f(p); p.err != nil {
					t.Logf("%s ends early: %v", p.namespace, p.err)
				}
			})
		}
	}
	running.Wait()
}

// report fails the test once for each history that has failed. The mutants' test reads these lines.
func (r *accidentRound) report(t *testing.T) {
	calls := 0
	for _, p := range r.players {
		calls += p.record.Calls()
		var failures []string
		for _, rule := range p.record.Broken() {
			failures = append(failures, string(rule))
		}
		if p.err != nil {
			failures = append(failures, p.err.Error())
		}
		if len(failures) > 0 {
			t.Errorf("history %q: %s\n-accident-seed %d, namespace %s, %s:\n%s", p.history.Name, strings.Join(failures, "; "), r.seed, p.namespace, p.history.Workload, &p.record)
		}
	}
	t.Logf("-accident-seed %d: %d histories, %d served calls", r.seed, len(r.players), calls)
}

// setAuthors gives every cluster a list of authors, and waits until its operator has read it. Without a list, all are authors.
func (s *scene) setAuthors(t *testing.T, authors ...accident.Cluster) {
	list, err := json.Marshal(authors)
	noError(t, err)
	var setting errgroup.Group
	for _, c := range s.world.Clusters {
		setting.Go(func() error {
			federation := kubeObject{c, "/apis/federation.causeway.dev/v1alpha1/meshfederations/" + mesh.Federation}
			if err := federation.merge(t.Context(), fmt.Sprintf(`{"spec":{"authority":{"authors":%s}}}`, list)); err != nil {
				return err
			}
			return federation.awaitReported(t.Context())
		})
	}
	noError(t, setting.Wait())
}

// tableEpochs waits until the gateways of each cluster use the table of a leader, and of another one than before. It
// returns the leaders' epochs.
func (r *accidentRound) tableEpochs(t *testing.T, before map[string]uint64) map[string]uint64 {
	epochs := map[string]uint64{}
	for name, c := range r.world.Clusters {
		eventually(t, 2*time.Minute, func() string {
			var status explain.Status
			for _, pod := range r.Operators[name] {
				page := r.page(t, c.Name, adminAddr(pod), "/v1/status")
				if status = (explain.Status{}); json.Unmarshal([]byte(page), &status) == nil && status.Leading {
					break
				}
			}
			outdated := func(g explain.Gateway) bool { return !g.Connected || g.TableEpoch <= before[name] }
			if !status.Leading || len(status.Gateways) < len(r.Gateways[name]) || slices.ContainsFunc(status.Gateways, outdated) {
				return fmt.Sprintf("%s has a leader: %t, and the gateways %+v", name, status.Leading, status.Gateways)
			}
			epochs[name] = status.Gateways[0].TableEpoch
			return ""
		})
	}
	return epochs
}

// crash kills the store and every operator, and starts new operators. They know only what their predecessors have saved.
func (r *accidentRound) crash(t *testing.T) {
	var killing sync.WaitGroup
	for _, pods := range r.Operators {
		for _, pod := range pods {
			killing.Go(pod.Process.Kill)
		}
	}
	for _, member := range r.StoreMembers {
		killing.Go(member.Kill)
	}
	killing.Wait()
	for name, c := range r.world.Clusters {
		for n, pod := range r.Operators[name] {
			noError(t, pod.Delete(t.Context()))
			noError(t, r.StartOperator(t.Context(), c, n+1))
		}
	}
}

func (r *accidentRound) restore(t *testing.T, backup string) {
	noError(t, r.RestoreStore(t.Context(), backup))
	await := func(reason string) {
		for _, c := range r.world.Clusters {
			federation := kubeObject{c, "/apis/federation.causeway.dev/v1alpha1/meshfederations/" + mesh.Federation}
			noError(t, federation.await(t.Context(), "PolicyStoreReady to say "+reason, func(o *objectStatus) bool {
				return o != nil && o.reason("PolicyStoreReady") == reason
			}))
		}
	}
	await("Rewound")
	r.store(t, "accepted store", "accept", "--federation", mesh.Federation)
	await("Connected")
}
