package policystore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// writer writes this cluster's keys. Each write reads the key, compares, and commits only if
// nothing that it read has changed. Any goroutine may use it.
type writer struct {
	keys    schema.Keys
	cluster federation.ClusterName
	log     *slog.Logger
	metrics *metrics
	audit   auditor

	conn         *connection
	health       *health
	view         *view
	history      *history
	registration *registration
	signer       *signature.Signer

	wakePresence signal
	exportPuts   exportQueue
	snapshots    chan<- chan schema.Snapshot // see watcher.snapshots
}

// errContended: somebody else changed what we had read; read again.
var errContended = errors.New("concurrent change")

// errLeft refuses a write that would stay in the store with nobody to withdraw it.
var errLeft = errors.New("this cluster has left the federation")

// request runs a read-then-write until no one else gets between, within the deadline.
func (w *writer) request(ctx context.Context, operation string, do func(context.Context, *clientv3.Client) error) error {
	client, err := w.conn.forWrites()
	if err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	ctx, cancel := w.conn.etcd.WithTimeout(ctx)
	defer cancel()
	for {
		err = do(ctx, client)
		if !errors.Is(err, errContended) {
			break
		}
		select {
		case <-ctx.Done():
		case <-time.After(rand.N(20 * time.Millisecond)): //nolint:gosec // spreading only
		}
		if ctx.Err() != nil {
			break
		}
	}
	err = w.conn.explain(err)
	result := string(Connected)
	if err != nil {
		result = string(reasonOf(err))
		if errors.Is(err, ErrNameTaken) || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrNoSigner) || errors.Is(err, ErrDeposed) || errors.Is(err, ErrStale) || errors.Is(err, errContended) || errors.Is(err, errLeft) {
			result = "Refused"
		}
	}
	w.metrics.requests.WithLabelValues(operation, result).Inc()
	w.health.noteWrite(err)
	if err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	return nil
}

// before is what a write finds: the key, the order counter and our registration.
type before struct {
	value            []byte // without its signature; nil if it is not its author's
	current          bool   // see Signer.Inspect
	modified         int64  // 0: the key does not exist
	order            uint64
	orderModified    int64
	memberModified   int64
	memberInstanceID string
}

func (w *writer) read(ctx context.Context, client *clientv3.Client, key string) (before, error) {
	found, err := w.readKeys(ctx, client, key)
	if err != nil {
		return before{}, err
	}
	return found[0], nil
}

// readKeys reads several keys at one revision.
func (w *writer) readKeys(ctx context.Context, client *clientv3.Client, keys ...string) ([]before, error) {
	known := w.history.known()
	gets := []clientv3.Op{clientv3.OpGet(w.keys.Order()), clientv3.OpGet(w.keys.Member(w.cluster))}
	for _, key := range keys {
		gets = append(gets, clientv3.OpGet(key))
	}
	resp, err := client.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, err
	}
	if err := known.checkHeader(resp.Header); err != nil {
		return nil, err
	}
	var b before
	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		b.orderModified = kvs[0].ModRevision
		b.order = schema.DecodeOrder(kvs[0].Value)
	}
	b.order = max(b.order, w.view.state().lastOrder())
	if kvs := resp.Responses[1].GetResponseRange().Kvs; len(kvs) > 0 {
		own := w.keys.Member(w.cluster)
		b.memberModified = kvs[0].ModRevision
		if value, _ := w.signer.Inspect(own, kvs[0].Value); value != nil {
			m, err := schema.DecodeMember(schema.Ref{Cluster: w.cluster}, value)
			if err != nil {
				return nil, fmt.Errorf("this cluster's registration %s can't be read, remove or repair it by hand: %w", own, err)
			}
			b.memberInstanceID = m.InstanceID
		}
	}
	found := slices.Repeat([]before{b}, len(keys))
	for i, key := range keys {
		if kvs := resp.Responses[2+i].GetResponseRange().Kvs; len(kvs) > 0 {
			found[i].modified = kvs[0].ModRevision
			found[i].value, found[i].current = w.signer.Inspect(key, kvs[0].Value)
		}
	}
	return found, w.registration.check(b.memberInstanceID)
}

