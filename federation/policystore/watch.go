package policystore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// watcher keeps the mirror up to date and publishes its States: it reads the store, follows its
// changes, and starts over after a failure. It runs on Run's goroutine.
type watcher struct {
	keys          schema.Keys
	cluster       federation.ClusterName
	proofInterval time.Duration
	log           *slog.Logger
	metrics       *metrics

	conn     *connection
	health   *health
	view     *view
	history  *history
	mirror   *mirror
	detector *rewindDetector
	refiller *refiller
	// saves is nil unless a persister runs.
	saves *urgentSaves
	// withheld runs while the mirror has changes that the State lacks.
	withheld <-chan time.Time
	// unsaved says that one of those is a restriction. Until it is published, the State is not current.
	unsaved bool

	wakePresence signal
	// snapshots are the persister's and the writer's requests; each is answered on the channel that it brings,
	// which has a buffer. Nobody closes it.
	snapshots <-chan chan schema.Snapshot
}

// restore publishes what an earlier process has saved. It may be called once, before run.
func (w *watcher) restore(v schema.Snapshot, known knownStore, proven time.Time) {
	st := w.mirror.restore(v)
	if w.history.restore(known) {
		w.health.blockWrites()
	}
	w.view.publishKept(st, proven)
}

// run starts one session after another until ctx ends.
func (w *watcher) run(ctx context.Context, client *clientv3.Client) {
	retry := backoff.Backoff{Min: w.conn.etcd.RetryMin, Max: w.conn.etcd.RetryMax}
	for {
		began := time.Now()
		err := w.session(ctx, client)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errCut) && time.Since(began) > retry.Min {
			continue // another member may answer: then nothing is lost
		}
		w.health.lost(w.conn.explain(err))
		if time.Since(began) > retry.Max {
			retry.Reset()
		}
		wait := retry.Next()
		if errors.Is(err, ErrRewound) { // the store answers: poll it for an acceptance
			retry.Reset()
			wait = backoff.Jitter(min(w.proofInterval, retry.Max))
		}
		w.meanwhile(func() { etcdclient.AwaitReconnect(ctx, client.ActiveConnection(), backoff.Jitter(retry.Min), wait) })
	}
}

// publish makes the mirror's content the State. A new restriction is saved first, so that a process that starts
// without the store knows every restriction that this one has applied.
func (w *watcher) publish() { w.publishOrWithhold(func() time.Duration { return 0 }) }

// publishPaced is publish for a change from the watch. Once the budget of saves is used up, a restriction waits for
// the next save, and so does every change after it.
func (w *watcher) publishPaced() {
	if !w.unsaved {
		w.publishOrWithhold(w.saves.reserve)
	}
}

// publishOrWithhold calls delay only if there is something to save.
func (w *watcher) publishOrWithhold(delay func() time.Duration) {
	was := w.view.load()
	st, presenceEvents := w.mirror.nextState()
	urgent := w.saves != nil && restricts(&was.state, &st, w.cluster)
	if urgent {
		if wait := delay(); wait > 0 {
			w.mirror.presenceEvents, w.withheld, w.unsaved = presenceEvents, time.After(wait), true
			return
		}
		w.meanwhile(func() { w.saves.await(&st) })
	}
	w.withheld, w.unsaved = nil, false
	if w.view.publish(st, presenceEvents); urgent {
		w.view.rulesChanged.notify()
	}
}

// proven records that the published State was current at a moment.
func (w *watcher) proven(at time.Time) { w.health.proven(at, w.view.state().Revision) }

// session connects, reads all if it must, and follows the watch until it breaks.
func (w *watcher) session(ctx context.Context, client *clientv3.Client) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	var (
		got observation
		how recognition
		err error
	)
	w.meanwhile(func() { got, how, err = w.detector.recognise(ctx, client) })
	if err != nil {
		return err
	}
	switch {
	case how == accepted:
		w.log.Warn("an administrator has accepted the restored or replaced policy store; switching to it", "store", got.id, "revision", got.revision)
		w.health.refilling()
		if err = w.refiller.refill(ctx, client, got.accepted); err != nil {
			return err
		}
		err = w.readAll(ctx, client, "rewound", got)
	case !w.view.load().synced && (!w.view.state().Kept || w.history.known().id != got.id):
		err = w.readAll(ctx, client, "start", got)
	case !w.view.load().synced: // an earlier process has read the rest
		err = w.catchUp(ctx, client, "start", got)
	case how == doubtful:
		err = w.catchUp(ctx, client, "compacted", got)
	}
	if err != nil {
		return err
	}
	w.history.confirm(got)
	w.health.allowWrites()
	w.wakePresence.notify()
	for first := (proof{got.revision, began}); ; first = (proof{}) {
		err = w.follow(ctx, client, first)
		switch {
		case errors.Is(err, rpctypes.ErrCompacted):
			err = w.catchUp(ctx, client, "compacted", got)
		case errors.Is(err, errTrust):
			err = w.readAll(ctx, client, "trust", got)
		}
		if err != nil {
			return err
		}
	}
}

