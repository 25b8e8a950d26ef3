package mesh_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/internal/adminpage"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// check follows each act: status matches what exists, a promotion finishes, and calls are served.
func (a *aging) check(t *testing.T) {
	t.Helper()
	a.awaitStatus(t)
	a.active["orders"] = agingClustersBut(a.active["orders"])[a.random.IntN(2)]
	a.run(t, agingAuthor, "promote", "shop/orders", "--to", a.active["orders"], "--timeout", agingLimit.String())
	a.awaitServed(t)
	a.traffic.setFaulty(false)
}

// awaitServed calls every import from every cluster, until only the right clusters answer.
func (a *aging) awaitServed(t *testing.T) {
	t.Helper()
	services := slices.Collect(maps.Keys(a.exporters))
	eventually(t, agingLimit, func() string {
		return firstTrouble(agingClusters, func(from string) string {
			return firstTrouble(services, func(service string) string {
				want := a.exporters[service]
				switch {
				case len(want) == 0:
					return ""
				case a.active[service] != "":
					want = []string{a.active[service]}
				case service == "catalog" && a.routed[from]:
					want = a.exporters["search"]
				}
				return a.misrouted(t, from, service, want)
			})
		})
	})
}

// awaitCalls waits until one of some clusters answers each cluster's call to an import.
func (a *aging) awaitCalls(t *testing.T, service string, want ...string) {
	t.Helper()
	eventually(t, agingLimit, func() string {
		return firstTrouble(agingClusters, func(from string) string { return a.misrouted(t, from, service, want) })
	})
}

func (a *aging) misrouted(t *testing.T, from, service string, want []string) string {
	if got, err := a.proxies[from].call(t.Context(), shopImport(service)); !slices.Contains(want, got) {
		return fmt.Sprintf("a call to %s from %s got %q (%v), want one of %v", service, from, got, err, want)
	}
	return ""
}

// firstTrouble examines all names at once.
func firstTrouble(names []string, examine func(string) string) string {
	troubles := make([]string, len(names))
	var running sync.WaitGroup
	for i, name := range names {
		running.Go(func() { troubles[i] = examine(name) })
	}
	running.Wait()
	return cmp.Or(troubles...)
}

func (a *aging) awaitStatus(t *testing.T) {
	t.Helper()
	eventually(t, agingLimit, func() string {
		for _, cluster := range agingClusters {
			leader, standby, err := a.statuses(t, cluster)
			if err != nil {
				return err.Error()
			}
			if trouble := cmp.Or(a.wrongGateways(cluster, leader), a.wrongGateways(cluster, standby), a.wrongMembers(leader),
				a.wrongServices(leader), a.wrongFences(leader), a.wrongEndpoints(cluster)); trouble != "" {
				return cluster + ": " + trouble
			}
		}
		return ""
	})
}

func readAdmin(t *testing.T, pod *testbed.Pod, path string, into any) error {
	page, err := adminpage.Get(t.Context(), pod.Process.Site, pod, path)
	if err != nil {
		return cmp.Or(pod.Process.Err(), err)
	}
	return json.Unmarshal(page, into)
}

func (a *aging) statuses(t *testing.T, cluster string) (leader, standby explain.Status, err error) {
	pods := a.Operators[cluster]
	err = cmp.Or(readAdmin(t, pods[0], "/v1/status", &leader), readAdmin(t, pods[1], "/v1/status", &standby))
	if standby.Leading {
		leader, standby = standby, leader
	}
	if err == nil && leader.Leading == standby.Leading {
		err = fmt.Errorf("%s does not have exactly one leader", cluster)
	}
	return leader, standby, err
}

// runningGateways leaves out only the gateways that were scaled away: one that has crashed is still expected.
func (a *aging) runningGateways(cluster string) []*testbed.Pod {
	pods := a.Gateways[cluster]
	if !pods[len(pods)-1].Process.Running() {
		return pods[:mesh.Replicas]
	}
	return pods
}

func (a *aging) wrongGateways(cluster string, s explain.Status) string {
	pods := a.runningGateways(cluster)
	if !slices.EqualFunc(s.Gateways, pods, func(g explain.Gateway, pod *testbed.Pod) bool {
		return g.Instance == pod.Spec.Name && g.Connected && !g.Draining && !g.Starting && !g.Isolated && (!s.Leading || !g.Behind)
	}) {
		return fmt.Sprintf("%d gateways run, and %s lists %+v", len(pods), s.Replica, s.Gateways)
	}
	return ""
}

func (a *aging) wrongMembers(s explain.Status) string {
	if !s.Store.Connected || s.APIServerLost || len(s.Members) != len(agingClusters) || s.Gossip.Alive != len(agingClusters)-1 {
		return fmt.Sprintf("%d members, store %+v, gossip %+v, API server lost: %t", len(s.Members), s.Store, s.Gossip, s.APIServerLost)
	}
	for _, link := range s.Matrix {
		if link.State == "Down" {
			return fmt.Sprintf("no link is cut, and one is listed as %+v", link)
		}
	}
	for _, m := range s.Members {
		if running := len(a.runningGateways(m.Name)); m.Verdict != "Reachable" || len(m.Gateways) != running {
			return fmt.Sprintf("%s runs %d gateways, and is listed as %+v", m.Name, running, m)
		}
	}
	return ""
}

func (a *aging) wrongServices(s explain.Status) string {
	listed := map[string][]string{}
	for _, service := range s.Services {
		for _, c := range service.Candidates {
			if listed[service.Service] = append(listed[service.Service], c.Cluster); int(c.Ready) != len(a.Shop[c.Cluster]) {
				return fmt.Sprintf("all pods of %s are ready, and it has the candidate %+v", service.Service, c)
			}
		}
	}
	for service, want := range a.exporters {
		if got := slices.Sorted(slices.Values(listed["shop/"+service])); !slices.Equal(got, want) {
			return fmt.Sprintf("%v export %s, and %v are listed", want, service, got)
		}
	}
	return ""
}

func (a *aging) wrongFences(s explain.Status) string {
	if len(s.Fences) != len(a.active) || slices.ContainsFunc(s.Fences, func(f explain.Fence) bool {
		return f.Active != a.active[strings.TrimPrefix(f.Service, "shop/")] || f.Closing+f.Fault+f.Lapsing != ""
	}) {
		return fmt.Sprintf("the active clusters are %v, and the fences %+v", a.active, s.Fences)
	}
	return ""
}

// wrongEndpoints lets a running gateway be missing, because one that was late twice is held out for 30 s.
func (a *aging) wrongEndpoints(cluster string) string {
	want := map[string][]*testbed.Pod{"checkout": a.Shop[cluster]}
	if a.bound[cluster] {
		want["checkout"] = a.runningGateways(cluster)
	}
	for service, exporters := range a.exporters {
		if want[shopImport(service)] = nil; len(exporters) > 0 {
			want[shopImport(service)] = a.runningGateways(cluster)
		}
	}
	proxy := a.proxies[cluster]
	for service, pods := range want {
		ready, terminating := proxy.endpoints(service)
		used := slices.DeleteFunc(slices.Clone(pods), func(p *testbed.Pod) bool { return !proxy.leadsTo(service, p) })
		if len(ready) != len(used) || len(terminating) > 0 || len(ready) == 0 && len(pods) > 0 {
			return fmt.Sprintf("the Service %s should lead to %d pods, and has the endpoints %v and the terminating ones %v", service, len(pods), ready, terminating)
		}
	}
	return ""
}