// holds says whether the key holds value already, as value would be written.
func (b before) holds(value []byte) bool { return b.current && schema.Equal(value, b.value) }

// write signs value and puts it if nothing that was read has changed since, and the
// conditions hold.
func (w *writer) write(ctx context.Context, client *clientv3.Client, key string, b before, value []byte, newOrder uint64, conditions ...clientv3.Cmp) (revision uint64, err error) {
	if value, err = w.signer.Sign(key, value); err != nil {
		return 0, err
	}
	conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(key), "=", b.modified))
	return w.commit(ctx, client, b, newOrder, conditions, []clientv3.Op{clientv3.OpPut(key, string(value))})
}

// commit does ops if the conditions hold, and neither our registration has changed since b was read
// nor, where a place in the order is taken, the counter.
func (w *writer) commit(ctx context.Context, client *clientv3.Client, b before, newOrder uint64, conditions []clientv3.Cmp, ops []clientv3.Op) (revision uint64, err error) {
	if b.memberModified == 0 && w.registration.left.Load() {
		return 0, errLeft
	}
	conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(w.keys.Member(w.cluster)), "=", b.memberModified))
	if newOrder > 0 {
		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(w.keys.Order()), "=", b.orderModified))
		ops = append(ops, clientv3.OpPut(w.keys.Order(), schema.EncodeOrder(newOrder)))
	}
	resp, err := client.Txn(ctx).If(conditions...).Then(ops...).Commit()
	if err != nil {
		return 0, err
	}
	if !resp.Succeeded {
		return 0, errContended
	}
	return uint64(resp.Header.Revision), nil //nolint:gosec // never negative
}

func (w *writer) register(ctx context.Context, m federation.Member) error {
	if m.Name != w.cluster || m.InstanceID == "" {
		return fmt.Errorf("registering %q: want our own name %q and an instance ID", m.Name, w.cluster)
	}
	w.registration.setInstanceID(m.InstanceID)
	w.registration.left.Store(false)
	defer w.wakePresence.notify() // presence may begin
	key := w.keys.Member(m.Name)
	return w.request(ctx, "register", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodeMember(m, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		if _, err = w.write(ctx, c, key, b, value, 0); err == nil {
			w.audit.registered(m, b.value)
		}
		return err
	})
}

func (w *writer) unregister(ctx context.Context) error {
	if w.registration.instanceID() == "" {
		return errors.New("unregistering: Register has not been called, so this cluster's instance ID is not known")
	}
	w.registration.left.Store(true)
	return w.request(ctx, "unregister", func(ctx context.Context, c *clientv3.Client) error {
		own := w.keys.Member(w.cluster)
		b, err := w.read(ctx, c, own)
		if err != nil {
			return err
		}
		ops := []clientv3.Op{clientv3.OpDelete(own)}
		for _, span := range w.keys.ExportRanges(w.cluster) {
			ops = append(ops, clientv3.OpDelete(span[0], clientv3.WithRange(span[1])))
		}
		var authored []clientv3.Op
		prefixes := []string{w.keys.Of(schema.Drains, w.cluster), w.keys.Of(schema.Drills, w.cluster)}
		if len(w.view.state().Members) <= 1 { // else its policies outlive it
			prefixes = append(prefixes, w.keys.Of(schema.Policies, w.cluster))
		}
		for _, prefix := range prefixes {
			found, err := c.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err != nil {
				return err
			}
			if found.Count > 0 { // who may not author may not delete there either, not even nothing
				authored = append(authored, clientv3.OpDelete(prefix, clientv3.WithPrefix()))
			}
		}
		ours := clientv3.Compare(clientv3.ModRevision(own), "=", b.memberModified)
		resp, err := c.Txn(ctx).If(ours).Then(slices.Concat(ops, authored)...).Commit()
		if len(authored) > 0 && errors.Is(w.conn.explain(err), ErrForbidden) {
			w.log.Warn("leaving the federation; the policy store does not allow this cluster to delete its policies, drains and drills, so they stay in force: remove them with causewayctl store remove-cluster", "cluster", w.cluster, "error", err)
			resp, err = c.Txn(ctx).If(ours).Then(ops...).Commit()
		}
		if err == nil && !resp.Succeeded {
			return errContended
		}
		if err == nil && b.modified != 0 {
			w.audit.join(audit.Withdrawn, w.cluster, "Left", "")
		}
		return err
	})
}

