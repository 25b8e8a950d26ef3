package picker

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

const (
	// A pod's failures are those of a few sessions if that holds for the newest fewFailures, or for all maxFailures.
	fewFailures, maxFailures = 5, 16
	// deadAfter is how many sessions must fail, with no call served in between, to show that a pod fails everybody.
	deadAfter = 3
	// outageGap is how long a pod must have gone without a failure for the next one to begin a new outage.
	outageGap = time.Minute
	// maxStalls is how many runs of unanswered calls may still be pauses. The end of one pause can look like two.
	maxStalls = 2
)

// failures are the latest failed calls of a pod. They tell a sick pod from one that is degraded because of a few users, whom
// every pod might fail. Those users leave it, and the other sessions stay. Every pod has them, because the calls that eject
// it may come before its first session.
type failures struct {
	latest []failure // the oldest first
	// run is how many of them have come since the pod last served a call.
	run int
	// general says that the pod has been found to fail everybody. That holds until it is trusted again.
	general bool
	// The pod has failed from since to until, and has answered no call in between. Both are 0 while it answers.
	since, until time.Duration
	// errors says that the latest failure was an error, and not a connection or an answer that did not come.
	errors bool
	// stalls counts the runs of abandoned calls between served ones, back to the last quiet outageGap.
	stalls int
}

// fail enters a failed call or dial.
func (f *failures) fail(now time.Duration, isError bool) {
	if len(f.latest) == 0 || now-f.latest[len(f.latest)-1].at > outageGap {
		f.stalls = 0
	}
	if f.errors && !isError && !f.general { // the errors were answers, and may have been one user's
		f.until = 0
	}
	f.errors = isError
	f.extend(now)
}

// extend notes that the pod fails at present.
func (f *failures) extend(now time.Duration) {
	if f.until == 0 || now-f.until > outageGap {
		f.since = now
	}
	f.until = now
}

// lasts says whether the pod has failed for so long that its sessions leave it for good.
func (f *failures) lasts() bool { return f.until-f.since >= affinityProbeTimeout }

// paused says whether all that speaks against the pod is a short silence. A pod that keeps hanging on a part of its calls has not paused.
func (f *failures) paused() bool { return !f.errors && !f.lasts() && f.stalls <= maxStalls }

// excused says whether the pod has only paused, or has had too few failures since a pause to tell whose they are.
func (f *failures) excused() bool {
	return f.paused() || len(f.latest) < deadAfter && !f.general && !f.lasts()
}

type failure struct {
	at         time.Duration
	session    uint64 // 0 stands for all calls without one, such as those of a crawler
	unanswered bool
}

// add enters whose call has failed. It follows fail, if the failure counts towards an outage.
func (f *failures) add(now time.Duration, session uint64) {
	f.latest = append(slices.Delete(f.latest, 0, max(0, len(f.latest)+1-maxFailures)), failure{now, session, !f.errors})
	f.run++
}

// spares says whether a session stays with the pod, whatever its state says of other calls.
func (f *failures) spares(session uint64, state degraded.State, now time.Duration) bool {
	if state == degraded.Trusted {
		f.general, f.latest = false, slices.DeleteFunc(f.latest, func(x failure) bool { return now-x.at > forgetAfter })
		return false
	}
	dead := sessions(f.newest(f.run)) >= deadAfter
	few, among := f.ofFew(session)
	if state == degraded.Suspected { // a comparison takes the sessions that have failed, unless it is about slow calls
		return !dead && (few && !among || len(f.latest) >= deadAfter && count(f.latest, session) == 0)
	}
	f.general = f.general || dead || !few
	return !f.general && !among
}

// ofFew says whether a few sessions have had most of the failures, and whether a session is among them.
func (f *failures) ofFew(session uint64) (few, among bool) {
	for _, some := range [...][]failure{f.newest(fewFailures), f.latest} {
		frequent := func(session uint64) bool { n := count(some, session); return n >= 2 && 4*n >= len(some) }
		theirs := 0
		for _, x := range some {
			if frequent(x.session) {
				theirs++
			}
		}
		if 2*theirs > len(some) {
			few, among = true, among || frequent(session)
		}
	}
	return few, among
}

func (f *failures) newest(n int) []failure { return f.latest[max(0, len(f.latest)-n):] }

// count is the number of a session's failures.
func count(some []failure, session uint64) (n int) {
	for _, x := range some {
		if x.session == session {
			n++
		}
	}
	return n
}

// sessions counts the distinct sessions.
func sessions(some []failure) (n int) {
	for i, x := range some {
		if count(some[:i], x.session) == 0 {
			n++
		}
	}
	return n
}

// noteOutcome enters a call's first failure, or its answer. The caller holds the lock.
func (p *Pick) noteOutcome(now time.Duration, o degraded.Outcome) {
	switch f := &p.Pod.failures; {
	case p.failed:
	case o == degraded.Failed, o == degraded.Abandoned, o == degraded.Dropped, o == degraded.Throttled:
		p.failed, p.served = true, false
		afterPause := p.service.failuresOnly && f.until == 0 && f.paused()
		if f.fail(now, o != degraded.Abandoned); afterPause { // a pause that is over says nothing about who fails now
			f.latest = slices.DeleteFunc(f.latest, func(x failure) bool { return x.unanswered })
		}
		if o == degraded.Abandoned && f.run == 0 {
			f.stalls++
		}
		f.add(now, p.session)
	case o != degraded.Void && o != degraded.Canceled && o != degraded.Declined: // an answer
		f.since, f.until = 0, 0
		p.served = p.served || o == degraded.Served || o == degraded.Redirected // a gRPC status may yet undo that
		p.noteStatus(now, o)
	}
}

// noteStatus enters a call's answer, if unusual statuses can eject its pod. The caller holds the lock.
func (p *Pick) noteStatus(now time.Duration, o degraded.Outcome) {
	switch {
	case p.service.failuresOnly, p.differed, o == degraded.Reached:
	case o == degraded.Served:
		p.Pod.statuses.run = 0
	default:
		p.differed = true
		p.Pod.statuses.add(now, p.session)
	}
}
