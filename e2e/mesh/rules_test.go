package mesh_test

import (
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// ruledPod is the PodAddr of the pods behind the fenced, the resident and the denied service.
const ruledPod = 240

// ruledCalls are the calls to those services.
type ruledCalls struct {
	rules.Setting
	pods    map[string]*testbed.Pod
	callers map[rules.Caller]*load.Recorder
}

// callRuledInEurope leaves us-east free to be drilled and drained, which an active cluster is not.
func (s *scene) callRuledInEurope(t *testing.T) *ruledCalls {
	t.Helper()
	return s.callRuled(t, "eu-west", rules.Setting{Fence: rules.Fence{Active: "eu-west"}, Home: "eu-west", Abroad: "us-west", Jurisdiction: "EU"})
}

// callRuled sets the services up, and calls them until the test ends. Then it judges every call.
func (s *scene) callRuled(t *testing.T, author string, setting rules.Setting) *ruledCalls {
	t.Helper()
	r := &ruledCalls{Setting: setting, pods: map[string]*testbed.Pod{}, callers: map[rules.Caller]*load.Recorder{}}
	for _, name := range r.Clusters() {
		c := s.world.Clusters[name]
		noError(t, c.Apply(t.Context(), r.Exports(name)))
		pod, err := c.StartPod(t.Context(), testbed.PodSpec{
			Namespace: rules.Namespace, Name: rules.App, Labels: map[string]string{"app": rules.App},
			Addr: c.Site.PodAddr(ruledPod), Ports: map[string]uint16{"http": 8080},
		})
		noError(t, err)
		noError(t, pod.AwaitReady(t.Context()))
		r.pods[name] = pod
	}
	noError(t, s.world.Clusters[author].Apply(t.Context(), r.FencePolicy()+r.ResidencyPolicy()))
	s.kubectl(t, author, "-n", rules.Namespace, "wait", "routingpolicy", string(rules.Fenced), "--for=jsonpath={.status.active.phase}=Open", "--timeout=1m")

	var calling sync.WaitGroup
	for _, caller := range r.Callers() {
		client := mesh.NewClient(s.world.Clusters[caller.Cluster], rules.Namespace, string(caller.Service))
		recorder := &load.Recorder{Every: 200 * time.Millisecond, Timeout: 3 * time.Second, Do: client.Request}
		r.callers[caller] = recorder
		calling.Go(func() { client.Run(t.Context()) })
		calling.Go(func() { recorder.Run(t.Context()) })
	}
	r.served(t)
	began := time.Now()
	t.Cleanup(func() {
		calling.Wait()
		noError(t, r.Judge(r.history(), began))
	})
	return r
}

func (r *ruledCalls) history() rules.History {
	h := rules.History{}
	for caller, recorder := range r.callers {
		h[caller] = recorder.Results()
	}
	return h
}

// served waits until the allowed callers get answers, and the others refusals.
func (r *ruledCalls) served(t *testing.T) {
	t.Helper()
	since := time.Now()
	eventually(t, 2*time.Minute, func() string { return story.Trouble(r.Settled(r.history(), since)) })
}

// loseHome takes the only allowed pod away, while the forbidden one is ready.
func (r *ruledCalls) loseHome(t *testing.T) {
	since := time.Now()
	r.pods[r.Home].SetReady(false)
	eventually(t, time.Minute, func() string {
		h := r.history()
		noError(t, r.Judge(h, since))
		for caller, calls := range h {
			if load.Failed(load.Between(calls, since, time.Now())) < 10 {
				return caller.String() + " has not failed ten times"
			}
		}
		return ""
	})
	r.pods[r.Home].SetReady(true)
	r.served(t)
}
