package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/internal/stat"
)

// series is the calls of one class: a sample of the newest, and the baseline that is learned from the older ones.
type series struct {
	group  *Group
	target *Target
	write  bool
	log    sample.Log
	calls  int // all that have begun, at any gateway of the pool
	pooling

	baseline *sample.Baseline
	tolerance
	// learned is when the calls begin that are in no baseline yet. Only they can raise a suspicion.
	learned time.Duration

	// newFailure says that a call has failed since the latest review.
	newFailure bool
	// firstChoice is true if routing chose this target first for the latest call.
	firstChoice     bool
	lastFirstChoice time.Duration // when routing last did so; 0 is never
	// probed is when it last got a call from a class that is down.
	probed time.Duration
}

// tolerance stands in for the baseline during a backoff.
type tolerance struct {
	// tolerated is the calls of the degradation; nil is no backoff.
	tolerated *sample.Baseline
	// maybeWorkload says that they may be no degradation but the workload, which the baseline learns too.
	maybeWorkload bool
}

// tolerateWaiting fills a tolerance whose calls still wait. Only that is tolerated.
func (t *tolerance) tolerateWaiting() {
	if t.tolerated.All < minBad {
		for range minSample {
			t.tolerated.Add(noAnswer, Reached)
		}
	}
}

// needsMajority is true if the class moves only when at least half of its calls fail.
func (s *series) needsMajority() bool {
	return s.group.rules.cautious && (s.write || s.group.Connections || s.group.written)
}

// reference is the baseline that the newest calls are tested against.
func (s *series) reference() *sample.Baseline {
	if s.tolerated != nil {
		return s.tolerated
	}
	return s.baseline
}

// learnUntil is when the newest calls begin that are not learned yet, so that a degradation shows first. They are half as
// many as the baseline has.
func (s *series) learnUntil(now time.Duration) time.Duration {
	calls, n := s.log.Since(s.learned), min(max(int(s.reference().All)/2, minSample), maxCalls/2)
	for i := len(calls) - 1; i >= 0; i-- {
		if _, o := calls[i].At(now); o != pending {
			if n--; n == 0 {
				return min(calls[i].Began, now-minSpan)
			}
		}
	}
	return s.learned
}

// recentFailure is when the oldest of the newest calls began that has failed, or now. A cautious group's baseline waits there: a
// young one would otherwise absorb a rise before that is proven.
func (s *series) recentFailure(now time.Duration) time.Duration {
	if s.group.rules.cautious && s.reference().Known() {
		for _, call := range sample.Newest(s.log.Since(s.learned), maxCalls/2) {
			if _, o := call.At(now); unserved.Has(o) {
				return call.Began
			}
		}
	}
	return now
}

// learn adds the calls before a time to the baseline, up to the first that still waits.
func (s *series) learn(until, now time.Duration) {
	for _, call := range s.log.Since(s.learned) {
		waited, o := call.At(now)
		if call.Began >= until || o == pending {
			return
		}
		if call.Excused > 0 { // a baseline that is too fast would make the target seem slow afterwards
			waited = max(waited, call.Took-call.Unused)
		}
		if s.reference().Add(waited, o); s.maybeWorkload {
			s.baseline.Add(waited, o)
		}
		if call.Idle {
			s.baseline.Idle++
		}
		s.learned = call.Began + 1
	}
}

// count is the calls that have one of the signals. Open calls count as good, or a slow target would seem to give only its
// quick errors. Those after the newest bad call are left out if they may yet end like it.
func (s *series) count(calls []sample.Call, now time.Duration, bad signals) (r stat.Ratio) {
	limit, took := s.group.rules.lateAfter(noAnswer), time.Duration(0)
	var newer []sample.Call
	for i := range calls {
		if waited, o := calls[i].At(now); o != Void {
			if r.All++; bad.Cover(o, waited > limit) {
				r.Bad, newer, took = r.Bad+1, calls[i+1:], waited
			}
		}
	}
	for i := range newer {
		if waited, o := newer[i].At(now); o == pending && waited <= took {
			r.All--
		}
	}
	if took < PoolEvery {
		r.All += s.openElsewhere(now)
	}
	return r
}

// rise finds the call from which on a signal most clearly exceeds its share in the baseline and in the calls before.
func (s *series) rise(calls []sample.Call, now time.Duration, bad signals, before stat.Ratio) (onset time.Duration, proof float64) {
	after, limit := s.count(calls, now, bad), s.group.rules.lateAfter(noAnswer)
	for i := 0; after.Bad >= few; i++ {
		waited, o := calls[i].At(now)
		if o == Void {
			continue
		}
		if bad.Cover(o, waited > limit) {
			risen := after.Share() >= before.Share()+minWrong && (helpful*after.Share() >= before.Share() || after.Bad == after.All)
			if p := after.Exceeds(before); risen && p > proof {
				onset, proof = calls[i].Began, p
			}
			before.Bad, after.Bad = before.Bad+1, after.Bad-1
		}
		before.All, after.All = before.All+1, after.All-1
	}
	return onset, proof
}
