package policystore

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// Store is one cluster's client of the policy store. It holds no state of its own: it wires
// the parts that the package comment lists, and delegates to them.
type Store struct {
	metrics *metrics

	conn    *connection
	health  *health
	view    *view
	history *history

	watcher   *watcher
	writer    *writer
	presence  *presenceKeeper
	elector   *elector
	repairer  *repairer
	renewer   *renewer
	removals  *removalKeeper
	sweeper   *accessSweeper
	persister *persister // nil without Deps.Memory
}

// New checks the configuration and starts nothing.
func New(cfg Config, deps Deps) (*Store, error) {
	cfg = cfg.withDefaults()
	if err := errors.Join(cfg.Validate(), deps.validate(cfg)); err != nil {
		return nil, err
	}
	known, err := parseKnown(cfg.Known)
	if err != nil {
		return nil, err
	}
	s := assemble(cfg, deps, known)
	if err := s.metrics.register(); err != nil {
		return nil, err
	}
	return s, nil
}

// assemble builds the parts, each from those before it.
func assemble(cfg Config, deps Deps, known knownStore) *Store {
	var (
		s       = &Store{history: &history{store: known}}
		log     = cmp.Or(deps.Log, slog.New(slog.DiscardHandler))
		keys    = schema.NewKeys(cfg.Federation)
		cluster = cfg.Cluster

		wakePresence, rulesChanged = newSignal(), newSignal()
		damage                     = make(chan damaged, maxDamaged)
		snapshots                  = make(chan chan schema.Snapshot)
	)
	removed := &removedSet{}
	verifier := signature.NewVerifier(signature.Config{
		Federation: cfg.Federation, Disabled: cfg.Unsealed, VerifyChain: deps.VerifyChain, Domain: deps.Domain,
		Removed:  removed.has,
		Retiring: deps.Retiring,
	})
	signer := signature.NewSigner(verifier, deps.Certificate)

	s.metrics = newMetrics(deps.Metrics, func() bool { return s.Status().Connected })
	s.health = newHealth(cfg, log, s.metrics)
	if !known.none() {
		s.health.blockWrites()
	}
	s.conn = &connection{etcd: cfg.etcd(), health: s.health}
	s.conn.etcd.Dial = deps.Dial
	s.view = &view{onChange: deps.OnChange, metrics: s.metrics, wakePresence: wakePresence, rulesChanged: rulesChanged, advanced: newSignal(), removalsChanged: newSignal(), spareAccess: newSignal()}
	name := &registration{federation: cfg.Federation, cluster: cluster, view: s.view}

	mirror := &mirror{
		keys: keys, cluster: cluster, history: s.history, log: log, metrics: s.metrics, trustChanged: deps.TrustChanged, damage: damage, onAdmit: deps.Admit,
		replica: newReplica(keys, verifier), refused: map[string]refusal{}, sightings: map[string]sighting{},
	}
	mirror.mayRemove, mirror.replica.removed = deps.MayRemove, removed
	mirror.charter, mirror.mayAmend, mirror.onCharter = cfg.Charter, deps.MayAmend, deps.Charter
	s.watcher = &watcher{
		keys: keys, cluster: cluster, proofInterval: cfg.ProofInterval, log: log, metrics: s.metrics,
		conn: s.conn, health: s.health, view: s.view, history: s.history, mirror: mirror,
		detector: &rewindDetector{keys: keys, etcd: s.conn.etcd, history: s.history},
		refiller: &refiller{
			keys: keys, cluster: cluster, pollInterval: cfg.ProofInterval, log: log, conn: s.conn, view: s.view, mirror: mirror, signer: signer,
		},
		wakePresence: wakePresence, snapshots: snapshots,
	}
	s.writer = &writer{
		keys: keys, cluster: cluster, log: log, metrics: s.metrics,
		conn: s.conn, health: s.health, view: s.view, history: s.history, registration: name, signer: signer,
		snapshots:    snapshots,
		audit:        auditor{log: log, keys: keys, cluster: cluster},
		wakePresence: wakePresence, exportPuts: exportQueue{turn: make(chan struct{}, 1)},
	}
	s.presence = &presenceKeeper{
		cluster: cluster, ttl: cfg.PresenceTTL, conn: s.conn, view: s.view, history: s.history, registration: name, writer: s.writer, wake: wakePresence,
	}
	s.repairer = &repairer{log: log, conn: s.conn, registration: name, writer: s.writer, damage: damage}
	s.removals = &removalKeeper{log: log, conn: s.conn, view: s.view, registration: name, writer: s.writer}
	s.sweeper = &accessSweeper{writer: s.writer}
	s.renewer = &renewer{
		keys: keys, cluster: cluster, disabled: cfg.Unsealed, trustChanged: deps.TrustChanged, log: log,
		conn: s.conn, registration: name, signer: signer, writer: s.writer,
	}
	s.elector = &elector{keys: keys, cluster: cluster, ttl: cfg.ElectionTTL, log: log, conn: s.conn, writer: s.writer, renewer: s.renewer}
	if deps.Memory != nil {
		s.persister = &persister{
			memory: deps.Memory, federation: cfg.Federation, log: log, signer: s.writer.signer,
			conn: s.conn, health: s.health, view: s.view, history: s.history, rulesChanged: rulesChanged, snapshots: snapshots,
			urgent: newUrgentSaves(),
		}
	}
	return s
}

// Run reads and follows the store until ctx ends; it never gives up before. It may
// be called once.
func (s *Store) Run(ctx context.Context) error {
	defer s.metrics.unregister()
	client, err := s.conn.open(context.WithoutCancel(ctx)) // presence is revoked after ctx
	if err != nil {
		return err
	}
	defer s.conn.close()
	var parts sync.WaitGroup
	defer parts.Wait()
	if s.persister != nil && s.persister.load(ctx, s.watcher.restore) {
		s.watcher.saves = s.persister.urgent
		parts.Go(func() { s.persister.run(ctx) })
	}
	parts.Go(func() { s.presence.run(ctx, client) })
	parts.Go(func() { s.repairer.run(ctx) })
	parts.Go(func() { s.renewer.run(ctx) })
	parts.Go(func() { s.removals.run(ctx) })
	parts.Go(func() { s.sweeper.run(ctx) })
	s.watcher.run(ctx, client)
	return nil
}

// Status reports the health of the connection and the age of the State.
func (s *Store) Status() Status {
	// The watcher updates history, view and health in this order. Reading them in reverse
	// means that Connected implies Synced, and that Age never looks younger than the State is.
	st, proof := s.health.status()
	current := s.view.load()
	st.Revision, st.Synced, st.Known = current.state.Revision, current.synced, s.history.known().export()
	switch {
	case current.synced:
		st.Age = time.Since(proof)
	case current.state.Kept:
		st.Age = max(0, time.Since(current.keptProof))
	}
	return st
}

// State is the last known; its zero value before the first full read.
func (s *Store) State() State { return s.view.state() }
