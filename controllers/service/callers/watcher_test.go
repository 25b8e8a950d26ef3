package callers

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	core "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// recorder is a Sink that keeps what it is told.
type recorder struct {
	mu        sync.Mutex
	callers   map[netip.Addr]access.Caller
	lists     int
	confirmed time.Time
}

func (r *recorder) Replace(callers map[netip.Addr]access.Caller, _ uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.callers = callers
	r.lists++
}

func (r *recorder) Update(changes []callerfeed.Change, _ uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		if r.callers[c.Address] = c.Caller; c.Removed {
			delete(r.callers, c.Address)
		}
	}
}

func (r *recorder) Confirm(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = at
}

func (r *recorder) read(address string) (caller string, lists int, confirmed time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.callers[netip.MustParseAddr(address)].String(), r.lists, r.confirmed
}

func run(t *testing.T, pods, own Pods) *recorder {
	r := &recorder{}
	var wg sync.WaitGroup
	wg.Go(func() {
		New(Deps{Pods: pods, OwnPods: own, Sink: r, Log: slog.New(slog.DiscardHandler)}).Run(t.Context())
	})
	t.Cleanup(wg.Wait)
	return r
}

func TestTheWatcherFollowsARealAPIServer(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	const address = "10.0.0.1"
	server, err := controllertest.Start(controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	kube, client := server.Client, core.NewForConfigOrDie(server.Config)
	shop, jobs := controllertest.Namespace(t, kube, "shop"), controllertest.Namespace(t, kube, "jobs")
	web, job := running(shop, "web", "web", address), running(jobs, "job", "job", address)
	controllertest.CreateWithStatus(t, kube, web)
	r := run(t, client.Pods(metav1.NamespaceAll), client.Pods("default"))
	await := func(want string, confirmedAfter time.Time) {
		t.Helper()
		err := wait.PollUntilContextTimeout(t.Context(), 20*time.Millisecond, time.Minute, true, func(context.Context) (bool, error) {
			got, _, confirmed := r.read(address)
			return got == want && confirmed.After(confirmedAfter), nil
		})
		if got, lists, confirmed := r.read(address); err != nil || lists != 1 {
			t.Fatalf("got %s after %d lists, confirmed at %s; want %s after one, confirmed after %s", got, lists, confirmed, want, confirmedAfter)
		}
	}
	await(shop+"/web", time.Time{})
	controllertest.CreateWithStatus(t, kube, job)
	await("unknown", time.Time{})
	if _, err := client.Pods(shop).Patch(t.Context(), "web", types.MergePatchType, []byte(`{"status":{"phase":"Succeeded"}}`), metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
	await(jobs+"/job", time.Time{})
	controllertest.Delete(t, kube, job)
	await("unknown", time.Time{})

	controllertest.Namespace(t, kube, "other") // the revision moves on, and no pod changes
	await("unknown", time.Now())
}

// faulty is an API server with one pod at revision 10, whose watches behave as a test says.
type faulty struct {
	mu       sync.Mutex
	revision int
	failure  error
	// serve plays one watch, which ends when it returns.
	serve func(ctx context.Context, send func(watch.Event))
}

func (f *faulty) change(change func(*faulty)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

func (f *faulty) List(context.Context, metav1.ListOptions) (*corev1.PodList, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return &corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: strconv.Itoa(f.revision)}, Items: []corev1.Pod{*running("shop", "web", "web", "10.0.0.1")}}, f.failure
}

func (f *faulty) Watch(ctx context.Context, _ metav1.ListOptions) (watch.Interface, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	events, serve := make(chan watch.Event), f.serve
	go func() {
		defer close(events)
		serve(ctx, func(e watch.Event) {
			select {
			case events <- e:
			case <-ctx.Done():
			}
		})
	}()
	return watch.NewProxyWatcher(events), nil
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func quiet(ctx context.Context, _ func(watch.Event)) { pause(ctx, watchLength) }

// busy sends changes of one revision until the watch ends.
func busy(revision string) func(context.Context, func(watch.Event)) {
	return func(ctx context.Context, send func(watch.Event)) {
		pod := running("shop", "web", "web", "10.0.0.1")
		pod.ResourceVersion = revision
		for range 20 {
			pause(ctx, watchLength/20)
			send(watch.Event{Type: watch.Modified, Object: pod})
		}
	}
}

func TestOnlyACurrentWatchIsConfirmed(t *testing.T) {
	expired := func(_ context.Context, send func(watch.Event)) {
		send(watch.Event{Type: watch.Error, Object: &apierrors.NewResourceExpired("too old").ErrStatus})
	}
	for name, c := range map[string]struct {
		fault              func(*faulty)
		confirmed, relists bool
	}{
		"quiet":                         {fault: func(*faulty) {}, confirmed: true},
		"busy and current":              {fault: func(f *faulty) { f.serve = busy("20") }, confirmed: true},
		"busy with a backlog":           {fault: func(f *faulty) { f.serve = busy("15") }},
		"open and silent":               {fault: func(f *faulty) { f.serve = func(ctx context.Context, _ func(watch.Event)) { <-ctx.Done() } }},
		"cut short":                     {fault: func(f *faulty) { f.serve = func(ctx context.Context, _ func(watch.Event)) { pause(ctx, time.Second) } }},
		"the API server has no etcd":    {fault: func(f *faulty) { f.failure = errors.New("etcdserver: request timed out") }},
		"the revision is compacted":     {fault: func(f *faulty) { f.serve = expired }, confirmed: true, relists: true},
		"the cluster has been restored": {fault: func(f *faulty) { f.revision = 5 }, confirmed: true, relists: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &faulty{revision: 10, serve: quiet}
				r := run(t, server, server)
				time.Sleep(time.Second)
				server.change(func(f *faulty) { f.revision = 20; c.fault(f) })
				time.Sleep(callerfeed.Lease)
				caller, lists, confirmed := r.read("10.0.0.1")
				if age := time.Since(confirmed); caller != "shop/web" || (age <= 2*watchLength) != c.confirmed || !c.confirmed && age < callerfeed.Lease || (lists > 1) != c.relists {
					t.Errorf("%s was confirmed %s ago, after %d lists", caller, age, lists)
				}
			})
		})
	}
}