func (w *writer) putExport(ctx context.Context, e federation.Export) (federation.Export, error) {
	if e.Cluster != w.cluster || !schema.ValidKeyPart(e.Service.Namespace) || !schema.ValidKeyPart(e.Service.Name) {
		return e, fmt.Errorf("publishing export %s of cluster %q: not a service of this cluster, %q", e.Service, e.Cluster, w.cluster)
	}
	return w.queueExport(ctx, e)
}

// place keeps the order that a key already has, or takes the next one.
func place(old uint64, b before) (order, fresh uint64) {
	if old > 0 {
		return old, 0
	}
	return b.order + 1, b.order + 1
}

func (w *writer) deleteExport(ctx context.Context, name federation.ServiceName) error {
	return w.remove(ctx, "delete_export", w.keys.Export(w.cluster, name))
}

func (w *writer) putPolicy(ctx context.Context, p federation.Policy) (federation.Policy, error) {
	if p.ID.Origin != w.cluster || !schema.ValidKeyPart(p.ID.Namespace) || !schema.ValidKeyPart(p.ID.Name) {
		return p, fmt.Errorf("publishing policy %s: it does not belong to this cluster, %q", p.ID, w.cluster)
	}
	if err := p.PolicyVersion.Validate(p.ID); err != nil {
		return p, fmt.Errorf("publishing policy %s: %w: %w", p.ID, ErrInvalid, err)
	}
	at := schema.Ref{Cluster: p.ID.Origin, Namespace: p.ID.Namespace, Name: p.ID.Name}
	err := w.request(ctx, "put_policy", func(ctx context.Context, c *clientv3.Client) error {
		key := w.keys.Policy(p.ID)
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		old, _ := schema.DecodePolicy(at, b.value, 0)
		order, fresh := place(old.Order, b)
		p.Order, p.Revision = order, uint64(b.modified) //nolint:gosec // never negative
		record := w.record(p.ID)
		p = succeed(p, old, record)
		p.Release = max(p.Release, old.Release)
		value, err := schema.EncodePolicy(&p, b.value, record)
		if err != nil || b.holds(value) {
			return err
		}
		kept, ok, err := w.keepFences(ctx, c, b, &old, &p)
		if !ok || err != nil {
			return cmp.Or(err, ErrStale) // the caller has not read the last promotion yet
		}
		if value, err = w.signer.Sign(key, value); err != nil {
			return err
		}
		kept.add(key, b, clientv3.OpPut(key, string(value)))
		revision, err := w.commit(ctx, c, b, max(fresh, kept.LastOrder), kept.conditions, kept.ops)
		if err == nil {
			p.Revision = revision
			w.audit.policy(p, old, b.value)
			kept.audit(w.audit)
		}
		return err
	})
	return p, err
}

// record is how far a policy's change has come, as we last read; nil is nothing known.
func (w *writer) record(id federation.PolicyID) *federation.Rollout {
	if r, ok := w.view.state().Rollouts[id]; ok {
		return &r
	}
	return nil
}

func (w *writer) deletePolicy(ctx context.Context, id federation.PolicyID) error {
	if id.Origin != w.cluster {
		return fmt.Errorf("withdrawing policy %s: it does not belong to this cluster, %q", id, w.cluster)
	}
	key := w.keys.Policy(id)
	return w.request(ctx, "delete_policy", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil || b.modified == 0 {
			return err
		}
		old, _ := schema.DecodePolicy(schema.Ref{Cluster: id.Origin, Namespace: id.Namespace, Name: id.Name}, b.value, 0)
		kept, ok, err := w.keepFences(ctx, c, b, &old, nil)
		if !ok || err != nil {
			return err
		}
		kept.add(key, b, clientv3.OpDelete(key))
		if _, err = w.commit(ctx, c, b, kept.LastOrder, kept.conditions, kept.ops); err == nil {
			w.audit.withdrawn(key)
			kept.audit(w.audit)
		}
		return err
	})
}

