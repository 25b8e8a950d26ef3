//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/internal/timing"
	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// The chapters that all later ones need. A resumed run repeats them if the installation is gone.
const (
	installChapter = "InstallAsTheGuideSays"
	exportChapter  = "PodsReachTheFirstRegionByDNSName"
)

const uninstallChapter = "UninstallLeavesNothingBehind"

// storyFailed says that TestCauseway has left the clusters as they were at a failure.
var storyFailed bool

// TestCauseway is one story on three kind clusters; its chapters build on each other.
func TestCauseway(t *testing.T) {
	if done.Passed(uninstallChapter) {
		t.Skip("passed in the run that this one resumes")
	}
	chapters := []struct {
		name string
		play func(*testing.T)
	}{
		{"DockerBuildGivesTheSameImages", dockerBuild},
		{installChapter, install},
		{exportChapter, firstRequest},
		{"IdleFootprint", footprint},
		{"OtherPodsReadOnlyHealthAndMetrics", adminPorts},
		{"TheConsoleOpensAndFollowsTheLeader", consoleFollowsTheLeader},
		{"TheClustersetNameHasAddressAndSRVRecords", clustersetName},
		{"ANewExportResolvesEverywhereWithinThreeSeconds", newName},
		{"ClusterLocalResolvesWithoutOurDNS", withoutOurDNS},
		{"HeadlessPodsAreReachedByName", headlessPods},
		{"EtcdFormsOneClusterAcrossRegions", etcdAcrossRegions},
		{"DigIsAnsweredOverUDPAndTCPAndByTheNextRegion", digAcrossRegions},
		{"SessionAffinityKeepsAClientOnOnePod", sessionAffinity},
		{"TheLastPodServesWhileItTerminates", lastPodTerminating},
		{"AnImportWithoutPodsRefusesConnections", withoutPods},
		{"HTTPRequestsAreBalancedUnchangedAndBounded", httpRequests},
		{"AnAccessPolicyTellsNamespacesApart", accessPolicy},
		{"AResidencyFailsClosed", residencyFailsClosed},
		{"TheSampleDrillPassesAndAPodSeesTheSame", sampleDrill},
		{"DrillsOfEveryFaultPass", everyFault},
		{"PlanSimulateAndExplainAnswer", predictions},
		{"APolicyRollsOutInWavesAndIsUndone", policyRollout},
		{"ThreePoliciesAreInForceTogether", inheritedSettings},
		{"AKilledGatewayCostsWhatWasOnIt", killGateways},
		{"TheStoreIsSecuredBackedUpAndRestored", storeAdministration},
		{"AReplacedServiceKeepsItsAddress", replacedService},
		{"ARetiredExportIsNoFallback", retiredExport},
		{"RequestsSurviveAnAPIServerRestart", restartAPIServer},
		{"DNSIsWatched", dnsIsWatched},
		{"RequestsSurviveADowngradeAndAnUpgrade", skew},
		{"UpgradeAsTheGuideSays", upgrade},
		{"AnUnknownIssuerIsSaidAndChangesNothing", unknownIssuer},
		{"ADrillWithoutMeansIsRefused", drillWithoutMeans}, // the next one undoes its chart values
		{"AClusterLeavesAndComesBack", reinstall},
		{"MCSConformance", conformance},
		{uninstallChapter, uninstall},
	}
	for _, chapter := range chapters {
		passed := t.Run(chapter.name, func(t *testing.T) {
			if done.Passed(chapter.name) {
				t.Skip("passed in the run that this one resumes")
			}
			if chapter.name != "MCSConformance" { // a suite with timeouts of its own
				watchdog.Start(t, hangAfter)
			}
			timing.RecordCost(t)
			chapter.play(t)
			if !t.Failed() {
				if err := done.Pass(chapter.name); err != nil {
					t.Fatal(err)
				}
			}
		})
		if !passed {
			storyFailed = true
			return
		}
	}
}

// The other stories stand here, because Go runs tests in the order of their files and lines. TestCauseway
// needs new clusters and the guide of setUp, so it is the first. Each later story removes the installation
// that it finds. A run that resumes after a failure of one gets new clusters.

