//go:build e2ekind

package kind_test

import (
	"errors"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/timing"
	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// hangAfter ends a chapter that hangs.
const hangAfter = 15 * time.Minute

type chapter struct {
	name string
	play func(*testing.T)
}

// playStory plays chapters up to the first that fails, in clusters that have no installation of TestCauseway.
// A resumed run repeats only the stories that have failed.
func playStory(t *testing.T, chapters ...chapter) {
	if storyFailed || done.Passed(installChapter) {
		t.Skip("the clusters still have the installation of TestCauseway")
	}
	if done.Passed(t.Name()) {
		t.Skip("passed in the run that this one resumes")
	}
	for _, c := range chapters {
		if !t.Run(c.name, func(t *testing.T) { timing.RecordCost(t); watchdog.Start(t, hangAfter); c.play(t) }) {
			return
		}
	}
	if err := done.Pass(t.Name()); err != nil {
		t.Fatal(err)
	}
}

// federate removes whatever other stories have left, founds a federation in the first region, and lets the
// members join. Each cluster gets an empty namespace shop.
func federate(t *testing.T, members []string, options ...string) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		_, left := lab.Ctl(ctx, cluster, "", "leave", "--force", "--purge")
		_, deleted := lab.Kubectl(ctx, cluster, "delete", "namespace", "shop", "--ignore-not-found", "--request-timeout=0")
		_, created := lab.Kubectl(ctx, cluster, "create", "namespace", "shop")
		_, labelled := lab.Kubectl(ctx, cluster, "label", "nodes", "--all", "--overwrite", "topology.kubernetes.io/region="+cluster)
		return errors.Join(left, deleted, created, labelled, lab.SetFirewall(ctx, cluster, false))
	})
	if err := lab.SupplyVolume(ctx, lost); err != nil {
		t.Fatal(err)
	}
	options = append(options, "--expose", "NodePort", "--image-repository", "causeway", "--image-tag", env("IMAGE_TAG"))
	ctl(t, lost, "init --federation demo", options...)
	for _, cluster := range members {
		ctlReading(cluster, ctl(t, lost, "token create --cluster "+cluster)).With(options...).Run(t, "join -")
	}
}

func shop(t *testing.T) testCase { return testCase{t: t, namespace: "shop"} }

// startLingering runs shop/checkout with pods that serve until Kubernetes has stopped sending to them.
func startLingering(t *testing.T, cluster string) error {
	ctx := within(t, 3*time.Minute)
	if err := lab.StartCheckout(ctx, cluster); err != nil {
		return err
	}
	_, patched := lab.Kubectl(ctx, cluster, "--namespace", "shop", "patch", "deployment", "checkout", "--patch",
		`{"spec":{"template":{"spec":{"terminationGracePeriodSeconds":30,
			"containers":[{"name":"main","args":["serve","-linger","20s"],"resources":{"requests":{"cpu":"25m"}}}]}}}}`)
	_, rolled := lab.Kubectl(ctx, cluster, "--namespace", "shop", "rollout", "status", "deployment/checkout", "--timeout=120s", "--request-timeout=0")
	return errors.Join(patched, rolled)
}

// since keeps a load's samples, and returns those of the requests that began after a moment.
func since(t *testing.T, l *kind.Load, name string, begin time.Time) []load.Result {
	t.Helper()
	results, err := l.Results(within(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	keep(t, name, results)
	return load.Between(results, begin, time.Now())
}
