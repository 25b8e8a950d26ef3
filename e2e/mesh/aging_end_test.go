package mesh_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/causeway-mesh/causeway/e2e/internal/adminpage"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// A process may end with this much more than it began with: calls are under way, and pools and histories fill.
const agingSpareGoroutines, agingSpareHeap = 20, 4 << 20

// agingFootprint is what a process holds. heap is in bytes, after a collection.
type agingFootprint struct {
	goroutines, heap    int
	stacks, allocations string
}

// footprints are by cluster and role, because a leader holds more than a standby.
func (a *aging) footprints(t *testing.T) map[string]agingFootprint {
	out := map[string]agingFootprint{}
	for _, cluster := range agingClusters {
		leader := a.leader(t, cluster)
		for _, pod := range a.Operators[cluster] {
			role := "-standby"
			if pod.Process == leader {
				role = "-leader"
			}
			out[cluster+role] = a.footprint(t, pod)
		}
		for _, pod := range a.runningGateways(cluster) {
			out[pod.Process.Name] = a.footprint(t, pod)
		}
	}
	return out
}

func (a *aging) footprint(t *testing.T, pod *testbed.Pod) (f agingFootprint) {
	read := func(profile, label string, number *int) string {
		page, err := adminpage.Get(t.Context(), pod.Process.Site, pod, "/debug/pprof/"+profile)
		noError(t, err)
		_, rest, _ := strings.Cut(string(page), label)
		_, err = fmt.Sscan(rest, number)
		noError(t, err)
		return string(page)
	}
	f.stacks = read("goroutine?debug=1", "goroutine profile: total ", &f.goroutines)
	for range 2 { // a sync.Pool outlives one collection
		f.allocations = read("heap?debug=1&gc=1", "# HeapAlloc = ", &f.heap)
	}
	return f
}

func (a *aging) leaksNothing(t *testing.T, young map[string]agingFootprint) {
	left := maps.Clone(young)
	eventually(t, agingLimit, func() (trouble string) {
		old := a.footprints(t)
		for _, name := range slices.Sorted(maps.Keys(left)) {
			was, is := young[name], old[name]
			change := fmt.Sprintf("%s: from %d to %d goroutines, and from %d to %d KiB of heap", name, was.goroutines, is.goroutines, was.heap>>10, is.heap>>10)
			switch {
			case is.goroutines > was.goroutines+agingSpareGoroutines:
				trouble += fmt.Sprintf("%s\nat first: %s\nnow: %s\n", change, was.stacks, is.stacks)
			case is.heap > was.heap+agingSpareHeap:
				trouble += fmt.Sprintf("%s\n%.20000s\n", change, is.allocations) // the largest come first
			default:
				t.Log(change)
				delete(left, name)
			}
		}
		return trouble
	})
}

// agingState is what a cluster's operators have concluded.
type agingState struct {
	Status explain.Status
	// Tables are by gateway.
	Tables map[string]struct{ Peers, Routes, Served any }
	// Conditions has a line for each of Causeway's objects.
	Conditions []string
}

// states waits until no traffic is on the move.
func (a *aging) states(t *testing.T) map[string]agingState {
	const conditions = `jsonpath={range .items[*]}{.kind}/{.metadata.name}{range .status.conditions[*]} {.type}={.status}/{.reason}{end}{"\n"}{end}`
	out := map[string]agingState{}
	a.awaitStatus(t)
	for _, cluster := range agingClusters {
		state := agingState{Tables: map[string]struct{ Peers, Routes, Served any }{}}
		eventually(t, 2*agingLimit, func() string {
			var err error
			if state.Status, _, err = a.statuses(t, cluster); err != nil {
				return err.Error()
			}
			return unsettledStatus(state.Status)
		})
		for _, pod := range a.runningGateways(cluster) {
			table := state.Tables[pod.Spec.Name]
			noError(t, readAdmin(t, pod, "/config", &table))
			state.Tables[pod.Spec.Name] = table
		}
		state.Conditions = strings.Split(a.kubectl(t, cluster, "get", "-A", "meshfederations,serviceexports,serviceimports,routingpolicies,effectivepolicies", "-o", conditions), "\n")
		out[cluster] = state
	}
	return out
}

func unsettledStatus(s explain.Status) string {
	for _, service := range s.Services {
		if service.Moving || service.Waiting || slices.ContainsFunc(service.Candidates, func(c explain.Candidate) bool { return c.Degraded != nil }) {
			return fmt.Sprintf("in %s, traffic is still on the move: %+v", s.Cluster, service)
		}
	}
	for _, g := range s.Gateways {
		if g.Behind || len(g.DegradedPaths) > 0 {
			return fmt.Sprintf("in %s, a gateway has not recovered: %+v", s.Cluster, g)
		}
	}
	return ""
}

// restartChangesNothing compares the old operators with new ones, but for measurements, ages and versions.
func (a *aging) restartChangesNothing(t *testing.T) {
	measured := cmp.Options{
		cmpopts.IgnoreFields(explain.Status{}, "Replica", "Epoch", "Store.Revision", "Store.AgeMS"),
		cmpopts.IgnoreFields(explain.Leg{}, "RTTMS", "JitterMS", "Loss", "AgeMS", "Estimated"),
		cmpopts.IgnoreFields(explain.Member{}, "Cause", "AgeMS", "ProofMS", "RTTMS", "JitterMS", "Loss"),
		cmpopts.IgnoreFields(explain.Gateway{}, "TableEpoch", "Table"),
		cmpopts.IgnoreFields(explain.Service{}, "Answers"),
		cmpopts.IgnoreFields(explain.Candidate{}, "LoadPerMille", "ErrorsPerMille", "HealthAgeMS", "VerdictCause", "VerdictAgeMS", "RTTMS", "Answers"),
	}
	old := a.states(t)
	eventually(t, agingLimit, func() string { // conditions follow a moment after the status
		earlier := old
		old = a.states(t)
		return cmp.Diff(earlier, old, measured)
	})
	for _, cluster := range agingClusters {
		for _, pod := range a.Operators[cluster] {
			noError(t, pod.Delete(t.Context()))
		}
		for n := range a.Operators[cluster] {
			noError(t, a.StartOperator(t.Context(), a.world.Clusters[cluster], n+1))
		}
	}
	eventually(t, agingLimit, func() string {
		if diff := cmp.Diff(old, a.states(t), measured); diff != "" {
			return "new operators conclude something else (-old +new):\n" + diff
		}
		return ""
	})
	a.awaitServed(t)
}
