//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// successor is the federation's name for the cluster that is built in the founder's place.
const successor = lost + "-2"

// awaitNoWarning waits until a cluster's status shows a federation that would survive the loss of any region.
func awaitNoWarning(ctx context.Context, cluster string) error {
	return kind.Await(ctx, "the end of the warning in "+cluster, func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, cluster, "", "status")
		if err == nil && (strings.Contains(text, "Warning") || !strings.Contains(text, "Policy store: Connected")) {
			err = errors.New(text)
		}
		return err
	})
}

// lose begins the acts of docs/guide/production.md: the founder's cluster is deleted, and the others carry on without it.
func (s *lifeStory) lose(t *testing.T) {
	ctx := within(t, 5*time.Minute)
	ctl(t, lost, "drain cluster "+consumer, "--reason", "a test")
	story.Contains(t, kubectl(t, lost, "get", "drains", "--output", "wide"), consumer, "a test")
	ctlIn(backup).Fails(t, "drain cluster "+lost, "causewayctl promote "+fencedService)
	s.ruled.stopIn(t, lost)
	noError(t, lab.Destroy(ctx, lost))
	s.answeredBy(t, backup)
	shop(t).export(backup, "later", webSpec)
	awaitOutput(t, consumer, "serviceimport.multicluster.x-k8s.io/later", "--namespace", "shop", "get", "serviceimport", "later", "-o", "name")
	shop(t).kubectl(backup, "delete", "serviceexport/later")
	// The store may have lost its leader, and the founder's lease has to run out.
	if err := kind.Await(ctx, "the survivors to miss the founder", func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, backup, "", "authors")
		if err == nil && strings.Count(text, "away") != 1 {
			err = errors.New(text)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

func (s *lifeStory) takeOver(t *testing.T) {
	story.Contains(t, printedBy(t, "Take over from an author that is down"), "rules/resident", "is now this cluster's", "has ended")
	s.answeredBy(t, consumer) // only with the new order, and without the drain
}

func (s *lifeStory) remove(t *testing.T) {
	ctlIn(backup).Fails(t, "cluster remove "+consumer+" --yes", "no quorum")
	story.Contains(t, printedBy(t, "Remove a cluster that is lost"), "rules/resident of "+lost+" stays in force", consumer+" has applied the removal", "no member in "+lost)
	s.guarded.holdsAtTheStandby(t) // the only AccessPolicy was in the cluster that is gone
	story.Contains(t, ctl(t, consumer, "store status"), "quorum true")
}

func (s *lifeStory) regrow(t *testing.T) {
	ctx := within(t, 10*time.Minute)
	if err := lab.Rebuild(ctx, lost, successor, bin); err != nil {
		t.Fatal(err)
	}
	if err := emptied(ctx, lost); err != nil {
		t.Fatal(err)
	}
	story.Contains(t, printedBy(t, "Return to three voters"), "voting members in us-west, eu-west and "+successor+", and all three are authors")
	inEveryCluster(t, func(cluster string) error { return awaitNoWarning(ctx, cluster) })
	story.Contains(t, ctl(t, successor, "store status"), "quorum true")
	kubectl(t, lost, "create", "namespace", rules.Namespace)
	// It is the rule that refuses calls from the EU: the new cluster, which is in the US, gets an answer.
	if err := kind.Await(within(t, 2*time.Minute), "an answer in the US", func(ctx context.Context) error {
		_, err := lab.Curl(ctx, lost, unique("curl"), "--silent", "--show-error", "--fail", "--max-time", "5", ruledURL(rules.Resident))
		return err
	}); err != nil {
		t.Fatal(err)
	}
}

// retire takes the heir out too. Its own policy and the inherited one pass on.
func (s *lifeStory) retire(t *testing.T) {
	ctlIn(backup).Fails(t, "leave", "store remove-member "+backup)
	ctl(t, consumer, "store remove-member "+backup)
	ctx := within(t, 5*time.Minute)
	if err := kind.Await(ctx, "us-west to leave", func(ctx context.Context) error {
		_, err := lab.Ctl(ctx, backup, "", "leave", "--purge") // it takes a moment to learn that its member is gone
		return err
	}); err != nil {
		t.Fatal(err)
	}
	// The heir is an author that reaches the store at that moment, and both reconnect when its members change.
	kept := regexp.MustCompile(`(?m)^(rules/resident +us-east|shop/checkout +us-west) +(` + consumer + `|` + successor + `) `)
	if err := kind.Await(ctx, "the policies to pass on", func(ctx context.Context) error {
		one, asked := lab.Ctl(ctx, successor, "", "policy", "list")
		other, err := lab.Ctl(ctx, consumer, "", "policy", "list")
		if heirs := kept.FindAllString(one, -1); len(heirs) != 2 || !slices.Equal(heirs, kept.FindAllString(other, -1)) {
			return errors.Join(asked, err, errors.New(one+other))
		}
		return errors.Join(asked, err)
	}); err != nil {
		t.Fatal(err)
	}
	story.Contains(t, ctl(t, successor, "authors"), "eu-west", "no member")
}

func (s *lifeStory) amend(t *testing.T) {
	story.Contains(t, ctl(t, successor, "authors remove "+backup), "the authors are "+consumer+", "+successor)
	ctlIn(successor).Fails(t, "authors remove "+successor, "itself")
	story.Contains(t, ctl(t, successor, "authors add "+consumer), "the authors are "+consumer+", "+successor) // as it was
	story.Contains(t, ctl(t, successor, "store reclaim"), "Freed")

	ctl(t, successor, "cluster locate "+consumer+" --jurisdiction UK")
	ctlIn(successor).Fails(t, "policy delete rules/resident", "--yes")
	ctl(t, successor, "policy delete rules/resident --yes")
	if err := kind.Await(within(t, time.Minute), "eu-west to follow", func(ctx context.Context) error {
		members, asked := lab.Ctl(ctx, consumer, "", "authors")
		policies, err := lab.Ctl(ctx, consumer, "", "policy", "list")
		if !strings.Contains(members, " UK") || strings.Contains(policies, "rules/resident") {
			return errors.Join(asked, err, errors.New(members+policies))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	for _, cluster := range []string{consumer, lost} {
		ctl(t, cluster, "leave --force --purge")
	}
}
