package healthlog

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// compactAfter is the number of changes after which the writer takes a snapshot.
	compactAfter = 64
	// refreshAfter is when the writer signs a new hash chain, shortly before the old one ends.
	refreshAfter = (ChainLength - 64) * Tick
)

// Writer signs one cluster's records and adds them to a Log. Nothing else may write that owner there.
type Writer struct {
	owner federation.ClusterName
	log   *Log
	cert  func() (*tls.Certificate, error)

	epoch    uint64
	sequence uint64
	written  map[federation.ServicePort]writtenItem
	pending  bool // something was published but not written: a load, or everything if signing failed
	chain    *chain
	anchored time.Duration // when the newest batch was made
	key      KeyID

	// sentPorts and sentBytes are what a reader has to keep that got every batch since the last
	// snapshot that was sent to all. Readers limit both.
	sentPorts map[federation.ServicePort]bool
	sentBytes int

	// omitted are the service ports beyond the limit.
	omitted []federation.ServicePort
}

// writtenItem is an item and when it was written.
type writtenItem struct {
	Item
	at time.Duration
}

// NewWriter returns a writer that has written nothing. It calls cert for each signature, so a
// rotated key takes effect at once.
func NewWriter(owner federation.ClusterName, epoch uint64, log *Log, cert func() (*tls.Certificate, error)) *Writer {
	return &Writer{owner: owner, epoch: epoch, log: log, cert: cert, written: map[federation.ServicePort]writtenItem{}}
}

// Position is the epoch and sequence that the writer has reached.
func (w *Writer) Position() Position {
	return Position{Owner: w.owner, Epoch: w.epoch, Upto: w.sequence}
}

// Pending reports whether Publish has something to write even for the same health as last time.
func (w *Writer) Pending() bool { return w.pending || w.empty() }

// Omitted are the service ports that the last Publish left out because of Limits.Services. The
// caller must not change the slice.
func (w *Writer) Omitted() []federation.ServicePort { return w.omitted }

// Publish makes health the owner's full set of records, and returns the batch to send: nil if nothing
// changed. A change of only load or error rate is left Pending unless measures is true.
func (w *Writer) Publish(health map[federation.ServicePort]federation.Health, measures bool, now time.Duration) (*Entry, error) {
	w.omitted = nil
	if len(health) > w.log.limits.Services {
		health, w.omitted = w.choose(health, w.log.limits.Services)
	}
	items, pending := w.changes(health, measures)
	for p, s := range w.written {
		if _, kept := health[p]; !kept && !s.Withdrawn {
			items = append(items, Item{Port: p, Withdrawn: true})
		}
	}
	w.pending = pending
	if len(items) == 0 && !w.empty() {
		return nil, nil
	}
	SortItems(items)
	e, err := w.write(items, now)
	w.pending = pending || err != nil
	return e, err
}

// changes returns the items that differ from what was written, and whether a load or an error
// rate is held back. Nearly always there are none, so that case has to be cheap.
func (w *Writer) changes(health map[federation.ServicePort]federation.Health, measures bool) (items []Item, pending bool) {
	for p, h := range health {
		old, ok := w.written[p]
		if ok = ok && !old.Withdrawn; ok && old.Health.Equal(h) {
			continue
		}
		h = normalize(h)
		switch {
		case ok && old.Health.Equal(h):
		case ok && !measures && old.Health.SameCounts(h):
			pending = true
		default:
			items = append(items, Item{Port: p, Health: h})
		}
	}
	return items, pending
}

// choose keeps n service ports: first those already written, since leaving one out would look like
// a withdrawal; then TCP ports before UDP ports, by name.
func (w *Writer) choose(health map[federation.ServicePort]federation.Health, n int) (kept map[federation.ServicePort]federation.Health, omitted []federation.ServicePort) {
	isNew := func(p federation.ServicePort) int {
		if s, written := w.written[p]; written && !s.Withdrawn {
			return 0
		}
		return 1
	}
	ports := slices.SortedFunc(maps.Keys(health), func(p, q federation.ServicePort) int {
		return cmp.Or(isNew(p)-isNew(q), cmp.Compare(p.Protocol, q.Protocol), p.Compare(q))
	})
	kept = make(map[federation.ServicePort]federation.Health, n)
	for _, p := range ports[:n] {
		kept[p] = health[p]
	}
	return kept, ports[n:]
}

