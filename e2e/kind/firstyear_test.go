//go:build e2ekind

package kind_test

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// firstRootLife lets both members join before the operator would rotate the root by itself.
const firstRootLife = 7 * time.Minute

// firstYearStory puts a federation with three voters through renewals, deletions and restarts. shop/checkout runs in the consumer's
// cluster, and is called from both others.
type firstYearStory struct {
	firstRootEnds time.Time
}

func (s *firstYearStory) play(t *testing.T) {
	playStory(t,
		chapter{"MembersJoinUnderAShortRootThatIsThenRenewed", s.found},
		chapter{"TheStoreGrowsToThree", growStore},
		chapter{"AServiceIsExportedAndBound", s.export},
		chapter{"CallsOutlastOperatorsWithoutMemory", s.starveOperators},
		chapter{"HungProcessesAreRestarted", s.hang},
		chapter{"DeletedObjectsComeBack", s.deleteObjects},
		chapter{"AllNodesRestartAfterTheFirstRootHasEnded", s.powerCycle},
		chapter{"AVoterLosesItsVolume", s.loseVolume},
	)
}

func (s *firstYearStory) found(t *testing.T) {
	federate(t, nil, "--set", "dns.enabled=false")
	kubectl(t, lost, system, "delete", "certificate", "causeway-root")
	s.firstRootEnds = time.Now().Add(firstRootLife)
	renewRoot(t, s.firstRootEnds)
	for _, cluster := range []string{backup, consumer} {
		story.Must(t, lab.SupplyVolume(t.Context(), cluster))
		ctlReading(cluster, ctl(t, lost, "token create --cluster "+cluster)).
			With("--expose", "NodePort", "--image-repository", "causeway", "--image-tag", env("IMAGE_TAG"), "--set", "dns.enabled=false").Run(t, "join -")
	}
	renewRoot(t, time.Now().AddDate(20, 0, 0))
}

// renewRoot renews the founder's root with its key, and has the certificates under it issued again.
func renewRoot(t *testing.T, ends time.Time) {
	t.Helper()
	read := func(secret, key string) []byte {
		text, err := base64.StdEncoding.DecodeString(kubectl(t, lost, system, "get", "secret", secret, "--output", "jsonpath={.data."+strings.ReplaceAll(key, ".", `\.`)+"}"))
		return must(t, text, err)
	}
	root := identitytest.Renew(t, read("causeway-root", "tls.crt"), read("causeway-root", "tls.key"), time.Now(), ends)
	encoded := base64.StdEncoding.EncodeToString(root)
	kubectl(t, lost, system, "patch", "secret", "causeway-root", "--patch", fmt.Sprintf(`{"data":{"tls.crt":%q,"ca.crt":%[1]q}}`, encoded))
	kubectl(t, lost, system, "delete", "secret", "causeway-operator", "causeway-gateway")
	awaitOutput(t, lost, encoded, system, "get", "secret", "causeway-gateway", "--output", `jsonpath={.data.ca\.crt}`)
	renewed, issued := time.Now(), string(read("causeway-gateway", "tls.crt"))
	pod := kubectl(t, lost, system, "get", "pod", "causeway-gateway-0", "--output", "jsonpath={.metadata.uid}")
	story.Must(t, kind.Await(within(t, 2*time.Minute), "the gateway's new certificate", func(ctx context.Context) error {
		mounted, err := lab.Exec(ctx, lost, "cat", "/var/lib/kubelet/pods/"+pod+"/volumes/kubernetes.io~secret/identity/tls.crt")
		if err == nil && strings.TrimSpace(mounted) != strings.TrimSpace(issued) {
			err = errors.New("it has the old one")
		}
		return err
	}))
	tookAtMost(t, "certificate_delivered_s", renewed, 15*time.Second)
	awaitOutput(t, lost, encoded, system, "get", "secret", "causeway-operator", "--output", `jsonpath={.data.ca\.crt}`)
	story.Must(t, kind.Await(within(t, time.Minute), "the root that members are given", func(ctx context.Context) error {
		status, err := lab.Kubectl(ctx, lost, system, "get", "configmap", "causeway-rotation", "--output", `jsonpath={.data.state\.json}`)
		if err == nil && !strings.Contains(status, strings.ReplaceAll(string(root), "\n", `\n`)) {
			err = errors.New("it is the old one")
		}
		return err
	}))
}

