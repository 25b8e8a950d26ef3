package gossip

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// SWIM alone needs seconds: it waits for a member's turn to be probed, then for the
// suspicion to stand. But every member has a connection of its own to every other one,
// and on each a beat or ping is answered every second or two, at another moment for each pair.
// So the first unanswered one is seen soon. Who sees it tells all, as a hint; a hint
// changes nothing but makes its reader ask for itself, at once. A member is dead when it
// does not answer us and at least half of those whom we hear say the same. Under loss one
// or two connections stall together now and then, half of them never do.
const (
	// fewVoters is below how many others a longer silence is needed.
	fewVoters = 4
	// hintTTL is how long a hint counts; silent members are told of again every second.
	hintTTL = 2500 * time.Millisecond
	// everybody is told of a silence in federations of up to so many others. In larger ones
	// first some are, and all once enough others say the same: under loss a few hundred of
	// 60,000 connections are always stalled, and each would be told to 250 who then ask.
	everybody, some = 64, 16
	// enough is more than one. At 5 % loss one in 150 questions has no answer in time: of 250
	// who ask because they were told, one or two have something to tell in turn, and if all
	// were told again by each, that would never end. Of a dead member four others are heard
	// within half a second, when most have yet to miss its answer themselves.
	enough = 4
	// agreeWithin is how old the others' word may be for that.
	agreeWithin = time.Second
	// relays is how many are asked for the word of an owner: under loss one of them may well
	// answer late.
	relays = 2
)

// telling is when others were last told of a silent member, and whether all were.
type telling struct {
	at  time.Duration
	all bool
}

// hints are who has said, when, that it does not hear a member. Both are peers, which bounds it.
type hints map[federation.ClusterName]map[federation.ClusterName]time.Duration

// quiet says for how long the peer has owed an answer; 0 is not at all.
func (l *link) quiet(now time.Duration) time.Duration {
	switch asked := time.Duration(l.asked.Load()); {
	case l.heard.Load() == 0:
		return 0 // never heard: nothing to miss
	case !l.up.Load() && !l.peers.large.Load():
		// A seat that moves is back after a dial; what is gone for good stays away. Where beats
		// take turns the last answer is too old to count from: one is owed since the connection's end.
		return max(0, now-time.Duration(l.heard.Load())-l.cfg.SilenceAfter)
	case asked == 0:
		return 0
	default:
		return now - asked
	}
}

// talks says whether the peer owes us no answer for longer than SilenceAfter.
func (l *link) talks(now time.Duration) bool {
	return l.heard.Load() > 0 && l.quiet(now) <= l.cfg.SilenceAfter
}

// owe notes that an answer is owed from now on.
func (l *link) owe(now time.Duration) { l.asked.CompareAndSwap(0, int64(now)) }

// answered notes an answer.
func (l *link) answered(now time.Duration) {
	l.heard.Store(int64(now))
	l.asked.Store(0)
}

// tellOfSilent tells others of the members that have not answered for another second. Of those
// that SWIM has given up everybody knows: a lost region would be told of by each to all, every
// second, for as long as it is lost.
func (m *membership) tellOfSilent() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, links := m.now(), m.links.all()
	for c, l := range links {
		if l.quiet(now) <= m.cfg.SilenceAfter {
			if l.asked.Load() == 0 {
				delete(m.told, c)
			}
			continue
		}
		all := len(links) <= everybody || m.agreed(c, now)
		if last, ok := m.told[c]; ok && now-last.at < time.Second && (last.all || !all) {
			continue
		}
		m.told[c] = telling{now, all}
		if m.alive[c] || m.notes[c].status != Dead {
			tellSilent(links, l, all)
		}
	}
}

// tellSilent tells all others that a member does not answer us, or some by chance.
func tellSilent(links map[federation.ClusterName]*link, silent *link, all bool) {
	told := 0
	for _, other := range links { // a map's order is chance enough
		if other == silent || !other.speaks.Load() {
			continue
		}
		other.send(frameSilent, []byte(silent.peer))
		if told++; !all && told == some {
			return
		}
	}
}

// agreed says whether enough others have just said that they do not hear a member; the
// caller holds m.mu.
func (m *membership) agreed(c federation.ClusterName, now time.Duration) bool {
	votes := 0
	for _, at := range m.silent[c] {
		if now-at < agreeWithin {
			votes++
		}
	}
	return votes >= enough
}

// relaysFor tells whom to ask for an owner's word: those who have not just said that they do not hear
// it either, and then those who said so longest ago. One who never hears it says so every second, and one
// whose connection only stalled has stopped.
func (m *membership) relaysFor(owner federation.ClusterName, answer []*link) []*link {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	var hear, deaf []*link
	for _, l := range answer {
		if at, told := m.silent[owner][l.peer]; told && now-at < hintTTL {
			deaf = append(deaf, l)
		} else if hear = append(hear, l); len(hear) == relays {
			return hear
		}
	}
	slices.SortFunc(deaf, func(a, b *link) int { return cmp.Compare(m.silent[owner][a.peer], m.silent[owner][b.peer]) })
	hear = append(hear, deaf...)
	return hear[:min(relays, len(hear))]
}

// hint takes another's word that it does not hear a member.
func (m *membership) hint(from, silent federation.ClusterName) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.links.to(silent)
	if l == nil || silent == from {
		m.metrics.refuse(refuseCluster)
		return
	}
	if m.silent[silent] == nil {
		m.silent[silent] = map[federation.ClusterName]time.Duration{}
	}
	m.silent[silent][from] = m.now()
	if l.up.Load() && l.asked.Load() == 0 {
		l.owe(m.now())
		l.send(framePing, nil)
	}
}

// gone says whether a member is dead by its silence; the caller holds m.mu. What others said
// before it last answered us was of another silence: under loss there is always one somewhere.
func (m *membership) gone(l *link, now time.Duration) bool {
	if l.quiet(now) <= m.cfg.SilenceAfter {
		return false
	}
	voters, votes, answered := 0, 0, time.Duration(l.heard.Load())
	for other, o := range m.links.all() {
		if o == l || !o.speaks.Load() || o.quiet(now) > m.cfg.SilenceAfter {
			continue
		}
		voters++
		if at, ok := m.silent[l.peer][other]; ok && now-at < hintTTL && at >= answered {
			votes++
		}
	}
	if voters < fewVoters && l.quiet(now) <= 3*m.cfg.SilenceAfter {
		return false
	}
	return votes > 0 && 2*votes >= voters
}
