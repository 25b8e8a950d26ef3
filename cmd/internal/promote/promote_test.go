package promote_test

import (
	"context"
	"flag"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/amend"
	"github.com/causeway-mesh/causeway/cmd/internal/authortest"
	"github.com/causeway-mesh/causeway/cmd/internal/promote"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

var kube client.Client

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "9") // the tests mostly wait for leases
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

// The first manifests, which mean the same.
const (
	counted    = "active: {cluster: us-east, promotion: 1, lease: 5s}"
	unnumbered = "active: {cluster: us-east, lease: 5s}"
)

var says = authortest.Says

type world struct {
	*authortest.World
	t *testing.T
}

// fenced returns a world in which us-east is open under a policy of eu-west.
func fenced(t *testing.T, manifest string) world {
	t.Helper()
	t.Parallel()
	w := world{authortest.New(t, kube), t}
	w.Europe.Apply(manifest, api.ReasonAccepted)
	w.Europe.AwaitPhase(api.ActiveOpen)
	w.AwaitServing(w.East)
	return w
}

func run(in *authortest.Cluster, r promote.Request) (string, error) {
	r.Service = authortest.Service
	return in.Run(func(ctx context.Context, a amend.Author) error { return promote.Run(ctx, a, r) })
}

func (w world) promote(in *authortest.Cluster, r promote.Request) string {
	w.t.Helper()
	out, err := run(in, r)
	if err != nil {
		w.t.Fatalf("promoting %+v in %s:\n%s", r, in.Name, out)
	}
	return out
}

func (w world) refuses(in *authortest.Cluster, r promote.Request, why string) {
	w.t.Helper()
	out, err := run(in, r)
	if says(w.t, out, why); err == nil {
		w.t.Fatalf("promoting %+v in %s was not refused", r, in.Name)
	}
}

func unfence(in *authortest.Cluster) (string, error) {
	return in.Run(func(ctx context.Context, a amend.Author) error { return promote.Unfence(ctx, a, authortest.Service) })
}

// staysClosed returns a check that a cluster has not opened, even for a moment, since this call.
func (w world) staysClosed(c *authortest.Cluster) (check func()) {
	before := c.Openings.Load()
	return func() {
		w.t.Helper()
		if c.Openings.Load() != before {
			w.t.Errorf("%s has opened", c.Name)
		}
	}
}

func TestAnOlderManifestIsRefused(t *testing.T) {
	w := fenced(t, counted)
	w.Europe.AwaitCondition(api.ConditionFenceSafe, api.ReasonFenceSafe)
	says(t, w.promote(w.Europe, promote.Request{To: "us-west"}), "active: {cluster: us-west, promotion: 2}", "is open in us-west", "at most seen a connection accepted")
	defer w.staysClosed(w.East)()
	defer w.staysClosed(w.West)() // it never closes, so it never opens again
	for manifest, why := range map[string]string{
		counted:    "the older promotion 1",
		unnumbered: "the older promotion 1",
		"active: {cluster: us-east, promotion: 2, lease: 5s}": "gives the same number to us-east",
	} {
		says(t, w.Europe.Apply(manifest, api.ReasonStalePromotion), "promotion 2 of shop/db to us-west is in force", why)
		if status := w.Europe.Policy().Status.Active; status == nil || status.Cluster != "us-west" || status.Promotion != 2 {
			t.Errorf("under %s, status.active is %+v", manifest, status)
		}
		w.AwaitServing(w.West)
	}
	says(t, w.promote(w.Europe, promote.Request{To: "us-west"}), "promotion 2 is published") // a repetition raises nothing
	w.Europe.Apply("active: {cluster: us-west, promotion: 2, lease: 5s}", api.ReasonAccepted)
}

func TestAPromotionGetsPastASyncThatNeverRests(t *testing.T) {
	w := fenced(t, counted)
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() {
		for tick := time.Tick(400 * time.Millisecond); ctx.Err() == nil; <-tick {
			if err := w.Europe.Sync(ctx, counted); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	})
	defer w.staysClosed(w.East)()
	says(t, w.promote(w.Europe, promote.Request{To: "us-west", Pause: true}), "no cluster serves")
	w.AwaitServing()
	says(t, w.promote(w.Europe, promote.Request{To: "us-west"}), "promotion 3")
	w.Europe.AwaitCondition(api.ConditionAccepted, api.ReasonStalePromotion)
	w.AwaitServing(w.West)
}

