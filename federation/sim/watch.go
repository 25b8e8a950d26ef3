package sim

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/gossip"
)

// view is one reader's record of one service port, by the reader's reign: who begins
// anew may begin with anything its owner said.
type view struct {
	reader reign
	of     federation.ClusterName
	port   federation.ServicePort
}

// mark is the newest that a reader has shown.
type mark struct {
	version   federation.Version
	withdrawn bool
}

// choice is what a consumer chooses a cluster for.
type choice struct {
	consumer int
	port     federation.ServicePort
}

// watch remembers what readers have shown.
type watch struct {
	marks   map[view]mark
	winners map[choice]federation.ClusterName // in the quiet at the end
	drains  map[drainKey]drainProgress
}

func newWatch() *watch {
	return &watch{marks: map[view]mark{}, winners: map[choice]federation.ClusterName{}, drains: map[drainKey]drainProgress{}}
}

// check asserts what must hold at every step of one reader, the newest leader of its cluster.
func (w *World) check(s *seat, now time.Duration) {
	records := s.gossip.Records()
	self := clusterName(s.cluster)
	for c, ports := range records {
		if c == self {
			continue
		}
		for _, r := range ports {
			w.checkStated(self, r)
			w.checkOrder(s, r)
			w.checkAge(s, r, now)
		}
	}
	w.checkKept(s, records)
	rounds, t := s.rounds()
	w.checkDrains(s, rounds)
	w.checkVerdicts(s, t, now)
	w.checkPolicies(s, t)
	w.checkTables(s, t, now)
}

// checkStated: no reader ever holds what its owner never stated at that version.
func (w *World) checkStated(reader federation.ClusterName, r federation.HeldRecord) {
	if err := w.ledger.supports(r.HealthRecord); err != nil {
		w.fail("stated", "%s holds what is not its owner's word: %v", reader, err)
	}
}

// checkOrder: versions never go back, and what is withdrawn comes back only by a newer
// statement.
func (w *World) checkOrder(s *seat, r federation.HeldRecord) {
	v := view{reign{clusterName(s.cluster), s.epoch}, r.Cluster, r.Port}
	m, seen := w.watch.marks[v]
	switch {
	case seen && m.version.Newer(r.Version):
		w.fail("order", "%s held %s's %s at %d.%d and now at %d.%d", v.reader.cluster, r.Cluster, r.Port,
			m.version.Epoch, m.version.Sequence, r.Version.Epoch, r.Version.Sequence)
	case seen && m.version == r.Version && m.withdrawn && !r.Withdrawn:
		w.fail("order", "%s has %s's %s risen from its withdrawal at %d.%d", v.reader.cluster, r.Cluster, r.Port, r.Version.Epoch, r.Version.Sequence)
	}
	w.watch.marks[v] = mark{r.Version, r.Withdrawn}
}

// checkKept: a live record goes from a reader only by its owner's newer word.
func (w *World) checkKept(s *seat, records map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord) {
	for v, m := range w.watch.marks {
		if v.reader != (reign{clusterName(s.cluster), s.epoch}) || m.withdrawn {
			continue
		}
		if _, held := records[v.of][v.port]; !held && !w.ledger.dropped(v.of, v.port, m.version) {
			w.fail("kept", "%s no longer holds %s's %s, which stood at %d.%d", v.reader.cluster, v.of, v.port, m.version.Epoch, m.version.Sequence)
		}
	}
}

// Ages leave out the time on the way (invariant 4 of federation/gossip): at most two of
// the longest ways, and what a whole connection was late by from its beginning.
const (
	wayAllowance  = 2*farthest + 2*step
	lateAllowance = 1500 * time.Millisecond
)

// checkAge: no record looks younger than the newest word of its owner that can have
// reached the reader, nor than the last moment of the reign that said it.
func (w *World) checkAge(s *seat, r federation.HeldRecord, now time.Duration) {
	allowed := wayAllowance
	if w.clean.late > 0 {
		allowed += lateAllowance
	}
	made := now - r.Age
	newest := w.cone.know[s.cluster][number(r.Cluster)]
	if spoke := w.ledger.spoke[reign{r.Cluster, r.Version.Epoch}]; spoke < newest {
		newest = spoke
	}
	if made > newest+allowed {
		w.fail("age", "c%d holds %s's %s as %s old: it cannot have heard of anything younger than %s",
			s.cluster, r.Cluster, r.Port, r.Age, now-newest)
	}
}

