package leadership

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/causeway-mesh/causeway/federation"
)

// overdueAfter is how long a renewal may take before the engine is told that the Lease is in doubt.
const overdueAfter = time.Second

var (
	errLeaseLost = errors.New("the Lease was not renewed in time")
	// errEpochsExhausted means that every peer would refuse the next epoch, or that it would be 0.
	errEpochsExhausted = errors.New("no higher epoch is valid: lower the Lease's annotation " + epochAnnotation + " by hand")
)

// term is the client through which one manager's leader election reads and writes the Lease. A new epoch travels
// with a renewal: a write of its own would conflict with the renewals whenever writes are slow.
type term struct {
	coordination.LeaseInterface
	elector *Elector

	// wanted points to the epoch that the next renewal has to exceed; nil once one has.
	wanted atomic.Pointer[uint64]
	// written carries a new epoch to lead. It is never closed. Its buffer is 1, and a newer epoch replaces what is there.
	written chan uint64

	// These belong to leader election's goroutine. deadline is that of a renewal that has not succeeded; zero is none.
	acquired bool
	deadline time.Time
}

func (e *Elector) newTerm(client coordination.LeasesGetter) *term {
	t := &term{LeaseInterface: client.Leases(e.cfg.Namespace), elector: e, written: make(chan uint64, 1)}
	t.raiseAbove(0)
	return t
}

// Leases implements coordination.LeasesGetter.
func (t *term) Leases(string) coordination.LeaseInterface { return t }

func (t *term) raiseAbove(epoch uint64) { t.wanted.Store(&epoch) }

// Get fails at once when the Lease is lost. Leader election would otherwise try to release it, and keep the controllers
// writing meanwhile. The Lease also goes on naming the replica that still feeds the gateways, where causewayctl looks for it.
func (t *term) Get(ctx context.Context, name string, options metav1.GetOptions) (*coordinationv1.Lease, error) {
	if !t.deadline.IsZero() && !time.Now().Before(t.deadline) {
		return nil, errLeaseLost
	}
	ctx, cancel := context.WithTimeout(ctx, t.elector.cfg.RenewDeadline)
	defer cancel()
	return t.LeaseInterface.Get(ctx, name, options)
}

func (t *term) Create(ctx context.Context, lease *coordinationv1.Lease, options metav1.CreateOptions) (*coordinationv1.Lease, error) {
	return t.write(ctx, lease, func(ctx context.Context, l *coordinationv1.Lease) (*coordinationv1.Lease, error) {
		return t.LeaseInterface.Create(ctx, l, options)
	})
}

func (t *term) Update(ctx context.Context, lease *coordinationv1.Lease, options metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	return t.write(ctx, lease, func(ctx context.Context, l *coordinationv1.Lease) (*coordinationv1.Lease, error) {
		return t.LeaseInterface.Update(ctx, l, options)
	})
}

type request func(context.Context, *coordinationv1.Lease) (*coordinationv1.Lease, error)

// write acquires, renews or releases the Lease. An acquisition has the deadline of a renewal: a replica that could not
// keep the Lease must not replace the one that feeds the gateways (invariant 5).
func (t *term) write(ctx context.Context, lease *coordinationv1.Lease, send request) (*coordinationv1.Lease, error) {
	ctx, cancel := context.WithTimeout(ctx, t.elector.cfg.RenewDeadline)
	defer cancel()
	if t.acquired && Leader(lease) != "" {
		return t.renew(ctx, lease, send)
	}
	out, err := send(ctx, lease)
	t.acquired = err == nil
	return out, err
}

func (t *term) renew(ctx context.Context, lease *coordinationv1.Lease, send request) (*coordinationv1.Lease, error) {
	t.deadline, _ = ctx.Deadline()
	above, epoch, before := t.wanted.Load(), uint64(0), t.elector.raised.Load()
	if above != nil {
		highest := max(epochOf(lease), *above)
		if highest >= federation.MaxEpoch {
			return nil, fmt.Errorf("epoch %d: %w", highest, errEpochsExhausted)
		}
		epoch, lease = highest+1, lease.DeepCopy()
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, epochAnnotation, strconv.FormatUint(epoch, 10))
		t.elector.raised.Store(epoch) // before the write, or Watch could take it for another replica's
	}
	told := make(chan struct{})
	late := time.AfterFunc(overdueAfter, func() { defer close(told); t.elector.setOverdue(true) })
	out, err := send(ctx, lease) // a compare-and-swap (invariant 1)
	if !late.Stop() {
		<-told
	}
	t.elector.setOverdue(err != nil)
	if err != nil {
		t.elector.raised.Store(before)
		return out, err // if the write took effect all the same, the next one goes above it
	}
	t.deadline = time.Time{}
	if above != nil && t.wanted.CompareAndSwap(above, nil) {
		select {
		case <-t.written:
		default:
		}
		t.written <- epoch
	}
	return out, nil
}