// readAll reads everything of the observed store at one revision and turns the replica into it:
// what stayed is never absent in between.
func (w *watcher) readAll(ctx context.Context, client *clientv3.Client, cause string, got observation) error {
	w.metrics.relists.WithLabelValues(cause).Inc()
	trust := w.mirror.lookAgain()
	began := time.Now()
	found, at, err := w.list(ctx, client, got.id, etcdclient.NewBatch(etcdclient.PageSize))
	if err != nil {
		return err
	}
	if cause == "rewound" { // a person has accepted what is older
		w.mirror.replica.undate()
	} else if err := w.mirror.compare(found.items, got.id, at); err != nil {
		return err
	}
	w.mirror.takeAll(found.listed, found.items)
	w.mirror.leftOut(found)
	w.mirror.trust = trust
	w.readUpTo(got, cause == "rewound", at, began)
	return nil
}

// list reads everything of store id in portions, as options say, all at one revision.
func (w *watcher) list(ctx context.Context, client *clientv3.Client, id uint64, size *etcdclient.Batch, options ...clientv3.OpOption) (found *census, at int64, err error) {
	from, end := w.keys.Prefix(), clientv3.GetPrefixRangeEnd(w.keys.Prefix())
	for found = w.mirror.replica.census(); ; { // every page after the first is read at the first one's revision
		page, err := w.conn.etcd.Page(ctx, client, from, end, at, size, options...)
		switch {
		case err != nil:
			return nil, 0, fmt.Errorf("reading the policy store: %w", err)
		case page.Header.ClusterId != id:
			return nil, 0, errReplaced
		case at == 0:
			at = page.Header.Revision
		}
		for _, kv := range page.Kvs {
			found.add(kv)
		}
		if !page.More {
			return found, at, nil
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func itemOf(kv *mvccpb.KeyValue) item {
	return item{string(kv.Key), kv.Value, uint64(kv.ModRevision)} //nolint:gosec // never negative
}

// readUpTo ends a read of everything at a revision, which began at a moment: what it has found
// is the State now, and the client's memory of this store. The history comes first, because it is saved with a restriction.
func (w *watcher) readUpTo(got observation, accepted bool, at int64, began time.Time) {
	w.mirror.finishRead(uint64(at)) //nolint:gosec // never negative
	if accepted {
		w.detector.adopt(got, w.mirror.reached)
	}
	w.history.confirm(got)
	w.publish()
	w.proven(began)
}

// follow takes in changes from the state's revision on, until the feed of them ends. Its
// proof of freshness has two halves: a read through the quorum says how far the store is,
// and the feed says that it has come so far. pending may have the first half of one.
func (w *watcher) follow(ctx context.Context, client *clientv3.Client, pending proof) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f, err := w.open(ctx, client, w.mirror.reached+1)
	if err != nil {
		return err
	}
	heads := make(chan proof)     // the prover sends until ctx ends; we receive
	failed := make(chan error, 2) // both goroutines send once, when they end
	var running sync.WaitGroup
	running.Go(func() { failed <- f.receive(ctx) })
	running.Go(func() { failed <- w.prove(ctx, client, f, heads) })
	defer func() { cancel(); running.Wait() }()
	defer func() {
		if w.withheld != nil {
			w.publish()
		}
	}()
	for {
		if pending.revision != 0 && w.mirror.reached >= pending.revision && !w.unsaved {
			w.proven(pending.asked)
			pending = proof{}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-failed:
			return err
		case <-w.mirror.trust:
			return errTrust
		case answer := <-w.snapshots:
			answer <- w.mirror.snapshot()
		case pending = <-heads:
			if w.mirror.settle() { // the settings may have made a record's signer an author
				w.publishPaced()
			}
		case resp := <-f.answers:
			weight, err := w.mirror.apply(resp)
			switch {
			case err != nil:
				return err
			case weight >= drillRun:
				w.publishPaced()
			case weight == presence && w.withheld == nil:
				w.withheld = time.After(presencePause)
			}
		case <-w.withheld:
			w.publish()
		}
	}
}

// proof is the store's revision, and when we asked for it.
type proof struct {
	revision uint64
	asked    time.Time
}

// prove asks how far the store is and has the feed answer how far it is, until ctx ends or
// the store does not answer.
func (w *watcher) prove(ctx context.Context, client *clientv3.Client, f *feed, heads chan<- proof) error {
	tick := time.NewTicker(w.proofInterval)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		asked := time.Now()
		revision, err := w.detector.head(ctx, client)
		if err != nil {
			return err
		}
		select {
		case heads <- proof{revision, asked}:
		case <-ctx.Done():
			return ctx.Err()
		}
		f.ask()
		if n%alarmsEvery == 0 {
			w.askAlarms(ctx, client)
		}
	}
}

// errReplaced: another etcd cluster answers under the same address.
var errReplaced = errors.New("the policy store has been replaced by another one")

// meanwhile runs do, which must not touch the mirror, and answers requests for snapshots until it
// returns: what changed just before the store was lost is saved although the store is away.
func (w *watcher) meanwhile(do func()) {
	done := make(chan struct{})
	go func() { defer close(done); do() }()
	for {
		select {
		case <-done:
			return
		case answer := <-w.snapshots:
			answer <- w.mirror.snapshot()
		}
	}
}
