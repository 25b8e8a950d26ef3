package lasttable

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// name is the file's, in the directory that is the gateway's own.
const name = "table"

const (
	// settle is how long changes are collected between two writings.
	settle = time.Second
	// renewEvery is how often a table that does not change is written anew while an
	// operator stands by it, so that its age says how old the operator's word is.
	renewEvery = 10 * time.Minute
)

// Keeper keeps one gateway's table.
type Keeper struct {
	path string
	own  Owner
	boot string
	log  *slog.Logger
	next chan table.Table // from Save to Run; buffer 1, a newer one replaces what is there
}

// New keeps tables in a directory that exists; Run makes it write.
func New(dir string, own Owner, log *slog.Logger) *Keeper {
	return &Keeper{path: filepath.Join(dir, name), own: own, boot: currentBoot(), log: log, next: make(chan table.Table, 1)}
}

// Load returns the table that was kept, and when it was in force for certain. After a reboot of the node it has no pods.
func (k *Keeper) Load() (table.Table, time.Time, error) {
	t, saved, err := load(k.path, k.own, time.Now())
	if err == nil && k.rebooted() {
		k.log.Warn("the node has restarted since the route table was saved: this cluster's pods get no calls until an operator sends their addresses")
		forgetPods(&t)
	}
	return t, saved, err
}

// Save keeps a table soon; it never waits. One goroutine at a time calls it.
func (k *Keeper) Save(t table.Table) {
	select {
	case <-k.next:
	default:
	}
	k.next <- t
}

// Run writes until ctx ends, and then what is still to be written. A disk that does not
// take a table changes nothing else.
func (k *Keeper) Run(ctx context.Context) {
	var kept table.Version
	var at time.Time
	failing := false
	write := func(t table.Table) {
		if t.Version == kept && time.Since(at) < renewEvery {
			return
		}
		err := save(k.path, k.own, t, time.Now())
		if err == nil {
			err = k.recordBoot()
		}
		if err == nil {
			kept, at = t.Version, time.Now()
		} else if !failing {
			k.log.Warn("the route table cannot be saved: a restart without an operator would not serve", "path", k.path, "error", err)
		}
		failing = err != nil
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case t := <-k.next:
			write(t)
			pause(ctx)
		}
	}
	select {
	case t := <-k.next:
		write(t)
	default:
	}
}

func pause(ctx context.Context) {
	timer := time.NewTimer(settle)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}
