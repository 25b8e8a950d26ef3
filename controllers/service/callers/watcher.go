package callers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=list;watch

const (
	// watchSeconds is the length of one watch request. Each is one chance to confirm the state.
	watchSeconds = 2
	watchLength  = watchSeconds * time.Second
	// drained is how long a watch must have been silent at its end to count as having no backlog.
	drained = 500 * time.Millisecond
	// requestTimeout is how late the API server may be with a small request, or with the end of a watch.
	requestTimeout = 3 * time.Second
	// pageSize bounds the whole pods that are in memory at once, and pageTimeout the wait for them.
	pageSize    = 500
	pageTimeout = time.Minute
	// unfinished spares the operator the pods of completed Jobs.
	unfinished = "status.phase!=Succeeded,status.phase!=Failed"
)

var (
	errWentBack = errors.New("the API server's resource version has gone back, as after a restore")
	errTooMany  = fmt.Errorf("the cluster has more than %d pod addresses", callerfeed.MaxAddresses)
)

// Pods reads the pods of all namespaces.
type Pods interface {
	List(context.Context, metav1.ListOptions) (*corev1.PodList, error)
	Watch(context.Context, metav1.ListOptions) (watch.Interface, error)
}

// Sink is the part of *callerfeed.Publisher that takes the addresses.
type Sink interface {
	Replace(callers map[netip.Addr]access.Caller, revision uint64)
	Update(changes []callerfeed.Change, revision uint64)
	Confirm(at time.Time)
}

// failureSink is a Sink that takes the watch's errors too.
type failureSink interface{ Fail(err error) }

var _ failureSink = (*callerfeed.Publisher)(nil)

// Deps is what a Watcher works with.
type Deps struct {
	// Pods reads all namespaces, and OwnPods only a small one, such as the operator's.
	Pods, OwnPods Pods
	Sink          Sink
	Log           *slog.Logger
}

// Watcher follows the pods of a cluster.
type Watcher struct {
	deps     Deps
	index    *index // nil while the pods have to be listed
	revision uint64 // the resource version up to which index is complete
}

// New returns a Watcher. It starts nothing.
func New(deps Deps) *Watcher { return &Watcher{deps: deps} }

// Run lists and watches pods until ctx ends. While that fails nothing is confirmed, so the gateways'
// leases run out.
func (w *Watcher) Run(ctx context.Context) {
	w.deps.Log.Info("watching all pods, because an access policy needs to identify callers")
	defer func() { w.index = nil }()
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 2 * time.Second}
	for failing := false; ; {
		err := w.step(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			if failing {
				w.deps.Log.Info("the watch of pods works again")
			}
			failing = false
			retry.Reset()
			continue
		}
		if !failing {
			w.deps.Log.Warn("the watch of pods has failed; if that lasts, rules that name callers match no pod of this cluster", "error", err, "lease", callerfeed.Lease.String())
		}
		failing = true
		if sink, ok := w.deps.Sink.(failureSink); ok {
			sink.Fail(err)
		}
		wait := retry.Next()
		if errors.Is(err, errTooMany) {
			wait = time.Minute // each attempt lists them all
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

func (w *Watcher) step(ctx context.Context) error {
	if w.index == nil {
		return w.list(ctx)
	}
	err := w.follow(ctx)
	if apierrors.IsResourceExpired(err) || apierrors.IsGone(err) || errors.Is(err, errWentBack) || errors.Is(err, errTooMany) {
		w.index = nil
	}
	return err
}

// list reads all pods in pages, which are one consistent snapshot.
func (w *Watcher) list(ctx context.Context) error {
	began, next := time.Now(), newIndex()
	options := metav1.ListOptions{FieldSelector: unfinished, Limit: pageSize}
	for {
		page, revision, err := read(ctx, w.deps.Pods, options, pageTimeout)
		if err != nil {
			return err
		}
		for i := range page.Items {
			next.set(&page.Items[i], claimOf(&page.Items[i]))
		}
		if len(next.claimants) > callerfeed.MaxAddresses {
			return errTooMany
		}
		if options.Continue = page.Continue; options.Continue == "" {
			w.index, w.revision = next, revision
			w.deps.Sink.Replace(next.all(), revision)
			w.deps.Sink.Confirm(began)
			return nil
		}
	}
}

func read(ctx context.Context, pods Pods, options metav1.ListOptions, timeout time.Duration) (*corev1.PodList, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	list, err := pods.List(ctx, options)
	if err != nil {
		return nil, 0, fmt.Errorf("listing pods: %w", err)
	}
	revision, err := parseRevision(list.ResourceVersion)
	return list, revision, err
}

// follow asks the API server for its present revision, and then runs one short watch. The state is
// confirmed when the watch reaches that revision. The revision also counts other kinds, so in a quiet
// cluster no event reaches it: then the proof is a watch that the API server ends on time, with no backlog.
// A watch that merely stays open would prove nothing.
func (w *Watcher) follow(ctx context.Context) error {
	began := time.Now()
	_, present, err := read(ctx, w.deps.OwnPods, metav1.ListOptions{Limit: 1}, requestTimeout)
	if err != nil {
		return err
	}
	if present < w.revision {
		return errWentBack
	}
	confirmed := false
	confirm := func(proven bool) {
		if proven && !confirmed {
			confirmed = true
			w.deps.Sink.Confirm(began)
		}
	}
	confirm(w.revision == present)

	ctx, cancel := context.WithTimeout(ctx, watchLength+requestTimeout)
	defer cancel()
	opened := time.Now()
	events, err := w.deps.Pods.Watch(ctx, metav1.ListOptions{
		FieldSelector: unfinished, ResourceVersion: strconv.FormatUint(w.revision, 10), AllowWatchBookmarks: true, TimeoutSeconds: new(int64(watchSeconds)),
	})
	if err != nil {
		return fmt.Errorf("watching pods: %w", err)
	}
	defer events.Stop()
	busy := time.Now() // when the last change came, or the response began
	for event := range events.ResultChan() {
		if err := w.apply(event); err != nil {
			return err
		}
		if event.Type != watch.Bookmark {
			busy = time.Now()
		}
		confirm(w.revision >= present)
	}
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("the API server has not ended a watch of pods on time: %w", ctx.Err())
	case time.Since(opened) < watchLength*9/10:
		return errors.New("a watch of pods has ended early")
	}
	confirm(time.Since(busy) >= drained)
	return nil
}

func (w *Watcher) apply(event watch.Event) error {
	pod, ok := event.Object.(*corev1.Pod)
	if !ok || event.Type == watch.Error {
		return fmt.Errorf("watching pods: %w", apierrors.FromObject(event.Object))
	}
	revision, err := parseRevision(pod.ResourceVersion)
	if err != nil {
		return err
	}
	var changes []callerfeed.Change
	switch event.Type {
	case watch.Added, watch.Modified:
		changes = w.index.set(pod, claimOf(pod))
	case watch.Deleted:
		changes = w.index.set(pod, claim{})
	}
	if len(w.index.claimants) > callerfeed.MaxAddresses {
		return errTooMany
	}
	w.revision = max(w.revision, revision)
	w.deps.Sink.Update(changes, w.revision)
	return nil
}

// parseRevision relies on resource versions being ordered integers, as Kubernetes guarantees for
// its built-in kinds.
func parseRevision(resourceVersion string) (uint64, error) {
	revision, err := strconv.ParseUint(resourceVersion, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("reading a resource version of pods: %w", err)
	}
	return revision, nil
}