// normalize brings a health value within what the encoding can express.
func normalize(h federation.Health) federation.Health {
	h.Ready = min(h.Ready, h.Total)
	h.Failing.PerMille = min(h.Failing.PerMille, checkTotal)
	h.Zones = slices.Clone(h.Zones)
	slices.SortFunc(h.Zones, func(x, y federation.ZoneCount) int { return cmp.Compare(x.Zone, y.Zone) })
	h.Zones = slices.DeleteFunc(h.Zones, func(z federation.ZoneCount) bool { return z.Zone == "" || z.Zone == checkZone })
	h.Zones = h.Zones[:min(len(h.Zones), maxZones(h))]
	if len(h.Zones) == 0 {
		h.Zones = nil
	}
	return h
}

// write signs a change and merges it. It writes a snapshot instead if the change would exceed a reader's
// limits, or is the first of an epoch or a key: a later reader may no longer trust the old key.
func (w *Writer) write(items []Item, now time.Duration) (*Entry, error) {
	cert, err := w.cert()
	if err != nil {
		return nil, fmt.Errorf("signing health records: %w", err)
	}
	next := make(map[federation.ServicePort]writtenItem, len(w.written)+len(items))
	for p, s := range w.written {
		next[p] = s
	}
	for _, i := range items {
		next[i.Port] = writtenItem{i, now}
	}
	w.prune(next, now)
	key := KeyOf(cert.Certificate[0])
	snapshot := w.empty() || key != w.key || w.overflows(items)
	if snapshot {
		items = snapshotOf(next)
	}
	c := newChain()
	b := Batch{
		Version: federation.Version{Epoch: w.epoch, Sequence: w.sequence + 1}, Stamp: now.Truncate(time.Millisecond),
		Anchor: c[0], Snapshot: snapshot, Items: items,
	}
	signed, err := Sign(cert, b.Encode())
	if err != nil {
		return nil, err
	}
	w.sequence++
	w.written, w.chain, w.anchored, w.key = next, c, b.Stamp, key
	w.count(items, len(signed), snapshot)
	w.log.Merge(w.owner, signed, b, 0, now)
	o := w.ownLog()
	out := o.last()
	if len(o.deltas) >= compactAfter {
		w.compact(cert, now)
	}
	return out, nil
}

// overflows reports whether a change could exceed a reader's limits.
func (w *Writer) overflows(items []Item) bool {
	n := len(w.sentPorts)
	for _, i := range items {
		if !w.sentPorts[i.Port] {
			n++
		}
	}
	return n > 2*w.log.limits.Services || w.sentBytes > w.log.limits.Bytes
}

// count notes what readers have been sent.
func (w *Writer) count(items []Item, size int, snapshot bool) {
	if snapshot {
		w.sentPorts, w.sentBytes = make(map[federation.ServicePort]bool, len(items)), 0
	}
	w.sentBytes += size
	for _, i := range items {
		w.sentPorts[i.Port] = true
	}
}

// empty reports whether nothing has been written in this epoch.
func (w *Writer) empty() bool {
	o := w.ownLog()
	return o == nil || o.epoch != w.epoch
}

func (w *Writer) ownLog() *ownerLog { return w.log.owners[w.owner] }

// compact takes a snapshot as of the last change, with that change's stamp and chain, so a reader
// that has the change lacks nothing. If signing fails, the changes stay as they are.
func (w *Writer) compact(cert *tls.Certificate, now time.Duration) {
	last := w.ownLog().last()
	w.prune(w.written, now)
	b := Batch{Version: last.Batch.Version, Stamp: last.Batch.Stamp, Anchor: last.Batch.Anchor, Snapshot: true, Items: snapshotOf(w.written)}
	if signed, err := Sign(cert, b.Encode()); err == nil {
		w.log.Merge(w.owner, signed, b, now-last.Created, now)
	}
}

