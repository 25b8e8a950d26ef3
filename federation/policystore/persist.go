package policystore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// Memory keeps what a client knows beyond its process, so that the next one of the same
// cluster routes while the store is away, and recognises it when it is back. The
// operator gives one that lies in its own API server.
type Memory interface {
	// Recall is what was kept last, and when the store last proved it to be current, by
	// this cluster's wall clock. Nil is nothing.
	Recall(ctx context.Context) (data []byte, proven time.Time, err error)
	// Keep replaces it. Nil data is that nothing but the proof is newer.
	Keep(ctx context.Context, data []byte, proven time.Time) error
}

const (
	// keepEvery is the pause between two looks at whether there is something to keep. Policies,
	// the records of their rollouts and drains are kept at once, with a keepPause between: a
	// process that starts without the store must not loosen what was tightened just before, nor
	// bring back what a gate has taken back.
	keepEvery = 5 * time.Second
	keepPause = time.Second
	// Edits of policies that restrict nothing are kept at once only plainBurst times in a row. After that they wait
	// until they have paused for keepEvery, but for plainEvery at most. Each save rewrites the whole copy.
	plainBurst = 5
	plainEvery = time.Minute
	// proofEvery is how exact the age of what was kept is; it never looks younger.
	proofEvery = 30 * time.Second
)

// ErrMemoryBroken means that what a Memory holds is damaged. It may be overwritten.
var ErrMemoryBroken = errors.New("the saved copy of the policy store is damaged")

// errBusy: the watcher gives no snapshot during a full read.
var errBusy = errors.New("a full read of the policy store is in progress")

// persister saves snapshots of the mirror to a Memory, and loads the last one at the start. Run
// calls load, and then run on a goroutine of its own.
type persister struct {
	memory     Memory
	federation string
	log        *slog.Logger
	conn       *connection
	health     *health
	view       *view
	history    *history
	signer     *signature.Signer

	rulesChanged signal
	urgent       *urgentSaves
	snapshots    chan<- chan schema.Snapshot // see watcher.snapshots
}

// load calls restore with what an earlier process has saved, if anything. It reports whether the
// Memory may be written: one that did not answer may hold data that must not be overwritten.
func (p *persister) load(ctx context.Context, restore func(v schema.Snapshot, known knownStore, proven time.Time)) (writable bool) {
	v, proven, err := p.recall(ctx)
	switch {
	case err != nil:
		p.log.Warn("the saved copy of the policy store cannot be read; waiting for the store itself, and a restore of it since the last run will not be detected", "error", err)
		return errors.Is(err, ErrMemoryBroken)
	case v.Federation != p.federation:
		return true
	}
	known, err := parseKnown(Known(v.Known))
	if err != nil {
		p.log.Warn("the saved history of the policy store cannot be read; waiting for the store itself", "error", err)
		return true
	}
	if p.signPauses(ctx, &v) != nil || p.signRestore(ctx, &v) != nil {
		return false
	}
	p.log.Info("using the saved copy of the policy store until the store answers", "revision", v.Revision, "values", len(v.Items), "proven", proven)
	restore(v, known, proven)
	return true
}

// recallTries is how often a memory that does not answer is asked.
const recallTries = 3

// recall asks the memory; broken content is told and taken for none.
func (p *persister) recall(ctx context.Context) (v schema.Snapshot, proven time.Time, err error) {
	var data []byte
	for try := range recallTries {
		if try > 0 {
			p.conn.pause(ctx)
		}
		asked, cancel := p.conn.etcd.WithTimeout(ctx)
		data, proven, err = p.memory.Recall(asked)
		cancel()
		if err == nil || errors.Is(err, ErrMemoryBroken) {
			break
		}
	}
	if err == nil && data != nil {
		if v, err = schema.DecodeSnapshot(data); err != nil {
			err = fmt.Errorf("%w: %w", ErrMemoryBroken, err)
		}
	}
	return v, proven, err
}

// run saves what has changed, until ctx ends.
func (p *persister) run(ctx context.Context) {
	tick := time.NewTicker(keepEvery)
	defer tick.Stop()
	var (
		kept   edition
		proven time.Time
		paused <-chan time.Time // runs after policies were kept
	)
	changed, edits := p.rulesChanged, newPlainEdits()
	for {
		current := p.view.load()
		synced, due := current.synced, p.edition()
		switch _, proof := p.health.status(); {
		case synced && due != kept && due.sameButContent(kept) && edits.wait(&current.state, time.Now()):
		case synced && due != kept:
			if edition, err := p.keepNow(ctx, proof); err == nil {
				kept, proven = edition, proof
				edits.saved(&current.state, kept.content)
			} else if ctx.Err() == nil {
				p.log.Warn("saving a copy of the policy store failed, retrying", "error", err)
			}
		case synced && proof.Sub(proven) >= proofEvery:
			if err := p.memory.Keep(ctx, nil, proof); err == nil {
				proven = proof
			} else if errors.Is(err, ErrMemoryBroken) {
				kept = edition{} // the next turn saves it all
			}
		}
		for waiting := true; waiting; {
			waiting = false
			select {
			case <-ctx.Done():
				return
			case request := <-p.urgent.requests:
				_, proof := p.health.status()
				if edition, err := p.keepNow(ctx, proof); err == nil { // else the next turn tries again, and logs
					kept, proven = edition, proof
					edits.saved(request.state, kept.content)
				}
				close(request.done)
				waiting = true // the view lacks what has been saved until the watcher publishes it
			case <-tick.C:
			case <-changed:
				changed, paused = nil, time.After(keepPause)
			case <-paused:
				changed, paused = p.rulesChanged, nil
			}
		}
	}
}

// edition tells apart what is worth keeping anew: presence and the runs of drills are not.
type edition struct {
	store, content uint64
	lineage        string
	removals       int
	adoptions      int
	charter        uint64
}

// sameButContent ignores the lineage too, whose witness moves with each change.
func (e edition) sameButContent(o edition) bool {
	e.content, e.lineage = o.content, o.lineage
	return e == o
}

func (p *persister) edition() edition {
	k := p.history.known().export()
	return edition{k.StoreID, p.view.state().ContentRevision, k.Lineage, len(p.view.state().Removed), p.history.adoptions(), p.view.state().Charter.Sequence}
}

// keepNow asks the watcher for a snapshot, and saves it.
func (p *persister) keepNow(ctx context.Context, proof time.Time) (edition, error) {
	answer, adoptions := make(chan schema.Snapshot, 1), p.history.adoptions()
	select {
	case p.snapshots <- answer:
	case <-ctx.Done():
		return edition{}, ctx.Err()
	case <-time.After(p.conn.etcd.RequestTimeout):
		return edition{}, errBusy
	}
	v := <-answer
	v.Federation = p.federation
	data, err := schema.EncodeSnapshot(v)
	if err != nil {
		return edition{}, err
	}
	ctx, cancel := p.conn.etcd.WithTimeout(ctx)
	defer cancel()
	return edition{v.Known.StoreID, v.Content, v.Known.Lineage, len(v.Removals), adoptions, v.Charter.Sequence}, p.memory.Keep(ctx, data, proof)
}