func (w *writer) remove(ctx context.Context, operation, key string) error {
	return w.request(ctx, operation, func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil || b.modified == 0 {
			return err
		}
		resp, err := c.Txn(ctx).If(
			clientv3.Compare(clientv3.ModRevision(key), "=", b.modified),
			clientv3.Compare(clientv3.ModRevision(w.keys.Member(w.cluster)), "=", b.memberModified),
		).Then(clientv3.OpDelete(key)).Commit()
		if err == nil && !resp.Succeeded {
			return errContended
		}
		if err == nil {
			w.audit.withdrawnFor(key, audit.RequesterOf(ctx))
		}
		return err
	})
}

// lastOrder is the highest order that somebody has.
func (s State) lastOrder() (last uint64) {
	note := func(order uint64) {
		if order <= schema.MaxOrder/2 {
			last = max(last, order)
		}
	}
	for _, list := range s.Exports {
		for _, e := range list {
			note(e.Order)
		}
	}
	for _, p := range s.Policies {
		note(p.Order)
	}
	for _, p := range s.Inherited {
		note(p.Order)
	}
	return last
}

func (w *writer) putDrain(ctx context.Context, d federation.Drain, known uint64) (federation.Drain, error) {
	if d.ID.Origin != w.cluster || !schema.ValidKeyPart(d.ID.Name) {
		return d, fmt.Errorf("publishing drain %s: it does not belong to this cluster, %q", d.ID, w.cluster)
	}
	if err := d.Validate(); err != nil {
		return d, err
	}
	err := w.request(ctx, "put_drain", func(ctx context.Context, c *clientv3.Client) error {
		key := w.keys.Drain(d.ID)
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		d.Revision = uint64(b.modified) //nolint:gosec // never negative
		value, err := schema.EncodeDrain(d, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		since := known
		if known > 0 { // whoever wrote this one before has looked at all others
			since = max(known, d.Revision)
		}
		alone, err := w.noneSince(ctx, c, schema.Drains, "drain", since)
		if err != nil {
			return err
		}
		revision, err := w.write(ctx, c, key, b, value, 0, alone...)
		if err == nil {
			d.Revision = revision
			w.audit.drain(d, b.value)
		}
		return err
	})
	return d, err
}

// noneSince is ErrStale if a key of a kind was written after a revision, and else the condition that
// none will have been; revision 0 asks for nothing.
func (w *writer) noneSince(ctx context.Context, c *clientv3.Client, kind schema.Kind, noun string, revision uint64) ([]clientv3.Cmp, error) {
	if revision == 0 {
		return nil, nil
	}
	all, next := w.keys.All(kind), int64(revision)+1 //nolint:gosec // etcd's own
	newer, err := c.Get(ctx, all, clientv3.WithPrefix(), clientv3.WithMinModRev(next), clientv3.WithKeysOnly(), clientv3.WithLimit(1))
	if err == nil && len(newer.Kvs) > 0 {
		err = fmt.Errorf("%w: %s %s was requested in the meantime", ErrStale, noun, newer.Kvs[0].Key)
	}
	return []clientv3.Cmp{w.unchangedSince(kind, revision)}, err
}

func (w *writer) deleteDrain(ctx context.Context, id federation.PolicyID) error {
	if id.Origin != w.cluster {
		return fmt.Errorf("ending drain %s: it does not belong to this cluster, %q", id, w.cluster)
	}
	return w.remove(ctx, "delete_drain", w.keys.Drain(id))
}

func (w *writer) putDrill(ctx context.Context, d federation.Drill) error {
	if d.Origin != w.cluster || !schema.ValidKeyPart(d.Name) {
		return fmt.Errorf("publishing drill %q of cluster %q: it does not belong to this cluster, %q", d.Name, d.Origin, w.cluster)
	}
	key := w.keys.Drill(d.Origin, d.Name)
	return w.request(ctx, "put_drill", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodeDrill(d, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		if _, err = w.write(ctx, c, key, b, value, 0); err == nil {
			w.audit.drill(d, b.value)
		}
		return err
	})
}

func (w *writer) deleteDrill(ctx context.Context, name string) error {
	if !schema.ValidKeyPart(name) {
		return nil
	}
	return w.remove(ctx, "delete_drill", w.keys.Drill(w.cluster, name))
}

func (w *writer) signAgain(ctx context.Context, key string) error {
	err := w.request(ctx, "renew", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil || b.value == nil || b.current {
			return err
		}
		_, err = w.write(ctx, c, key, b, b.value, 0)
		return err
	})
	if errors.Is(err, ErrForbidden) && key == w.keys.Charter(w.cluster) {
		return cmp.Or(w.endorseCharter(ctx), errEndorsed)
	}
	return err
}