func TestJoin(t *testing.T)            { joinStory(t) }
func TestGrow(t *testing.T)            { growStory(t) }
func TestNames(t *testing.T)           { namesStory(t) }
func TestNodes(t *testing.T)           { nodesStory(t) }
func TestZones(t *testing.T)           { zonesStory(t) }
func TestNetworks(t *testing.T)        { networksStory(t) }
func TestRanking(t *testing.T)         { rankingStory(t) }
func TestStretched(t *testing.T)       { stretchedStory(t) }
func TestDatabases(t *testing.T)       { new(databaseStory).play(t) }
func TestFirstYear(t *testing.T)       { new(firstYearStory).play(t) }
func TestRollouts(t *testing.T)        { rolloutsStory(t) }
func TestOverload(t *testing.T)        { new(overloadStory).play(t) }
func TestOnCall(t *testing.T)          { new(onCallStory).play(t) }
func TestHotROD(t *testing.T)          { new(hotRODStory).play(t) }
func TestRestore(t *testing.T)         { new(restoreStory).play(t) }
func TestRecover(t *testing.T)         { new(recoverStory).play(t) }
func TestTheGuideInOrder(t *testing.T) { guideStory(t) }
func TestLife(t *testing.T)            { new(lifeStory).play(t) }

// dockerBuild holds the two ways to an image against each other: `docker build`, and
// the archive that is made without Docker.
func dockerBuild(t *testing.T) {
	for _, name := range []string{"causeway-operator", "causeway-gateway"} {
		archive := filepath.Join(bin, "images", name+"-amd64.tar")
		size, err := os.Stat(archive)
		if err != nil {
			t.Fatal(err)
		}
		figure(t, "image_compressed_mib_"+name, float64(size.Size())/(1<<20), "MiB")
		ours, err := kind.InspectImage(t.Context(), "causeway/"+name+":"+env("IMAGE_TAG"))
		if err != nil {
			t.Fatal(err)
		}
		built, err := kind.BuildImage(t.Context(), filepath.Join(root, "config", "images", "Dockerfile"), name, filepath.Join(bin, "dist"), ours)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(ours, built); diff != "" {
			t.Errorf("%s: the archive (-) and docker build (+) differ: %s", name, diff)
		}
	}
}

func install(t *testing.T) {
	keepCorefiles(t)
	section(t, "Certificates")
	section(t, "The policy store")
	section(t, "Install with Helm")
	section(t, "Install with kustomize")
	for _, cluster := range clusters() {
		figure(t, "install_to_ready_s_"+cluster, installTime(t, cluster).Seconds(), "s")
	}
	section(t, "Forward the DNS zone")
	story.Contains(t, ctl(t, lost, "status"), clusters()...)
	ctl(t, lost, "version --all")
}