func tookAtMost(t *testing.T, name string, began time.Time, limit time.Duration) {
	t.Helper()
	took := time.Since(began)
	if figure(t, name, took.Seconds(), "s"); took > limit {
		t.Errorf("%s: want at most %s", name, limit)
	}
}

func (*firstYearStory) export(t *testing.T) {
	story.Must(t, lab.StartCheckout(within(t, 2*time.Minute), consumer))
	scale(t, consumer, 1)
	shop(t).export(consumer, "checkout", fmt.Sprintf(httpSpec, "checkout"))
	shop(t).apply(consumer, service("plain", fmt.Sprintf(httpSpec, "checkout")))
	for _, cluster := range clusters() {
		shop(t).awaitImport(cluster, "checkout")
	}
	ctl(t, consumer, "bind shop/checkout --always")
}

func (*firstYearStory) starveOperators(t *testing.T) {
	limit := func(memory string) {
		kubectl(t, consumer, system, "scale", "deployment/causeway-operator", "--replicas=0")
		kubectl(t, consumer, system, "set", "resources", "deployment/causeway-operator", "--requests=memory=8Mi", "--limits=memory="+memory)
		kubectl(t, consumer, system, "scale", "deployment/causeway-operator", "--replicas=2")
	}
	bound, plain := calling(t, "bound", localURL, consumer), calling(t, "plain", "http://plain.shop.svc.cluster.local", consumer)
	limit("12Mi")
	story.Must(t, kind.Await(within(t, 2*time.Minute), "the check to name the memory", func(ctx context.Context) error {
		if text, err := lab.Ctl(ctx, consumer, "", "check"); !strings.Contains(text+story.Trouble(err), "operator.resources.limits.memory") {
			return errors.New(text + story.Trouble(err))
		}
		return nil
	}))
	shop(t).kubectl(consumer, "delete", "pod", "--selector", "app=checkout")
	shop(t).kubectl(consumer, "rollout", "status", "deployment/checkout", "--request-timeout=0")
	servedBy(t, plain, consumer)
	servedBy(t, bound, consumer)
	begin := time.Now()
	awaitCallsUntil(t, bound, begin.Add(5*time.Second))
	noneFailed(t, "bound", since(t, bound, "first-year-bound", begin))
	noneFailed(t, "plain", since(t, plain, "first-year-plain", begin))
	limit("256Mi")
	kubectl(t, consumer, system, "rollout", "status", "deployment/causeway-operator", "--request-timeout=0")
}

func (*firstYearStory) hang(t *testing.T) {
	restarts := func(pod string) []string {
		return []string{system, "get", "pod", pod, "--output", "jsonpath={.status.containerStatuses[0].restartCount}"}
	}
	before := map[string]string{}
	for _, pod := range []string{"causeway-store-0", "causeway-gateway-0", "causeway-gateway-1"} {
		before[pod] = kubectl(t, backup, restarts(pod)...)
	}
	_, err := lab.Exec(t.Context(), backup, "pkill", "-STOP", "--full", "--", "--instance=causeway-gateway-|--data-dir=/data/store")
	story.Must(t, err)
	stopped := time.Now()
	for pod, count := range before {
		story.Must(t, kind.Await(within(t, 2*time.Minute), "a restart of "+pod, func(ctx context.Context) error {
			now, err := lab.Kubectl(ctx, backup, restarts(pod)...)
			if err == nil && now == count {
				err = errors.New("there was none")
			}
			return err
		}))
	}
	tookAtMost(t, "hung_processes_restarted_s", stopped, 45*time.Second)
}

