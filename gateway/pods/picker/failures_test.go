package picker

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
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
