package tunnel

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Set is the paths to all peer gateways of the current table.
type Set struct {
	cfg  PathConfig
	deps PathDeps

	nextShrink  atomic.Int64 // our clock, before which Shrink does nothing
	nextCompare atomic.Int64 // likewise for compare

	// index is paths for readers without the lock; nil until there is one.
	index atomic.Pointer[pathIndex]

	mu    sync.Mutex
	ctx   context.Context // of Run; nil outside it
	paths map[Key]*entry
	heat  map[federation.ClusterName]Heat
	told  bool                // somebody has said what is in heat
	going map[*entry]struct{} // no longer in the table, with streams that are still under way
	work  sync.WaitGroup
}

// pathIndex is the paths at one moment. It is never changed.
type pathIndex struct {
	byInstance map[string][]*Path // one string is cheaper to hash than the four of a Key
	sorted     []*Path            // by cluster, instance, relay and address
}

func indexOf(paths map[Key]*entry) *pathIndex {
	index := &pathIndex{byInstance: make(map[string][]*Path, len(paths))}
	for k, e := range paths {
		index.byInstance[k.Instance] = append(index.byInstance[k.Instance], e.path)
		index.sorted = append(index.sorted, e.path)
	}
	slices.SortFunc(index.sorted, func(a, b *Path) int {
		return cmp.Or(a.key.compareNames(b.key), cmp.Compare(a.key.Via, b.key.Via), cmp.Compare(a.key.Address, b.key.Address))
	})
	return index
}

func (s *Set) indexed() pathIndex {
	if index := s.index.Load(); index != nil {
		return *index
	}
	return pathIndex{}
}

type entry struct {
	path *Path
	stop context.CancelFunc // nil until Run has started it
	gone atomic.Bool        // its changes are nobody's business any more
}

// NewSet checks cfg.
func NewSet(cfg PathConfig, deps PathDeps) (*Set, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return &Set{cfg: cfg, deps: deps, paths: map[Key]*entry{}, going: map[*entry]struct{}{}}, nil
}

// Run lets the paths live until ctx ends.
func (s *Set) Run(ctx context.Context) error {
	s.mu.Lock()
	s.ctx = ctx
	for _, e := range s.paths {
		s.work.Go(s.start(e))
	}
	s.mu.Unlock()
	<-ctx.Done()
	s.mu.Lock()
	s.ctx = nil
	s.mu.Unlock()
	s.work.Wait()
	return nil
}

// start lets a path take streams, and returns what runs it. The caller holds the lock.
func (s *Set) start(e *entry) func() {
	ctx, stop := context.WithCancel(s.ctx)
	e.stop = stop
	run := e.path.start(ctx)
	return func() {
		run()
		stop()
		s.mu.Lock()
		delete(s.going, e)
		s.mu.Unlock()
	}
}

// Sync makes the set equal to keys. A path that stays keeps its tunnels. One that goes
// takes no more streams, and those that it has end in their own time: a gateway that
// drains leaves the table before its clients leave it. Review ends those of a peer that
// may no longer be called. It says whether there are new paths.
func (s *Set) Sync(keys []Key) (added bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	want := make(map[Key]bool, len(keys))
	var come, gone []*entry
	for _, k := range keys {
		if want[k] = true; s.paths[k] == nil {
			s.paths[k] = s.enter(k)
			come = append(come, s.paths[k])
		}
	}
	for k, e := range s.paths {
		e.path.usage.crowded.Store(len(want) > s.cfg.SparseAbove)
		if !want[k] {
			delete(s.paths, k)
			gone = append(gone, e)
		}
	}
	// A path that can be found takes streams, one that runs can be found, and one that is retired cannot.
	var runs []func()
	for _, e := range come {
		if s.ctx != nil {
			runs = append(runs, s.start(e))
		}
	}
	if len(come)+len(gone) > 0 {
		s.index.Store(indexOf(s.paths))
	}
	for _, e := range gone {
		s.retire(e)
	}
	for _, run := range runs {
		s.work.Go(run)
	}
	return len(come) > 0
}