func (*firstYearStory) deleteObjects(t *testing.T) {
	known := []string{"configmap/causeway-store-status", "configmap/causeway-rotation", "configmap/causeway-key-updates", "configmap/causeway-known"}
	objects := map[string][]string{
		lost:     append([]string{"configmap/causeway-founding"}, known...),
		consumer: append([]string{"secret/causeway-membership", "secret/causeway-store"}, known...),
	}
	for cluster, names := range objects {
		kubectl(t, cluster, append([]string{system, "delete", "--wait=false"}, names...)...)
	}
	deleted := time.Now()
	for cluster, names := range objects {
		story.Must(t, kind.Await(within(t, 2*time.Minute), "the objects of "+cluster, func(ctx context.Context) error {
			_, err := lab.Kubectl(ctx, cluster, append([]string{system, "get"}, names...)...)
			return err
		}))
	}
	tookAtMost(t, "objects_back_s", deleted, time.Minute)
}

func (s *firstYearStory) powerCycle(t *testing.T) {
	url := map[string]string{}
	for _, cluster := range []string{lost, backup} {
		url[cluster] = "http://" + shop(t).kubectl(cluster, "get", "serviceimport", "checkout", "--output", "jsonpath={.spec.ips[0]}")
	}
	var loads []*kind.Load
	for cluster := range url {
		l, err := lab.StartLoad(within(t, 2*time.Minute), cluster, "remote", url[cluster], 500*time.Millisecond)
		loads = append(loads, must(t, l, err))
	}
	for _, l := range loads {
		awaitCallsUntil(t, l, s.firstRootEnds.Add(2*time.Second))
		noneFailed(t, "remote", since(t, l, "first-year-remote", s.firstRootEnds))
	}
	story.Must(t, kind.PowerCycle(within(t, 2*time.Minute), clusters()...))
	started := time.Now()
	for _, l := range loads {
		story.Must(t, kind.Await(within(t, 6*time.Minute), "calls after the restart", func(ctx context.Context) error {
			results, err := l.Results(ctx)
			if n := len(results); err == nil && (n == 0 || results[n-1].Err != nil || results[n-1].Scheduled.Before(started)) {
				err = errors.New("the last call was not served")
			}
			return err
		}))
	}
	figure(t, "all_nodes_started_to_calls_s", time.Since(started).Seconds(), "s")
	awaitHealthyStore(t)
}

func awaitHealthyStore(t *testing.T) {
	t.Helper()
	inEveryCluster(t, func(cluster string) error {
		return kind.Await(within(t, 5*time.Minute), "three voters, as "+cluster+" sees them", func(ctx context.Context) error {
			text, err := lab.Ctl(ctx, cluster, "", "status")
			if err == nil && (strings.Contains(text, "store grow") || !strings.Contains(text, "Policy store: Connected") || strings.Count(text, "Reachable") < 2) {
				err = errors.New(text)
			}
			return err
		})
	})
}

func (*firstYearStory) loseVolume(t *testing.T) {
	_, err := lab.Exec(t.Context(), backup, "sh", "-c", "rm -rf /var/e2e-store/* && pkill -KILL --full -- '--data-dir=/data/stor[e]'")
	story.Must(t, err)
	began := time.Now()
	ctl(t, lost, "store remove-member "+backup)
	kubectl(t, backup, system, "delete", "pod/causeway-store-0", "persistentvolumeclaim/data-causeway-store-0", "--request-timeout=0")
	story.Must(t, lab.SupplyVolume(t.Context(), backup))
	kubectl(t, backup, system, "delete", "pod/causeway-store-0", "--ignore-not-found")
	kubectl(t, backup, system, "rollout", "status", "statefulset/causeway-store", "--timeout=4m", "--request-timeout=0")
	story.Must(t, kind.Await(within(t, 3*time.Minute), "the new member's vote", func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, lost, "", "store", "status")
		if err == nil && (!strings.Contains(text, backup) || strings.Contains(text, "learner") || strings.Contains(text, "voter?")) {
			err = errors.New(text)
		}
		return err
	}))
	awaitHealthyStore(t)
	figure(t, "voter_replaced_s", time.Since(began).Seconds(), "s")
}
