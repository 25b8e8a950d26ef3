//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/federation/version"
)

const checkoutPolicy = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: checkout}
spec: {targetRefs: [{name: checkout}], regions: [us-east, us-west, eu-west], spill: {dwell: 1s, ramp: 1s}}
`

// lifeStory is the life of a federation, from the last release's `init` to the time after its founder.
type lifeStory struct {
	ruled   *ruledCalls
	guarded *guardedService
	retired retiredCopies
	// calls go to checkout from each of the two other clusters. None after began may fail, except while the consumer has no gateways.
	calls              map[string]*kind.Load
	began              time.Time
	stopped, restarted time.Time
}

// play begins by removing whatever the other stories have left.
func (s *lifeStory) play(t *testing.T) {
	var err error
	guide, err = openGuide("install.md", "life.log")
	noError(t, err)
	noError(t, guide.Add("docs/guide/production.md"))
	noError(t, guide.Add("docs/guide/maintenance.md"))
	guide.Root = t.TempDir()
	s.calls = map[string]*kind.Load{}
	playStory(t,
		chapter{"TheLastReleaseFoundsAFederation", s.found},
		chapter{"HelmUpgradesAndRollsBack", s.judged(s.helmRoundTrip)},
		chapter{"ItUpgradesInPlace", s.judged(s.upgrade)},
		chapter{"ARegionIsTakenOutForMaintenance", s.judged(s.maintain)},
		chapter{"OneCommandSpreadsStoreAndAuthors", s.judged(s.spread)},
		chapter{"AnOwnerRetiresItsCopies", s.retired.retire},
		chapter{"TheOldNameFallsBackAndComesHome", fallBack},
		chapter{"TheRulesOutliveTheirObjects", s.retired.judge},
		chapter{"ABypassServesWhileCausewayIsStopped", s.judged(s.bypass)},
		chapter{"TheFoundersClusterIsDeleted", s.lose},
		chapter{"ASurvivorPromotesTheStandby", s.judged(s.promote)},
		chapter{"ASurvivorChangesItsPolicyAndEndsItsDrain", s.takeOver},
		chapter{"ASurvivorRemovesIt", s.judged(s.remove)},
		chapter{"ANewClusterJoinsAndVotes", s.judged(s.regrow)},
		chapter{"OnlyUnfenceOpensASecondWriter", s.unfence},
		chapter{"NamesAndCommandsPassAFirewall", func(t *testing.T) { firewallOnOneNode(t, consumer) }},
		chapter{"AnAuthorLeavesAndItsPolicyStays", s.retire},
		chapter{"TheNewestAuthorAmendsAlone", s.amend},
	)
}

// judged plays an act, and then judges all calls since the story began.
func (s *lifeStory) judged(act func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) {
		act(t)
		s.ruled.hold(t)
		for cluster, l := range s.calls {
			excused := func(r load.Result) bool {
				return cluster == consumer && r.Scheduled.After(s.stopped) && r.Scheduled.Before(s.restarted)
			}
			noneFailed(t, "life-"+cluster, slices.DeleteFunc(since(t, l, "life-"+cluster, s.began), excused))
		}
	}
}

func (s *lifeStory) answeredBy(t *testing.T, cluster string) {
	t.Helper()
	for _, l := range s.calls {
		noError(t, l.AwaitServedBy(within(t, 2*time.Minute), cluster, 10))
	}
}

// emptied leaves a cluster with cert-manager, a volume and the shop's Service.
func emptied(ctx context.Context, cluster string) error {
	_, left := lab.Ctl(ctx, cluster, "", "leave", "--force", "--purge") // a kept cluster has an earlier run's installation
	_, labelled := lab.Kubectl(ctx, cluster, "label", "nodes", "--all", "--overwrite", "topology.kubernetes.io/region="+cluster)
	_, applied := lab.Kubectl(ctx, cluster, "apply", "-f", filepath.Join(root, "config", "samples", "shop.yaml"))
	return errors.Join(left, labelled, applied, lab.SupplyVolume(ctx, cluster), lab.SetFirewall(ctx, cluster, false))
}

// releasedCtl runs the causewayctl of the last release, which has that release's chart.
func releasedCtl(ctx context.Context, cluster, in, command string) (string, error) {
	return tool(ctx, in, "previous-installer/causewayctl", append(strings.Fields(command), "--context", cluster)...)
}

func (s *lifeStory) found(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error { return errors.Join(emptied(ctx, cluster), startLingering(t, cluster)) })
	_, err := releasedCtl(ctx, lost, "", "init --federation demo --jurisdiction US --expose NodePort --image-repository causeway")
	noError(t, err)
	inEveryCluster(t, func(cluster string) error {
		if cluster == lost {
			return nil
		}
		token, err := releasedCtl(ctx, lost, "", "token create --cluster "+cluster+" --jurisdiction "+strings.ToUpper(cluster[:2]))
		if err == nil {
			_, err = releasedCtl(ctx, cluster, token, "join - --expose NodePort --image-repository causeway")
		}
		return err
	})
	shop(t).apply(lost, checkoutPolicy)
	inEveryCluster(t, func(cluster string) error {
		_, err := releasedCtl(ctx, cluster, "", "export shop/checkout")
		return err
	})
	s.ruled = callRuled(t)
	s.guarded = exportGuarded(t)
	for _, cluster := range []string{backup, consumer} {
		s.calls[cluster], err = lab.StartLoad(ctx, cluster, "checkout-calls", checkoutURL, fleetInterval)
		noError(t, err)
	}
	s.answeredBy(t, lost)
	s.began = time.Now()
}

// runsVersion waits until both operators and both gateways of a cluster have an image tag.
func runsVersion(t *testing.T, cluster, tag string) {
	t.Helper()
	for _, name := range []string{"causeway-operator", "causeway-gateway"} {
		awaitOutput(t, cluster, fmt.Sprintf("causeway/%s:%s causeway/%[1]s:%[2]s", name, tag),
			system, "get", "pods", "--selector", "app.kubernetes.io/name="+name, "--output", "jsonpath={.items[*].spec.containers[0].image}")
	}
}

// refuseSkip gives the founder's operators the label of the release before the latest.
func refuseSkip(t *testing.T) {
	label := func(name string) {
		kubectl(t, lost, system, "label", "--overwrite", "deployment/causeway-operator", "app.kubernetes.io/version="+name)
	}
	releases := version.Releases()
	label(releases[len(releases)-2].Commit[:8])
	ctlIn(lost).Fails(t, "upgrade", "skips a release", "upgrade to "+version.Latest().Number)
	label(previous)
}

func (s *lifeStory) upgrade(t *testing.T) {
	runsVersion(t, lost, previous)
	refuseSkip(t)
	ctlIn(lost).Fails(t, "upgrade --set gateway.resources.requests.memory=64Gi", "memory limit", "nothing was changed")
	story.Contains(t, ctl(t, lost, "upgrade --dry-run"), "would upgrade")
	runsVersion(t, lost, previous)
	ctl(t, lost, "upgrade")
	runsVersion(t, lost, env("IMAGE_TAG"))
	// The members of the previous release still follow the new founder's charter.
	if text := ctl(t, lost, "authors"); strings.Contains(text, "Warning") {
		t.Errorf("beside the previous release, the founder says:\n%s", text)
	}
	s.guarded.holdsAtTheStandby(t)
	inEveryCluster(t, func(cluster string) (err error) {
		switch ctx := within(t, 10*time.Minute); cluster {
		case backup:
			err = helmUpgrade(ctx, cluster)
		case consumer:
			_, err = tool(ctx, "", "causewayctl", "upgrade", cluster)
		}
		return err
	})
	runsVersion(t, backup, env("IMAGE_TAG"))
	runsVersion(t, consumer, env("IMAGE_TAG"))
	s.guarded.holdsAtTheStandby(t)
	ruled(t).awaitAccess(lost, guardedName, api.ReasonEnforced)
	noneFailed(t, "life-guarded", since(t, s.guarded.calls, "life-guarded", s.guarded.began))

	story.Contains(t, ctl(t, consumer, "status"), "Authors: "+lost, "store grow")
	ctlIn(backup).Fails(t, "token create --cluster spare", "not an author")
	ctlIn(lost).Fails(t, "uninstall", "store grow")
	_, err := lab.Kubectl(t.Context(), lost, "--namespace", "shop", "patch", "routingpolicy", "checkout", "--type=merge", "--dry-run=server",
		"--patch", `{"spec": {"residency": {"deniedRegions": ["us-wset"]}}}`)
	story.Contains(t, fmt.Sprint(err), `did you mean "us-west"?`)
	ctlIn(lost).Fails(t, "upgrade --set cluster.jurisdiction=EU", "cluster locate")
}

// helmUpgrade takes a cluster to this build as docs/guide/helm.md does.
func helmUpgrade(ctx context.Context, cluster string, flags ...string) error {
	args := []string{"upgrade", "causeway", filepath.Join(root, "config", "chart"), system, "--reuse-values", "--set-string", "image.tag=" + env("IMAGE_TAG"), "--wait"}
	return lab.Helm(ctx, cluster, append(args, flags...)...)
}

// helmRoundTrip takes the founder, which has the store and serves the calls, to this build and back. Helm's hook refuses the first attempt.
func (s *lifeStory) helmRoundTrip(t *testing.T) {
	ctx := within(t, 12*time.Minute)
	revision := kubectl(t, lost, system, "get", "secrets", "--selector", "owner=helm,status=deployed", "--output", "jsonpath={.items[0].metadata.labels.version}")
	story.Contains(t, fmt.Sprint(helmUpgrade(ctx, lost, "--set", "store.size=8Gi")), "pre-upgrade hooks failed", "keep store.size=4Gi")
	runsVersion(t, lost, previous)
	noError(t, helmUpgrade(ctx, lost))
	runsVersion(t, lost, env("IMAGE_TAG"))
	awaitReady(t, lost)
	noError(t, lab.Helm(ctx, lost, "rollback", "causeway", revision, system, "--wait"))
	runsVersion(t, lost, previous)
	awaitReady(t, lost)
}

func (s *lifeStory) spread(t *testing.T) {
	story.Contains(t, ctl(t, lost, "store status"), "authentication on", "store grow")
	story.Contains(t, ctl(t, lost, "store backup", filepath.Join(t.TempDir(), "store.db")), "wrote and read back")
	section(t, "Spread the store and the authors")
	story.Contains(t, ctl(t, lost, "store grow", backup, consumer), "has voting members in")
	ctx := within(t, 5*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Rollout(ctx, cluster, gatewaySet)
		return errors.Join(err, awaitNoWarning(ctx, cluster))
	})
}

// bypass stops the consumer's gateways, without which its calls to checkout fail.
func (s *lifeStory) bypass(t *testing.T) {
	s.stopped = time.Now()
	bypass(t)
	s.answeredBy(t, lost)
	s.restarted = time.Now()
}
