//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	manual "github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

const stockSpec = "selector: {app: stock}, ports: [{port: 80, targetPort: http, appProtocol: http}]"

// onCallStory asks what an incident makes people ask, with the rights that the manual gives them, and then moves calls.
type onCallStory struct {
	calls *kind.Load
}

func (s *onCallStory) play(t *testing.T) {
	t.Cleanup(func() {
		if s.calls != nil {
			noError(t, s.calls.Stop(context.WithoutCancel(t.Context())))
		}
	})
	playStory(t,
		chapter{"AServiceIsCalled", s.install},
		chapter{"EachRoleLearnsThatPodsHang", s.hang},
		chapter{"ADrainNamesWhatCannotLeave", s.drain},
		chapter{"ARestoredServiceIsHeld", s.restore},
	)
}

func (s *onCallStory) install(t *testing.T) {
	federate(t, []string{backup, consumer})
	for _, cluster := range []string{lost, backup} {
		shop(t).start(cluster, kind.Pod{Name: "stock", App: "stock"})
		shop(t).export(cluster, "stock", stockSpec)
	}
	shop(t).apply(lost, strings.ReplaceAll(checkoutPolicy, "checkout", "stock"))
	shop(t).awaitImport(consumer, "stock")
	calls, err := lab.StartPostsOn(within(t, 2*time.Minute), consumer, kind.Node(consumer), "stock-calls", importAddress(t, "stock"), 100*time.Millisecond)
	s.calls = must(t, calls, err)
	noError(t, s.calls.AwaitServedBy(within(t, 2*time.Minute), lost, 100))
}

// asUser returns the flag with which causewayctl acts as a user. It replaces the lab's own.
func asUser(t *testing.T, name string) string {
	t.Helper()
	config, err := clientcmd.LoadFromFile(lab.Kubeconfig)
	noError(t, err)
	for _, auth := range config.AuthInfos {
		auth.Impersonate = name
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	noError(t, clientcmd.WriteToFile(*config, path))
	return "--kubeconfig=" + path
}

func (s *onCallStory) hang(t *testing.T) {
	blocks, err := manual.Read(root + "/docs/reference/guards.md")
	noError(t, err)
	role := blocks[slices.IndexFunc(blocks, func(b manual.Block) bool { return b.Section == "Who needs which rights" })].Text
	const binding = "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: %s}, subjects: [{kind: User, name: %[1]s}], roleRef: {%s}}\n"
	for _, cluster := range []string{lost, consumer} {
		testCase{t: t, namespace: "causeway-system"}.apply(cluster, role+fmt.Sprintf(binding, "engineer", "kind: Role, name: causeway-on-call"))
	}
	shop(t).apply(consumer, fmt.Sprintf(binding, "owner", "kind: ClusterRole, name: admin"))
	engineer, owner := asUser(t, "engineer"), asUser(t, "owner")
	for command, text := range map[string]string{
		"status": "MEMBER", "explain shop/stock -o json": `"finding": "Healthy`, "latency": lost, "simulate --lose region=us-east": "WOULD GO TO",
	} {
		ctlIn(consumer).With(engineer).AwaitText(t, command, text)
	}
	ctlIn(lost).Fails(t, "drain region us-west "+engineer, "You lack the right to")
	ctlIn(consumer).Fails(t, "status "+owner, "You lack the right to get leases")

	for _, step := range []struct{ path, sentence string }{{"hang", "Pods in us-east do not answer"}, {"cure", `"cause": "NoCauseFound"`}} {
		_, err = lab.Probe(t.Context(), lost, "shop", "stock", "get", "http://127.0.0.1:8080/"+step.path)
		noError(t, err)
		began := time.Now()
		ctlIn(consumer).With(engineer).AwaitText(t, "explain shop/stock -o json", step.sentence)
		figure(t, "cause_after_"+step.path+"_s", time.Since(began).Seconds(), "s")
		ctlIn(consumer).With(owner).AwaitText(t, "explain shop/stock -o json", step.sentence)
	}
	noError(t, s.calls.AwaitServedBy(within(t, 3*time.Minute), lost, 30))
}

func (s *onCallStory) drain(t *testing.T) {
	shop(t).export(lost, "direct", "clusterIP: None, "+stockSpec)
	ctlIn(lost).AwaitText(t, "drain region us-east --preview", "no drain moves the headless shop/direct")
	began := time.Now()
	ctlIn(lost).Fails(t, "drain region us-east --wait", "cannot become empty")
	ctl(t, lost, "undrain region us-east")
	noError(t, s.calls.AwaitServedBy(within(t, time.Minute), lost, 10))
	story.Contains(t, ctl(t, lost, "drain region us-east --except shop/direct --wait"), "is empty")
	noError(t, s.calls.AwaitServedBy(within(t, time.Minute), backup, 10))
	ctl(t, lost, "undrain region us-east")
	noError(t, s.calls.AwaitServedBy(within(t, time.Minute), lost, 10))
	noneFailed(t, "drained", since(t, s.calls, "drained", began))
}

func (s *onCallStory) restore(t *testing.T) {
	shop(t).kubectl(lost, "patch", "routingpolicy", "stock", "--type=merge", "--patch", `{"spec":{"failback":{"mode":"Manual","after":"5s"}}}`)
	ctl(t, lost, "rollout status shop/stock --timeout 1m")
	shop(t).kubectl(lost, "delete", "service", "stock")
	noError(t, s.calls.AwaitServedBy(within(t, time.Minute), backup, 100))
	shop(t).apply(lost, service("stock", stockSpec))
	ctlIn(consumer).AwaitText(t, "status", "HELD: shop/stock")
	ctlIn(consumer).AwaitText(t, "explain shop/stock", " Held ")
	noError(t, s.calls.AwaitServedBy(within(t, time.Minute), backup, 30))
	shop(t).kubectl(lost, "create", "rolebinding", "owner", "--clusterrole=admin", "--user=owner")
	story.Contains(t, ctl(t, lost, "failback shop/stock", asUser(t, "owner")), "returns to us-east")
	noError(t, s.calls.AwaitServedBy(within(t, time.Minute), lost, 10))
}