func snapshotOf(written map[federation.ServicePort]writtenItem) []Item {
	items := make([]Item, 0, len(written))
	for _, s := range written {
		items = append(items, s.Item)
	}
	SortItems(items)
	return items
}

// prune forgets withdrawals that have expired, and the oldest ones beyond the limit.
func (w *Writer) prune(written map[federation.ServicePort]writtenItem, now time.Duration) {
	var dead []federation.ServicePort
	for p, s := range written {
		switch {
		case s.Withdrawn && now-s.at > w.log.ttl:
			delete(written, p)
		case s.Withdrawn:
			dead = append(dead, p)
		}
	}
	n := len(written) - 2*w.log.limits.Services
	if n <= 0 {
		return
	}
	slices.SortFunc(dead, func(p, q federation.ServicePort) int { return cmp.Compare(written[p].at, written[q].at) })
	for _, p := range dead[:min(n, len(dead))] {
		delete(written, p)
	}
}

// RefreshDue reports whether a batch is due although nothing has changed: the hash chain is near
// its end, or the key was rotated.
func (w *Writer) RefreshDue(now time.Duration) bool {
	if w.empty() {
		return false
	}
	cert, err := w.cert()
	return err == nil && (now-w.anchored > refreshAfter || KeyOf(cert.Certificate[0]) != w.key)
}

// Refresh signs an empty change, or a snapshot if the key is new.
func (w *Writer) Refresh(now time.Duration) (*Entry, error) { return w.write(nil, now) }

// Heartbeat returns the heartbeat for now and applies it to the log. It reports false before the
// first batch, and if no Tick has passed since the last batch or heartbeat.
func (w *Writer) Heartbeat(now time.Duration) (Heartbeat, bool) {
	if w.empty() {
		return Heartbeat{}, false
	}
	n := min(uint64((now-w.anchored)/Tick), ChainLength) //nolint:gosec // never negative
	b := Heartbeat{Owner: w.owner, Version: federation.Version{Epoch: w.epoch, Sequence: w.sequence}, Ticks: n, Token: w.chain[n]}
	return b, w.log.Renew(b, now).New
}

// SetEpoch starts a higher epoch and writes all records again under it. Any other changes nothing.
func (w *Writer) SetEpoch(epoch uint64, now time.Duration) (*Entry, error) {
	if epoch <= w.epoch {
		return nil, nil
	}
	started := !w.empty()
	w.epoch, w.sequence = epoch, 0
	if !started {
		return nil, nil
	}
	return w.write(nil, now)
}

// Observe handles a verified batch of the writer's own cluster that a peer sent. If a newer leader
// wrote it, Observe returns that epoch. If an earlier Writer of the same epoch did, the records are
// rewritten under a higher sequence.
func (w *Writer) Observe(signed []byte, b Batch, now time.Duration) (newer uint64, rewritten bool) {
	switch {
	case b.Version.Epoch > w.epoch:
		return b.Version.Epoch, false
	case b.Version.Epoch < w.epoch || b.Version.Sequence < w.sequence || w.wrote(signed, b):
		return 0, false
	}
	started := !w.empty()
	// One change is left out, so that the gap makes others ask for the snapshot.
	w.sequence = b.Version.Sequence + 1
	w.log.Forget(w.owner)
	if !started {
		return 0, false
	}
	_, err := w.write(nil, now)
	return 0, err == nil
}

// wrote reports whether a batch is this writer's, or older than its snapshot.
func (w *Writer) wrote(signed []byte, b Batch) bool {
	o := w.ownLog()
	if o == nil {
		return false
	}
	e := o.deltas[b.Version.Sequence]
	if b.Snapshot {
		e = o.base
	}
	return e != nil && string(e.Signed) == string(signed) || o.base != nil && b.Version.Sequence < o.base.Batch.Version.Sequence
}
