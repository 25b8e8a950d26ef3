package picker

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const a, b, c = "10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80"

func setOf(endpoints ...string) *service {
	s := newService()
	s.update(&table.Served{Endpoints: endpoints})
	return s
}

// refuses has a pod refuse a run of calls, and says whether it is held for that.
func refuses(pod *Pod) bool {
	for range degraded.DefaultConfig().Streak {
		pod.health.Begin(time.Second, degraded.Kind{}).End(time.Second, degraded.Refused)
	}
	return pod.health.State() == degraded.Held
}

func TestAPodIsKeptWhileTheTableHasIt(t *testing.T) {
	s := setOf(a, b)
	before := s.pods
	s.update(&table.Served{Endpoints: []string{c, b, c}})
	if now := s.pods; now[1] != before[1] || now[0] != now[2] || slices.Contains(before, now[0]) || s.find(netip.MustParseAddrPort(b)) != before[1] {
		t.Errorf("the pods %p have become %p", before, now)
	}
	if dropped := s.find(netip.MustParseAddrPort(a)); dropped == nil || dropped == before[0] || slices.Contains(s.pods, dropped) {
		t.Error("a pod that the table has dropped is not found as a new one")
	}
}

func TestAtMostTwoThirdsOfThePodsInTheTableAreDegraded(t *testing.T) {
	s := setOf(a, b, c)
	if pods := s.pods; !refuses(pods[0]) || !refuses(pods[1]) || refuses(pods[2]) {
		t.Fatal("not just two of three pods are held")
	}
	s.update(&table.Served{Endpoints: []string{c, "10.0.0.4:80"}})
	if !refuses(s.pods[1]) {
		t.Error("pods that are gone still count as degraded")
	}
}
