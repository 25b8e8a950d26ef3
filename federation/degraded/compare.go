package degraded

import (
	"slices"
	"time"
)

const (
	// suspicious bad calls raise a suspicion, if they make up the measure's share of the newest calls.
	suspicious = 5
	// leastCompared calls must have gone elsewhere, unless the difference is beyond doubt. If half of all calls are bad,
	// fewer are too often good by chance.
	leastCompared = 10
	// enoughSlow slow calls elsewhere end a round at the latest. Each takes long to show, and more calls go meanwhile.
	enoughSlow = 3
	// A comparison goes on to further targets while it has sent fewer than cheap calls elsewhere, in at most maxRounds.
	cheap, maxRounds = 6, 3
)

// comparison is the state of a Suspected target.
type comparison struct {
	measure int // among the group's
	// began is when the suspicion was raised, and onset when the calls begin that have raised it.
	began, onset time.Duration
	round        int
	// enough bad calls elsewhere end a round.
	enough int
	// diverted counts the calls that have gone elsewhere. credit more may go now, each with the probability pace.
	diverted, credit int
	pace             float64
	// unanswered counts this round's diverted calls until one shows up at another target.
	unanswered int
	// allBad says that no call has been good since the onset, so nothing shows yet what sets the bad ones apart.
	// Until then only calls that are alike go elsewhere: what becomes of the others here shows it.
	allBad bool
	alike  Kind
}

// suspect starts a comparison if the newest calls give cause. One by a slow measure takes long, and gives way to an
// earlier measure.
func (t *Target) suspect(now time.Duration) {
	candidates, needed, enough := t.group.measures[:], suspicious, 2
	switch {
	case t.group.policy.Off:
		return
	case t.state == Suspected:
		candidates = candidates[:t.comparison.measure]
		fallthrough
	case t.resting(now): // the others have their usual share of bad calls too
		needed, enough = 3*suspicious, suspicious
	default:
		t.rest = rest{}
	}
	for i, m := range candidates {
		if m.share == 0 || !t.unusual(i, needed, now) {
			continue
		}
		if t.state == Suspected {
			t.dismiss(now)
		}
		if t.group.mayDegrade() && !t.isLast() {
			if m.limit > 0 {
				enough = min(enough, enoughSlow)
			}
			t.comparison = comparison{measure: i, began: now, enough: enough}
			t.measure, t.comparison.onset = m.narrowed(t.log.calls, needed, now)
			t.comparison.alike, t.comparison.allBad = m.allBad(t.log.since(t.comparison.onset), now)
			t.measure = t.measure.tolerant(t.log.calls, now)
			t.enter(now, Suspected)
		}
		return
	}
}

// narrowed fits a measure to the newest n bad calls. If they have a client or a path in common that good calls lack,
// only such calls are compared: two of them tell more than dozens that are picked at random. onset is just after the
// first of the n, which would tilt a count that began with it.
func (m measure) narrowed(calls []call, n int, now time.Duration) (_ measure, onset time.Duration) {
	var common Kind
	var others []Kind
	found := 0
	for c := range newestFirst(calls) {
		switch m.against(c, now) {
		case good:
			others = append(others, c.kind)
		case bad:
			if found++; found == 1 {
				common = c.kind
			}
			common, onset = common.shared(c.kind), c.began+1
			m.horizon = max(m.horizon, c.took+c.took/4)
		case open, unrelated:
		}
		if found == n {
			break
		}
	}
	if len(others) > 0 && !slices.ContainsFunc(others, common.covers) {
		m.only = common
	}
	return m, onset
}

// allBad says whether none of the calls is good, and then what the bad ones have in common.
func (m measure) allBad(calls []call, now time.Duration) (common Kind, all bool) {
	first := true
	for c := range newestFirst(calls) {
		switch g := m.against(c, now); {
		case g == good:
			return Kind{}, false
		case g == bad && first:
			common, first = c.kind, false
		case g == bad:
			common = common.shared(c.kind)
		}
	}
	return common, true
}

// narrowLate narrows a comparison at the first good call, and then starts it anew. Otherwise a burst of bad calls of one
// kind would be weighed against the good calls of other kinds that follow it.
func (t *Target) narrowLate(now time.Duration) {
	c := &t.comparison
	if !c.allBad {
		return
	}
	if c.alike, c.allBad = t.measure.allBad(t.log.since(c.onset), now); c.allBad {
		return
	}
	if m, _ := t.measure.narrowed(t.log.calls, suspicious, now); m.only != (Kind{}) {
		t.measure.only, t.since = m.only, now
	}
}

