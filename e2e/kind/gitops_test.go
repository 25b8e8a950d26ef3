//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

const prod = "meshfederation/prod"

// gitOpsStory plays config/samples/fleet as docs/guide/gitops.md does. causewayctl changes nothing of the federation.
type gitOpsStory struct {
	*fleet
	// spent is the first secret of us-west.
	spent string
}

func TestGitOps(t *testing.T) {
	s := &gitOpsStory{fleet: newFleet(t, consumer)}
	playStory(t,
		chapter{"TheFirstCommitFoundsOnlyWhenAPersonSaysSo", s.found},
		chapter{"ASoleVoterIsBackedUpAndNotEvicted", s.soleVoter},
		chapter{"TheSecondCommitGivesThreeVoters", s.join},
		chapter{"ASecondSyncChangesNothingAndDriftIsCorrected", s.settle},
		chapter{"PrometheusFindsItsTargetsAndAllFlowsAreAllowed", s.observe},
		chapter{"ADrainKeepsToItsWindow", s.drain},
		chapter{"ACommitPromotes", func(t *testing.T) { s.promote(t); s.replay(t) }},
		chapter{"AMemberIsRebuilt", s.rebuildMember},
		chapter{"TheFounderIsRebuiltFromTheFirstCommit", s.rebuildFounder},
		chapter{"ACommitRemoves", s.remove},
		chapter{"OneCommitAddsAClusterWhoseInstallIsRetried", s.add},
		chapter{"AutoscaledGatewaysKeepTheirNumber", s.scale},
		chapter{"NoCallHasFailedAndThereWasOneWriter", func(t *testing.T) { s.judge(t, "gitops") }},
	)
}

// follow runs a section of the guide on a file of the work tree.
func (s *gitOpsStory) follow(t *testing.T, section, file string) {
	page, err := openGuide("gitops.md", "gitops.log")
	noError(t, err)
	page.Root = t.TempDir()
	path := filepath.Join(page.Root, file)
	noError(t, errors.Join(os.WriteFile(path, []byte(s.next.files[file]), 0o600), page.Run(t.Context(), section)))
	text, err := os.ReadFile(path)
	s.next.files[file] = must(t, string(text), err)
}

func (s *gitOpsStory) found(t *testing.T) {
	s.take(t, "federation.yaml", "reference.yaml")
	for _, cluster := range clusters() {
		furnish(t, cluster)
		s.take(t, "clusters/"+cluster+".yaml")
	}
	s.follow(t, "Make a secret for each cluster", "federation.yaml")
	s.spent = kubectl(t, backup, system, "get", "secret/causeway-join", "--output=go-template={{.data.secret | base64decode}}")
	s.sync(t, s.commit(), 0)
	s.startCalls(t)
	awaitReason(t, backup, prod, "Ready", "NoReference")
	story.Contains(t, awaitReason(t, lost, prod, "Ready", "NoReference"), "kubectl annotate")
	s.follow(t, "Found the federation", "federation.yaml")
	noError(t, s.database[lost].AwaitServedBy(within(t, time.Minute), lost, 5))
}

func (s *gitOpsStory) soleVoter(t *testing.T) {
	ctx := within(t, 3*time.Minute)
	noError(t, errors.Join(lab.Load(ctx, filepath.Join(bin, "images", "causewayctl-amd64.tar")), lab.SupplyNamedVolume(ctx, lost, "backup")))
	kubectl(t, lost, system, "create", "secret", "generic", "causeway-backup", "--from-literal=passphrase=a long passphrase")
	_, err := s.flux(ctx, lost, "backup", strings.NewReplacer("registry.example.org/", "", "VERSION", s.next.tag).Replace(sampleFile(t, "operations/backup.yaml")), time.Minute)
	noError(t, err)
	kubectl(t, lost, system, "create", "job", "now", "--from=cronjob/causeway-backup")
	kubectl(t, lost, system, "wait", "job/now", "--for=condition=Complete", "--timeout=2m", "--request-timeout=0")
	story.Contains(t, kubectl(t, lost, system, "logs", "job/now"), "wrote and read back")

	kubectl(t, lost, system, "wait", "pdb/causeway-store-quorum", "--for=create")
	_, err = lab.Apply(ctx, lost, `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"causeway-store-0"}}`,
		"create", "--raw", "/api/v1/namespaces/causeway-system/pods/causeway-store-0/eviction", "-f", "-")
	story.Contains(t, fmt.Sprint(err), "disruption budget")
}

func awaitThreeVoters(t *testing.T) {
	inEveryCluster(t, func(cluster string) error { return awaitNoWarning(within(t, healthy), cluster) })
}

