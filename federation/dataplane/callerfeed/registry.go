package callerfeed

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"
	"unique"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// Registry is a gateway's knowledge of its cluster's pods. Follow fills it.
type Registry struct {
	waits *prometheus.CounterVec

	mu      sync.RWMutex // guards what follows, and the fields of the sources
	sources []*source
	misses  map[netip.Addr]miss
	swept   time.Time     // when old misses were last removed
	updated chan struct{} // closed and replaced after each update
	wanted  bool
	toggled chan struct{} // closed and replaced when wanted changes
}

// source is what one operator has said on one stream.
type source struct {
	callers  map[netip.Addr]unique.Handle[access.Caller]
	revision uint64
	expires  time.Time // zero until the first lease, which follows the last part of the snapshot
	ended    bool
}

// NewRegistry returns a Registry that knows nobody. metrics may be nil.
func NewRegistry(metrics prometheus.Registerer) *Registry {
	r := &Registry{misses: map[netip.Addr]miss{}, updated: make(chan struct{}), toggled: make(chan struct{})}
	r.register(metrics)
	return r
}

// Lookup returns the caller that has an address. It is false for an address that is unknown or
// identifies nobody, and for all addresses while no lease runs. It does not wait.
func (r *Registry) Lookup(address netip.Addr) (access.Caller, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	caller, _ := r.find(Canonical(address), time.Now())
	return caller, caller != access.Caller{}
}

// find says whether a pod has the address, and which caller that makes it. The caller holds mu.
func (r *Registry) find(address netip.Addr, now time.Time) (caller access.Caller, listed bool) {
	if s := r.current(now); s != nil {
		if handle, ok := s.callers[address]; ok {
			return handle.Value(), true
		}
	}
	return access.Caller{}, false
}

// current is the source to believe (invariant 2); nil if no lease runs. The caller holds mu.
func (r *Registry) current(now time.Time) *source {
	var best *source
	for _, s := range r.sources {
		if now.Before(s.expires) && (best == nil || s.revision > best.revision) {
			best = s
		}
	}
	return best
}

// Want says whether the gateway needs to know its callers. It subscribes only while it does.
func (r *Registry) Want(wanted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wanted != wanted {
		r.wanted = wanted
		close(r.toggled)
		r.toggled = make(chan struct{})
	}
}

func (r *Registry) wants() (wanted bool, toggled <-chan struct{}) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.wanted, r.toggled
}

// begin adds the source of a new stream.
func (r *Registry) begin() *source {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &source{callers: map[netip.Addr]unique.Handle[access.Caller]{}}
	r.sources = append(r.sources, s)
	return s
}

// update applies one message to s. A zero revision or expiry leaves that as it is.
func (r *Registry) update(s *source, changes []Change, revision uint64, expires time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		if c.Removed {
			delete(s.callers, c.Address)
			continue
		}
		s.callers[c.Address] = unique.Make(c.Caller)
		delete(r.misses, c.Address)
	}
	if len(s.callers) > MaxAddresses {
		return fmt.Errorf("more than %d addresses", MaxAddresses)
	}
	if revision != 0 {
		s.revision = revision
	}
	if expires.After(s.expires) {
		s.expires = expires
	}
	close(r.updated)
	r.updated = make(chan struct{})
	return nil
}

// end keeps what an ended stream has said until its lease runs out, which bridges an operator's
// restart. Only the ended source with the longest lease is kept, however often streams end.
func (r *Registry) end(s *source) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.ended = true
	longest := s
	for _, other := range r.sources {
		if other.ended && other.expires.After(longest.expires) {
			longest = other
		}
	}
	r.drop(func(other *source) bool { return other.ended && other != longest })
	if longest == s {
		time.AfterFunc(time.Until(s.expires), r.dropExpired)
	}
}

func (r *Registry) dropExpired() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.drop(func(s *source) bool { return s.ended && !now.Before(s.expires) })
}

func (r *Registry) drop(gone func(*source) bool) { r.sources = slices.DeleteFunc(r.sources, gone) }
