// Package stateful writes to the systems of config/samples/stretched with their own client libraries, and finds out
// what they have acknowledged and lost.
package stateful

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const writeEvery, writeTimeout = 50 * time.Millisecond, 3 * time.Second

// Dial connects to a host name and port.
type Dial func(ctx context.Context, address string) (net.Conn, error)

// Leader is the cluster whose member leads. Term changes with each election, if the system tells its clients.
type Leader struct {
	Cluster string
	Term    uint64
}

// Client is a replicated system as an application sees it.
type Client interface {
	// Prepare creates what writes need. It may be repeated.
	Prepare(context.Context) error
	Write(ctx context.Context, id int) error
	// Stored lists the ids that the system has.
	Stored(context.Context) ([]int, error)
	Leader(context.Context) (Leader, error)
	Close() error
}

// System is one of the samples.
type System struct {
	Name string
	Open func(Dial) (Client, error)
}

// Systems are in the order in which they start.
func Systems() []System {
	return []System{{"etcd", openEtcd}, {"nats", openNATS}, {"patroni", openPatroni}}
}

// Clusters are those that the samples name.
func Clusters() []string { return []string{"us-east", "us-west", "eu-west"} }

// Host is the name of a system's member in a cluster.
func Host(system, cluster string) string {
	return system + "-0." + cluster + "." + system + ".shop.svc.clusterset.local"
}

// LocalHost is the name of the member in the client's own cluster.
func LocalHost(system string) string { return system + ".shop.svc.cluster.local" }

type write struct {
	id           int
	began, ended time.Time
	err          error
}

// Writer writes rising ids, each once.
type Writer struct {
	Client Client
	// First is the first id.
	First int
	// Every is how often a write begins, whether or not the earlier ones have ended. Default 50 ms.
	Every time.Duration

	mu   sync.Mutex
	done []write // in the order of their ends
}

// Run writes until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	var writes sync.WaitGroup
	defer writes.Wait()
	for id, tick := w.First, time.Tick(cmp.Or(w.Every, writeEvery)); ctx.Err() == nil; id++ {
		writes.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, writeTimeout)
			defer cancel()
			began := time.Now()
			err := w.Client.Write(ctx, id)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.done = append(w.done, write{id, began, time.Now(), err})
		})
		<-tick
	}
}

func (w *Writer) writes() []write {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.done)
}

// Summary describes the writes that have ended in a period.
type Summary struct {
	Acknowledged, Failed int
	// Stall is the longest time without an acknowledgement, and Commit the median time until one.
	Stall, Commit time.Duration
	LastError     string
}

// Since summarizes the period from a moment until now.
func (w *Writer) Since(from time.Time) (s Summary) {
	var took []time.Duration
	last := from
	for _, one := range w.writes() {
		switch {
		case one.ended.Before(from):
		case one.err != nil:
			s.Failed, s.LastError = s.Failed+1, one.err.Error()
		default:
			took = append(took, one.ended.Sub(one.began))
			s.Stall, last = max(s.Stall, one.ended.Sub(last)), one.ended
		}
	}
	s.Acknowledged, s.Stall = len(took), max(s.Stall, time.Since(last))
	if slices.Sort(took); len(took) > 0 {
		s.Commit = took[len(took)/2]
	}
	return s
}

// Lost counts the acknowledged writes that the system does not have.
func (w *Writer) Lost(ctx context.Context) (lost int, err error) {
	writes := w.writes()
	stored, err := w.Client.Stored(ctx)
	if err != nil {
		return 0, err
	}
	slices.Sort(stored)
	for _, one := range writes {
		if _, found := slices.BinarySearch(stored, one.id); one.err == nil && !found {
			lost++
		}
	}
	return lost, nil
}

// Report is what the program in ./writer says of a system.
type Report struct {
	Summary
	Leader Leader
	Lost   int
}
