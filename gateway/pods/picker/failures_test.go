package picker

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

func TestOnlyTheSessionsThatHaveMostFailuresLeaveAPod(t *testing.T) {
	t.Parallel()
	// A letter is a failure of that session, 0 one without a session, and a dot a call that is served. z never fails.
	for calls, want := range map[string]string{
		"aaaaa":               "a",
		"a.b.a.b.a.b":         "ab",
		"a.b.c.a.b.c":         "abc",
		"b.c.0.0.0.0.a.a.a.a": "a",
		"aaaaaaaab":           "a",
		"aaaaaaaabc":          "abcz",
		"a.b.c.d.e":           "abcz",
		"00000":               "",
		"00000ab":             "abcz",
		"":                    "abcz", // it is slow
	} {
		var f failures
		for _, c := range calls {
			if c == '.' {
				f.run = 0
			} else {
				f.add(time.Second, uint64(c-'0'))
			}
		}
		got := ""
		for _, c := range "abcz" {
			if !f.spares(uint64(c-'0'), degraded.Held, time.Second) {
				got += string(c)
			}
		}
		if got != want {
			t.Errorf("after %q, %q leave, want %q", calls, got, want)
		}
	}
}

func TestAPodThatHasFailedEverybodyStaysEjectedThroughOneUsersTrials(t *testing.T) {
	t.Parallel()
	var f failures
	for session := range uint64(5) {
		f.add(time.Second, 1+session)
	}
	f.spares(9, degraded.Held, time.Second)
	for range maxFailures {
		f.add(time.Second, 1)
	}
	if f.spares(9, degraded.OnTrial, time.Second) {
		t.Error("a session has returned before the pod is trusted")
	}
	if f.spares(9, degraded.Trusted, time.Second); !f.spares(9, degraded.Held, time.Second) {
		t.Error("the finding has outlasted the ejection")
	}
}

func TestASessionWaitsForAnEjectedPodThatHasOnlyPaused(t *testing.T) {
	t.Parallel()
	var f failures
	f.fail(time.Second, false)
	if f.fail(3*time.Second, false); !f.paused() {
		t.Error("a silence of 2 s is no pause")
	}
	if f.fail(2*outageGap, false); !f.paused() {
		t.Error("two pauses count as one long outage")
	}
	if f.fail(2*outageGap+time.Second, true); f.paused() || f.lasts() {
		t.Error("errors lead to no detour")
	}
	if f.extend(2*outageGap + affinityProbeTimeout); !f.lasts() {
		t.Error("the pod keeps its sessions")
	}
}

func TestAPodThatHangsOnHalfOfItsCallsHasNotPaused(t *testing.T) {
	t.Parallel()
	w, served := new(Watch), &table.Served{Endpoints: []string{a, b}}
	var pod *Pod
	for _, o := range slices.Repeat([]degraded.Outcome{degraded.Served, degraded.Abandoned}, maxStalls+1) {
		p, err := w.Pick(served, endpoint.Request{Session: 1, SessionPod: podID("", a)}, nil)
		if err != nil || p.Pod.Address != a || !p.Pod.failures.paused() {
			t.Fatalf("too early, the session has got %+v: %v", p.Pod, err)
		}
		p.Report(o)
		p.Done()
		pod = p.Pod
	}
	if pod.failures.paused() {
		t.Error("its sessions would never leave it")
	}
}

func TestASessionHasNoSubstituteOnceAllPodsHaveGone(t *testing.T) {
	t.Parallel()
	w := new(Watch)
	p, err := w.Pick(&table.Served{Endpoints: []string{a, b}}, endpoint.Request{Session: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Pick(&table.Served{}, endpoint.Request{}, nil); err == nil || len(p.substitute(nil)) > 0 {
		t.Errorf("the substitute is %v; a new pick: %v", p.substitute(nil), err)
	}
}

func TestATerminatingPodLetsNoLastReadyPodBeSetAside(t *testing.T) {
	t.Parallel()
	w := &Watch{pods: map[netip.AddrPort]*probed{netip.MustParseAddrPort(a): {aside: true}}}
	s := w.lock(&table.Served{Endpoints: []string{a}, Terminating: []string{b}}, 0)
	defer s.mu.Unlock()
	if marks := s.pods[0].marks; marks != 0 {
		t.Errorf("the only ready pod has the marks %b", marks)
	}
}