func (s *gitOpsStory) join(t *testing.T) {
	s.follow(t, "Commit the reference", "reference.yaml")
	s.sync(t, s.commit(), healthy)
	awaitThreeVoters(t)
	figure(t, "gitops_commits_to_three_voters", float64(len(s.history)), "count")
	s.count(t)
	story.Contains(t, awaitReason(t, lost, prod, "SafeToRebuild", "Outdated"), "status.reference")
	kubectl(t, lost, system, "wait", "pdb/causeway-store-quorum", "--for=delete")
	s.recordReference(t, lost, 3)
	s.sync(t, s.commit(), healthy)
	s.replay(t)
	awaitReason(t, backup, prod, "SafeToRebuild", "Referenced")
}

func (s *gitOpsStory) settle(t *testing.T) {
	const generations = "--output=jsonpath={.items[*].metadata.generation}"
	const kinds = "meshfederations,deployments,statefulsets,pdb,networkpolicies,certificates"
	for _, cluster := range clusters() {
		before := kubectl(t, cluster, system, "get", kinds, generations)
		chart, err := s.install(t.Context(), cluster, s.head(), 0)
		noError(t, err)
		apps, err := s.applyApps(t.Context(), cluster, s.head(), 0)
		if after := kubectl(t, cluster, system, "get", kinds, generations); chart+must(t, apps, err) != "" || after != before {
			t.Errorf("a second sync of %s has changed %s%s, and the generations %s to %s", cluster, chart, apps, before, after)
		}
	}
	kubectl(t, backup, "patch", prod, "--type=json", `--patch=[{"op":"replace","path":"/spec/members/2/jurisdiction","value":"US"}]`)
	story.Contains(t, awaitReason(t, lost, prod, "MembersAccepted", "Conflict"), "us-west declares it differently")
	changed, err := s.install(t.Context(), backup, s.head(), healthy)
	story.Contains(t, must(t, changed, err), "MeshFederation/prod configured")
	awaitReason(t, lost, prod, "MembersAccepted", "Accepted")
}

func (s *gitOpsStory) observe(t *testing.T) {
	discovery(t, backup)
	var seen []string
	for _, cluster := range clusters() {
		seen = append(seen, checkFlows(t, cluster)...)
	}
	story.Contains(t, strings.Join(seen, " "), "outside>causeway-gateway:15443", "db-calls>causeway-gateway:2", "causeway-gateway>causeway-operator:15010", "causeway-gateway>causeway-operator:15011",
		"causeway-gateway>causeway-store:2380", "causeway-operator>causeway-store:2379", "prometheus>causeway-gateway:8081")
	kubectl(t, backup, "--namespace=shop", "delete", "deployment/prometheus")
}

func (s *gitOpsStory) drain(t *testing.T) {
	const file, drain = "operations/drain.yaml", "drain/us-east-node-upgrade"
	from := time.Now().Add(20 * time.Second).UTC()
	s.take(t, file)
	s.edit(t, file, `from: .*\n  until: .*`, fmt.Sprintf("from: %q\n  until: %q", from.Format(time.RFC3339), from.Add(20*time.Second).Format(time.RFC3339)))
	c := s.commit()
	inEveryCluster(t, func(cluster string) error {
		_, err := s.applyApps(t.Context(), cluster, c, healthy)
		return err
	})
	awaitReason(t, lost, drain, "Active", "Scheduled")
	noError(t, s.checkout.AwaitServedBy(within(t, time.Minute), backup, 10))
	awaitReason(t, lost, drain, "Ready", "Ended")
	s.replay(t) // prunes it, and creates it again
	awaitReason(t, lost, drain, "Active", "Ended")
	noError(t, s.checkout.AwaitServedBy(within(t, 3*time.Minute), lost, 10))
}

// replace commits a new secret for a cluster that was rebuilt.
func (s *gitOpsStory) replace(t *testing.T, cluster string) {
	secret, hash := newSecret()
	giveSecret(t, cluster, secret)
	s.edit(t, "federation.yaml", `(name: `+cluster+`), revision: 1(.*voter: true).*`, "$1, revision: 2$2, replace: true, secretHash: "+hash+"}")
	s.sync(t, s.commit(), healthy)
	awaitThreeVoters(t)
	noError(t, s.database[cluster].AwaitServedBy(within(t, time.Minute), consumer, 5))
	s.replay(t)
}

