package picker

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// The states of a pod.
const isDrained, isFailing, isNew, isSilent, podStates = 1, 2, 4, 8, 16

// watchOf has pods in the given states. The gateway is in the first one's zone.
func watchOf(states []int) (*Watch, table.Served) {
	w, c := &Watch{pods: map[netip.AddrPort]*probed{}}, new(check)
	served, outcomes := table.Served{Port: checkedPort}, map[string]error{}
	for i, state := range states {
		address := fmt.Sprintf("10.0.0.%d:80", i)
		if state&isDrained != 0 {
			served.Drained = append(served.Drained, address)
		} else {
			served.Endpoints = append(served.Endpoints, address)
		}
		if state&isNew == 0 {
			outcomes[address] = map[int]error{isFailing: errors.New("status 500")}[state&isFailing]
		}
		w.pods[netip.MustParseAddrPort(address)] = &probed{aside: state&isSilent != 0}
	}
	served.Zones = []table.ServedZone{{Zone: "a", Endpoints: []string{"10.0.0.0:80"}, Keep: 1000}}
	w.SetZone("a")
	c.served.Store(new(served))
	c.result.Store(new(checkResult).next(served, outcomes))
	w.checks = checks{checkedPort.Service: c}
	return w, served
}

func TestIfAPodWorksEveryCallGetsOne(t *testing.T) {
	for n := range podStates * podStates * podStates {
		states := []int{n % podStates, n / podStates % podStates, n / podStates / podStates}
		best := slices.Min(states)
		if best > isDrained {
			continue
		}
		w, served := watchOf(states)
		for i := range byte(8) {
			served.Affinity, served.Port.Protocol = i%2 == 0, []federation.Protocol{"", federation.UDP}[i/4]
			p, err := w.Pick(&served, endpoint.Request{Client: netip.AddrFrom4([4]byte{10, 1, 0, i})}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if p.Done(); states[p.Pod.at.Addr().As4()[3]] != best || !w.Keeps(&served, p.Pod) {
				t.Fatalf("of %04b, %s gets a call to %+v", states, p.Pod.Address, served)
			}
		}
		for _, pod := range w.services[served.Port].pods {
			if state := states[pod.at.Addr().As4()[3]]; state&(isFailing|isNew) == isFailing && w.Keeps(&served, pod) {
				t.Fatalf("of %04b, %s keeps its flows", states, pod.Address)
			}
		}
	}
}

// A cookie may name any pod.
func TestASessionGetsItsPodOnlyIfNoOtherIsBetter(t *testing.T) {
	for states := range podStates * podStates * podStates {
		w, served := watchOf([]int{states % podStates, states / podStates % podStates, states / podStates / podStates})
		p, err := w.Pick(&served, endpoint.Request{Session: 1, SessionPod: podID("", "10.0.0.0:80")}, nil)
		if err != nil {
			t.Fatal(err)
		}
		named, best := p.service.findAddress("10.0.0.0:80"), p.service.tiers[0].marks
		if stays := named.marks&^rankUnchecked <= best&^rankUnchecked; stays != (p.Pod == named) || !stays && p.Pod.marks != best {
			t.Fatalf("a session of a pod with the marks %b has got one with %b, and the best has %b", named.marks, p.Pod.marks, best)
		}
	}
}

func TestANewPodIsCheckedAtOnceAndServesOnlyAfterwards(t *testing.T) {
	w, served := New(slog.New(slog.DiscardHandler)), table.Served{Port: checkedPort, Check: federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/", Interval: 5 * time.Minute}}
	t.Cleanup(w.Close)
	for n := range uint32(2) {
		answer := make(chan struct{})
		pod := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-answer }))
		t.Cleanup(pod.Close)
		served.Endpoints = append(slices.Clone(served.Endpoints), pod.Listener.Addr().String())
		w.Check(map[federation.ServicePort]table.Served{checkedPort: served}, func() {})
		if got := setAside(w, served); !slices.Equal(got, served.Endpoints[1:]) {
			t.Errorf("before the check of pod %d, aside are %v", n, got)
		}
		close(answer)
		if !polltest.Within(time.Minute, func() bool { return w.Checks()[checkedPort.Service].Checked == n+1 && setAside(w, served) == nil }) {
			t.Fatalf("pod %d is not checked", n)
		}
	}
}
