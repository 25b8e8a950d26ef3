package degraded

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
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

// end enters a sampled call's outcome.
func (s *series) end(entry *sample.Call, now time.Duration, o Outcome) {
	if entry.Idle && entry.Outcome == Void { // a goodbye does not make a call of a connection that was closed unused
		return
	}
	age := now - entry.Began - entry.Unused
	if entry.Idle {
		o = s.group.outcomeOfIdle(o, age)
		entry.Idle = o == Void
	} else if entry.Unused > defaultLimit && o == Served { // the server has waited for its client
		s.group.greets = false
	}
	if o == Abandoned && age-entry.Excused < Impatient {
		o = Canceled
	}
	replaces := o != Canceled && o != Declined && o != Void
	if entry.Outcome != o && (entry.Outcome == pending || replaces) {
		s.log.End(entry, now, o)
		s.countOutcome(now, o)
	}
}

func (s *series) countOutcome(now time.Duration, o Outcome) {
	g := s.group
	switch g.ended++; {
	case answers.Has(o):
		s.target.served = now
		g.noteAnswer()
	case o != Canceled && o != Declined && o != Void:
		g.served, g.missed, s.newFailure, s.target.failed = 0, true, true, now
	}
}

// recent are the calls of the last seconds, or at least a sample's worth.
func (s *series) recent(now time.Duration) []sample.Call {
	return sample.Newest(s.log.Calls, max(minSample, len(s.log.Since(now-noAnswer-noAnswer/2))))
}

// idleEvidence describes a rise of open connections that carry no byte.
func (s *series) idleEvidence(now time.Duration) federation.Degradation {
	var r stat.Ratio
	for _, call := range s.log.Since(now - noAnswer) {
		if !call.Pooled && now-call.Began > minSpan {
			if r.All++; call.Idle && call.Outcome == pending {
				r.Bad++
			}
		}
	}
	b := s.baseline
	if r.Bad < minBad || r.Exceeds(stat.Ratio{Bad: float64(b.Idle), All: float64(b.All + b.Idle)}) < conclusive {
		return federation.Degradation{}
	}
	return federation.Degradation{Symptom: federation.SymptomIdle, Here: thousandths(r.Share()), Needs: federation.NeedsMove}
}

// A call that is sent elsewhere to test another target may cost a user its login. So a session is left out of such tests while
// the symptoms are those of one or two other clients, whom every target might fail.

// isBystander says whether fewer than few clients have had the symptoms since the onset, and the call is of none of them.
func (s *series) isBystander(k Kind, symptoms signals, onset, limit, now time.Duration) bool {
	clients := s.appendClients(make([]uint32, 0, few), symptoms, onset, limit, now)
	return len(clients) < few && !slices.Contains(clients, k.Client)
}

// appendClients appends the further clients that have had the symptoms since the onset, until there are few.
func (s *series) appendClients(clients []uint32, symptoms signals, onset, limit, now time.Duration) []uint32 {
	for _, call := range s.log.Since(onset) {
		if len(clients) >= few {
			break
		}
		if waited, o := call.At(now); !call.Pooled && symptoms.Cover(o, waited > limit) && !slices.Contains(clients, call.Kind.Client) {
			clients = append(clients, call.Kind.Client)
		}
	}
	return clients
}

// Neighbors are the clusters that have calls of their own, such as those of one tier. They often fall unhealthy together.
// Their own calls show that at no cost, and must not speak for the clusters behind them.

func (s *series) isNeighbor(now time.Duration) bool {
	return !s.group.Replicas && s.lastFirstChoice != 0 && now-s.lastFirstChoice < memory
}

// isBystanderOfOutage is isBystander for the calls that make the class count as down.
func (q *evaluation) isBystanderOfOutage(k Kind, now time.Duration) bool {
	onset, down := q.downSince(now)
	return !down || q.isBystander(k, unserved, onset, noAnswer, now)
}