func (s *gitOpsStory) rebuildMember(t *testing.T) {
	s.wipe(t, backup)
	s.sync(t, s.head(), 0, backup)
	wrong, _ := newSecret()
	for _, c := range [][3]string{{"0123abcd", "SecretInvalid", "openssl rand"}, {wrong, "NotDeclared", "secretHash"}, {s.spent, "TokenUsed", "replace: true"}} {
		giveSecret(t, backup, c[0])
		story.Contains(t, awaitReason(t, backup, prod, "Joined", c[1]), c[2])
	}
	s.replace(t, backup)
}

func (s *gitOpsStory) rebuildFounder(t *testing.T) {
	s.wipe(t, lost)
	s.sync(t, s.history[0], 0, lost)
	awaitReason(t, lost, prod, "Ready", "NoReference")
	s.awaitRefusals(t, lost)
	s.sync(t, s.head(), 0, lost)
	story.Contains(t, awaitReason(t, lost, prod, "Ready", "SecretNotFound"), "replace: true")
	s.replace(t, lost)
}

func (s *gitOpsStory) remove(t *testing.T) {
	s.edit(t, "federation.yaml", `name: us-west, revision: 2.*`, "name: us-west, revision: 3, region: us-west, removed: true}")
	s.edit(t, "apps/checkout.yaml", `us-west, `, "")
	s.sync(t, s.commit(), healthy, lost, consumer)
	kubectl(t, consumer, "wait", prod, "--for=jsonpath={.status.memberCount}=2")
	s.replay(t, lost, consumer)
	s.awaitRefusals(t, backup)

	// All its manifests go at once. The operators stay until a later sync finds their work done.
	kubectl(t, backup, "annotate", prod, "federation.causeway.dev/allow-uninstall=true")
	noError(t, kind.Await(within(t, 3*time.Minute), "the prune", func(ctx context.Context) error {
		_, err := s.flux(ctx, backup, "causeway", "", 0)
		return err
	}))
	kubectl(t, backup, "delete", "serviceexports,routingpolicies,drains", "--all", "--all-namespaces", "--timeout=20s")
	ctl(t, backup, "leave")
	kubectl(t, backup, "delete", "namespace", "causeway-system", "--request-timeout=0", "--timeout=3m")
}

// add joins the emptied cluster under a new name, as no author, and with Helm.
func (s *gitOpsStory) add(t *testing.T) {
	kubectl(t, backup, "create", "namespace", "causeway-system")
	secret, hash := newSecret()
	giveSecret(t, backup, secret)
	s.helm[backup] = true
	s.edit(t, "federation.yaml", `\nissuer:`, "\n    - {name: oregon, region: us-west, jurisdiction: US, secretHash: "+hash+"}$0")
	s.edit(t, "clusters/us-west.yaml", `name: us-west`, "name: oregon")
	s.sync(t, s.commit(), 0, backup) // before any author has it
	awaitReason(t, backup, prod, "Joined", "NotDeclared")
	s.sync(t, s.head(), healthy)
	awaitReason(t, backup, "routingpolicy/db", "Ready", "Copy")

	kubectl(t, backup, "annotate", prod, "federation.causeway.dev/allow-uninstall=true") // it has bound Services by now
	_, err := helm4(t.Context(), backup, "uninstall", "causeway", "--wait")
	noError(t, err)
	s.sync(t, s.head(), healthy, backup)
	noError(t, s.database[backup].AwaitServedBy(within(t, time.Minute), consumer, 5))
}

// scale writes the number of gateways as an autoscaler would. The lab has no metrics API.
func (s *gitOpsStory) scale(t *testing.T) {
	const gateways = "statefulset/causeway-gateway"
	s.next.files["clusters/us-west.yaml"] += "gateway: {autoscaling: {enabled: true}}\n"
	pods := kubectl(t, backup, system, "get", "pod/causeway-gateway-1", "--output=jsonpath={.metadata.uid}{.metadata.deletionTimestamp}")
	s.sync(t, s.commit(), 0, backup)
	kubectl(t, backup, system, "scale", gateways, "--replicas=3")
	s.sync(t, s.head(), 0, backup)
	manifest, err := helm4(t.Context(), backup, "get", "manifest", "causeway")
	kubectl(t, backup, system, "scale", gateways, "--replicas=4")
	_, err = s.flux(t.Context(), backup, "drift", must(t, manifest, err), 0)
	noError(t, err)
	if n := kubectl(t, backup, system, "get", gateways, "--output=jsonpath={.spec.replicas}"); n != "4" {
		t.Errorf("after drift correction there are %s gateways, want 4", n)
	}
	if now := kubectl(t, backup, system, "get", "pod/causeway-gateway-1", "--output=jsonpath={.metadata.uid}{.metadata.deletionTimestamp}"); now != pods {
		t.Error("turning the autoscaler on has stopped a gateway")
	}
}