func TestTheFenceOutlivesItsPolicyUntilItIsLifted(t *testing.T) {
	w := fenced(t, counted)
	w.promote(w.Europe, promote.Request{To: "us-west"})
	eastStaysClosed, westStaysOpen := w.staysClosed(w.East), w.staysClosed(w.West)
	out, _ := unfence(w.West)
	says(t, out, "nothing was lifted", "shop/db of eu-west")

	w.Europe.Prune() // it returns only when no finalizer holds the object, or its namespace
	w.AwaitServing(w.West)
	w.refuses(w.Europe, promote.Request{To: "us-east"}, "apply the policy again with `active: {cluster: us-east, promotion: 3}`")
	w.Europe.Apply(counted, api.ReasonStalePromotion)

	w.Europe.Apply("active: {cluster: us-west, promotion: 2, lease: 5s}", api.ReasonAccepted)
	w.Europe.AwaitPhase(api.ActiveOpen)
	if w.Europe.Keeps() {
		t.Error("the policy has not taken its fence back")
	}
	w.Europe.Apply("regions: [us-east]", api.ReasonAccepted)
	says(t, w.Europe.AwaitCondition(api.ConditionFenceSafe, api.ReasonFenceKept), "causewayctl unfence shop/db")
	w.AwaitServing(w.West)
	eastStaysClosed()

	if out, err := unfence(w.West); err != nil {
		t.Fatal(out)
	}
	w.AwaitServing(w.East, w.West, w.Europe)
	westStaysOpen()
	polltest.Await(t, "the store to forget the fence", func() bool { return len(w.Europe.Engine.View().Charter.Revoked) == 0 })
	w.Europe.Apply(counted, api.ReasonAccepted) // the numbers begin again
	w.AwaitServing(w.East)
}

func TestAStaleCopyOpensNothing(t *testing.T) {
	w := fenced(t, unnumbered)
	w.East.Apply(unnumbered, api.ReasonAccepted)
	w.promote(w.East, promote.Request{To: "us-west"}) // in the younger copy
	defer w.staysClosed(w.East)()
	w.East.AwaitCondition(api.ConditionAccepted, api.ReasonAccepted)
	says(t, w.Europe.AwaitCondition(api.ConditionAccepted, api.ReasonStalePromotion), "promotion 2 of shop/db to us-west")
	w.East.Prune()
	w.AwaitServing(w.West)
	w.promote(w.West, promote.Request{To: "eu-west", Adopt: true})
	w.AwaitServing(w.Europe)
	polltest.Await(t, "the overtaken fence to go", func() bool { return !w.East.Keeps() })
}

