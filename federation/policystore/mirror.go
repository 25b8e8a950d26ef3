package policystore

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// mirror is this cluster's copy of the store: the replica, the revision that it has reached, and
// the values that it has refused. It makes no requests. Only Run's goroutine uses it.
type mirror struct {
	keys         schema.Keys
	cluster      federation.ClusterName
	history      *history
	log          *slog.Logger
	metrics      *metrics
	trustChanged func() <-chan struct{}            // Deps.TrustChanged
	damage       chan<- damaged                    // to the repairer
	onAdmit      AdmitFunc                         // may be nil
	mayRemove    RemoveFunc                        // may be nil
	mayAmend     func(federation.ClusterName) bool // may be nil
	onCharter    func(federation.Charter)          // may be nil

	replica        *replica
	charter        federation.Charter  // the one in force
	refused        map[string]refusal  // by key
	sightings      map[string]sighting // of drains, by key
	trust          <-chan struct{}     // closed when trust has changed since the last full read
	reached        uint64              // the revision up to which the replica is complete
	contentAt      uint64              // State.ContentRevision of the replica
	presenceEvents bool                // a presence key has changed since the last State
}

// nextState returns the State to publish, and whether presence keys have changed since the last one.
func (m *mirror) nextState() (st State, presenceEvents bool) {
	st = m.replica.state(m.reached)
	st.ContentRevision, st.DrainsSeen, st.Refused = m.contentAt, m.seen(st.Drains), m.refusals()
	st.UntrustedMembers = m.untrustedMembers()
	st.Removed, st.IgnoredRemovals = m.removedNow(), m.ignoredRemovals()
	m.charterState(&st)
	st.UnverifiedTrust = m.unverifiedTrust(st.UntrustedMembers)
	presenceEvents, m.presenceEvents = m.presenceEvents, false
	return st, presenceEvents
}

// finishRead records that everything has been read at a revision. The newest change of content
// that was not refused becomes the history's witness.
func (m *mirror) finishRead(revision uint64) {
	m.reached, m.contentAt = revision, revision
	newest := item{}
	for key, i := range m.replica.raw {
		if _, refused := m.refused[key]; !refused && i.revision > newest.revision && weigh(m.keys, key) == content {
			newest = i
		}
	}
	w := witness{}
	if newest.revision > 0 {
		w = witness{newest.key, newest.revision, digest(newest.value)}
	}
	m.history.readAll(revision, w)
}

// compare holds a list of everything against what we have of the same store: a key whose last
// change is older than the one that we know has gone back, whatever the revisions say since. A
// store that was restored with raised revisions, and without history, is told by nothing else.
func (m *mirror) compare(there []item, id uint64, at int64) error {
	var lost item
	for _, i := range there {
		if held := m.replica.raw[i.key]; held.revision > max(i.revision, lost.revision) {
			lost = held
		}
	}
	if lost.revision == 0 {
		return nil
	}
	known := m.history.known()
	w := witness{lost.key, lost.revision, digest(lost.value)}
	m.history.witnessed(w)                                                           // the next session asks for it, and an acceptance is waited for
	return &rewoundError{known, observation{id: id, revision: uint64(at)}, w.lost()} //nolint:gosec // never negative
}

// apply takes in one response. How far the watch has come is what the last event
// says, or a notification without events: while a watch catches up, the header of a
// response runs ahead of what has been delivered.
func (m *mirror) apply(resp *pb.WatchResponse) (weight, error) {
	if resp.Header.ClusterId != m.history.known().id {
		return silent, errReplaced // the next session says what it is
	}
	if progress(resp) {
		m.reached = max(m.reached, uint64(resp.Header.Revision)) //nolint:gosec // never negative
	}
	if len(resp.Events) == 0 {
		return silent, nil
	}
	heaviest := silent
	for _, e := range resp.Events {
		heaviest = max(heaviest, m.event(e))
	}
	m.history.saw(m.reached)
	return heaviest, nil
}

