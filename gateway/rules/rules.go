package rules

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// Config says whose rules they are. gateway.Config describes the fields.
type Config struct {
	Cluster                        federation.ClusterName
	Federation                     string
	FeederSilence, ConnectionDrain time.Duration
}

// Deps are what Rules work with.
type Deps struct {
	// Start is the zero of the gateway's monotonic clock.
	Start time.Time
	// Last keeps the table for the next start; nil keeps none.
	Last     *lasttable.Keeper
	Recorder *telemetry.Recorder
	Log      *slog.Logger
	// Before and After are called around the moment at which next replaces was.
	Before, After func(was, next *table.Table)
	// Sweep ends the open calls that Authorize refuses, and returns when they have ended.
	Sweep func()
}

// Rules are the table in force, and what time adds to it: its age, the leases, and the drain of withdrawn ports.
type Rules struct {
	cfg   Config
	deps  Deps
	hooks *Hooks // replace all that follows, unless nil

	applying  sync.Mutex // held while a table is applied, so that an older one is never stored after a newer one
	table     atomic.Pointer[table.Table]
	unbound   atomic.Pointer[table.Table] // the table in force if it has no residency and no fence, else another or nil
	attended  *table.Table                // the operator's table while its Unattended is in force, and else nil
	obeyed    feeder
	leases    leases
	withdrawn atomic.Pointer[withdrawals]
	kept      atomic.Pointer[time.Time] // when the table in force was saved; nil once an operator has spoken
	loaded    chan struct{}             // closed with the first table, by first
	first     sync.Once
}

// New begins with an empty table, which allows no peer anything.
func New(cfg Config, deps Deps) *Rules {
	r := &Rules{cfg: cfg, deps: deps, loaded: make(chan struct{})}
	r.obeyed.silence = cfg.FeederSilence
	r.table.Store(&table.Table{Self: cfg.Cluster, Federation: cfg.Federation})
	r.withdrawn.Store(&withdrawals{})
	return r
}

func (r *Rules) now() time.Duration { return time.Since(r.deps.Start) }

// Table is the one in force; never nil.
func (r *Rules) Table() *table.Table {
	if r.hooks != nil {
		return r.hooks.Table()
	}
	return r.table.Load()
}

// Loaded is closed with the first table.
func (r *Rules) Loaded() <-chan struct{} { return r.loaded }

// SavedAt is when an earlier process has saved the table in force; nil once an operator has sent one.
func (r *Rules) SavedAt() *time.Time { return r.kept.Load() }

// Member says whether the table in force has another cluster of that name and trust domain.
func (r *Rules) Member(c federation.ClusterName, domain federation.TrustDomain) bool {
	t := r.Table()
	p, ok := t.Peers[c]
	return ok && p.TrustDomain == domain && c != t.Self
}

// Apply puts an operator's table in force, if it is newer.
func (r *Rules) Apply(t table.Table) {
	if t.Self != r.cfg.Cluster || t.Federation != r.cfg.Federation {
		r.deps.Recorder.Table("foreign")
		r.deps.Log.Warn("table is not for this gateway", "cluster", string(t.Self), "federation", t.Federation)
		return
	}
	r.applying.Lock()
	defer r.applying.Unlock()
	switch {
	case r.obeyed.take(t.Version, r.now()):
		r.kept.Store(nil)
		r.attended = nil
		r.enforce(&t)
		r.deps.Recorder.Table("applied")
	case t.Version == r.Table().Version:
		r.deps.Recorder.Table("repeated")
	default:
		r.deps.Recorder.Table("old")
		return
	}
	if r.deps.Last != nil {
		r.deps.Last.Save(t)
	}
}

// WatchFeeder keeps the unattended form of the table in force while no operator speaks, until ctx ends.
func (r *Rules) WatchFeeder(ctx context.Context) {
	tick := time.NewTicker(r.cfg.FeederSilence / 10)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			r.followFeeder()
		}
	}
}

func (r *Rules) followFeeder() {
	r.applying.Lock()
	defer r.applying.Unlock()
	switch t, silent := r.Table(), r.obeyed.silent(r.now()) > r.cfg.FeederSilence; {
	case silent && r.attended == nil && len(t.Served) > 0:
		r.attended = t
		r.enforce(t.Unattended())
		r.deps.Log.Warn("no operator sends tables: where the known pods fail, calls go to their Service's address")
	case !silent && r.attended != nil:
		r.enforce(r.attended)
		r.attended = nil
	}
}

func (r *Rules) enforce(t *table.Table) {
	was := r.Table()
	r.fence(was, t)
	r.noteWithdrawals(was, t)
	r.deps.Before(was, t)
	if r.table.Store(t); t.Restricts() {
		r.unbound.Store(nil)
	} else {
		r.unbound.Store(t)
	}
	r.first.Do(func() { close(r.loaded) })
	r.deps.Sweep()
	r.deps.After(was, t)
}

// Restore puts the table in force that an earlier process has kept. No feeder is obeyed
// for it: whatever an operator says replaces it.
func (r *Rules) Restore() {
	if r.deps.Last == nil {
		return
	}
	r.applying.Lock()
	defer r.applying.Unlock()
	t, at, err := r.deps.Last.Load()
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		r.deps.Recorder.Table("unusable")
		r.deps.Log.Warn("the saved route table is not used, waiting for one from an operator", "error", err)
		return
	}
	r.kept.Store(&at)
	r.obeyed.since(r.now() - time.Since(at))
	r.enforce(&t)
	r.deps.Recorder.Table("restored")
	r.deps.Log.Info("serving with the saved route table until an operator sends one", "kept", at, "routes", len(t.Routes), "served", len(t.Served))
}

// Locks are those that a new table needs, for the watchdog.
func (r *Rules) Locks() []sync.Locker { return []sync.Locker{&r.applying, &r.leases.mu} }
