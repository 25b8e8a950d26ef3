package policystore_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// auditedCluster is cluster "a", whose processes all write to one log.
type auditedCluster struct {
	*client
	t     *testing.T
	store *store
	log   *os.File
	read  int
}

func newAuditedCluster(t *testing.T) *auditedCluster {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = log.Close() })
	a := &auditedCluster{t: t, store: startStore(t), log: log}
	a.restart()
	return a
}

func (a *auditedCluster) restart() {
	if a.client != nil {
		a.stop()
	}
	a.client = a.store.clientOf(a.t, "a", a.store.ca.Source(operator("a")), func(_ *policystore.Config, deps *policystore.Deps) {
		deps.Log = slog.New(slog.NewJSONHandler(a.log, &slog.HandlerOptions{Level: slog.LevelError}))
	})
	a.register(a.t, "a")
}

func (a *auditedCluster) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

// want compares the records since the last call.
func (a *auditedCluster) want(lines ...string) {
	a.t.Helper()
	text, err := os.ReadFile(a.log.Name())
	a.must(err)
	var got []string
	for _, r := range audit.Parse(text)[a.read:] {
		if r.Cluster != "a" {
			a.t.Errorf("written by cluster %q", r.Cluster)
		}
		got = append(got, strings.TrimSpace(strings.Join([]string{r.Actor, string(r.Kind), string(r.Action), r.Object, r.Reason, r.Detail}, " ")))
	}
	a.read += len(got)
	if diff := cmp.Diff(lines, got); diff != "" {
		a.t.Error(diff)
	}
}

func TestEachChangeHasOneAuditRecordWhateverIsRepeated(t *testing.T) {
	a, ctx := newAuditedCluster(t), t.Context()
	x, drill, rules := export("a", "cart"), aDrill("a"), shopOfB
	policy := federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}}
	policy.Generation, policy.Targets, policy.Regions = 1, []federation.ServiceName{x.Service}, []federation.Region{"r"}
	drain := federation.Drain{ID: federation.PolicyID{Origin: "a", Name: "d"}, Region: "r", For: time.Hour, By: "admin", Why: "repairs"}
	publish := func() {
		_, err := a.PutExport(ctx, x)
		a.must(err)
		_, err = a.PutPolicy(ctx, policy)
		a.must(err)
		_, err = a.PutDrain(ctx, drain, 0)
		a.must(err)
		a.must(a.PutDrill(ctx, drill))
		a.must(a.PutExportRules(ctx, rules))
	}
	publish()
	a.want(
		"a join applied Cluster/a Registered region r, trust domain d, instance uid-a",
		"a export applied ServiceExport/shop/cart Created port 80/TCP",
		"a policy applied RoutingPolicy/shop/p Created generation 1; service shop/cart; regions r",
		`a drain applied Drain/d Created region r for 1h0m0s; by "admin"; why "repairs"`,
		"a drill applied FailoverDrill/region Created run r1; fault BlackHole for 20s; region us-east",
		"a policy applied MeshFederation/exporters Created shop: b",
	)

	publish()
	a.restart()
	policy.Generation, drill.Ended = 2, "r1" // these are written, and change nothing that is in force
	publish()
	a.want()

	x.Headless, policy.Hold, drill.Abort = true, true, "r1"
	rules = []federation.ExportRule{{Namespace: "billing", Clusters: []federation.ClusterName{"a", "b"}}}
	publish()
	a.want(
		"a export applied ServiceExport/shop/cart Changed port 80/TCP; headless",
		"a policy applied RoutingPolicy/shop/p Changed generation 1; rollout paused; service shop/cart; regions r",
		"a drill applied FailoverDrill/region Changed run r1; fault BlackHole for 20s; region us-east; abort of run r1 requested",
		"a policy applied MeshFederation/exporters Changed billing: a, b; shop: entry removed",
	)
	x.Pods = []federation.PodSet{{}}
	publish()
	a.want()
	x.Properties = &federation.ServiceProperties{Standby: true}
	publish()
	a.want("a export applied ServiceExport/shop/cart Changed port 80/TCP; a standby; headless")
	x.Properties = &federation.ServiceProperties{Standby: true, Storage: federation.StorageClaims}
	publish()
	a.want()

	for range 2 {
		a.must(a.DeleteExport(ctx, x.Service))
		a.must(a.DeletePolicy(ctx, policy.ID))
		a.must(a.DeleteDrain(ctx, drain.ID))
		a.must(a.DeleteDrill(ctx, drill.Name))
		a.must(a.PutExportRules(ctx, nil))
		a.must(a.Unregister(ctx))
	}
	a.want(
		"a export withdrawn ServiceExport/shop/cart Deleted",
		"a policy withdrawn RoutingPolicy/shop/p Deleted",
		"a drain withdrawn Drain/d Deleted",
		"a drill withdrawn FailoverDrill/region Deleted",
		"a policy withdrawn MeshFederation/exporters Deleted",
		"a join withdrawn Cluster/a Left",
	)
}

func TestACoordinatorAuditsOnlyTheStartAndTheEnd(t *testing.T) {
	a := newAuditedCluster(t)
	a.read = 1 // the registration
	leader := next(t, a.campaign(t))
	run := federation.DrillRun{Name: "region", Run: "r1", Owner: "b", DrillSpec: aDrill("b").DrillSpec, Message: "all objectives were met"}
	for _, run.Phase = range []federation.DrillPhase{federation.DrillBaseline, federation.DrillInjected, federation.DrillPassed, federation.DrillPassed} {
		run.Beat++
		a.must(leader.PutDrillRun(t.Context(), run, a.State().DrillRuns[run.Name].Revision))
		await(t, "the run", func() bool { return a.State().DrillRuns[run.Name].Beat == run.Beat })
	}
	rollout := a.rollout(0)
	for _, phase := range []federation.RolloutPhase{federation.RolloutProgressing, federation.RolloutRolledBack, federation.RolloutRolledBack} {
		var err error
		rollout.Phase, rollout.Message = phase, rollout.Message+"."
		rollout, err = leader.PutRollout(t.Context(), rollout, rollout.Revision, 0)
		a.must(err)
	}
	a.want(
		"b drill started FailoverDrill/region Baseline run r1; fault BlackHole for 20s; region us-east",
		"b drill finished FailoverDrill/region Passed run r1; fault BlackHole for 20s; region us-east; all objectives were met",
		"a policy finished RoutingPolicy/shop/p RolledBack generation 2: ..",
	)
}
