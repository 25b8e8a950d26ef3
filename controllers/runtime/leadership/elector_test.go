package leadership

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var timing = Config{LeaseDuration: 6 * time.Second, RenewDeadline: 4 * time.Second, RetryPeriod: 750 * time.Millisecond, Watching: func() bool { return true }}

// apiServer has one Lease.
type apiServer struct {
	coordination.LeaseInterface
	mu     sync.Mutex
	lease  coordinationv1.Lease
	faults faults
}

type faults struct {
	down, refusesWrites bool
	// delay is that of each write. With late, a write takes effect although its sender has given up, as in a slow etcd.
	delay time.Duration
	late  bool
}

func (s *apiServer) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *apiServer) set(f faults) { s.locked(func() { s.faults = f }) }

func (s *apiServer) Leases(string) coordination.LeaseInterface { return s }

func (s *apiServer) Get(context.Context, string, metav1.GetOptions) (*coordinationv1.Lease, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.faults.down {
		return nil, errors.New("connection refused")
	}
	return s.lease.DeepCopy(), nil
}

func (s *apiServer) Update(ctx context.Context, lease *coordinationv1.Lease, _ metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	var f faults
	if s.locked(func() { f = s.faults }); f.down || f.refusesWrites {
		return nil, errors.New("refused")
	}
	lease, done := lease.DeepCopy(), make(chan error, 1)
	write := time.AfterFunc(f.delay+time.Millisecond, func() { done <- s.swap(lease) })
	select {
	case err := <-done:
		return lease, err
	case <-ctx.Done():
		if !f.late {
			write.Stop()
		}
		return nil, ctx.Err()
	}
}

func (s *apiServer) swap(lease *coordinationv1.Lease) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if lease.ResourceVersion != s.lease.ResourceVersion {
		return apierrors.NewConflict(coordinationv1.Resource("leases"), LeaseName, errors.New("modified"))
	}
	lease.ResourceVersion += "."
	s.lease = *lease.DeepCopy()
	return nil
}

// replica is an elector and its engine.
type replica struct {
	*Elector
	epoch                  atomic.Uint64
	apiServerLost, overdue atomic.Bool
	// writes is true while its controllers would run.
	writes atomic.Bool
	stop   func()
}

func (r *replica) Lead(epoch uint64)            { r.epoch.Store(epoch) }
func (r *replica) StepDown()                    { r.Lead(0) }
func (r *replica) SetAPIServer(answers bool)    { r.apiServerLost.Store(!answers) }
func (r *replica) SetLeaseOverdue(overdue bool) { r.overdue.Store(overdue) }

func (r *replica) View() *reconcile.View {
	epoch := r.epoch.Load()
	return &reconcile.View{Leading: epoch != 0, Epoch: epoch}
}

// start runs client-go's leader election as one manager after another does.
func start(t *testing.T, name string, s coordination.LeasesGetter) *replica {
	t.Helper()
	r, cfg := &replica{}, timing
	cfg.Replica = name
	r.Elector = New(cfg, r, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(logr.NewContext(t.Context(), logr.Discard()))
	var running sync.WaitGroup
	r.stop = func() { cancel(); running.Wait() }
	t.Cleanup(r.stop)
	running.Go(func() { r.Watch(ctx, s) })
	running.Go(func() {
		for ctx.Err() == nil {
			term := r.newTerm(s)
			leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
				Lock: r.lock(term), ReleaseOnCancel: true, LeaseDuration: cfg.LeaseDuration, RenewDeadline: cfg.RenewDeadline, RetryPeriod: cfg.RetryPeriod,
				Callbacks: leaderelection.LeaderCallbacks{
					OnStartedLeading: func(ctx context.Context) { r.writes.Store(true); r.lead(ctx, term) },
					OnStoppedLeading: func() { r.writes.Store(false) },
				},
			})
			time.Sleep(time.Second)
		}
	})
	return r
}

// expect checks the engine after a while on the bubble's clock.
func (r *replica) expect(t *testing.T, after time.Duration, epoch uint64, apiServerLost bool) {
	t.Helper()
	time.Sleep(after)
	synctest.Wait()
	if r.epoch.Load() != epoch || r.apiServerLost.Load() != apiServerLost {
		t.Errorf("epoch %d, API server lost %t; want %d, %t", r.epoch.Load(), r.apiServerLost.Load(), epoch, apiServerLost)
	}
}

// elect starts a leader with epoch 7.
func elect(t *testing.T) (*replica, *apiServer) {
	t.Helper()
	s := &apiServer{lease: coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{ResourceVersion: ".", Annotations: map[string]string{epochAnnotation: "6"}}}}
	r := start(t, "op-1", s)
	r.expect(t, 10*time.Millisecond, 7, false)
	return r, s
}

