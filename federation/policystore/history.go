package policystore

import (
	"sync"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// history tracks what this client has seen of the store, so that a restore or a replacement can
// be detected. Any goroutine may use it.
type history struct {
	mu      sync.Mutex
	store   knownStore // its Accepted is replaced, never changed in place
	adopted int        // how many accepted stores this process has switched to
}

func (h *history) known() knownStore {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.store
}

// restore takes over what an earlier process knew, unless something is known already. It reports
// whether it did.
func (h *history) restore(earlier knownStore) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.store.none() || earlier.none() {
		return false
	}
	h.store = earlier
	return true
}

// saw records a revision that the store has reached.
func (h *history) saw(revision uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.store.revision = max(h.store.revision, revision)
}

// witnessed records a change that the store must still have when it is checked next.
func (h *history) witnessed(w witness) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.store.Witness = w
}

// readAll records a full read at a revision, and the newest change that it found.
func (h *history) readAll(revision uint64, newest witness) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.store.Witness, h.store.revision = newest, max(h.store.revision, revision)
	if h.store.Accepted == nil {
		h.store.Accepted = []string{} // the read would have found any acceptance
	}
}

// sawAcceptance records the acceptances in the store's history, so that none of them counts
// again when a backup brings it back. a may be nil.
func (h *history) sawAcceptance(a *schema.Acceptance) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.store.Accepted = a.History(h.store.Accepted)
}

// confirm records that the observed store is the known one; if none was known, it is from now on.
func (h *history) confirm(got observation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.store.id, h.store.revision = got.id, max(h.store.revision, got.revision)
}

// adopt makes an accepted store, which has been read up to a revision, the known one. Only here
// can the known revision fall.
func (h *history) adopt(got observation, revision uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.store.id, h.store.revision = got.id, revision
	h.store.Accepted = got.accepted.History(h.store.Accepted)
	h.adopted++
}

// adoptions counts the calls of adopt. What was written before the last one may be missing from the store.
func (h *history) adoptions() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.adopted
}