// Settling times: what the invariants promise holds so long after the last fault that
// touches it.
const (
	// verdictSettles: a proof has come, and a silent owner has been heard again.
	verdictSettles = 10 * time.Second
	// flapSettles: a peer that fell again is trusted again.
	flapSettles = liveness.FlapPause + verdictSettles
	// proofSettles: an old proof counts no more.
	proofSettles = liveness.ProofMaxAge + time.Second
	// deathTold is how soon everybody knows that a cluster has died.
	deathTold = 4 * time.Second
	// noticed: whoever reached a peer that has died has told that it no longer does, or is dead as well.
	noticed = 6 * time.Second
)

// checkVerdicts: who is up is Reachable, and who is not is not called so.
func (w *World) checkVerdicts(s *seat, t thought, now time.Duration) {
	for c := range w.plan.Clusters {
		if c == s.cluster {
			continue
		}
		w.checkMember(s, c, t, now)
		w.checkDeath(s, c, t, now)
		v := t.verdicts[clusterName(c)]
		w.checkControlPlane(s, c, v, now)
		settled := w.clean.whole(s.cluster, c, now) > verdictSettles ||
			w.clean.around(s.cluster, c, now) > verdictSettles && w.clean.carried(s.cluster, c, now) > verdictSettles
		held := v.Reason == liveness.ReasonFlapping && w.clean.carried(s.cluster, c, now) <= flapSettles
		told := v.Reason == liveness.ReasonAPIServerLost && w.clean.apiChanged[c] > 0   // checkControlPlane judges that
		right := v.Kind == federation.Reachable && v.Reason != liveness.ReasonGossipCut // a lease must not hide a gap in gossip
		if settled && !right && !held && !told {
			w.fail("no false verdict", "c%d calls c%d %s (%s: %s), which has been up for %s",
				s.cluster, c, v.Kind, v.Reason, v.Cause, w.clean.whole(s.cluster, c, now))
		}
		if v.Reason == liveness.ReasonOthersReachIt && w.alone(c, now) > noticed && w.clean.punctual(verdictSettles, now) {
			w.fail("no false witness", "c%d says of c%d: %s; nobody has reached it for %s", s.cluster, c, v.Cause, w.alone(c, now))
		}
		if v.Kind == federation.ClusterDown && w.lives(c) && w.cutOff(s.cluster, c, now) {
			w.fail("no false death", "c%d calls c%d %s (%s), and is cut off with its own region", s.cluster, c, v.Kind, v.Cause)
		}
		if broken := w.clean.severed(s.cluster, c, now); broken > proofSettles && v.Kind.Carries() {
			w.fail("no verdict without proof", "c%d calls c%d %s (%s), whose path has been broken for %s", s.cluster, c, v.Kind, v.Reason, broken)
		}
	}
}

// checkDeath: where nothing else goes wrong, all know soon who is dead.
func (w *World) checkDeath(s *seat, c int, t thought, now time.Duration) {
	dead := w.clusters[c]
	if dead.lit || now-dead.dark < deathTold || slices.ContainsFunc(w.plan.Faults, func(f Fault) bool { return f.Kind != Lost }) {
		return
	}
	if v := t.verdicts[clusterName(c)]; v.Kind != federation.ClusterDown {
		w.fail("death told", "c%d calls c%d, which has been dead for %s, %s (%s: %s)", s.cluster, c, now-dead.dark, v.Kind, v.Reason, v.Cause)
	}
}

// alone is for how long no other cluster has had a way to this one.
func (w *World) alone(c int, now time.Duration) time.Duration {
	least := now
	for via := range w.plan.Clusters {
		if via != c {
			least = min(least, w.clean.severed(via, c, now))
		}
	}
	return least
}

// cutOff says whether a fault has the reader's region, the smaller part, cut from a cluster.
func (w *World) cutOff(reader, c int, now time.Duration) bool {
	inside := 0
	for i := range w.plan.Clusters {
		if regionOf(i) == regionOf(reader) {
			inside++
		}
	}
	return 2*inside <= w.plan.Clusters && regionOf(c) != regionOf(reader) && slices.ContainsFunc(w.plan.Faults, func(f Fault) bool {
		return f.Kind == Uplink && f.Scope != GossipOnly && regionOf(f.A) == regionOf(reader) && f.At <= now && now < f.end()
	})
}

// checkMember: gossip takes nobody for dead who has been up, whatever others say. Lost and
// late segments may look like death for a moment, and so may a hand-over of the lead: the
// old leader has left.
func (w *World) checkMember(s *seat, c int, t thought, now time.Duration) {
	handed := now - w.clusters[c].seat.bornOr(now)
	if w.clean.whole(s.cluster, c, now) <= verdictSettles || handed <= verdictSettles || !w.clean.punctual(verdictSettles, now) {
		return
	}
	if m := t.members[clusterName(c)]; m.Status == gossip.Dead {
		w.fail("no false death", "c%d takes c%d for dead in gossip for %s, which has been up for %s", s.cluster, c, m.Since, w.clean.whole(s.cluster, c, now))
	}
}