// line is one replica's way to the API server.
type line struct {
	*apiServer
	cut atomic.Bool
}

func (l *line) Leases(string) coordination.LeaseInterface { return l }

func (l *line) Get(ctx context.Context, name string, options metav1.GetOptions) (*coordinationv1.Lease, error) {
	if l.cut.Load() {
		return nil, errors.New("no route to host")
	}
	return l.apiServer.Get(ctx, name, options)
}

func (l *line) Update(ctx context.Context, lease *coordinationv1.Lease, options metav1.UpdateOptions) (*coordinationv1.Lease, error) {
	if l.cut.Load() {
		return nil, errors.New("no route to host")
	}
	return l.apiServer.Update(ctx, lease, options)
}

// Invariant 3.
func TestLeaderOutlastsItsAPIServerAndStepsDownForANewerEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := &line{apiServer: &apiServer{}}
		first := start(t, "op-1", own)
		first.expect(t, time.Second, 1, false)
		second := start(t, "op-2", own.apiServer)
		own.cut.Store(true)
		first.expect(t, checkInterval, 1, false)
		first.expect(t, checkInterval, 1, true)
		second.expect(t, 2*timing.LeaseDuration, 2, false)
		first.expect(t, 0, 1, true)
		own.cut.Store(false)
		first.expect(t, 2*checkInterval, 0, false)
	})
}

// As after the Lease was deleted: peers remember an epoch that the Lease has forgotten.
func TestHolderLeadsOnAboveAnEpochThatAPeerShows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := elect(t)
		s.set(faults{down: true})
		r.Superseded(9)
		r.expect(t, checkInterval, 0, false) // invariant 2
		s.set(faults{})
		r.expect(t, checkInterval, 10, false)
	})
}

// Invariant 4: with a stolen key, one record under the highest epoch would depose every leader.
func TestLeaderIgnoresAnEpochThatNoLeaderCanHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := elect(t)
		r.Superseded(federation.MaxEpoch)
		r.expect(t, checkInterval, 7, false)
	})
}

func TestALeaderThatStopsHandsOverAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, s := elect(t)
		second := start(t, "op-2", s)
		first.stop()
		second.expect(t, 2*timing.RetryPeriod, 8, false)
	})
}

func TestALateRenewalIsToldAndALostLeaseEndsTheWritesBeforeItRunsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := elect(t)
		s.set(faults{delay: 5 * time.Second})
		r.expect(t, timing.RetryPeriod+overdueAfter, 7, false)
		if !r.overdue.Load() || !r.writes.Load() {
			t.Errorf("after a second: overdue %t, writes %t", r.overdue.Load(), r.writes.Load())
		}
		r.expect(t, timing.RenewDeadline-overdueAfter, 7, false)
		if lease, _ := s.Get(t.Context(), "", metav1.GetOptions{}); r.writes.Load() || Leader(lease) != "op-1" {
			t.Errorf("after the deadline: writes %t, and the Lease names %q", r.writes.Load(), Leader(lease))
		}
		s.set(faults{})
		if r.expect(t, checkInterval, 8, false); r.overdue.Load() {
			t.Error("it stays overdue")
		}
	})
}

func TestALeaderIsElectedWhileWritesAreJustQuickEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, "op-1", &apiServer{faults: faults{delay: timing.RenewDeadline - 100*time.Millisecond}})
		r.expect(t, 2*timing.RenewDeadline, 1, false)
		r.expect(t, time.Minute, 1, false)
	})
}

// Invariant 5, and that the controllers run again within 15 s.
func TestSomeReplicaLeadsWhateverBecomesOfWrites(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // seeded
			first, s := elect(t)
			second := start(t, "op-2", s)
			watch := func(period time.Duration) {
				for end := time.Now().Add(period); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
					if synctest.Wait(); first.epoch.Load() == 0 && second.epoch.Load() == 0 {
						t.Fatalf("seed %d: nobody leads", seed)
					}
				}
			}
			for range 4 {
				s.set(faults{refusesWrites: random.IntN(5) == 0, delay: time.Duration(random.Int64N(int64(10 * time.Second))), late: random.IntN(2) == 0})
				watch(time.Duration(random.Int64N(int64(20 * time.Second))))
			}
			s.set(faults{})
			watch(15 * time.Second)
			leader, other := first, second
			if second.epoch.Load() > first.epoch.Load() {
				leader, other = second, first
			}
			if !leader.writes.Load() || other.writes.Load() {
				t.Errorf("seed %d: 15 s after the fault the leader writes: %t, and the other: %t", seed, leader.writes.Load(), other.writes.Load())
			}
		})
	}
}