// installTime is from the creation of the operators' Deployment to the first event
// that says Ready of the MeshFederation, as the API server's clock has them.
func installTime(t *testing.T, cluster string) time.Duration {
	t.Helper()
	began := kubectl(t, cluster, "-n", "causeway-system", "get", "deployment", "causeway-operator", "-o", "jsonpath={.metadata.creationTimestamp}")
	ready := ""
	err := kind.Await(within(t, time.Minute), "the event Ready in "+cluster, func(ctx context.Context) error { // written after the status
		all, err := lab.Kubectl(ctx, cluster, "get", "events", "-A", "--field-selector", "involvedObject.kind=MeshFederation,reason=Ready",
			"--sort-by=.metadata.creationTimestamp", "-o", `jsonpath={range .items[*]}{.metadata.creationTimestamp}{"\n"}{end}`)
		if ready, _, _ = strings.Cut(all, "\n"); err == nil && ready == "" {
			err = errors.New("there is none")
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	from, err := time.Parse(time.RFC3339, began)
	if err != nil {
		t.Fatal(err)
	}
	to, err := time.Parse(time.RFC3339, ready)
	if err != nil {
		t.Fatal(err)
	}
	return to.Sub(from)
}

func firstRequest(t *testing.T) {
	section(t, "Export a service")
	section(t, "Check the import")
	for _, cluster := range []string{lost, backup} {
		if err := lab.StartCheckout(within(t, 2*time.Minute), cluster); err != nil {
			t.Fatal(err)
		}
	}
	derived, err := lab.Derived(t.Context(), consumer)
	if err != nil {
		t.Fatal(err)
	}
	curl(t, derived)
	curl(t, checkoutURL)
	diagnoseHealthy(t)
}

// curl waits until an unmodified curl in the consumer's cluster is answered by the first region.
func curl(t *testing.T, url string) {
	t.Helper()
	err := kind.Await(within(t, time.Minute), "curl "+url, func(ctx context.Context) error {
		answer, err := lab.Curl(ctx, consumer, unique("curl"), "--silent", "--show-error", "--fail", "--max-time", "5", url)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(answer, lost+"/checkout-") {
			return fmt.Errorf("answered by %q", answer)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func footprint(t *testing.T) {
	for _, cluster := range clusters() {
		f, err := lab.Measure(t.Context(), cluster, 20*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if f.Processes != 4 {
			t.Errorf("%s: %d processes of ours, want two operators and two gateways", cluster, f.Processes)
		}
		figure(t, "idle_pss_mib_"+cluster, f.PSSMiB, "MiB")
		figure(t, "idle_core_percent_"+cluster, f.CorePercent, "%")
	}
}

// regionLoss freezes the first region under load. name is that of the samples, and begins the other figures' names.
func regionLoss(t *testing.T, name, recoveryFigure string) {
	var paused, frozen, healed time.Time
	results := disturbed(t, name, func(l *kind.Load) {
		paused = time.Now()
		if err := kind.Pause(t.Context(), lost); err != nil {
			t.Fatal(err)
		}
		frozen = time.Now()
		err := l.AwaitServedBy(within(t, 30*time.Second), backup, 250)
		healed = time.Now()
		if resume := kind.Unpause(context.WithoutCancel(t.Context()), lost); resume != nil {
			t.Fatal(resume)
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := l.AwaitServedBy(within(t, 90*time.Second), lost, 100); err != nil {
			t.Fatal(err)
		}
	})
	// What the region had taken is lost with it: bytes of an opaque connection are nobody's to send again.
	there := func(r load.Result) bool {
		return r.Scheduled.Before(frozen) && r.Scheduled.Add(r.Latency).After(paused)
	}
	cut := load.Failed(results)
	results = slices.DeleteFunc(results, func(r load.Result) bool { return r.Err != nil && there(r) })
	figure(t, name+"_cut_requests", float64(cut-load.Failed(results)), "count")
	noneFailed(t, name, results)
	before := load.Quantile(load.Between(results, paused.Add(2*time.Second), healed), 0.99)
	recovery, ok := load.Recovery(load.Between(results, paused, healed), paused, 50, max(2*before, 400*time.Millisecond))
	if !ok {
		t.Fatal("no 50 requests in a row succeeded in time after the region was paused")
	}
	figure(t, recoveryFigure, float64(recovery.Milliseconds()), "ms")
}

// whilePodsStart is underLoad at 20 requests a second. Three clusters and the usual load nearly fill two cores. Starting
// pods then overloads them until the API servers time out, and requests fail whatever the gateways do.
func whilePodsStart(t *testing.T, name string, f func(*kind.Load)) {
	t.Helper()
	noneFailed(t, name, disturbedAt(t, name, checkoutURL, 50*time.Millisecond, f))
}

func rollout(t *testing.T, cluster, what string) {
	t.Helper()
	kubectl(t, cluster, "-n", "causeway-system", "rollout", "restart", what)
	ctx := within(t, 3*time.Minute)
	if _, err := lab.Rollout(ctx, cluster, what); err != nil {
		t.Fatal(err)
	}
}

func restartAPIServer(t *testing.T) {
	underLoad(t, "apiserver-restart", func(l *kind.Load) {
		for _, cluster := range clusters() {
			if _, err := lab.Exec(t.Context(), cluster, "pkill", "-9", "kube-apiserver"); err != nil {
				t.Fatal(err)
			}
			err := kind.Await(within(t, 2*time.Minute), "the API server of "+cluster, func(ctx context.Context) error {
				_, err := lab.Kubectl(ctx, cluster, "get", "--raw", "/readyz")
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := l.AwaitServedBy(within(t, time.Minute), lost, 100); err != nil {
			t.Fatal(err)
		}
	})
	for _, cluster := range clusters() {
		awaitReady(t, cluster)
	}
}

// previous is the tag of the images that hack/previous.sh builds.
const previous = "previous"

// skew rolls to the previous version and back, one cluster at a time, operators
// before gateways: every mixture of the two on the way carries traffic. The third cluster would add no other.
func skew(t *testing.T) {
	for _, version := range []string{previous, env("IMAGE_TAG")} {
		whilePodsStart(t, "rolling-to-"+map[bool]string{true: "previous", false: "new"}[version == previous], func(*kind.Load) {
			for _, cluster := range []string{lost, consumer} {
				setImage(t, cluster, "deployment", "causeway-operator", version)
				setImage(t, cluster, "statefulset", "causeway-gateway", version)
			}
		})
	}
	for _, cluster := range clusters() {
		awaitReady(t, cluster)
	}
}

// upgrade runs the guide's commands with the version that is installed. skew shows that a change of
// version fails no request.
func upgrade(t *testing.T) {
	section(t, "Upgrade with Helm")
	section(t, "Upgrade with kustomize")
}

func setImage(t *testing.T, cluster, kind, name, version string) {
	t.Helper()
	container := strings.TrimPrefix(name, "causeway-")
	kubectl(t, cluster, "-n", "causeway-system", "set", "image", kind+"/"+name, container+"=causeway/"+name+":"+version)
	if _, err := lab.Rollout(within(t, 3*time.Minute), cluster, kind+"/"+name); err != nil {
		t.Fatal(err)
	}
}

func awaitReady(t *testing.T, cluster string) {
	t.Helper()
	kubectl(t, cluster, "wait", "meshfederation/demo", "--for=condition=Ready", "--timeout=90s", "--request-timeout=0")
}

func unknownIssuer(t *testing.T) {
	whilePodsStart(t, "unknown-issuer", func(*kind.Load) {
		if err := lab.Helm(t.Context(), lost, "upgrade", "causeway", root+"/config/chart", "--namespace", "causeway-system",
			"--reuse-values", "--set", "issuerRef.name=nowhere"); err != nil {
			t.Fatal(err)
		}
		err := kind.Await(within(t, 30*time.Second), "IssuerNotFound", func(ctx context.Context) error {
			text, err := lab.Kubectl(ctx, lost, "get", "meshfederation", "demo", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].reason} {.status.conditions[?(@.type=="Ready")].message}`)
			if err != nil || !strings.HasPrefix(text, "IssuerNotFound") || !strings.Contains(text, "nowhere") {
				return fmt.Errorf("%q, %w", text, err)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		if err := lab.Helm(t.Context(), lost, "rollback", "causeway", "--namespace", "causeway-system"); err != nil {
			t.Fatal(err)
		}
		awaitReady(t, lost)
	})
}

func reinstall(t *testing.T) {
	if err := lab.Helm(t.Context(), lost, "uninstall", "causeway", "--namespace", "causeway-system", "--wait", "--ignore-not-found"); err != nil {
		t.Fatal(err)
	}
	nothingDerived(t, lost)
	corefileIsAsBefore(t, lost)
	section(t, "Install with Helm")
	section(t, "Forward the DNS zone")
	c := newCase(t, "back")
	c.await(lost, "an answer", func(lines []string) bool { return strings.Contains(lines[0], "/checkout-") }, "get", checkoutURL)
	whilePodsStart(t, "reinstall", func(l *kind.Load) {
		if err := l.AwaitServedBy(within(t, time.Minute), lost, 250); err != nil {
			t.Error(err)
		}
	})
}

func uninstall(t *testing.T) {
	if err := done.Forget(installChapter); err != nil {
		t.Fatal(err)
	}
	ctl(t, backup, "dns remove") // in the other clusters the uninstall does it
	corefileIsAsBefore(t, backup)
	began := time.Now()
	section(t, "Uninstall")
	figure(t, "uninstall_three_clusters_s", time.Since(began).Seconds(), "s")
	for _, cluster := range clusters() {
		nothingLeft(t, cluster)
	}
}

// nothingLeft fails unless a cluster is as it was before the installation.
func nothingLeft(t *testing.T, cluster string) {
	t.Helper()
	nothingDerived(t, cluster)
	corefileIsAsBefore(t, cluster)
	if crds := kubectl(t, cluster, "get", "crd", "-o", "name"); strings.Contains(crds, "causeway") || strings.Contains(crds, "multicluster") {
		t.Errorf("%s: CRDs are left:\n%s", cluster, crds)
	}
	for _, kind := range []string{"clusterroles", "clusterrolebindings", "namespaces"} {
		if text := kubectl(t, cluster, "get", kind, "-o", "name"); strings.Contains(text, "causeway") {
			t.Errorf("%s: %s are left:\n%s", cluster, kind, text)
		}
	}
}

// nothingDerived fails for every object that Causeway made and left.
func nothingDerived(t *testing.T, cluster string) {
	t.Helper()
	text := kubectl(t, cluster, "get", "services,endpointslices,secrets", "-A", "-l", "app.kubernetes.io/managed-by=causeway.dev", "-o", "name")
	if text != "" {
		t.Errorf("%s: derived objects are left:\n%s", cluster, text)
	}
}
