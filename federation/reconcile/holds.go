package reconcile

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// holdsEvery is the interval between checks for clusters that have failed long enough to be held. A change in the
// policy store triggers a check immediately.
const holdsEvery = 250 * time.Millisecond

// KeptHolds is the record that a controller has read for the leader term Epoch.
type KeptHolds struct {
	Epoch  uint64
	Record federation.HoldRecord
}

// holds tracks the clusters that wait for a manual failback. Each leading operator starts holds itself, so that it needs neither the policy
// store nor a policy author. It also copies the holds that other members publish.
type holds struct {
	epoch uint64
	// current, its lists, told and record are replaced, never changed.
	current federation.Holds
	told    []federation.HoldGroup
	record  *federation.HoldRecord
	// awaited is true while routing tables must wait for the previous leader's HoldRecord to load.
	awaited  bool
	failures failureTimer
	ended    endedHolds
	// unheld is replaced, never changed.
	unheld []explain.Unheld
	// read is the policy store's state at the last update. next is when to update again if that state does not change.
	read *policystore.State
	next time.Duration
}

// exporterOf is one cluster as an exporter of one service.
type exporterOf struct {
	service federation.ServiceName
	cluster federation.ClusterName
}

// updateHolds says whether the holds have changed.
func (s *State) updateHolds(r *round, paths map[federation.ClusterName][]table.PathReport) (changed bool) {
	h, kept := &s.holds, r.Local.Holds
	if h.epoch != r.Epoch {
		*h = holds{epoch: r.Epoch, current: h.current, ended: h.ended}
	}
	recalls := h.record == nil && kept != nil && kept.Epoch == r.Epoch
	if due := recalls || h.read != r.stored || r.now >= h.next; !due || r.Epoch == 0 || !r.informed() {
		return false
	}
	h.read, h.next = r.stored, r.now+holdsEvery
	if recalls {
		h.record = &kept.Record
		h.failures.recall(h.record)
		h.ended.recall(h.record.Ended)
		s.moves.looks.recall(r, h.record.Checks)
	}
	next := s.newHoldSet(r)
	if recalls {
		next.addGroups(h.record.Holds, false)
	}
	failures := h.failures.update(r, &s.degraded, paths, len(next.releases) > 0)
	toldBefore := next.copyFromMembers()
	for at, f := range failures {
		if f.waits == "" {
			next.begin(at, f.cause)
		}
	}
	h.awaited = len(next.releases) > 0 && h.unread(r)
	h.told, h.unheld = groupHolds(next.all, toldBefore), next.unheld(failures)
	h.ended.update(r, next.ended)
	record := federation.HoldRecord{Holds: groupHolds(next.all, nil), Ended: h.ended.told, Checks: s.moves.looks.kept(r)}
	if len(next.releases) > 0 {
		h.failures.record(&record, s.degraded.decisions)
	}
	if h.record != nil && !reflect.DeepEqual(*h.record, record) {
		h.record = &record
	}
	current := next.byService()
	if changed = !maps.EqualFunc(h.current, current, slices.Equal); changed {
		h.current = current
	}
	return changed
}

func (h *holds) unread(r *round) bool {
	return h.record == nil && r.Local.Holds != nil && r.now-r.LeaderSince < r.cfg.LoadTimeout
}

// holdSet collects the holds during one reconcile round. It accepts only holds that still apply.
type holdSet struct {
	r      *round
	ruling func(federation.ServiceName) routing.Ruling
	// releases maps the "namespace/name" of each policy with manual failback to its release number. If several clusters
	// publish the policy, the highest number is used.
	releases map[string]uint32
	all      map[exporterOf]federation.Hold
	// endedAt has the latest time at which any member saw a hold end with its policy, and ended the holds that end so now.
	endedAt map[exporterOf]time.Time
	ended   map[exporterOf]federation.Hold
	// overLimit are other members' holds for which there is no room.
	overLimit map[exporterOf]federation.Hold
}

func anyOrigin(id federation.PolicyID) string { return id.Namespace + "/" + id.Name }

// newHoldSet returns a set of the current holds that still apply.
func (s *State) newHoldSet(r *round) *holdSet {
	set := &holdSet{
		r: r, ruling: s.routes.router.Ruling, releases: map[string]uint32{}, endedAt: s.holds.ended.ofAllMembers(r),
		all: map[exporterOf]federation.Hold{}, ended: map[exporterOf]federation.Hold{}, overLimit: map[exporterOf]federation.Hold{},
	}
	for _, p := range s.policies.Held {
		if id := anyOrigin(p.ID); p.Version.HoldAfter > 0 {
			set.releases[id] = max(set.releases[id], p.Release)
		}
	}
	for service, all := range s.holds.current {
		for _, h := range all {
			if !set.add(service, h, false) && lostManualFailback(r, h.Policy) {
				set.ended[exporterOf{service, h.Cluster}] = federation.Hold{Cluster: h.Cluster, Policy: h.Policy, Since: r.Wall.UTC().Truncate(time.Second)}
			}
		}
	}
	return set
}