// widen ends the narrowing of a comparison once the calls that it leaves out would raise a suspicion themselves.
// Its own calls may have stopped, and it would keep any other from starting.
func (t *Target) widen(now time.Duration) {
	wide, only := t.measure, t.measure.only
	if only == (Kind{}) {
		return
	}
	wide.only = Kind{}
	leftOut := newest(t.log.since(t.since), int(suspicious/wide.share), now, func(c *call, now time.Duration) grade {
		if only.covers(c.kind) {
			return unrelated
		}
		return wide.against(c, now)
	})
	if leftOut.bad >= suspicious {
		t.measure, t.since = wide, now
	}
}

// shared is what two kinds have in common.
func (k Kind) shared(o Kind) Kind {
	if k.Client != o.Client {
		k.Client = 0
	}
	if k.Path != o.Path {
		k.Path = 0
	}
	return k
}

// diverts says whether a call goes elsewhere for the comparison. Chance keeps a periodic load from fooling it.
func (c *comparison) diverts(m measure, k Kind, chance float64) bool {
	if c.credit <= 0 || chance >= c.pace || !m.only.covers(k) || !c.alike.covers(k) {
		return false
	}
	c.credit--
	c.diverted++
	c.unanswered++
	return true
}

// compare weighs the target's calls against those that the others have got since the suspicion. The target's must have
// stayed bad meanwhile: a fault that has passed, or a client that has stopped, would make any other target look better.
func (t *Target) compare(now time.Duration) {
	t.narrowLate(now)
	t.widen(now)
	m, c := t.measure, &t.comparison
	here, fresh := m.recent(t.log.since(c.onset), maxCalls, now), m.recent(t.log.since(t.since+1), maxCalls, now)
	there := t.elsewhere(now)
	if there != (tally{}) {
		c.unanswered = 0
	}
	lasts := here.share() >= m.share && fresh.share() >= here.share()/2
	settled := there.all >= leastCompared || differ(fresh, there) >= beyondDoubt
	// The calls that have raised the suspicion were picked for being bad, so those since must tell the same.
	better := settled && worse(here, there) && differ(here, there) >= certain && worse(fresh, there) && differ(fresh, there) >= certain-2
	switch {
	case lasts && better && t.group.mayDegrade():
		t.leave(now, fresh.share())
	case there.bad >= c.enough && !worse(here, there):
		t.passOver(now, here)
	case c.unanswered >= cheap: // no other target takes its calls
		c.diverted -= c.unanswered
		t.dismiss(now)
	case !lasts && float64(fresh.all) >= min(3*suspicious/max(here.share(), m.share), maxCalls/2), now-t.since > memory,
		fresh.all == 0 && m.only != Kind{} && now-t.since > m.limit+quiet:
		t.dismiss(now)
	case here.share() >= m.share && fresh.share() >= here.share()/3: // more calls may be under way as they succeed
		c.credit = min(1+(there.all-there.bad)/2-there.open, 2*fresh.all-there.all-there.open)
		if c.pace = 0.5; there.bad == 0 && there.all >= 3 {
			c.pace = 0.7
		}
	default:
		c.credit = 0
	}
}

// quiet is how long a comparison waits for another call of the one kind that it is about.
const quiet = 2 * time.Second

// elsewhere tallies what the others have got since the suspicion.
func (t *Target) elsewhere(now time.Duration) (sum tally) {
	m := t.measure.forOthers()
	for o := range t.others() {
		sum = sum.plus(inOrder(o.log.since(t.since), now, m.inFavor))
	}
	return sum
}

// passOver notes the others that do as badly as here, and goes on to the remaining ones if that is cheap.
func (t *Target) passOver(now time.Duration, here tally) {
	t.excuse(now)
	m, remaining := t.measure.forOthers(), 0
	for o := range t.others() {
		if one := inOrder(o.log.since(t.since), now, m.inFavor); one.bad == 0 || worse(here, one) {
			remaining++
		} else {
			t.noBetter = append(t.noBetter, o)
		}
	}
	c := &t.comparison
	if c.round++; remaining == 0 || c.round == maxRounds || c.diverted >= cheap {
		t.dismiss(now)
		return
	}
	t.since, c.credit = now, 0
}