func TestASyncThatRevertsOnlyTheClusterIsNoPromotion(t *testing.T) {
	w := fenced(t, unnumbered)
	defer w.staysClosed(w.East)()
	w.promote(w.Europe, promote.Request{To: "us-west", Pause: true})

	t.Log("The command writes promotion 3, and a sync puts its own field back before the operator has seen that.")
	patch := `{"metadata": {"annotations": {"` + api.AnnotationPromoted + `": "3=us-west"}}, "spec": {"active": {"cluster": "us-east", "promotion": 3, "paused": false}}}`
	if err := w.Europe.Kube.Patch(t.Context(), w.Europe.Policy(), client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
	says(t, w.Europe.AwaitCondition(api.ConditionAccepted, api.ReasonStalePromotion), "has given promotion 3 to us-west")
	w.promote(w.Europe, promote.Request{To: "us-west"})
	w.AwaitServing(w.West)
}

func TestAClusterThatCannotServeIsNotPromoted(t *testing.T) {
	w := fenced(t, counted+", residency: {deniedRegions: [eu-west]}")
	eastNeverCloses := w.staysClosed(w.East)
	before := w.Europe.Policy().Spec.Active
	awaitWest := func(what string, is func(federation.Member, federation.Fence) bool) {
		polltest.Await(t, what, func() bool {
			view := w.Europe.Engine.View()
			for m := range view.Registered() {
				for _, x := range view.Exports[authortest.Service] {
					if m.Name == "us-west" && x.Cluster == m.Name {
						return is(m, x.Fence)
					}
				}
			}
			return false
		})
	}
	w.refuses(w.Europe, promote.Request{To: "eu-west"}, "does not let eu-west serve")
	w.West.NoGateway.Store(true)
	awaitWest("the loss of its gateway", func(_ federation.Member, f federation.Fence) bool { return f.Lacks == federation.LacksGateway })
	w.refuses(w.Europe, promote.Request{To: "us-west"}, "us-west has no gateway")
	w.West.Engine.LoseLease()
	awaitWest("the loss of its Lease", func(m federation.Member, _ federation.Fence) bool { return m.LeaseLost })
	w.refuses(w.Europe, promote.Request{To: "us-west"}, "delays or refuses writes")
	w.West.Engine.SetAPIServer(false)
	awaitWest("the loss of its API server", func(m federation.Member, _ federation.Fence) bool { return m.Blind() })
	w.refuses(w.Europe, promote.Request{To: "us-west"}, "does not reach its API server")
	if after := w.Europe.Policy().Spec.Active; after.Cluster != before.Cluster || after.Promotion != before.Promotion {
		t.Errorf("the refusals have left %+v", after)
	}
	w.AwaitServing(w.East)
	eastNeverCloses()

	w.East.NoGateway.Store(true)
	says(t, w.Europe.AwaitPhase(api.ActiveUnavailable), "us-east has no gateway")
	w.East.NoGateway.Store(false)
	w.Europe.AwaitPhase(api.ActiveOpen)
	w.Store.Stop()
	says(t, w.Europe.AwaitPhase(api.ActiveUnavailable), "policy store", "calls fail")
}

func TestAReplacedClusterIsPaused(t *testing.T) {
	w := fenced(t, unnumbered)
	w.ReplaceEast()
	says(t, w.Europe.AwaitPhase(api.ActivePaused), "us-east was replaced")
	w.East.Apply(unnumbered, api.ReasonAccepted) // Git fills the new cluster
	w.East.AwaitPhase(api.ActivePaused)
	if w.AwaitServing(); w.East.Openings.Load() != 0 {
		t.Error("the empty cluster has opened")
	}
	w.promote(w.Europe, promote.Request{To: "us-east"})
	w.AwaitServing(w.East)
}

func TestPauses(t *testing.T) {
	w := fenced(t, counted)
	defer w.staysClosed(w.West)()
	w.promote(w.Europe, promote.Request{To: "us-west", Pause: true})
	w.refuses(w.Europe, promote.Request{To: "eu-west"}, "to change its target, promote eu-west with --pause")
	says(t, w.promote(w.Europe, promote.Request{To: "eu-west", Pause: true}), "promotion 3")

	const open, paused = "active: {cluster: eu-west, promotion: 3, lease: 5s}", "active: {cluster: eu-west, promotion: 3, lease: 5s, paused: true}"
	w.Europe.Apply(open, api.ReasonAccepted) // a promotion that has never been open goes on under its number
	w.AwaitServing(w.Europe)
	w.Europe.Apply(paused, api.ReasonAccepted)
	w.AwaitServing()
	says(t, w.Europe.Apply(open, api.ReasonStalePromotion), "paused after it had opened")
	w.AwaitServing()
	says(t, w.promote(w.Europe, promote.Request{To: "eu-west"}), "promotion 4")
	w.AwaitServing(w.Europe)
}

// awaitExport waits until the author has read a cluster's export with some properties.
func (w world) awaitExport(of *authortest.Cluster, has func(*federation.ServiceProperties) bool) {
	polltest.Await(w.t, "the export", func() bool {
		return slices.ContainsFunc(w.Europe.Engine.View().Exports[authortest.Service], func(e federation.Export) bool { return e.Cluster == of.Name && has(e.Properties) })
	})
}

func TestAClusterOpensOnlyWhenItsPodIsThePrimary(t *testing.T) {
	w := fenced(t, counted)
	standby := &table.PrimaryResult{Answer: "10.0.0.1:5432: status 503"}
	w.West.Primary.Store(standby)
	w.awaitExport(w.West, func(p *federation.ServiceProperties) bool { return p.HasPrimaryCheck })
	westStaysClosed := w.staysClosed(w.West)
	w.Europe.Apply("active: {cluster: us-west, promotion: 2, lease: 5s}", api.ReasonAccepted)
	says(t, w.Europe.AwaitPhase(api.ActivePaused), "primary check", "status 503")
	w.AwaitServing()
	w.refuses(w.Europe, promote.Request{To: "eu-west"}, "has not finished")
	w.promote(w.Europe, promote.Request{To: "us-east"})
	w.AwaitServing(w.East)

	t.Log("One command waits while the database is promoted.")
	said := make(chan string)
	go func() { out, _ := run(w.Europe, promote.Request{To: "us-west"}); said <- out }()
	w.Europe.AwaitPhase(api.ActivePaused)
	westStaysClosed()
	w.West.Primary.Store(&table.PrimaryResult{Found: true})
	out := <-said
	if says(t, out, "is open in us-west"); strings.Contains(out, "has no check") {
		t.Error(out)
	}

	t.Log("The check closes no cluster that serves, and the status tells of it.")
	w.West.Primary.Store(standby)
	says(t, w.Europe.AwaitPhase(api.ActiveUnavailable), "passes the primary check any more", "status 503")
	w.AwaitServing(w.West)
}

func TestAPlannedPromotionWaitsForCallersFromBeforeTheBinding(t *testing.T) {
	w := fenced(t, counted)
	w.East.Direct.Store(true)
	w.Europe.AwaitCondition(api.ConditionCallersFenced, api.ReasonDirectConnections)
	w.refuses(w.Europe, promote.Request{To: "us-west", SkipDial: true}, "restart the callers that keep a pool, and then run `kubectl --namespace shop annotate service derived-")
	w.AwaitServing(w.East)

	t.Log("The loss of the cluster overrides that.")
	w.East.NoGateway.Store(true)
	w.Europe.AwaitPhase(api.ActiveUnavailable)
	w.promote(w.Europe, promote.Request{To: "us-west"})
}

func TestAPlannedPromotionDoesNotLeaveClientsAtAnUnboundService(t *testing.T) {
	w := fenced(t, counted+", residency: {deniedRegions: [eu-west]}")
	w.East.Unbound.Store(true)
	w.West.Unbound.Store(true)
	for _, c := range []*authortest.Cluster{w.East, w.West} {
		w.awaitExport(c, func(p *federation.ServiceProperties) bool { return p.UnboundBypass })
	}
	w.refuses(w.Europe, promote.Request{To: "us-west", SkipDial: true}, "--always")
	w.AwaitServing(w.East)

	t.Log("A promotion that is refused for another cause takes the flag back with it.")
	w.refuses(w.Europe, promote.Request{To: "eu-west", AllowUnbound: true}, "does not let eu-west serve")
	if left, is := w.Europe.Policy().Annotations[api.AnnotationAllowUnbound]; is {
		t.Errorf("promotion %s may still leave an unbound Service", left)
	}
	w.promote(w.Europe, promote.Request{To: "us-west", AllowUnbound: true})

	t.Log("The flag holds for one promotion.")
	w.refuses(w.Europe, promote.Request{To: "us-east"}, "callers in us-west")
}

func TestNoFenceIsLiftedWhileAStaleCopyWouldServe(t *testing.T) {
	w := fenced(t, counted)
	w.East.Claims.Store(true)
	w.Europe.Standby.Store(true)
	w.awaitExport(w.East, func(p *federation.ServiceProperties) bool { return p.Storage == federation.StorageClaims })
	w.awaitExport(w.Europe, func(p *federation.ServiceProperties) bool { return p.Standby })
	w.Europe.Prune()
	out, _ := unfence(w.Europe)
	says(t, out, "nothing was lifted", "in us-west would serve", "the data of us-east")
	w.West.Standby.Store(true)
	w.awaitExport(w.West, func(p *federation.ServiceProperties) bool { return p.Standby })
	if out, err := unfence(w.Europe); err != nil {
		t.Error(out)
	}
}
