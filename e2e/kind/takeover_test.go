//go:build e2ekind

package kind_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
)

// takeoverStory brings a federation that the commands of the latest release have made under Git.
type takeoverStory struct {
	*fleet
	// released is the commit with that release's chart and values, and upgraded the one with this chart.
	released, upgraded commit
}

func TestTakeover(t *testing.T) {
	s := &takeoverStory{fleet: newFleet(t, lost, consumer)}
	playStory(t,
		chapter{"GitTakesTheReleasedValues", s.adopt},
		chapter{"ACommitUpgrades", s.upgrade},
		chapter{"ARevertLosesNoField", s.revert},
		chapter{"DeclaredMembersGrowTheStore", s.declare},
		chapter{"ACommitPromotes", s.promote},
		chapter{"TheReleasedValuesOpenNoSecondWriter", s.refound},
		chapter{"NoCallHasFailedAndThereWasOneWriter", func(t *testing.T) { s.judge(t, "takeover") }},
	)
}

func (s *takeoverStory) adopt(t *testing.T) {
	released := func(cluster, in, command string) string {
		text, err := releasedCtl(within(t, healthy), cluster, in, command)
		return must(t, text, err)
	}
	const options = " --expose NodePort --image-repository causeway --dns skip --set dns.replicas=1"
	for _, cluster := range clusters() {
		if furnish(t, cluster); cluster == lost {
			released(lost, "", "init --federation prod --region us-east --jurisdiction US"+options)
		} else {
			released(cluster, released(lost, "", "token create --cluster "+cluster+" --jurisdiction "+strings.ToUpper(cluster[:2])), "join - --region "+cluster+options)
		}
		values, err := helm4(t.Context(), cluster, "get", "values", "causeway", "--output=yaml")
		s.next.files["clusters/"+cluster+".yaml"] = must(t, values, err)
	}
	kubectl(t, backup, system, "delete", "secret", "--selector=owner=helm,name=causeway")
	s.upgraded = s.commit()
	s.released = s.upgraded
	s.released.chart, s.released.tag = filepath.Join(bin, "previous-installer", "config", "chart"), "previous"
	s.sync(t, s.released, healthy)
	kubectl(t, lost, "--namespace=shop", "wait", "routingpolicy/db", "--for=jsonpath={.status.active.phase}=Open", "--timeout=2m", "--request-timeout=0")
	s.startCalls(t)
	s.count(t)
}

func (s *takeoverStory) upgrade(t *testing.T) {
	s.sync(t, s.upgraded, healthy)
	awaitReason(t, lost, prod, "SafeToRebuild", "NoReference")
	awaitReason(t, backup, "routingpolicy/db", "Ready", "Copy")
}

// revert takes one cluster of each tool back, and forth again.
func (s *takeoverStory) revert(t *testing.T) {
	back := s.released
	back.keepCRDs = true
	if _, err := s.install(t.Context(), backup, s.released, 0); err == nil {
		t.Fatalf("%s has taken the old CRDs", backup)
	}
	s.sync(t, back, healthy, backup, consumer)
	s.awaitWriter(t)
	s.sync(t, s.upgraded, healthy, backup, consumer)
	for _, cluster := range []string{backup, consumer} {
		awaitReady(t, cluster)
	}
}

func (s *takeoverStory) declare(t *testing.T) {
	s.take(t, "federation.yaml")
	s.edit(t, "federation.yaml", `, secretHash: [\w-]+`, "")
	s.recordReference(t, lost, 1)
	s.sync(t, s.commit(), healthy)
	awaitThreeVoters(t)

	// The values from before stop no voter.
	for _, cluster := range []string{backup, consumer} {
		awaitReason(t, cluster, prod, "SafeToUninstall", "StoreVoter")
		_, err := s.install(t.Context(), cluster, s.upgraded, 0)
		story.Contains(t, fmt.Sprint(err), "voting member")
	}
	s.sync(t, s.upgraded, healthy, lost)
	s.sync(t, s.head(), healthy)
	awaitThreeVoters(t)
}

// refound installs a wiped founder with the values that `store grow` leaves, and the old policy.
func (s *takeoverStory) refound(t *testing.T) {
	s.wipe(t, lost)
	old := s.upgraded
	old.files = maps.Clone(old.files)
	old.files["federation.yaml"] = "store: {members: [us-west, eu-west]}"
	s.sync(t, old, 0, lost)
	awaitReason(t, lost, prod, "Ready", "Ready")
	story.Contains(t, awaitReason(t, lost, "routingpolicy/db", "Ready", "VotersUnknown"), "never admitted", "--replace us-east")
	s.awaitRefusals(t, lost)
	s.sync(t, s.head(), 0, lost)
	story.Contains(t, awaitReason(t, lost, prod, "Ready", "AlreadyFounded"), "replace: true")
	s.awaitRefusals(t, lost)
}
