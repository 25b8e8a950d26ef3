//go:build e2ekind

package kind_test

import (
	"context"
	"maps"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// ruledInterval is the pause between two calls of one of the seven callers.
const ruledInterval = time.Second

// ruledCalls are pods that call a fenced, a resident and a denied service.
type ruledCalls struct {
	rules.Setting
	callers map[rules.Caller]*kind.Load
	// history also has the calls of pods that are gone. Those after began count.
	history rules.History
	began   time.Time
}

func ruled(t *testing.T) testCase { return testCase{t: t, namespace: rules.Namespace} }

func ruledURL(service rules.Service) string {
	return "http://" + string(service) + "." + rules.Namespace + ".svc.clusterset.local"
}

// callRuled sets the services up, with the founder as their author and the active cluster.
func callRuled(t *testing.T) *ruledCalls {
	r := &ruledCalls{
		Setting: rules.Setting{Fence: rules.Fence{Active: lost}, Home: backup, Abroad: consumer, Jurisdiction: "US"},
		callers: map[rules.Caller]*kind.Load{}, history: rules.History{},
	}
	ctx := within(t, 5*time.Minute)
	inEveryCluster(t, func(cluster string) error {
		if _, err := lab.Apply(ctx, cluster, r.Exports(cluster), "apply", "-f", "-"); err != nil {
			return err
		}
		return lab.StartPods(ctx, cluster, rules.Namespace, kind.Pod{Name: rules.App, App: rules.App})
	})
	ruled(t).apply(lost, r.FencePolicy()+r.ResidencyPolicy())
	awaitOutput(t, lost, "Open", "--namespace", rules.Namespace, "get", "routingpolicy", string(rules.Fenced), "--output", "jsonpath={.status.active.phase}")

	loads := make([]*kind.Load, len(r.Callers()))
	var starting errgroup.Group
	for i, c := range r.Callers() {
		starting.Go(func() (err error) {
			loads[i], err = lab.StartPostsOn(ctx, c.Cluster, kind.Node(c.Cluster), string(c.Service)+"-calls", ruledURL(c.Service), ruledInterval)
			return err
		})
	}
	noError(t, starting.Wait())
	for i, c := range r.Callers() {
		r.callers[c] = loads[i]
	}
	r.awaitServed(t, func() {})
	r.began = time.Now()
	return r
}

// awaitServed waits until the allowed callers get answers, and the others refusals. It calls look after each reading.
func (r *ruledCalls) awaitServed(t *testing.T, look func()) {
	t.Helper()
	since := time.Now()
	noError(t, kind.Await(within(t, 2*time.Minute), "the fenced, the resident and the denied service", func(ctx context.Context) (err error) {
		living := rules.History{}
		for caller, l := range r.callers {
			if living[caller], err = l.Results(ctx); err != nil {
				return err
			}
		}
		maps.Copy(r.history, living)
		look()
		return r.Settled(living, since)
	}))
}

// hold ends the test if any call so far has broken a rule, or if the services are not served.
func (r *ruledCalls) hold(t *testing.T) {
	t.Helper()
	r.awaitServed(t, func() { noError(t, r.Judge(r.history, r.began)) })
}

// stopIn keeps the calls of a cluster's pods, and deletes the pods.
func (r *ruledCalls) stopIn(t *testing.T, cluster string) {
	for caller, l := range r.callers {
		if caller.Cluster == cluster {
			r.history[caller] = resultsOf(t, l)
			noError(t, l.Stop(t.Context()))
			delete(r.callers, caller)
		}
	}
}
