package leadership

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// checkInterval is how often a leader reads the Lease to look for a newer epoch.
	checkInterval = 2 * time.Second
	// lostAfter is how many reads in a row must fail before the API server counts as lost. A
	// single one may just be slow.
	lostAfter = 2
)

// Config names a replica and sets the timing of the election.
type Config struct {
	// Namespace holds the Lease.
	Namespace string
	// Replica is the name of this replica's pod.
	Replica string
	// As in client-go's leader election: LeaseDuration > RenewDeadline > RetryPeriod > 0.
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration
	// Watching reports whether the replica's watch of endpoints is open. Without that, a read of the Lease counts as failed.
	Watching func() bool
}

// Engine is the part of *engine.Engine that follows the election.
type Engine interface {
	Lead(epoch uint64)
	StepDown()
	SetAPIServer(answers bool)
	SetLeaseOverdue(overdue bool)
	View() *reconcile.View
}

// Elector takes part in the election for one replica.
type Elector struct {
	cfg    Config
	engine Engine
	log    *slog.Logger
	// superseded carries a newer epoch from Superseded to lead. It is never closed. Its buffer
	// is 1, and a full one means that lead has been notified already.
	superseded chan uint64
	// raised is the epoch that this replica last wrote, or is writing, to the Lease; 0 is none.
	raised atomic.Uint64
	// overdue is what the engine was told last.
	overdue atomic.Bool
	// holder is the same in all terms, so that a replica can take up its own Lease without waiting for its end.
	holder string
}

// New returns an Elector. It starts nothing.
func New(cfg Config, e Engine, log *slog.Logger) *Elector {
	return &Elector{cfg: cfg, engine: e, log: log, superseded: make(chan uint64, 1), holder: newHolder(cfg.Replica)}
}

// NewManager returns a manager that campaigns for the Lease and, when it wins, has the engine
// lead under a new epoch. The manager stops when it loses the Lease, and cannot be started again.
func (e *Elector) NewManager(config *rest.Config, client coordination.LeasesGetter, options manager.Options) (manager.Manager, error) {
	t := e.newTerm(client)
	options.LeaderElection, options.LeaderElectionID, options.LeaderElectionReleaseOnCancel = true, LeaseName, true
	options.LeaseDuration, options.RenewDeadline, options.RetryPeriod = &e.cfg.LeaseDuration, &e.cfg.RenewDeadline, &e.cfg.RetryPeriod
	options.LeaderElectionResourceLockInterface = e.lock(t)
	mgr, err := manager.New(config, options)
	if err != nil {
		return nil, err
	}
	return mgr, mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		e.lead(ctx, t)
		return nil
	}))
}

func (e *Elector) lock(t *term) resourcelock.Interface {
	return &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Namespace: e.cfg.Namespace, Name: LeaseName},
		Client:     t,
		LockConfig: resourcelock.ResourceLockConfig{Identity: e.holder},
	}
}

// lead has the engine lead under each epoch that the term writes, until ctx ends with the Lease. A higher epoch
// can appear although this replica still has the Lease: after the Lease was deleted, or the cluster
// restored from a backup. The engine then leads on above that epoch.
func (e *Elector) lead(ctx context.Context, t *term) {
	select {
	case <-e.superseded: // left from an earlier term
	default:
	}
	for {
		select {
		case <-ctx.Done():
			return
		case epoch := <-t.written:
			e.log.Info("leading", "epoch", epoch)
			e.engine.Lead(epoch)
		case seen := <-e.superseded:
			t.raiseAbove(seen)
		}
	}
}

func (e *Elector) setOverdue(overdue bool) {
	if e.overdue.Swap(overdue) != overdue {
		e.engine.SetLeaseOverdue(overdue)
	}
}

// Superseded reports that a peer, a gateway or the Lease has shown a newer epoch of this
// cluster. The engine steps down at once, and leads again only if this replica holds the Lease.
func (e *Elector) Superseded(epoch uint64) {
	if federation.Leaps(epoch, e.raised.Load()) {
		e.log.Error("ignoring an epoch that no leader of this cluster can have reached: an operator's key may be stolen", "epoch", epoch)
		return
	}
	e.log.Warn("this cluster has a newer leader: stepping down", "epoch", epoch)
	e.engine.StepDown()
	select {
	case e.superseded <- epoch:
	default:
	}
}

// Watch reads the Lease while the engine leads, until ctx ends. It steps down when the Lease shows
// a newer epoch and is being renewed, and tells the engine whether the API server answers.
func (e *Elector) Watch(ctx context.Context, client coordination.LeasesGetter) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	failed, seen := 0, renewals{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		view := e.engine.View()
		if !view.Leading {
			failed, seen = 0, renewals{}
			continue
		}
		check, cancel := context.WithTimeout(ctx, checkInterval)
		lease, err := client.Leases(e.cfg.Namespace).Get(check, LeaseName, metav1.GetOptions{})
		cancel()
		if failed++; err == nil && e.cfg.Watching() {
			failed = 0
		}
		e.engine.SetAPIServer(failed < lostAfter)
		switch {
		case err != nil && !errors.Is(err, context.Canceled):
			e.log.Debug("reading the Lease", "error", err)
		case err == nil && seen.timely(lease.ResourceVersion, e.cfg.RenewDeadline) && e.isForeign(epochOf(lease), view.Epoch) && e.engine.View().Epoch == view.Epoch:
			e.Superseded(epochOf(lease))
		}
	}
}

// isForeign reports whether the Lease's epoch is a newer one of another replica. The engine's
// view lags behind Lead, so an epoch above it may still be this replica's own.
func (e *Elector) isForeign(onLease, inView uint64) bool {
	return onLease > inView && onLease != e.raised.Load()
}

// renewals follows the Lease's changes from one read to the next. A write can take effect after its sender has given up on
// it, so an epoch on a Lease that nobody keeps does not show that anybody leads under it (invariant 5).
type renewals struct {
	version string
	// unchanged counts the reads since the last change.
	unchanged int
}

// timely notes a read, and reports whether it shows a change that came within the deadline after the one before.
func (r *renewals) timely(version string, deadline time.Duration) bool {
	if version == r.version {
		r.unchanged++
		return false
	}
	atMost := time.Duration(r.unchanged+2) * checkInterval // each change may be a whole interval older than its read
	timely := r.version != "" && atMost <= max(deadline, 2*checkInterval)
	*r = renewals{version: version}
	return timely
}