// enter makes the path to k, which tells of its changes until it is gone.
func (s *Set) enter(k Key) *entry {
	e := &entry{}
	deps := s.deps
	deps.OnChange = func(k Key, st table.PathState, cause string) {
		if e.gone.Load() {
			return
		}
		if k.Via == "" {
			s.deps.Metrics.changed(k, string(st))
		}
		if s.deps.OnChange != nil {
			s.deps.OnChange(k, st, cause)
		}
	}
	e.path = NewPath(k, s.cfg, deps)
	e.path.set = s
	for other, sibling := range s.paths {
		if other.Cluster == k.Cluster {
			e.path.bulk = sibling.path.bulk
		}
	}
	if s.told {
		e.path.usage.heat.Store(uint32(s.heat[k.Cluster])) // it has never been wanted for more
	}
	return e
}

// retire lets a path end after its streams; the caller holds the lock.
func (s *Set) retire(e *entry) {
	e.gone.Store(true)
	if e.stop == nil {
		return // it has never run
	}
	s.going[e] = struct{}{}
	e.path.Retire()
}

// Heat says what the paths to each cluster are wanted for, those included that Sync adds
// later; a cluster that the map lacks is Cold. Until the first call all are Hot. The map
// is the set's from then on.
func (s *Set) Heat(clusters map[federation.ClusterName]Heat) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heat, s.told = clusters, true
	for k, e := range s.paths {
		e.path.Heat(clusters[k.Cluster])
	}
}

// Retry dials all paths that are not up at once.
func (s *Set) Retry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.paths {
		e.path.Retry()
	}
}

// States tells of each cluster the best state of the direct paths to it: Up, then Unknown.
func (s *Set) States() map[federation.ClusterName]table.PathState {
	s.mu.Lock()
	defer s.mu.Unlock()
	states := map[federation.ClusterName]table.PathState{}
	for k, e := range s.paths {
		if k.Via != "" {
			continue
		}
		best, known := states[k.Cluster]
		if state := e.path.State(); !known || state == table.PathUp || best == table.PathDown {
			states[k.Cluster] = state
		}
	}
	return states
}

// Isolated says whether there are paths, and all of them are down.
func (s *Set) Isolated() bool {
	paths := s.list()
	return len(paths) > 0 && !slices.ContainsFunc(paths, func(p *Path) bool { return p.State() != table.PathDown })
}

// Degraded lists the clusters to which some path is up, and all of those are degraded.
func (s *Set) Degraded() []federation.ClusterName {
	all := map[federation.ClusterName]bool{}
	for _, p := range s.list() {
		if status := p.prober.Status(); status.State == table.PathUp && p.key.Via == "" {
			others, known := all[p.key.Cluster]
			all[p.key.Cluster] = status.Degraded.Symptom != "" && (others || !known)
		}
	}
	maps.DeleteFunc(all, func(_ federation.ClusterName, degraded bool) bool { return !degraded })
	return slices.Collect(maps.Keys(all))
}

// Path returns the path to a peer gateway; nil when the table does not have it.
func (s *Set) Path(k Key) *Path {
	for _, p := range s.indexed().byInstance[k.Instance] {
		if p.key == k {
			return p
		}
	}
	return nil
}

// Find returns the direct path to the peer gateway of that name, whatever its address. The ingress asks at
// the end of every stream.
func (s *Set) Find(c federation.ClusterName, instance string) *Path {
	paths := s.list()
	i, found := slices.BinarySearchFunc(paths, Key{Cluster: c, Instance: instance}, func(p *Path, k Key) int { return p.key.compareNames(k) })
	if !found || paths[i].key.Via != "" {
		return nil
	}
	return paths[i]
}

