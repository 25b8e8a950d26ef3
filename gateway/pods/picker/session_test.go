package picker

import (
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

// shop is a service with the pods a and b, on a simulated clock. The cookies of odd sessions name a, and those of even ones b.
type shop struct {
	t      *testing.T
	watch  Watch
	served table.Served
	now    time.Duration
}

// newShop returns a service whose pods have served calls without a session for a while.
func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{t: t, served: table.Served{Endpoints: []string{a, b}}}
	for range 400 {
		s.call(0, degraded.Served)
	}
	return s
}

func (s *shop) pick(session uint64) Pick {
	s.t.Helper()
	r := endpoint.Request{Session: session}
	if session != 0 {
		r.SessionPod = podID("", []string{b, a}[session%2])
	}
	s.now += 50 * time.Millisecond
	p, err := s.watch.pickAt(s.now, &s.served, r, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return p
}

// call returns the address that a call goes to. Pod a ends it with the outcome, and b serves it.
func (s *shop) call(session uint64, o degraded.Outcome) string {
	s.t.Helper()
	p, ended := s.pick(session), s.now
	if p.Pod.Address == b {
		o = degraded.Served
	} else if o == degraded.Abandoned {
		ended += degraded.Impatient
	}
	p.call.End(ended, o)
	p.noteOutcome(s.now, o)
	p.release()
	return p.Pod.Address
}

// until repeats a step until pod a is in a state.
func (s *shop) until(state degraded.State, step func()) {
	s.t.Helper()
	for began := s.now; s.watch.services[s.served.Port].findAddress(a).health.State() != state; step() {
		if s.now-began > time.Minute {
			s.t.Fatalf("the pod does not reach the state %d", state)
		}
	}
}

// browse makes one call for each of ten users, who must all reach their own pods. Pod a ends its calls with the outcome.
func (s *shop) browse(o degraded.Outcome) {
	s.t.Helper()
	for user := range uint64(10) {
		if got := s.call(10+user, o); got != []string{b, a}[user%2] {
			s.t.Fatalf("user %d has gone to %s", user, got)
		}
	}
}

// A user's first request has no session yet, so a pod may have users before any session has asked for it.
func TestFailuresBeforeAPodsFirstSessionMoveNoSession(t *testing.T) {
	t.Parallel()
	for _, o := range []degraded.Outcome{degraded.Failed, degraded.Throttled} {
		s := newShop(t)
		s.until(degraded.Held, func() { s.call(0, o) })
		if got := s.call(11, degraded.Served); got != a {
			t.Fatalf("after the outcome %d, the first session has gone to %s", o, got)
		}
		s.call(1, o)
		s.browse(degraded.Served)
	}
}

func TestRefusalsOfLongAgoDoNotMakeOneUsersFailuresGeneral(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.until(degraded.Held, func() {
		if p := s.pick(0); p.Pod.Address == a {
			p.leaveUnreached(syscall.ECONNREFUSED, s.now)
		} else {
			p.call.End(s.now, degraded.Served)
			p.release()
		}
	})
	s.until(degraded.Trusted, func() { s.call(0, degraded.Served) })
	s.until(degraded.Held, func() { s.call(0, degraded.Failed) })
	s.browse(degraded.Served)
}

func TestSessionsLeaveAPodThatHasFailedBeforeTheirFirstCall(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.until(degraded.Held, func() { s.call(0, degraded.Failed) })
	s.call(11, degraded.Failed)
	s.call(13, degraded.Failed)
	if got := s.call(15, degraded.Failed); got != b {
		t.Errorf("the third session has gone to %s", got)
	}
}

// pause has the users give up on pod a until it is ejected. None of them may go elsewhere.
func (s *shop) pause() {
	s.t.Helper()
	s.until(degraded.Held, func() {
		s.browse(degraded.Abandoned)
		s.call(0, degraded.Abandoned)
	})
}

func TestAPodIsTrustedAgainAfterAPauseIfOnlySessionsCallIt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.pause()
	s.until(degraded.Trusted, func() { s.browse(degraded.Served) })
}

func TestOneUsersFailuresAfterAPauseMoveNoOtherSession(t *testing.T) {
	t.Parallel()
	for _, o := range []degraded.Outcome{degraded.Failed, degraded.Throttled, degraded.Abandoned} {
		s := newShop(t)
		s.pause()
		for range 20 {
			s.browse(degraded.Served)
			s.call(1, o)
		}
	}
}

func TestSessionsLeaveAPodThatFailsThemAllAfterAPause(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.pause()
	s.browse(degraded.Served)
	for _, session := range []uint64{11, 13, 15} {
		s.call(session, degraded.Failed)
	}
	if s.call(17, degraded.Failed) == a && s.call(19, degraded.Failed) == a { // one may be a trial
		t.Error("the other sessions have stayed")
	}
}

func TestOneUsersErrorDoesNotMakeALaterTimeoutALongOutage(t *testing.T) {
	t.Parallel()
	var f failures
	f.fail(time.Second, true)
	if f.fail(30*time.Second, false); f.lasts() {
		t.Error("a single timeout costs a user its pod")
	}
	if f.fail(30*time.Second+affinityProbeTimeout, false); !f.lasts() {
		t.Error("the pod keeps its sessions")
	}
}

func TestOnlyTheUsersThatGetUnusualStatusesLeaveAPod(t *testing.T) {
	t.Parallel()
	for _, o := range []degraded.Outcome{degraded.Unauthorized, degraded.NotFound, degraded.Rejected, degraded.Redirected} {
		s := newShop(t)
		s.served.Degraded.Action = federation.DegradedMove
		s.until(degraded.Held, func() {
			for range 5 {
				s.call(1, o)
			}
			s.browse(degraded.Served)
		})
		s.browse(degraded.Served)
		for _, session := range []uint64{11, 13, 15} {
			s.call(session, o)
		}
		if s.call(17, o) == a && s.call(19, o) == a { // one may be a trial
			t.Errorf("the outcome %d has spread, and the other sessions have stayed", o)
		}
	}
}