// manualPolicy names the policy that gives a service manual failback; "" is none.
func (s *holdSet) manualPolicy(service federation.ServiceName) string {
	if p := s.ruling(service).ManualFailback(); p != nil {
		return anyOrigin(p.ID)
	}
	return ""
}

// add inserts h if it still applies, and reports whether it applies. An existing hold for the same service and cluster is replaced only by
// one with a higher Release. A hold that is copied from another member counts against the limit.
func (s *holdSet) add(service federation.ServiceName, h federation.Hold, copied bool) bool {
	at := exporterOf{service, h.Cluster}
	policy := s.manualPolicy(service)
	release, manual := s.releases[h.Policy], policy != ""
	_, member := s.r.stored.Members[h.Cluster]
	endedAt, ended := s.endedAt[at]
	if !manual || !member || h.Release < release || ended && !h.Since.After(endedAt) {
		return false
	}
	if h.Policy != policy { // each policy counts its own releases
		h.Policy, h.Release = policy, s.releases[policy]
	}
	if have, known := s.all[at]; known && have.Release >= h.Release {
		return have.Release == h.Release
	}
	if _, known := s.all[at]; known || !copied || len(s.all) < federation.MaxHolds {
		s.all[at] = h
	} else {
		s.overLimit[at] = h
	}
	return true
}

func (s *holdSet) begin(at exporterOf, cause string) {
	policy := s.manualPolicy(at.service)
	h := federation.Hold{Cluster: at.cluster, Policy: policy, Release: s.releases[policy], Since: s.r.Wall.UTC().Truncate(time.Second), Cause: cause}
	if endedAt, ended := s.endedAt[at]; ended && !h.Since.After(endedAt) { // another member's clock may be ahead
		h.Since = endedAt.Add(time.Second)
	}
	s.add(at.service, h, false)
}

func (s *holdSet) addGroups(groups []federation.HoldGroup, copied bool) (counted []exporterOf) {
	eachHold(groups, func(at exporterOf, h federation.Hold) {
		h.Since, h.Release = h.Since.UTC(), min(h.Release, federation.MaxRelease-1)
		if s.add(at.service, h, copied) {
			counted = append(counted, at)
		}
	})
	return counted
}

// copyFromMembers adds the holds that members publish. It returns those published by a member whose name sorts before this one's. This
// member need not publish them again.
func (s *holdSet) copyFromMembers() map[exporterOf]bool {
	toldBefore := map[exporterOf]bool{}
	for _, name := range slices.Sorted(maps.Keys(s.r.stored.Presence)) {
		for _, at := range s.addGroups(s.r.stored.Presence[name].Moves.Holds, true) {
			toldBefore[at] = toldBefore[at] || name < s.r.self
		}
	}
	return toldBefore
}

func compareExporters(a, b exporterOf) int {
	return cmp.Or(a.service.Compare(b.service), cmp.Compare(a.cluster, b.cluster))
}

func (s *holdSet) byService() federation.Holds {
	out := federation.Holds{}
	for _, at := range slices.SortedFunc(maps.Keys(s.all), compareExporters) {
		out[at.service] = append(out[at.service], s.all[at])
	}
	return out
}

// groupHolds lists equal holds once, with their services.
func groupHolds(all map[exporterOf]federation.Hold, except map[exporterOf]bool) (out []federation.HoldGroup) {
	index := map[federation.Hold]int{}
	for _, at := range slices.SortedFunc(maps.Keys(all), compareExporters) {
		if except[at] {
			continue
		}
		h := all[at]
		if _, known := index[h]; !known {
			index[h], out = len(out), append(out, federation.HoldGroup{Hold: h})
		}
		out[index[h]].Services = append(out[index[h]].Services, at.service.String())
	}
	return out
}

// unheld lists the exporters that fail or that other members hold, and that this one does not hold.
func (s *holdSet) unheld(failures map[exporterOf]failure) (out []explain.Unheld) {
	all := map[exporterOf]failure{}
	maps.Copy(all, failures)
	for at, h := range s.overLimit {
		all[at] = failure{h.Cause, explain.UnheldOverLimit}
	}
	for _, at := range slices.SortedFunc(maps.Keys(all), compareExporters) {
		if _, held := s.all[at]; !held && all[at].waits != "" && exportedBy(s.r.stored.Exports[at.service], at.cluster) {
			out = append(out, explain.Unheld{Service: at.service.String(), Cluster: string(at.cluster), Fault: all[at].cause, Reason: all[at].waits})
		}
	}
	return out
}