func (k Key) compareNames(other Key) int {
	return cmp.Or(cmp.Compare(k.Cluster, other.Cluster), cmp.Compare(k.Instance, other.Instance))
}

// Review ends the tunnels that we have dialled and that judge has an error for, with
// that error, and returns how many those were.
func (s *Set) Review(judge func(*Tunnel) error) int { return Review(s.tunnels(), judge) }

// tunnels are all that we have dialled and that stand.
func (s *Set) tunnels() []*Tunnel {
	s.mu.Lock()
	defer s.mu.Unlock()
	ts := make([]*Tunnel, 0, 4*len(s.paths))
	for _, e := range s.paths {
		ts = e.path.dialled.appendTo(ts)
	}
	for e := range s.going {
		ts = e.path.dialled.appendTo(ts)
	}
	return ts
}

// Review closes the tunnels that judge has an error for, with that error, and
// returns how many those were. For ErrOld it harms no stream, and counts none.
func Review(ts []*Tunnel, judge func(*Tunnel) error) int {
	closed := 0
	for _, t := range ts {
		switch err := judge(t); {
		case err == nil:
		case errors.Is(err, ErrOld):
			t.retire(err)
		default:
			t.Close(err)
			closed++
		}
	}
	return closed
}

// list are the paths now, by cluster, instance, relay and address. Nobody may change it.
func (s *Set) list() []*Path { return s.indexed().sorted }

// Views lists all paths by cluster, instance and address.
func (s *Set) Views() []View {
	paths := s.list()
	views := make([]View, len(paths))
	for i, p := range paths {
		views[i] = p.View()
	}
	return views
}

// Finish retires all paths, and is Finish for their tunnels.
func (s *Set) Finish(ctx context.Context) {
	for _, p := range s.list() {
		p.pool.Retire()
	}
	Finish(ctx, s.tunnels())
}

// Renew retires tunnels of ours that are worn, so that no stream begins on one that has to end soon.
// Called again and again, it replaces all of them little by little.
func (s *Set) Renew(worn func(*Tunnel) bool) {
	for _, p := range s.list() {
		p.renew(worn)
	}
}

// Relayed shows the paths to a cluster that lead through a relay: none while we can use tunnels that it has dialled.
func (s *Set) Relayed(c federation.ClusterName) (views []View) {
	paths := s.list()
	i, _ := slices.BinarySearchFunc(paths, c, func(p *Path, c federation.ClusterName) int { return cmp.Compare(p.key.Cluster, c) })
	for ; i < len(paths) && paths[i].key.Cluster == c; i++ {
		if paths[i].key.Via != "" {
			views = append(views, paths[i].View())
		} else if paths[i].worksByPeer() {
			return nil
		}
	}
	return views
}

// compare has all paths probed fast that are not Cold.
func (s *Set) compare() {
	now, next := s.deps.Now(), s.nextCompare.Load()
	if int64(now) < next || !s.nextCompare.CompareAndSwap(next, int64(now+time.Second)) {
		return
	}
	for _, p := range s.list() {
		p.probeFast()
	}
}

// shrinkEvery bounds how often all paths are gone through for those who are refused.
const shrinkEvery = 100 * time.Millisecond

// Shrink closes the idle tunnels that demand has left behind, for a process that is short of descriptors
// or memory: by themselves they go within minutes, and keep clients out meanwhile. The warm ones
// of paths that are wanted stay, and as many as a peer may need that has no other way to us.
func (s *Set) Shrink() {
	now, next := s.deps.Now(), s.nextShrink.Load()
	if int64(now) < next || !s.nextShrink.CompareAndSwap(next, int64(now+shrinkEvery)) {
		return
	}
	for _, p := range s.list() {
		p.shrink()
	}
}

// Lag is how much of a path's round trip may be due to the two gateways; 0 if there is no such path.
func (s *Set) Lag(k Key) time.Duration {
	if p := s.Path(k); p != nil {
		return p.probeLag()
	}
	return 0
}
