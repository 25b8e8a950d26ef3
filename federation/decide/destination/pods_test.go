package destination_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// afterChange judges a standby that had a finding with some pods, and has others now.
func afterChange(failure string, then, now federation.PodSample) federation.DestinationState {
	port := federation.ServicePort{Port: 80}
	finding := federation.Finding{Service: port, Cluster: "standby", Evidence: federation.EvidenceCalls, Failure: failure, Pods: then}
	return destination.Gather(nil,
		map[federation.ClusterName]federation.Presence{"standby": {Moves: federation.MoveReport{Pods: []federation.PortPods{{Service: port, Pods: now}}}}},
		map[string]federation.DrillRun{"d": {Findings: []federation.Finding{finding}}}).Judge(port, "standby").State
}

func randomPods(random *rand.Rand, n int) (addresses []string) {
	for range n {
		addresses = append(addresses, fmt.Sprintf("10.%d.%d.%d:%d", random.IntN(256), random.IntN(256), random.IntN(256), random.IntN(1<<16)))
	}
	return addresses
}

func TestScalingErasesNoFailure(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, c := range []struct{ from, to int }{{2, 20}, {20, 2}, {1, 500}, {500, 1}, {8, 9}, {27, 28}, {30, 300}, {300, 30}} {
		erased := 0
		for range 200 {
			pods := randomPods(random, max(c.from, c.to))
			if afterChange("401", destination.Sample(pods[:c.from]), destination.Sample(pods[:c.to])) != federation.DestinationFailed {
				erased++
			}
		}
		if erased > 0 {
			t.Errorf("from %d to %d pods, %d of 200 failures are erased", c.from, c.to, erased)
		}
	}
}

func TestReplacingAllPodsEndsAFailureAndAPass(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	for _, c := range []struct{ from, to int }{{1, 1}, {2, 20}, {20, 2}, {8, 8}, {27, 27}, {28, 28}, {200, 200}} {
		for range 200 {
			then, now := destination.Sample(randomPods(random, c.from)), destination.Sample(randomPods(random, c.to))
			if len(then) > federation.MaxRefusalText {
				t.Fatalf("the store would cut a sample of %d bytes", len(then))
			}
			if failed, passed := afterChange("401", then, now), afterChange("", then, now); failed != federation.DestinationUnknown || passed != federation.DestinationUnknown {
				t.Fatalf("from %d to %d pods, a failure is %s and a pass %s", c.from, c.to, failed, passed)
			}
		}
	}
}

// A stored sample may have only the lowest eight hashes of many.
func TestAStoredSampleIsNotTakenForAllPods(t *testing.T) {
	const stored = "00000001 00000002 00000003 00000004 00000005 00000006 00000007 00000008"
	if got := afterChange("401", stored, "a0000000 b0000000"); got != federation.DestinationFailed {
		t.Errorf("the two pods that are left may have been tested, and the standby is %s", got)
	}
}
