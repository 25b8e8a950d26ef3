// Package trigger decides when controllers look again: on the engine's signal,
// on becoming leader, and after a while in any case.
//
// It owns the goroutine that waits; what to look at is the controller's to say.
// Source may be called from any goroutine; the goroutine that it starts ends
// with the context that controller-runtime starts it with.
//
// Invariants:
//  1. A burst of signals costs one round: the queue's keys are unique.
//  2. A signal is never lost: it is followed by a round at most Debounce later.
package trigger

import (
	"context"
	"time"

	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Signal is the part of the engine that says when its view changed.
type Signal interface {
	// Subscribe returns a coalesced signal and the function that ends it.
	Subscribe() (<-chan struct{}, func())
}

// Config says when and what.
type Config struct {
	Signal Signal
	// Elected closes when this replica becomes the leader. Nil: never.
	Elected <-chan struct{}
	// Debounce is how long a signal waits for more of them. Default 200 ms.
	Debounce time.Duration
	// Every bounds how long nothing is looked at. Default 10 s.
	Every time.Duration
	// Requests lists what to look at.
	Requests func(context.Context) []ctrl.Request
	// View, if not nil, narrows what is looked at: after a signal to the services that have changed,
	// and after Every to a hundred services, in turn.
	View func() *reconcile.View
}

// Source gives cfg as a controller's source.
func Source(cfg Config) source.Source {
	if cfg.Debounce <= 0 {
		cfg.Debounce = 200 * time.Millisecond
	}
	if cfg.Every <= 0 {
		cfg.Every = 10 * time.Second
	}
	return source.Func(func(ctx context.Context, queue workqueue.TypedRateLimitingInterface[ctrl.Request]) error {
		go loop(ctx, cfg, queue.Add)
		return nil
	})
}

// reason is why the loop has woken up.
type reason int

const (
	began     reason = iota // or has become the leader
	signalled               // the engine's view has changed
	due                     // Every has passed
)

func loop(ctx context.Context, cfg Config, add func(ctrl.Request)) {
	changed, end := cfg.Signal.Subscribe()
	defer end()
	timer := time.NewTimer(cfg.Every)
	defer timer.Stop()
	elected, views := cfg.Elected, tracker{view: cfg.View}
	for woken := began; ; {
		requests, all := views.changes()
		switch {
		case all || woken == began:
			requests = cfg.Requests(ctx)
			timer.Reset(cfg.Every)
		case woken == due:
			requests = append(requests, views.inTurn(cfg.Requests(ctx))...)
			timer.Reset(cfg.Every)
		}
		for _, request := range requests {
			add(request)
		}
		select {
		case <-ctx.Done():
			return
		case <-elected:
			elected, woken = nil, began // closed for good: once is enough
		case <-timer.C:
			woken = due
		case <-changed:
			if !pause(ctx, cfg.Debounce) {
				return
			}
			woken = signalled
		}
	}
}

func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// Leading says whether elected is closed: only then may the API be written to.
func Leading(elected <-chan struct{}) bool {
	select {
	case <-elected:
		return true
	default:
		return false
	}
}
