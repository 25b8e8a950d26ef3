//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// recoverStory loses the founder of a federation that was installed with the defaults, as docs/reference/recovery.md tells it.
type recoverStory struct {
	ruled *ruledCalls
	// calls go from the consumer to a stateless service in the standby. None after began may fail.
	calls *kind.Load
	began time.Time
	off   kind.Stopped
}

// play begins by removing whatever the other stories have left.
func (s *recoverStory) play(t *testing.T) {
	playStory(t,
		chapter{"AFounderHasThePrimary", s.found},
		chapter{"TheSurvivorsRecoverAndPromote", s.recoverAndPromote},
		chapter{"TheFounderComesBackClosed", s.comeBack},
		chapter{"ItIsTakenBackAndPromotedAgain", s.takeBack},
		chapter{"TheStoreGrowsAndLosesItsMajority", s.loseMajority},
		chapter{"BothVotersAreTakenBack", s.takeVotersBack},
	)
}

func (s *recoverStory) found(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	inEveryCluster(t, func(cluster string) error { return errors.Join(emptied(ctx, cluster), lab.StartCheckout(ctx, cluster)) })
	options := []string{"--expose", "NodePort", "--image-repository", "causeway", "--image-tag", env("IMAGE_TAG")}
	ctl(t, lost, "init --federation demo --jurisdiction US", options...)
	inEveryCluster(t, func(cluster string) error {
		if cluster == lost {
			return nil
		}
		token, err := lab.Ctl(ctx, lost, "", "token", "create", "--cluster", cluster, "--jurisdiction", strings.ToUpper(cluster[:2]))
		if err == nil {
			_, err = lab.Ctl(ctx, cluster, token, append([]string{"join", "-"}, options...)...)
		}
		return err
	})
	ctl(t, backup, "export shop/checkout")
	s.ruled = callRuled(t)
	var err error
	s.calls, err = lab.StartLoad(ctx, consumer, "checkout-calls", checkoutURL, fleetInterval)
	noError(t, err)
	noError(t, s.calls.AwaitServedBy(ctx, backup, 10))
	s.began = time.Now()
	ctlIn(backup).Fails(t, "simulate --lose region="+lost, "Needs recovery", "causewayctl recover --lost "+lost)
}

// hold judges all calls so far.
func (s *recoverStory) hold(t *testing.T) {
	t.Helper()
	s.ruled.hold(t)
	noneFailed(t, "recover", since(t, s.calls, "recover", s.began))
}

func (s *recoverStory) powerOff(t *testing.T, clusters ...string) {
	var err error
	s.off, err = kind.PowerOff(t.Context(), clusters...)
	noError(t, err)
}

// awaitSaid waits until a command succeeds, and prints some words.
func awaitSaid(t *testing.T, cluster, words string, args ...string) {
	t.Helper()
	noError(t, kind.Await(within(t, 4*time.Minute), cluster+" to say "+words, func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, cluster, "", args...)
		if err == nil && !strings.Contains(text, words) {
			err = errors.New(text)
		}
		return err
	}))
}

func (s *recoverStory) recoverAndPromote(t *testing.T) {
	s.ruled.stopIn(t, lost)
	s.powerOff(t, lost)
	awaitSaid(t, backup, "causewayctl recover --lost "+lost, "status")
	awaitSaid(t, backup, "promote "+fencedService, "recover", "--lost", lost, consumer, "--dry-run")

	began := time.Now()
	story.Contains(t, ctl(t, backup, "recover --yes --lost", lost, consumer), "has these clusters now")
	figure(t, "recover_s", time.Since(began).Seconds(), "s")
	s.ruled.Successor, s.ruled.Asked = backup, time.Now()
	story.Contains(t, ctl(t, backup, "promote "+fencedService+" --to", backup), "is open in "+backup)
	figure(t, "recover_to_open_standby_s", time.Since(began).Seconds(), "s")
	s.hold(t)
}

func (s *recoverStory) comeBack(t *testing.T) {
	noError(t, s.off.PowerOn(t.Context()))
	awaitSaid(t, lost, "the federation was recovered in "+backup, "status")
	awaitSaid(t, lost, "Policy store: Connected", "status")
	ruled(t).awaitFrom(lost, rules.Namespace, rules.App, "a refusal", func(line string) bool { return strings.HasPrefix(line, "error: ") }, ruledURL(rules.Fenced))
	s.hold(t)
}

func (s *recoverStory) takeBack(t *testing.T) {
	story.Contains(t, ctl(t, backup, "recover --yes", lost), "has these clusters now")
	answers := func(cluster string) {
		t.Helper()
		ruled(t).awaitFrom(lost, rules.Namespace, rules.App, "an answer of "+cluster, func(line string) bool { return strings.HasPrefix(line, cluster+"/") }, ruledURL(rules.Fenced))
	}
	answers(backup)
	s.hold(t)
	inEveryCluster(t, func(cluster string) error {
		_, err := lab.Ctl(within(t, 5*time.Minute), cluster, "", "upgrade")
		return err
	})
	story.Contains(t, ctl(t, backup, "promote "+fencedService+" --allow-unbound --to", lost), "is open in "+lost)
	answers(lost)
	noneFailed(t, "recover", since(t, s.calls, "recover", s.began))
	for _, cluster := range []string{backup, consumer} {
		s.ruled.stopIn(t, cluster)
	}
	noError(t, s.calls.Stop(t.Context()))
}

// loseMajority recovers in a voter, which needs a second volume: its first keeps the old member's data.
func (s *recoverStory) loseMajority(t *testing.T) {
	ctx := within(t, 5*time.Minute)
	noError(t, lab.SupplyVolume(ctx, lost))
	story.Contains(t, ctl(t, backup, "store grow", lost, consumer), "all three are authors")
	s.powerOff(t, lost, backup)
	awaitSaid(t, consumer, "causewayctl recover --lost "+lost+","+backup, "status")
	ctlIn(consumer).Fails(t, "recover --yes --lost "+lost+","+backup, "PersistentVolume")
	noError(t, lab.SupplyNamedVolume(ctx, consumer, "e2e-recovered-store"))
	awaitSaid(t, consumer, "will be deleted, with its volume", "recover", "--lost", lost+","+backup, "--dry-run")
	story.Contains(t, ctl(t, consumer, "recover --yes --lost", lost+","+backup), "has these clusters now")
	story.Contains(t, ctl(t, consumer, "promote "+fencedService+" --to", consumer), "is open in "+consumer)
	story.Contains(t, ctl(t, consumer, "policy list"), "only in jurisdictions US")
}

func (s *recoverStory) takeVotersBack(t *testing.T) {
	noError(t, s.off.PowerOn(t.Context()))
	for _, cluster := range []string{lost, backup} {
		awaitSaid(t, cluster, "the federation was recovered in "+consumer, "status")
	}
	story.Contains(t, ctl(t, consumer, "recover --yes", lost, backup), "has these clusters now")
	for _, cluster := range []string{lost, backup} {
		ruled(t).awaitFrom(cluster, rules.Namespace, rules.App, "an answer of "+consumer, func(line string) bool { return strings.HasPrefix(line, consumer+"/") }, ruledURL(rules.Fenced))
	}
}