// KEP-1645 has the oldest export of a service decide a conflict. Clusters have clocks of
// their own, and a winner that changes would change what consumers see. So an export's age
// is looked at once, when it is first published: it goes before those that are younger for
// certain, and keeps its place from then on, whatever clocks and objects do.

const (
	// maxSkew is how far clocks may be apart: of two exports whose ages differ by less, the
	// one that was published first is the older.
	maxSkew = time.Minute
	// room is how many places belong to an export, its own being the last of them: the others
	// are for older ones of the same service that are published later. Each takes the middle
	// of what is left, so there is room for 20 at least.
	room = 1 << 20
)

// enter gives a new export its place and what its age is taken for. fresh is what the
// counter of the order becomes: even if it stays the same it is written, so that of two
// first publications one sees the other.
func (w *writer) enter(service federation.ServiceName, created time.Time, b before) (order uint64, taken time.Time, fresh uint64, err error) {
	st := w.view.state()
	if taken = credible(created, time.Now(), st.Exports); taken.IsZero() {
		return b.order + 1, taken, b.order + 1, nil
	}
	switch order = senior(taken, st.Exports[service]); {
	case order == 0:
		order = last(b.order)
		return order, taken, order, nil
	case int64(st.Revision) < b.orderModified: //nolint:gosec // never beyond
		return 0, taken, 0, errContended // the place may be taken by one whom we have not read yet
	}
	return order, taken, b.order, nil
}

// last is a place after all that the counter has given, with room before it that nobody has.
func last(counter uint64) uint64 { return (counter/room + 2) * room }

// credible is when an export was created, or zero if our clock can't be believed: it is
// behind what another cluster's has shown already.
func credible(created, now time.Time, exports map[federation.ServiceName][]federation.Export) time.Time {
	if created.IsZero() || created.After(now) {
		return time.Time{}
	}
	for _, list := range exports {
		for _, e := range list {
			if e.Created.After(now.Add(maxSkew)) {
				return time.Time{}
			}
		}
	}
	return created.UTC().Truncate(time.Second)
}

// senior is the place before all exports of a service, sorted by Order, that are younger for
// certain; 0 is that there are none, or no room.
func senior(created time.Time, exports []federation.Export) uint64 {
	i := len(exports)
	for i > 0 && exports[i-1].Created.After(created.Add(maxSkew)) {
		i--
	}
	if i == len(exports) {
		return 0
	}
	next := exports[i].Order
	first := (next - 1) / room * room // the last place that is not theirs
	if i > 0 {
		first = max(first, exports[i-1].Order)
	}
	if next-first < 2 {
		return 0
	}
	return first + (next-first)/2
}

// putPresence writes our presence on a lease, provided that we are registered.
func (w *writer) putPresence(ctx context.Context, lease clientv3.LeaseID, p federation.Presence) (revision uint64, err error) {
	key, own := w.keys.Presence(w.cluster), w.keys.Member(w.cluster)
	err = w.request(ctx, "presence", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodePresence(p, b.value)
		if err != nil {
			return err
		}
		resp, err := c.Txn(ctx).If(
			clientv3.Compare(clientv3.ModRevision(key), "=", b.modified),
			clientv3.Compare(clientv3.ModRevision(own), "=", b.memberModified),
			clientv3.Compare(clientv3.CreateRevision(own), ">", 0),
		).Then(clientv3.OpPut(key, string(value), clientv3.WithLease(lease))).Commit()
		if err == nil && !resp.Succeeded {
			return errContended
		}
		if err == nil {
			revision = uint64(resp.Header.Revision) //nolint:gosec // never negative
		}
		return err
	})
	return revision, err
}