func (m *mirror) event(e *mvccpb.Event) weight {
	i := item{string(e.Kv.Key), e.Kv.Value, uint64(e.Kv.ModRevision)} //nolint:gosec // never negative
	w := witness{Key: i.key, Revision: i.revision}
	if e.Type == mvccpb.Event_DELETE {
		m.drop(i.key)
	} else {
		o := m.replica.open(i)
		m.take(o)
		w.Digest = digestOf(o.sum)
	}
	if kind := m.keys.KindOf(i.key); (kind == schema.Admissions || kind == schema.Members && len(m.replica.admissions) > 0) && m.admit() {
		m.replica.distrust() // what was refused before comes with the full read that TrustChanged causes
	}
	m.noteCredentials(i.key, e.Type != mvccpb.Event_DELETE)
	if m.keys.KindOf(i.key) == schema.Admissions {
		m.settle()
	}
	m.reached = max(m.reached, i.revision)
	weight := weigh(m.keys, i.key)
	m.presenceEvents = m.presenceEvents || weight == presence
	if weight == content {
		m.contentAt = max(m.contentAt, i.revision)
		m.history.witnessed(w)
	}
	return weight
}

// snapshot returns the mirror's content for the next process, without the federation's name.
func (m *mirror) snapshot() schema.Snapshot {
	v := schema.Snapshot{Known: schema.Known(m.history.known().export()), Revision: m.reached, Content: m.contentAt, Removals: m.replica.removed.save(), Charter: m.charter}
	for _, key := range slices.Sorted(maps.Keys(m.replica.raw)) {
		i := m.replica.raw[key]
		one := schema.SnapshotItem{Key: i.key, Value: i.value, Revision: i.revision}
		if seen, ok := m.sightings[key]; ok {
			one.Seen = seen.at.Unix()
		}
		v.Items = append(v.Items, one)
	}
	return v
}

// restore fills the mirror from an earlier process's snapshot, verifying every value again, and
// returns its State.
func (m *mirror) restore(v schema.Snapshot) State {
	listed, items := map[string]bool{}, []item{}
	for _, i := range v.Items {
		listed[i.Key] = true
		if i.Revision > v.Revision { // it is held from a store before this one: see undate
			i.Revision = 0
		}
		items = append(items, item{i.Key, i.Value, i.Revision})
		if i.Seen > 0 {
			m.sightings[i.Key] = sighting{i.Revision, time.Unix(i.Seen, 0)}
		}
	}
	m.replica.removed.restore(v.Removals)
	m.replica.endorseSaved(items)
	if v.Charter.Follows(m.charter) {
		m.charter = v.Charter
	}
	m.trust = m.lookAgain()
	m.takeAll(listed, items)
	st := m.replica.state(v.Revision)
	st.ContentRevision, st.Kept, st.DrainsSeen = v.Content, true, m.seen(st.Drains)
	st.Removed = m.removedNow()
	m.charterState(&st)
	return st
}

// weight says what a change of a key means to those who get States.
type weight int

const (
	silent   weight = iota // no State shows it
	presence               // presence: several changes may be published together
	drillRun               // a drill's run, which its coordinator writes each second: told at once
	content                // all that routes are made of, and that is worth keeping
)

func weigh(k schema.Keys, key string) weight {
	switch k.KindOf(key) {
	case schema.Elections, schema.Accepted, schema.Order:
		return silent
	case schema.Presence:
		return presence
	case schema.DrillRuns:
		return drillRun
	}
	return content
}

// sight notes that a drain's value has been read.
func (m *mirror) sight(key string, revision uint64) {
	if m.sightings[key].revision != revision {
		m.sightings[key] = sighting{revision, time.Now()}
	}
}

// seen is State.DrainsSeen.
func (m *mirror) seen(drains []federation.Drain) map[federation.PolicyID]time.Time {
	out := make(map[federation.PolicyID]time.Time, len(drains))
	for _, d := range drains {
		if at, ok := m.sightings[m.keys.Drain(d.ID)]; ok {
			out[d.ID] = at.at
		}
	}
	return out
}

// takeEndorsedRecords takes the lists of the removals that count. If a record was refused before, the store is read again.
func (m *mirror) takeEndorsedRecords() {
	before := len(m.replica.endorsedRecords)
	for key, r := range m.replica.removals {
		if len(r.records) == 0 || !m.counts(r.Author, r.Cluster) {
			continue
		}
		for _, d := range r.records {
			m.replica.endorsedRecords[d] = true
		}
		r.records = nil
		m.replica.removals[key] = r
	}
	if len(m.replica.endorsedRecords) == before {
		return
	}
	for key := range m.refused {
		if m.keys.KindOf(key).Coordinated() {
			changed := make(chan struct{})
			close(changed)
			m.trust = changed
			return
		}
	}
}

// sighting is when this cluster first read a value of a drain, by its own wall clock. It is kept
// beyond the process: what holds for a time would begin anew else with each restart, as long as
// its author is not there to end it.
type sighting struct {
	revision uint64
	at       time.Time
}
